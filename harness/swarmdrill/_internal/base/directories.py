"""Create, open and remove directories safely in locations that other users can write to."""

import fcntl
import os
import pwd
import shlex
import shutil
import stat
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message

MOUNTS_FILE = Path("/proc/self/mounts")
_OPEN_FLAGS = os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC
STATE_MARKER_FILE = "SWARMDRILL.TAG"
_MARKER_TEXT = "swarmdrill keeps its state in this directory; `swarmdrill clean` removes it.\n"
GIT_IGNORE = ".gitignore"
_IGNORE_TEXT = "# Written by swarmdrill: this directory has the private keys of labs.\n*\n"


def prepare_state_directory(directory: Path) -> None:
    """Create and mark the state directory, swarmdrill's own work directory for labs and keys. Call it before any use.

    The marker keeps state and a user's files apart: raises UsageProblem if the directory has files but no marker
    (`.swarmdrill` needs none), or is inaccessible.
    """
    try:
        if is_state_directory(directory):
            return
        directory.mkdir(parents=True, exist_ok=True)
        # Check again: another process may have just written the marker.
        if list_entries(directory) and not is_state_directory(directory):
            text = message(
                "{directory} contains files that swarmdrill did not create: use a new or empty --state-dir. If "
                "an older swarmdrill created it and its contents may be deleted, run `touch {mark}`",
                directory=directory,
                mark=shlex.quote(str(directory / STATE_MARKER_FILE)),
            )
            raise UsageProblem(text)
        (directory / STATE_MARKER_FILE).write_text(_MARKER_TEXT, encoding="ascii")
    except OSError as problem:
        error = message("cannot use {directory} as the work directory: {problem}", directory=directory, problem=problem)
        raise UsageProblem(error) from None


def hide_from_git(state_dir: Path) -> None:
    """Write a .gitignore that ignores the whole state directory, unless one exists or the directory does not."""
    with suppress(FileExistsError, FileNotFoundError), (state_dir / GIT_IGNORE).open("x", encoding="ascii") as file:
        file.write(_IGNORE_TEXT)


def is_hidden_from_git(state_dir: Path) -> bool:
    file = state_dir / GIT_IGNORE
    return file.is_file() and file.read_text(errors="replace") == _IGNORE_TEXT


def list_entries(directory: Path) -> list[Path]:
    """Return the sorted entries of a directory, except `lost+found`: the directory may be a mount point."""
    return sorted(path for path in directory.iterdir() if path.name != "lost+found")


def is_state_directory(directory: Path) -> bool:
    """Return whether this is a state directory, judging by its name or its marker file.

    The name `.swarmdrill` is enough, because a CI system or tox may have created it. An empty or incomplete marker is
    accepted: its writer was interrupted, or a user created it.
    """
    marker = directory / STATE_MARKER_FILE
    if directory.name == locations.STATE_DIRECTORY_NAME:
        return True
    return marker.is_file() and not marker.is_symlink() and _MARKER_TEXT.startswith(marker.read_text(errors="replace"))


def ensure_owned_directory(path: Path, mode: int) -> None:
    """Create the directory if missing. Raises LabBroken unless it is a directory that only this user controls."""
    with suppress(FileExistsError):
        path.mkdir(mode=mode)
    status = path.lstat()
    is_writable_by_others = status.st_mode & (stat.S_IWGRP | stat.S_IWOTH)
    if status.st_uid != os.geteuid() or not stat.S_ISDIR(status.st_mode) or is_writable_by_others:
        raise LabBroken(message("{path} was created by another user: remove it", path=path))


@contextmanager
def open_directory(path: Path) -> Iterator[int]:
    """Open the absolute directory `path` without following any symlink, and yield its descriptor.

    Raises OSError, with the component in `filename`, if a component is a symlink, not a directory or inaccessible.
    """
    descriptor = os.open("/", os.O_PATH | _OPEN_FLAGS)
    try:
        for depth, part in enumerate(path.parts[1:], start=2):  # `depth` counts the components so far, with the root
            mode = os.O_RDONLY if depth == len(path.parts) else os.O_PATH  # parents need not be readable
            child = _open_child(descriptor, part, Path(*path.parts[:depth]), mode)
            os.close(descriptor)
            descriptor = child
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def open_subdirectory(parent_fd: int, path: Path) -> Iterator[int]:
    """Open the subdirectory `path` of the descriptor `parent_fd`, and yield it. Raises OSError for a symlink."""
    descriptor = _open_child(parent_fd, path.name, path, os.O_RDONLY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def _open_child(parent_fd: int, name: str, path: Path, mode: int) -> int:
    try:
        return os.open(name, mode | _OPEN_FLAGS, dir_fd=parent_fd)
    except OSError as problem:
        reason = problem.strerror
        with suppress(OSError):
            if stat.S_ISLNK(os.stat(name, dir_fd=parent_fd, follow_symlinks=False).st_mode):
                reason = "is a link"
        raise OSError(problem.errno, reason, str(path)) from None


def remove_contents(directory_fd: int) -> None:
    """Remove the contents of an open directory without following symlinks. Raises OSError."""
    for name in os.listdir(directory_fd):
        if stat.S_ISDIR(os.stat(name, dir_fd=directory_fd, follow_symlinks=False).st_mode):
            shutil.rmtree(name, dir_fd=directory_fd)
        else:
            os.unlink(name, dir_fd=directory_fd)


def remove_if_owned(path: Path) -> None:
    """Remove a directory tree, unless it is missing, a symlink, owned by another user, or contains a mount point."""
    if contains_mount(path):
        return
    with suppress(FileNotFoundError), open_directory(path.parent.resolve()) as parent:
        try:
            with open_subdirectory(parent, path) as directory:
                if os.fstat(directory).st_uid != os.geteuid():
                    return
                remove_contents(directory)
        except NotADirectoryError:  # a symlink or a file
            return
        os.rmdir(path.name, dir_fd=parent)


def contains_mount(path: Path) -> bool:
    mounts = MOUNTS_FILE.read_bytes().splitlines()
    # The kernel writes spaces and backslashes in these paths as octal escapes, such as \040. Turn them back into bytes.
    mount_points = (line.split()[1].decode("unicode_escape").encode("latin-1") for line in mounts)
    return any(point == os.fsencode(path) or point.startswith(os.fsencode(path) + b"/") for point in mount_points)


def name_of_user(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return f"user {uid}"


def write_atomically(path: Path, content: str | bytes) -> None:
    """Write a file so that a concurrent reader or writer never sees part of it."""
    temporary = path.with_name(f".{path.name}.{os.getpid()}.{threading.get_native_id()}.tmp")
    try:
        temporary.write_bytes(content.encode() if isinstance(content, str) else content)
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


@contextmanager
def lock_directory(directory: Path) -> Iterator[None]:
    """Create the directory and hold its lock, for brief work. `locks.wait_for_lock` adds progress and a timeout."""
    directory.mkdir(parents=True, exist_ok=True)
    with open_directory(directory.resolve()) as descriptor:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
