"""Find the state directories in a backup: a directory, an archive or a pipe. Nothing is written to disk."""

import math
import os
import re
import shlex
import stat
import sys
from collections.abc import Iterable, Iterator
from contextlib import nullcontext
from dataclasses import dataclass
from io import BufferedReader
from pathlib import Path, PurePosixPath

from swarmdrill.backup.inspector import archives, formats
from swarmdrill.backup.inspector.state_directories import Room, StateDirectories, TooMuch
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, said

STDIN = Path("-")
_MOST_FILES, _MOST_INNER = 200_000, 1000
# Beside swarm/ in Docker's data root. They hold the files of images and applications, which say nothing of the backup.
_DRIVERS = {"overlay2", "fuse-overlayfs", "aufs", "vfs"}
_STORAGE = {*_DRIVERS, "btrfs", "zfs", "rootfs", "volumes", "containers", "containerd", "image", "buildkit", "plugins"}
_ENCRYPTED = (".gpg", ".pgp", ".age", ".enc")
# A file with such a name must be an archive, unlike manager1.tar.sha256 or the ._manager1.tar of macOS.
_ARCHIVE_NAME = re.compile(
    r"(?!\._).*\.(tar(\.(gz|bz2|xz|zstd?|lz[4o]?))?|tgz|tbz2?|txz|tzst|zip|7z)([.-]\d[\dTZ:_.-]*|~)?",
    re.IGNORECASE | re.DOTALL,
)
_FIRST_PART = re.compile(r"(.*(?:[._-]|part))(?:aa+|0+[01])", re.DOTALL)


@dataclass(frozen=True)
class Unreadable:
    """A file that should hold a backup and does not. `saved` is its modification time, in seconds since the epoch."""

    path: str
    problem: UsageProblem
    saved: float = math.inf


@dataclass(frozen=True)
class Skipped:
    """A file that is not a manager's backup, such as an archive of a database."""

    path: str
    note: Message
    saved: float = math.inf


ScanResult = StateFiles | Unreadable | Skipped


def read_backup(backup: Path, unread: list[UsageProblem] | None = None) -> tuple[StateFiles, ...]:
    """Return every state directory in a backup, including those in archives inside it.

    Args:
        backup: a directory, an archive, a path that continues inside an archive, a pipe, or `-` for standard input.
        unread: collects the errors of single archives; None raises the first.

    Raises:
        UsageProblem: the backup cannot be read or has no state directory.
    """
    results = list(scan(backup, Room()))
    states = tuple(each for each in results if isinstance(each, StateFiles))
    problems = [each.problem for each in results if isinstance(each, Unreadable)]
    if unread is not None:
        unread += problems if states else problems[1:]
    if problems and (unread is None or not states):
        raise problems[0]
    return states


def scan(backup: Path, room: Room | None) -> Iterator[ScanResult]:
    """Yield what a backup holds: at least one state directory or error.

    `room` limits the memory for all archives together. With None, each archive has its own limit.
    """
    if not backup.exists() and (archive := next(filter(Path.is_file, backup.parents), None)):
        results: Iterable[ScanResult] = (each for each in _read(archive, room, ()) if _concerns(each, backup))
    else:
        results = _read(backup, room, ())
    series, skipped = set[str](), list[Skipped]()
    for each in results:
        if isinstance(each, Skipped):
            skipped.append(each)
        else:
            series.add(_series(str(each.place[0])) if isinstance(each, StateFiles) else "")
            yield each
    if not series:
        yield Unreadable(str(backup), _no_state(backup))
        return
    for each in skipped:
        # An archive that is named like the backups of other nights is a failed backup.
        failed = math.isfinite(each.saved) and _series(each.path) in series
        yield Unreadable(each.path, _no_state(each.path), each.saved) if failed else each


def unreadable(problem: OSError, file: Path) -> UsageProblem:
    """Return the error for a file that cannot be read. `file` is used if `problem` names none."""
    reason = problem.strerror or str(problem)
    return UsageProblem(said("{file} cannot be read: {reason}", file=problem.filename or file, reason=reason))


