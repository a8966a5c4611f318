"""Locks between processes; the kernel lets go of them when their holder dies, however it dies."""

import fcntl
import os
import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import IntEnum
from functools import partial
from pathlib import Path
from typing import IO

from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill.base.messages import Message, of_error, said
from swarmdrill.base.waiting import Answer, Condition, Done, NotYet, wait_until

# Within this time what a dead process left is removed, and its lock is free.
REMOVAL_SECONDS = 120
# `struct flock` of fcntl(2): type, whence, start, length, process.
_FLOCK = "@hhqqi4x"


class Purpose(IntEnum):
    """What a file is locked for. The value is how many of its bytes are locked: the kernel tells both at once."""

    USE = 1
    REMOVAL = 2


@contextmanager
def held(path: Path, what: Message, purpose: Purpose = Purpose.USE) -> Iterator[None]:
    """Hold the lock file `path` for this process; the file has the process's id.

    Where another process holds it to remove what it stands for, that is waited for. Raises UsageProblem, naming `what`
    is locked and the holder, when another process uses it or another user's is; LabBroken where a removal does not end.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    while True:
        with _opened(path, what) as file:
            if not _lock(file, purpose):
                if purpose is Purpose.USE and purpose_of(path) is Purpose.REMOVAL:
                    _wait(said("{what} is removed", what=what), partial(_is_removed, path), REMOVAL_SECONDS)
                    continue
                file.seek(0)
                raise UsageProblem(
                    said(
                        "{what} is in use by process {process}: wait for that process or stop it",
                        what=what,
                        process=file.read().strip() or "unknown",
                    )
                )
            # The last holder may have removed the file after it was opened here: then it is opened anew.
            if path.exists() and os.fstat(file.fileno()).st_ino == path.stat().st_ino:
                file.truncate(0)
                file.write(str(os.getpid()))
                file.flush()
                yield
                return


def _is_removed(path: Path) -> Answer[None]:
    return NotYet(said("another process is removing it")) if purpose_of(path) is Purpose.REMOVAL else Done(None)


def is_held(path: Path) -> bool:
    """Whether a living process holds the lock file `path`; one that this user may not read counts as held."""
    return purpose_of(path) is not None


def purpose_of(path: Path) -> Purpose | None:
    """What a living process holds the lock file `path` for, None where none does.

    To ask takes no lock (fcntl(2), F_OFD_GETLK), so that a question never keeps anybody from locking it.
    """
    try:
        with path.open("rb") as file:
            found = fcntl.fcntl(file, fcntl.F_OFD_GETLK, _flock(fcntl.F_WRLCK, max(Purpose)))
    except FileNotFoundError:
        return None
    except PermissionError:
        return Purpose.USE
    kind, _, _, length, _ = struct.unpack(_FLOCK, found)
    return None if kind == fcntl.F_UNLCK else Purpose(length)


@contextmanager
def turn(directory: Path, what: Message, *, timeout: float) -> Iterator[int]:
    """Wait for this process's turn at `directory`, which is created, and hold it.

    The value is the descriptor that holds it: a child process that inherits it has the turn as well, until it ends.
    `what` says in the progress what is waited for. Raises LabBroken after `timeout` seconds.
    """
    directory.mkdir(parents=True, exist_ok=True)
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        _wait(what, partial(_turn_taken, descriptor), timeout)
        yield descriptor
    finally:
        os.close(descriptor)


def _turn_taken(descriptor: int) -> Answer[None]:
    """This process has the lock of the directory; each call tries to take it."""
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return NotYet(said("another process holds the lock"))
    return Done(None)


@contextmanager
def one_of(directory: Path, places: int, what: Message, *, timeout: float) -> Iterator[None]:
    """Wait for one of so many places in `directory`, which is created, and hold it. First come, first served.

    `what` says in the progress what is waited for. Raises LabBroken after `timeout` seconds.
    """
    with place(directory) as own:
        _wait(what, partial(_is_among_first, directory, places, own), timeout)
        yield


def _is_among_first(directory: Path, places: int, own: int) -> Answer[None]:
    """Fewer than `places` places are held before the place `own`."""
    before = sum(number < own for number in places_in(directory))
    return Done(None) if before < places else NotYet(said("{number} ahead in the queue", number=before))


@contextmanager
def place(directory: Path, ready: Callable[[], None] = lambda: None) -> Iterator[int]:
    """Hold a place in `directory`, which is created. The value is its number, the last of those that are held.

    `ready` is called before, and returns when one more may be taken; until then nobody else takes one.
    """
    directory.mkdir(parents=True, exist_ok=True)
    queue = os.open(directory, os.O_RDONLY)
    try:
        fcntl.flock(queue, fcntl.LOCK_EX)
        ready()
        number = max(places_in(directory), default=0) + 1
        path = directory / f"{number}.lock"
        file = path.open("a+")
        _lock(file, Purpose.USE)
    finally:
        os.close(queue)
    try:
        yield number
    finally:
        path.unlink(missing_ok=True)
        file.close()


def places_in(directory: Path) -> list[int]:
    """The numbers of the places that living processes hold."""
    return [int(path.stem) for path in directory.glob("*.lock") if is_held(path)]


def _wait(what: Message, taken: Condition[None], timeout: float) -> None:
    """Wait for other processes of this host. Raises LabBroken after `timeout` seconds: that is about no claim."""
    try:
        wait_until(what, taken, timeout=timeout)
    except ConditionNotMet as problem:
        raise LabBroken(of_error(problem)) from None


def _opened(path: Path, what: Message) -> IO[str]:
    try:
        return path.open("a+")
    except PermissionError:
        raise UsageProblem(
            said("{what} belongs to {owner}: only that user can use it", what=what, owner=path.parent.owner())
        ) from None


def _lock(file: IO[str], purpose: Purpose) -> bool:
    """Lock the file until it is closed, unless another process has: then the value is False."""
    try:
        fcntl.fcntl(file, fcntl.F_OFD_SETLK, _flock(fcntl.F_WRLCK, purpose))
    except BlockingIOError:
        return False
    return True


def _flock(kind: int, length: int) -> bytes:
    return struct.pack(_FLOCK, kind, os.SEEK_SET, 0, length, 0)
