"""Directories in places where others may write: made, opened and removed so that nobody else's is taken for ours."""

import fcntl
import os
import pwd
import shlex
import shutil
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from swarmdrill.base import places
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.messages import said

MOUNTS = Path("/proc/self/mounts")
_DIRECTORY = os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC
# The file that makes a directory a state directory, and what it says.
STATE_MARK = "SWARMDRILL.TAG"
_STATE_TEXT = "swarmdrill keeps its state in this directory; `swarmdrill clean` removes it.\n"
GIT_IGNORE = ".gitignore"
_IGNORE_TEXT = "# Written by swarmdrill: this directory has the private keys of labs.\n*\n"


def claim_state(directory: Path) -> None:
    """Make sure that state is kept among nobody's files: whoever is given a state directory calls it first.

    `.swarmdrill` is left as it is. Any other directory is made, where it is not there, and marked. Raises UsageProblem
    where it has files and no mark, or cannot be had.
    """
    try:
        if is_state(directory):
            return
        directory.mkdir(parents=True, exist_ok=True)
        # What is there now may be the mark of another process that has just made it.
        if contents(directory) and not is_state(directory):
            raise UsageProblem(
                said(
                    "{directory} contains files that swarmdrill did not create: use a new or empty --state-dir. If "
                    "an older swarmdrill created it and its contents may be deleted, run `touch {mark}`",
                    directory=directory,
                    mark=shlex.quote(str(directory / STATE_MARK)),
                )
            )
        (directory / STATE_MARK).write_text(_STATE_TEXT, encoding="ascii")
    except OSError as problem:
        raise UsageProblem(
            said("cannot use {directory} as the work directory: {problem}", directory=directory, problem=problem)
        ) from None


def hide_from_git(state: Path) -> None:
    """Keep a state directory out of the repository that it lies in. A .gitignore that is there stays as it is."""
    with suppress(FileExistsError, FileNotFoundError), (state / GIT_IGNORE).open("x", encoding="ascii") as file:
        file.write(_IGNORE_TEXT)


def is_hidden_from_git(state: Path) -> bool:
    """Whether the state directory has the .gitignore that `hide_from_git` writes."""
    file = state / GIT_IGNORE
    return file.is_file() and file.read_text(errors="replace") == _IGNORE_TEXT


def contents(directory: Path) -> list[Path]:
    """What is in a directory, sorted, but for what mke2fs makes in each file system: it may be a disk of its own."""
    return sorted(path for path in directory.iterdir() if path.name != "lost+found")


def is_state(directory: Path) -> bool:
    """Whether swarmdrill keeps its state in the directory, as its name says, or the mark in it.

    Nobody else's directory is called `.swarmdrill`, and a CI system or tox may have made one. An empty mark will do:
    its writer was cut off, or a user made it.
    """
    mark = directory / STATE_MARK
    return directory.name == places.STATE_NAME or (
        mark.is_file() and not mark.is_symlink() and _STATE_TEXT.startswith(mark.read_text(errors="replace"))
    )


def own_directory(path: Path, mode: int) -> None:
    """Make the directory where it is not there.

    Raises LabBroken where it belongs to somebody else, is no directory, or others may write to it.
    """
    with suppress(FileExistsError):
        path.mkdir(mode=mode)
    found = path.lstat()
    if found.st_uid != os.geteuid() or not stat.S_ISDIR(found.st_mode) or found.st_mode & 0o022:
        raise LabBroken(said("{path} was created by another user: remove it", path=path))


@contextmanager
def opened(path: Path) -> Iterator[int]:
    """A descriptor of the directory `path`, which is absolute and has no link in any part of it.

    Raises OSError, with the part in `filename`, where a part is a link, is no directory, or cannot be entered.
    """
    descriptor = os.open("/", os.O_PATH | _DIRECTORY)
    try:
        for depth, part in enumerate(path.parts[1:], start=2):
            last = depth == len(path.parts)
            deeper = _open_below(descriptor, part, Path(*path.parts[:depth]), os.O_RDONLY if last else os.O_PATH)
            os.close(descriptor)
            descriptor = deeper
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def opened_in(parent: int, path: Path) -> Iterator[int]:
    """A descriptor of the directory `path` in the directory `parent`, which is open. Raises OSError for a link."""
    descriptor = _open_below(parent, path.name, path, os.O_RDONLY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def _open_below(parent: int, name: str, path: Path, mode: int) -> int:
    try:
        return os.open(name, mode | _DIRECTORY, dir_fd=parent)
    except OSError as problem:
        said = problem.strerror
        with suppress(OSError):
            if stat.S_ISLNK(os.stat(name, dir_fd=parent, follow_symlinks=False).st_mode):
                said = "is a link"
        raise OSError(problem.errno, said, str(path)) from None


def empty(directory: int) -> None:
    """Remove all that is in the open directory. No link is followed. Raises OSError."""
    for name in os.listdir(directory):
        if stat.S_ISDIR(os.stat(name, dir_fd=directory, follow_symlinks=False).st_mode):
            shutil.rmtree(name, dir_fd=directory)
        else:
            os.unlink(name, dir_fd=directory)


def remove_own(path: Path) -> None:
    """Remove the directory with all that is in it, if there is one, if this user owns it, and if it is no link.

    One in which something is mounted is left alone.
    """
    if mounted_below(path):
        return
    with suppress(FileNotFoundError), opened(path.parent.resolve()) as parent:
        try:
            with opened_in(parent, path) as directory:
                if os.fstat(directory).st_uid != os.geteuid():
                    return
                empty(directory)
        except NotADirectoryError:
            return
        os.rmdir(path.name, dir_fd=parent)


def mounted_below(path: Path) -> bool:
    """Whether something is mounted on the directory or below it: what is there is somebody else's."""
    mounts = MOUNTS.read_bytes().splitlines()
    places = (line.split()[1].decode("unicode_escape").encode("latin-1") for line in mounts)
    return any(place == os.fsencode(path) or place.startswith(os.fsencode(path) + b"/") for place in places)


def owner(user: int) -> str:
    """The name of the user with that id, or the id where it has no name here."""
    try:
        return pwd.getpwuid(user).pw_name
    except KeyError:
        return f"user {user}"


def write_atomically(path: Path, text: str) -> None:
    """Write a file so that a concurrent reader or writer never sees part of it."""
    unfinished = path.with_name(f"{path.name}.{os.getpid()}.tmp")
    try:
        unfinished.write_text(text, encoding="utf-8")
        unfinished.replace(path)
    finally:
        unfinished.unlink(missing_ok=True)


@contextmanager
def locked(directory: Path) -> Iterator[None]:
    """Create the directory and hold its lock, for brief work. `locks.turn` adds progress and a timeout."""
    directory.mkdir(parents=True, exist_ok=True)
    with opened(directory.resolve()) as descriptor:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