def _series(path: str) -> str:
    """Return a path without its dates and numbers."""
    return re.sub(r"[.-]?\d+", "", path)


def _no_state(backup: Path | str) -> UsageProblem:
    return UsageProblem(
        said(
            "{backup} contains no swarm state: raft/, certificates/ and docker-state.json are all missing",
            backup=backup,
        )
    )


def _concerns(result: ScanResult, path: Path) -> bool:
    """Return whether a result belongs to a path inside an archive."""
    if isinstance(result, StateFiles):
        return Path(str(result.place[0]), result.place[1]).is_relative_to(path)
    return Path(result.path).is_relative_to(path) or path.is_relative_to(result.path)


def _read(backup: Path, room: Room | None, above: tuple[Path, ...]) -> Iterator[ScanResult]:
    """Read one path. `above` has the directories whose links led here."""
    saved = math.inf
    try:
        if backup != STDIN and backup.is_dir():
            found, above = StateDirectories(backup, room or Room()), (*above, backup.resolve())
            others = _read_directory(found, backup, above)
            yield from found.states()
            for other in others:
                yield from _read(other, room, above)
            return
        source: archives.Archive = backup
        if backup == STDIN or backup.is_fifo():
            source = _read_pipe(backup)
        else:
            saved = backup.stat().st_mtime
        with source.open("rb") as stream:
            yield from _read_archive(source, stream, saved, room or Room())
    except TooMuch as problem:
        why = said(
            "{backup} contains {problem}: inspect one manager's backup at a time", backup=backup, problem=str(problem)
        )
        yield Unreadable(str(backup), UsageProblem(why), saved)
    except OSError as problem:
        yield Unreadable(str(backup), unreadable(problem, backup), saved)
    except UsageProblem as problem:
        yield Unreadable(str(backup), problem, saved)


def _read_pipe(path: Path) -> archives.PipedArchive:
    if path == STDIN and (not sys.stdin or sys.stdin.isatty()):
        raise formats.UnsupportedFormat(said("Nothing is piped to standard input. Pipe an archive, or name a file."))
    with nullcontext(sys.stdin.buffer) if path == STDIN else path.open("rb") as pipe:
        return archives.PipedArchive(str(path), archives.buffered(pipe))


def _must_be_archive(path: Path) -> bool:
    return bool(_ARCHIVE_NAME.fullmatch(path.stem if path.suffix in _ENCRYPTED else path.name))


def _may_be_archive(path: Path) -> bool:
    return archives.has_name(path) and ".log" not in path.suffixes


def _read_directory(found: StateDirectories, top: Path, above: tuple[Path, ...]) -> list[Path]:
    """Read the unpacked state directories. Return the archives and links, which are read separately."""
    others, data_roots, number = list[Path](), list[Path](), 0
    for folder, inner, names in os.walk(top, onerror=_raise):
        ignored = {"lost+found"}  # only root can read it
        if _DRIVERS.intersection(inner) or ("swarm" in inner and _STORAGE.intersection(inner)):
            data_roots.append(Path(folder))
            ignored |= _STORAGE
        inner[:] = [each for each in inner if each not in ignored]
        number += len(names)
        if number > _MOST_FILES:
            raise TooMuch(f"more than {_MOST_FILES} files")
        for name in sorted((*names, *inner)):
            path = Path(folder) / name
            about = path.lstat()
            relative = path.relative_to(top).as_posix()
            if found.is_part(relative):
                if stat.S_ISREG(about.st_mode):
                    found.take(relative, about.st_mtime, lambda path=path: path.open("rb"))  # type: ignore[misc]
                elif not stat.S_ISDIR(about.st_mode):
                    found.pass_by(relative, said("a link or a device"))
            elif stat.S_ISLNK(about.st_mode):
                if not any(map(path.is_relative_to, data_roots)) and _leads_elsewhere(path, above):
                    others.append(path)
            elif stat.S_ISREG(about.st_mode) and _is_candidate(path):
                others.append(path)
    return sorted(others)


def _is_candidate(file: Path) -> bool:
    if file.suffix in _ENCRYPTED and file.with_suffix("").is_file():
        return False  # the decrypted copy beside it is read
    return _must_be_archive(file) or (_may_be_archive(file) and archives.is_packed_here(file))


