"""Label a drill's steps and probes for reports, which never quote them: a command or a URL may have a password."""

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from pydantic import BaseModel, PrivateAttr

from swarmdrill._internal.base.documents.text_file import read_script_bytes

_WORD = re.compile(r"""[^\s'"`;&|<>()=]+""")
_COMMENT = re.compile(r"(^|\s)#.*")
_SCRIPT_SUFFIXES = (".sh", ".bash", ".py", ".pl", ".rb", ".php", ".js", ".sql")
_INTERPRETERS = ("sh", "bash", "dash", "python3", "python", "perl", "ansible-playbook")


@dataclass(frozen=True)
class Label:
    """An entry's position, such as `backup.0`, and the carried files that it runs. Equal entries stay equal."""

    position: str = field(default="", compare=False)
    files: Sequence[str] = field(default=(), compare=False)


class LabelledEntry(BaseModel):
    """A step or probe that knows its place in the drill file. Its copies keep the label."""

    _label: Label = PrivateAttr(default_factory=Label)

    @property
    def position(self) -> str:
        """Empty unless it was read from a file."""
        return self._label.position

    @property
    def carried_files(self) -> Sequence[str]:
        return self._label.files


def label_entries(drill: BaseModel, directory: Path, carry: Sequence[str]) -> None:
    """Label the entries of every list in a drill, at any depth. `carry` is relative to `directory`."""

    @cache
    def list_carried() -> list[Path]:
        files: list[Path] = []
        for entry in carry:
            path = directory / entry
            files += sorted(path.rglob("*")) if path.is_dir() else [path]
        return files

    for position, entry in _find_entries(drill, ()):
        files: list[str] = []
        if (command := getattr(entry, "run", "")) and not getattr(entry, "service", None):  # a task has no such files
            files += _find_scripts(command, list_carried())
        if input_file := getattr(entry, "stdin_file", None):
            files.append(posixpath.basename(input_file))
        entry._label = Label(position, tuple(dict.fromkeys(files)))


def _find_entries(value: object, key_path: tuple[str, ...]) -> Iterator[tuple[str, LabelledEntry]]:
    if isinstance(value, LabelledEntry):
        yield ".".join(key_path), value
    if isinstance(value, BaseModel):
        for key, child in value:
            yield from _find_entries(child, (*key_path, key))
    elif isinstance(value, list):
        for number, child in enumerate(value):
            yield from _find_entries(child, (*key_path, str(number)))


def _find_scripts(command: str, carried: Sequence[Path]) -> Iterator[str]:
    """Yield the names of the carried scripts that a command mentions, or passes to an interpreter."""
    file_by_name = {file.name: file for file in carried}
    previous = ""
    for word in _WORD.findall(_COMMENT.sub("", command)):
        name = posixpath.basename(word)
        file = file_by_name.get(name)
        if file and file.is_file() and (previous in _INTERPRETERS or _is_script(file)):
            yield name
        previous = name


def _is_script(file: Path) -> bool:
    return file.suffix in _SCRIPT_SUFFIXES or read_script_bytes(file).startswith((b"#!", b"\x7fELF"))
