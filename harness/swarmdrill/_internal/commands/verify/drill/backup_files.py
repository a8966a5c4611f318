"""List the files of a real backup, and find those that a pattern of `data.backup_files` names."""

import os
import re
import stat
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from swarmdrill._internal.backup.inspector.source import Exclusions
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.bundles import BundledFile, find_newest_member
from swarmdrill._internal.commands.verify.drill.layout import CLOCK_SKEW_SECONDS, BackupPart
from swarmdrill._internal.request.backup_patterns import compile_pattern

MAX_MATCHES = 400  # the lab watches each one
_BORG_INDEX = re.compile(r"index\.\d+")
_REPOSITORY_CONTENT = ("data", "index", "keys", "locks")


@dataclass(frozen=True)
class BackupFile:
    """A regular file of the backup.

    Args:
        path: its path on this host.
        name: its path within its part, or its name if it is all of that part.
        repository: the restic or Borg repository in which it records a run.
    """

    part: BackupPart
    path: Path
    name: str
    written: float
    is_excluded: bool = False
    repository: Path | None = None
    is_empty: bool = False

    @property
    def public_directory(self) -> Path:
        """Its part's directory. Reports show no more of a path, because the rest may be a name that a user chose."""
        return self.path.parent if self.path == self.part.source else self.part.source


@dataclass(frozen=True)
class Matches:
    """A pattern's files in one destination or repository, the newest first.

    `member` is set if the pattern continues inside the newest file. `unwatched` counts those beyond `files`.
    """

    pattern: str
    files: Sequence[BackupFile]
    member: BundledFile | None = None
    unwatched: int = 0

    @property
    def newest(self) -> BackupFile:
        return self.files[0]

    @property
    def written(self) -> float:
        return min(self.newest.written, self.member.written) if self.member else self.newest.written

    @property
    def location(self) -> Message:
        """The pattern and where it matched. A repository in a plain copy may be a user's, and is not named."""
        repository = None if self.pattern.endswith("**") else self.newest.repository
        directory = repository or self.newest.public_directory
        return message("{pattern} in {path}", pattern=self.pattern, path=directory)


def list_files(parts: Sequence[BackupPart], exclusions: Exclusions) -> list[BackupFile]:
    """Return the files, the newest first."""
    future_limit = time.time() + CLOCK_SKEW_SECONDS
    files = []
    for part in parts:
        top, parent = part.source.resolve(), part.source.parent
        for path, name, repository in _walk(part.source):
            try:
                status = path.lstat()
                if is_link := stat.S_ISLNK(status.st_mode):
                    status = path.stat()  # a link has the time of its target
            except OSError:  # a dangling link, or a file that was just removed, which the copy into the lab reports
                continue
            if is_link and not path.resolve().is_relative_to(top):
                continue
            if stat.S_ISREG(status.st_mode) and status.st_mtime < future_limit:
                is_excluded = exclusions.matches_below(parent, path)
                is_empty = not status.st_size
                files.append(BackupFile(part, path, name, status.st_mtime, is_excluded, repository, is_empty))
    return sorted(files, key=lambda file: (file.written, file.name), reverse=True)


def _walk(top: Path) -> Iterator[tuple[Path, str, Path | None]]:
    """Yield each file's path, name and repository, without the insides of repositories and swarm states."""
    if top.is_file():
        yield top, top.name, None
    for directory, subdirectories, names in os.walk(top):
        here = Path(directory)
        is_restic_run = here.name == "snapshots" and _is_restic_repository(here.parent)
        is_borg = "config" in names and "data" in subdirectories and any(map(_BORG_INDEX.fullmatch, names))
        if {"raft", "certificates"} <= {*subdirectories}:  # a swarm's state, whose age comes from its log
            subdirectories.clear()
        elif is_borg or ("config" in names and _is_restic_repository(here)):
            subdirectories[:] = [name for name in subdirectories if name not in _REPOSITORY_CONTENT]
        prefix = "" if here == top else f"{here.relative_to(top).as_posix()}/"
        for name in names:
            repository = None
            if is_restic_run:
                repository = here.parent
            elif is_borg and _BORG_INDEX.fullmatch(name):
                repository = here
            yield here / name, prefix + name, repository


def _is_restic_repository(directory: Path) -> bool:
    return (directory / "config").is_file() and (directory / "keys").is_dir() and (directory / "snapshots").is_dir()


def select(files: Iterable[BackupFile], pattern: str) -> list[BackupFile]:
    """Return the files whose path in the copy ends with the pattern. An absolute one means the path in production."""
    expression = compile_pattern(pattern)
    path_of = _production_path if pattern.startswith("/") else _path_in_copy
    return [file for file in files if expression.search(path_of(file))]


def _path_in_copy(file: BackupFile) -> str:
    return str(file.path)


def _production_path(file: BackupFile) -> str:
    return file.part.target if file.path == file.part.source else f"{file.part.target.rstrip('/')}/{file.name}"


def find_matches(files: Sequence[BackupFile], pattern: str) -> list[Matches]:
    """Return the pattern's matches, the most recent first. Each node and repository has its own, as it has its own job.

    A pattern that matches no file may continue inside an archive, as `backup-*.tar.gz/db/shop.sql` does.
    """
    if matching := select(files, pattern):
        return _group_by_destination(matching, pattern)
    for slash in reversed([*re.finditer("(?<=.)/", pattern)]):
        outer, inner = pattern[: slash.start()], pattern[slash.end() :]
        if outer.count("{") != outer.count("}"):
            continue
        found = []
        for matches in _group_by_destination(select(files, outer), pattern):
            if member := find_newest_member(matches.newest.path, inner):
                found.append(replace(matches, member=member))
        if found:
            return found
    return []


def _group_by_destination(files: Iterable[BackupFile], pattern: str) -> list[Matches]:
    groups = defaultdict[tuple[BackupPart, Path | None], list[BackupFile]](list)
    for file in files:
        groups[file.part, file.repository].append(file)
    return [Matches(pattern, group[:MAX_MATCHES], unwatched=len(group[MAX_MATCHES:])) for group in groups.values()]