def _leads_elsewhere(link: Path, above: tuple[Path, ...]) -> bool:
    """Return whether a link stands for a backup that would not be read otherwise."""
    if not link.exists():
        return _must_be_archive(link)
    if not (link.is_dir() or (link.is_file() and _is_candidate(link))):
        return False
    target = link.resolve()
    return not any(target.is_relative_to(each) or each.is_relative_to(target) for each in above)


def _raise(problem: OSError) -> None:
    raise problem


def _read_archive(source: archives.Archive, stream: BufferedReader, saved: float, room: Room) -> list[ScanResult]:
    """Read an archive, and the archives directly inside it."""
    name, found = str(source), StateDirectories(source, room)
    header = stream.peek(64)
    try:
        inner, files = _read_members(source, stream, found, room)
    except (*archives.NO_ARCHIVE, OSError) as problem:
        return [Unreadable(name, formats.unsupported(name, header) or _damaged(name, problem), saved)]
    except formats.UnsupportedFormat as problem:
        why = said("{file}: {problem}", file=name, problem=problem.message)
        return [Unreadable(name, formats.UnsupportedFormat(why), saved)]
    data_roots = [root.parent for root in map(PurePosixPath, found.roots) if root.name == "swarm"]
    storage = tuple(f"{root / folder}/" for root in data_roots for folder in _STORAGE)
    found.discard(storage)
    try:
        results: list[ScanResult] = [*found.states()]
    except UsageProblem as problem:
        return [Unreadable(name, problem, saved)]
    for path, held in inner.items():
        if path.startswith(storage):
            results += [
                Skipped(each.path, said("Skipped an unreadable archive in a volume or image: {file}", file=each.path))
                for each in held
                if isinstance(each, Unreadable)
            ]
        else:
            results += held
    if not files:
        return [Unreadable(name, _no_state(name), saved)]
    return results or [Skipped(name, said("Skipped an archive without swarm state: {file}", file=name), saved)]


def _read_members(
    source: archives.Archive, stream: BufferedReader, found: StateDirectories, room: Room
) -> tuple[dict[str, list[ScanResult]], int]:
    """Add state files to `found`. Return the results of inner archives by path, and the number of files."""
    inner, files = dict[str, list[ScanResult]](), 0
    for member in archives.members(stream):
        if member.is_file:
            files += 1
            path = Path(member.path)
            if isinstance(source, archives.InnerArchive) or not (_must_be_archive(path) or _may_be_archive(path)):
                found.take(member.path, member.written, member.open)
            elif archives.begins_one(content := member.open()) or _must_be_archive(path):
                if len(inner) >= _MOST_INNER:
                    raise TooMuch(f"more than {_MOST_INNER} archives")
                archive = archives.InnerArchive(source, member.path)
                inner[member.path] = _read_archive(archive, content, member.written, room)
        elif member.link:
            found.take_again(member.path, member.written, member.link)
        elif not member.is_folder:
            found.pass_by(member.path, said("a link or a device"))
    encrypted_copies = {path + suffix for path in inner for suffix in _ENCRYPTED}
    return {path: held for path, held in inner.items() if path not in encrypted_copies}, files


def _damaged(name: str, problem: Exception) -> UsageProblem:
    if isinstance(problem, archives.TooLarge):
        # No real state is this large. Anything else, such as a volume, only keeps the state from being checked.
        is_state = re.search(r"(^|/)(raft/(wal|snap)|certificates/swarm-)", problem.member)
        return (UsageProblem if is_state else formats.UnsupportedFormat)(
            said("{file}: {problem}. Extract swarm/ and check that directory.", file=name, problem=problem)
        )
    if part := _FIRST_PART.fullmatch(name):
        pipe = f"cat {shlex.quote(part[1])}* | swarmdrill inspect -"
        return UsageProblem(said("{file} is incomplete. If it was split, join the parts: {pipe}", file=name, pipe=pipe))
    return UsageProblem(
        said("{backup} is neither a directory nor a complete archive: {problem}", backup=name, problem=problem)
    )
