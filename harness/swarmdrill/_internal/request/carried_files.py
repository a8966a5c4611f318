"""Decide which of the project's files the lab's machines get in /opt/procedure."""

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.documents.text_file import read_script_bytes
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports.directory_lock import LOCK_FILE
from swarmdrill._internal.reports.owned_files import has_own_streams
from swarmdrill._internal.request import repository

PROCEDURE_DIRECTORY = "/opt/procedure"
MAX_REPOSITORY_MEGABYTES, MAX_REPOSITORY_FILES = 500, 20_000
_WORD = re.compile(r"""[^\s'"`;&|<>()=]+""")
_SCRIPT_SUFFIXES = (".sh", ".bash", ".py", ".pl", ".rb", ".mk", ".yml", ".yaml")


@dataclass(frozen=True)
class CarriedPath:
    """A file or directory on this host. A link that `stays_link` is copied without what it leads to."""

    path: Path
    stays_link: bool = False

    @property
    def source(self) -> Path:
        """The path to copy without following links."""
        return self.path if self.stays_link else self.path.resolve()


Carried = Mapping[str, CarriedPath]  # by the path below /opt/procedure


def carried_path(entry: str) -> str:
    """Return a `carry:` entry's path under /opt/procedure. A file outside the project keeps only its base name."""
    path = PurePosixPath(os.path.normpath(entry))
    return path.name if path.is_absolute() or ".." in path.parts else str(path)


def list_entries(entries: Iterable[str], project: Path) -> Carried:
    """Return what the entries of `carry` name, without those that are missing. Raises UsageProblem.

    The entry `.` leaves out what git ignores, which may hold production's credentials.
    """
    carried: dict[str, CarriedPath] = {}
    for entry in sorted(entries, key=lambda entry: carried_path(entry) != "."):  # a named link replaces the bare link
        name = carried_path(entry)
        if name == ".":
            carried |= _select_repository_files(repository.list_unignored_files(project), project)
        else:
            carried.update(_walk(project / entry, name))
    return carried


def list_tracked(project: Path) -> Carried:
    """Return the files that git tracks, as they are in the work tree. Raises UsageProblem."""
    return _select_repository_files(repository.list_tracked_files(project), project)


def list_named_scripts(commands: Iterable[str], project: Path) -> Carried:
    """Return the project's scripts and playbooks whose paths the commands spell out."""
    scripts = {}
    for command in commands:
        for word in _WORD.findall(command):
            name = os.path.normpath(word.removeprefix(f"{PROCEDURE_DIRECTORY}/"))
            file = project / name
            if carried_path(name) == name and os.path.isfile(file) and _is_script(file):  # noqa: PTH113 (a long word)
                scripts[name] = CarriedPath(file)
    return scripts


def find_carried_file(name: str, carried: Carried) -> Path | None:
    """Return the file on this host that the machines get as `name`, a path in or below /opt/procedure."""
    path = PurePosixPath(os.path.relpath(PurePosixPath(PROCEDURE_DIRECTORY, name), PROCEDURE_DIRECTORY))
    for place in (path, *path.parents):
        found = carried.get(str(place))
        if found and (place == path or found.stays_link):
            file = found.path / path.relative_to(place)
            return file if os.path.isfile(file) else None  # noqa: PTH113 (a word may be too long)
    return None


def _is_script(file: Path) -> bool:
    return file.suffix in _SCRIPT_SUFFIXES or read_script_bytes(file).startswith(b"#!")


def _walk(path: Path, name: str, parents: Sequence[Path] = ()) -> Iterator[tuple[str, CarriedPath]]:
    """Yield a path and everything below it, through links."""
    if path.is_file():
        yield name, CarriedPath(path)
    elif path.is_dir() and path.resolve() not in parents and not (parents and _is_output(path)):
        yield name, CarriedPath(path)
        try:
            children = sorted(child for child in path.iterdir() if child.name != ".git")
        except OSError as problem:
            raise UsageProblem(message("{name}: {why}", name=path, why=str(problem.strerror))) from None
        for child in children:
            yield from _walk(child, f"{name}/{child.name}", (*parents, path.resolve()))


def _select_repository_files(names: Iterable[str], project: Path) -> Carried:
    """Return those that exist, without swarmdrill's own output. Raises UsageProblem if they are too large."""

    @cache
    def is_in_output(directory: Path) -> bool:
        return directory != project and (is_in_output(directory.parent) or _is_output(directory))

    carried, size = {}, 0
    for name in names:
        path = project / name
        if (path.is_symlink() or path.is_file()) and not is_in_output(path.parent):
            carried[name] = CarriedPath(path, stays_link=path.is_symlink())  # its target may be an ignored file
            size += path.lstat().st_size
        if size > MAX_REPOSITORY_MEGABYTES * 1_000_000 or len(carried) > MAX_REPOSITORY_FILES:
            text = message(
                "{directory} has more than {megabytes} MB or {files} files, which is too much to copy to every "
                "machine. Move the drill into the directory that has the deployment.",
                directory=project.absolute(),
                megabytes=MAX_REPOSITORY_MEGABYTES,
                files=MAX_REPOSITORY_FILES,
            )
            raise UsageProblem(text)
    return carried


def _is_output(directory: Path) -> bool:
    """Return whether a directory has swarmdrill's reports, which each run rewrites, or its keys and labs."""
    if directory.name == locations.STATE_DIRECTORY_NAME or directory.resolve() == locations.state_directory().resolve():
        return True
    return os.access(directory, os.R_OK) and (os.path.lexists(directory / LOCK_FILE) or has_own_streams(directory))
