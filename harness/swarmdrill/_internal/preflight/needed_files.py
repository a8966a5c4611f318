"""Find the project's files that commands and scripts name, and that the lab's machines therefore need.

`init` puts them under `carry`, and the preflight check reports those that are missing there. This reads text and runs
nothing, so it cannot be sure that a file is really needed.
"""

import os
import posixpath
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from swarmdrill._internal.explain.scripts import read_code, to_code
from swarmdrill._internal.request.carried_files import PROCEDURE_DIRECTORY, Carried, carried_path, find_carried_file
from swarmdrill._internal.request.shell.calls import read_step_code
from swarmdrill._internal.request.shell.makefiles import MAKEFILE_NAMES

_HERE = "@here@"  # stands for the directory of the script that is being read
_QUOTED = re.compile(r""""(?:\\.|[^"\\\n])*"|'[^'\n]*'""")
# A sentence starts with a capitalised word, or consists of plain words. A quoted command, as after `ssh HOST` or
# `sh -c`, starts with a path or an interpreter, or has options or operators.
_SENTENCE_START = re.compile(r"[A-Z][A-Za-z]*[:,]? ")
_COMMAND = re.compile(r"^\s*(\S*[/$=]|(sudo|(ba)?sh|python3?|source|\.) )|\s--?\w|&&|[|<>]")
_OWN_DIRECTORY = re.compile(r"\$\((cd|dirname|realpath|readlink)\b[^\n/]{0,200}\$\{?(0|BASH_SOURCE)\b[^\n/]{0,200}\)")
_OWN_PREFIX = re.compile(r"\$\{(0|BASH_SOURCE(\[0\])?)%/\*\}")
_CHANGES_DIRECTORY = r"(?<![\w-])(?:cd|pushd)[ \t]+(?:(?:--|-P)[ \t]+)?(?P<directory>[^\s;&|)]+)"
_WORD = re.compile(rf"{_CHANGES_DIRECTORY}|(?P<path>[\w@$.{{}}/+-]+)")
_WRITTEN = re.compile(r"(?:>|\btar[ \t]+-?\w*c\w*f[ \t]|[ \t]-o[ \t]|\btee[ \t])[ \t]*(?:\./)?([\w./-]+)")
_PYTHON_IMPORT = re.compile(r"(?m)^[ \t]*(?:from|import)[ \t]+(\w+)")
# Of all the paths in a Compose file, deploying it reads only those of configs, secrets and environment files.
_DEPLOYS = re.compile(r"\bstack\W{1,4}(deploy|up)\b")
_COMPOSE_FILE = re.compile(r"(?m)^[\"']?services[\"']?:")
_COMPOSE_REFERENCE = re.compile(r"\b(?:env_)?file:[\s\[\"'-]*([\w./-]+)")


@dataclass(frozen=True)
class NeededFile:
    entry: str  # to add to `carry`
    named_by: str  # a script's path in the lab; empty for a command
    may_be_output: bool = False  # a step seems to write it, so it may be left from a run on this host


@dataclass(frozen=True)
class _Text:
    content: str
    name: str = ""  # the script's path in the lab; empty for a command
    file: Path | None = None

    @property
    def is_compose_file(self) -> bool:
        return bool(self.file and self.file.suffix in (".yaml", ".yml") and _COMPOSE_FILE.search(self.content))


def find_uncarried_files(commands: Iterable[str], carried: Carried, project: Path) -> list[NeededFile]:
    """Return the files that are not carried, although the commands name them, directly or through other files."""
    pending = []
    for command in commands:
        reached = read_step_code(command, (file.path for file in carried.values())).texts  # through a Makefile too
        pending.append(_Text(to_code(command)))
        pending += [_Text(f"./{name}") for name in carried if posixpath.basename(name) in reached]
    seen, written = set[str](), set[str]()
    needed = []
    for text in pending:  # it grows meanwhile
        written.update(_WRITTEN.findall(re.sub("[\"']", "", text.content)))
        for name, original in _list_named_files(text, project):
            carried_file = find_carried_file(name, carried)
            if name in seen or not (carried_file or os.path.isfile(original)):  # noqa: PTH113 (a word may be too long)
                continue
            seen.add(name)
            entry = os.path.relpath(original, project)
            if not carried_file and carried_path(entry) == name:
                needed.append(NeededFile(entry, text.name))
            file = carried_file or original
            if file.suffix.lower() != ".sql":  # its rows may name any file
                pending.append(_Text(read_code(file), name, file))
    deploys = any(_DEPLOYS.search(text.content) for text in pending)
    only_copied = set() if deploys else {each.name for each in pending if each.is_compose_file}
    return [replace(file, may_be_output=file.entry in written) for file in needed if file.named_by not in only_copied]


def _list_named_files(text: _Text, project: Path) -> Iterator[tuple[str, Path]]:
    """Yield the path in the lab and the path on this host for each word that may name a file."""
    for path in _list_paths(text):
        if text.file and path.startswith(f"{_HERE}/"):
            relative = path.removeprefix(f"{_HERE}/")
            name, original = posixpath.join(posixpath.dirname(text.name), relative), text.file.parent / relative
        else:
            name = path.removeprefix(f"{PROCEDURE_DIRECTORY}/")
            original = project / name
        if not (name := posixpath.normpath(name)).startswith(("/", "../")):
            yield name, Path(os.path.normpath(original))


def _list_paths(text: _Text) -> Iterator[str]:
    content = _QUOTED.sub(_drop_sentence, text.content)
    if text.is_compose_file:
        yield from (f"{_HERE}/{each}" for each in _COMPOSE_REFERENCE.findall(content))
        return
    if text.name.endswith(".py"):
        yield from (f"{_HERE}/{each}.py" for each in _PYTHON_IMPORT.findall(content))
    directory = "."
    for word in _WORD.finditer(_mark_own_directory(content)):
        if word["directory"]:
            directory = _join(directory, word["directory"])
        elif word["path"] == "make":
            yield from (_join(directory, name) for name in MAKEFILE_NAMES)
        elif re.search("[./_-]", word["path"]):  # a plain word, such as `backup`, is rarely a file
            yield _join(directory, word["path"])


def _drop_sentence(quoted: re.Match[str]) -> str:
    """Return a quoted text, or nothing if it is a sentence for people, which only mentions its files."""
    text = quoted[0][1:-1]
    if " " not in text or "$(" in text or "`" in text.replace("\\`", ""):
        return quoted[0]
    return "" if _SENTENCE_START.match(text) or not _COMMAND.search(text) else quoted[0]


def _join(directory: str, path: str) -> str:
    return path if path.startswith((_HERE, "$", "~")) else posixpath.join(directory, path)


def _mark_own_directory(script: str) -> str:
    """Remove quotes, and replace each way in which a shell script spells its own directory."""
    script = _OWN_PREFIX.sub(_HERE, _OWN_DIRECTORY.sub(_HERE, re.sub("[\"']", "", script)))
    for variable in set(re.findall(rf"\b(\w+)={_HERE}(?!/)", script)):
        script = re.sub(rf"\$({variable}\b|\{{{variable}\}})", _HERE, script)
    return script
