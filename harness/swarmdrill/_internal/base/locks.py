"""Lock files and directories between processes. The kernel releases a lock when its holder dies."""

import fcntl
import os
import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import IntEnum
from functools import partial
from pathlib import Path
from typing import IO

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, message, message_from_error
from swarmdrill._internal.base.waiting import Answer, Condition, Done, NotYet, wait_until

# The time allowed for removing a dead process's leftovers and freeing its lock.
REMOVAL_TIMEOUT_SECONDS = 120
# Files are locked with fcntl(2), directories with flock(2). fcntl's `struct flock`: type, whence, start, length, pid.
_FLOCK_FORMAT = "@hhqqi4x"


class LockPurpose(IntEnum):
    """The reason for a lock. Its value is the number of locked bytes, so querying a lock also reveals its purpose."""

    USE = 1  # may last long, so other processes fail instead of waiting
    REMOVAL = 2  # the holder is deleting the resource, so a process that wants to use it waits


@contextmanager
def hold_lock(path: Path, resource: Message, purpose: LockPurpose = LockPurpose.USE) -> Iterator[None]:
    """Hold the lock file `path`, and write this process's id into it. `resource` names the locked resource in errors.

    Waits if another process holds the lock for a removal, and raises LabBroken if that times out. Raises UsageProblem
    if another process uses the resource, or another user owns it.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    while True:  # `continue` tries again with a newly opened file
        with _open_lock_file(path, resource) as file:
            if _try_lock(file, purpose):
                is_current_file = path.exists() and os.fstat(file.fileno()).st_ino == path.stat().st_ino
                if not is_current_file:  # the previous holder deleted it after we opened it, so open it again
                    continue
                file.truncate(0)
                file.write(str(os.getpid()))
                file.flush()
                yield
                return
            if purpose is LockPurpose.USE and read_lock_purpose(path) is LockPurpose.REMOVAL:
                what = message("{what} is removed", what=resource)
                wait_for_removal(what, lambda: read_lock_purpose(path) is LockPurpose.REMOVAL)
                continue
            file.seek(0)  # the file has the holder's process id
            pid = file.read().strip() or "unknown"
            problem = message(
                "{what} is in use by process {process}: wait for that process or stop it", what=resource, process=pid
            )
            raise UsageProblem(problem)


@contextmanager
def hold_empty_file(path: Path) -> Iterator[None]:
    """Create a lock file that stays after the block, and hold it. It is empty, so a full disk still has room for it."""
    with path.open("x") as file:
        _try_lock(file, LockPurpose.USE)
        yield


def wait_for_removal(what: Message, is_being_removed: Callable[[], bool]) -> None:
    """Wait while another process removes a locked resource. Raises LabBroken after 120 s."""

    def poll() -> Answer[None]:
        return NotYet(message("another process is removing it")) if is_being_removed() else Done(None)

    _wait(what, poll, REMOVAL_TIMEOUT_SECONDS)


def is_lock_held(path: Path) -> bool:
    """Return whether a live process holds the lock file. An unreadable file counts as held."""
    return read_lock_purpose(path) is not None


def read_lock_purpose(path: Path) -> LockPurpose | None:
    """Return the purpose for which a live process holds the lock file; None if it is free."""
    try:  # the query takes no lock (fcntl(2), F_OFD_GETLK), so it never blocks another process
        with path.open("rb") as file:
            lock = fcntl.fcntl(file, fcntl.F_OFD_GETLK, _pack_flock(fcntl.F_WRLCK, length=max(LockPurpose)))
    except FileNotFoundError:
        return None
    except PermissionError:
        return LockPurpose.USE
    lock_type, _whence, _start, length, _pid = struct.unpack(_FLOCK_FORMAT, lock)
    return None if lock_type == fcntl.F_UNLCK else LockPurpose(length)


@contextmanager
def wait_for_lock(directory: Path, resource: Message, *, timeout: float) -> Iterator[int]:
    """Create `directory`, wait for an exclusive lock on it, and yield the locked descriptor.

    A child process that inherits the descriptor holds the lock until it exits. `resource` describes the wait in the
    progress output. Raises LabBroken after `timeout` seconds.
    """
    directory.mkdir(parents=True, exist_ok=True)
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        _wait(resource, partial(_try_lock_directory, descriptor), timeout)
        yield descriptor
    finally:
        os.close(descriptor)


def _try_lock_directory(descriptor: int) -> Answer[None]:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return NotYet(message("another process holds the lock"))
    return Done(None)


@contextmanager
def wait_for_slot(directory: Path, slots: int, resource: Message, *, timeout: float) -> Iterator[None]:
    """Hold one of `slots` slots of a first-come, first-served semaphore in `directory`, which is created.

    `resource` describes the wait in the progress output. Raises LabBroken after `timeout` seconds.
    """

    def poll_position() -> Answer[None]:
        ahead = len([number for number in held_tickets(directory) if number < ticket])  # `ticket` is taken below
        return Done(None) if ahead < slots else NotYet(message("{number} ahead in the queue", number=ahead))

    with take_ticket(directory) as ticket:
        _wait(resource, poll_position, timeout)
        yield


@contextmanager
def take_ticket(directory: Path, wait_until_ready: Callable[[], None] = lambda: None) -> Iterator[int]:
    """Join the queue in `directory`, which is created, with a numbered lock file (a ticket). Yield its number.

    `wait_until_ready` is called first and may block; no other process can take a ticket meanwhile.
    """
    directory.mkdir(parents=True, exist_ok=True)
    directory_descriptor = os.open(directory, os.O_RDONLY)
    try:
        fcntl.flock(directory_descriptor, fcntl.LOCK_EX)
        wait_until_ready()
        number = max(held_tickets(directory), default=0) + 1
        path = directory / f"{number}.lock"
        file = path.open("a+")
        _try_lock(file, LockPurpose.USE)  # succeeds, because nobody holds this number
    finally:
        os.close(directory_descriptor)  # unlocks the directory, so that the next process can take a ticket
    try:
        yield number
    finally:
        path.unlink(missing_ok=True)
        file.close()


def held_tickets(directory: Path) -> list[int]:
    return [int(path.stem) for path in directory.glob("*.lock") if is_lock_held(path)]


def _wait(what: Message, condition: Condition[None], timeout: float) -> None:
    """Wait for other processes on this host. A timeout raises LabBroken, because it says nothing about Docker."""
    try:
        wait_until(what, condition, timeout=timeout)
    except ConditionNotMet as problem:
        raise LabBroken(message_from_error(problem)) from None


def _open_lock_file(path: Path, resource: Message) -> IO[str]:
    try:
        return path.open("a+")
    except PermissionError:
        text = message("{what} belongs to {owner}: only that user can use it", what=resource, owner=path.parent.owner())
        raise UsageProblem(text) from None


def _try_lock(file: IO[str], purpose: LockPurpose) -> bool:
    try:
        fcntl.fcntl(file, fcntl.F_OFD_SETLK, _pack_flock(fcntl.F_WRLCK, purpose))  # the purpose is the length in bytes
    except BlockingIOError:
        return False
    return True


def _pack_flock(lock_type: int, length: int) -> bytes:
    return struct.pack(_FLOCK_FORMAT, lock_type, os.SEEK_SET, 0, length, 0)
