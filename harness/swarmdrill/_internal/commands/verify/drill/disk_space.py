"""Stop a restore before it fills this host's disk. The nodes of its lab have no disk limit of their own."""

import shutil
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message

# The space that must stay free. It is several times what a fast disk writes before the nodes can be killed.
RESERVE_BYTES = 2_000_000_000
_POLL_SECONDS = 0.2


class _OutOfSpace(BaseException):
    """Interrupts the main thread. It is not an Exception, so that no retry or wait swallows it."""


def describe_shortage(directories: Sequence[Path], needed_bytes: int = 0) -> Message:
    """Return an error message if a directory's disk lacks `needed_bytes` plus the reserve, else an empty message."""
    free = min(shutil.disk_usage(each).free for each in directories)
    if free >= needed_bytes + RESERVE_BYTES:
        return NO_MESSAGE
    return message(
        "This host has {free:.1f} GB free for the lab, but needs more than {needed:.1f} GB. Free some disk space.",
        free=free / 1e9,
        needed=(needed_bytes + RESERVE_BYTES) / 1e9,
    )


@contextmanager
def watching_disk_space(directories: Sequence[Path], stop_writers: Callable[[], None]) -> Iterator[None]:
    """If space runs short, interrupt the block, call `stop_writers` and raise LabBroken. Use it in the main thread."""
    finished, ran_short = threading.Event(), threading.Event()

    def interrupt(*_: object) -> None:
        if not finished.is_set():
            raise _OutOfSpace

    def watch() -> None:  # runs in its own thread, so it needs a signal to raise in the main thread
        while not finished.wait(_POLL_SECONDS):
            if describe_shortage(directories):
                ran_short.set()
                signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGUSR1)
                stop_writers()
                return

    previous_handler = signal.signal(signal.SIGUSR1, interrupt)
    watcher = threading.Thread(target=watch, daemon=True)
    try:
        try:
            watcher.start()
            yield
        finally:
            finished.set()  # disarms `interrupt`, which can raise until here: hence the outer `try`
    except _OutOfSpace:
        pass  # reported below
    finally:
        watcher.join()
        signal.signal(signal.SIGUSR1, previous_handler)
    if ran_short.is_set():
        size = RESERVE_BYTES / 1e9
        problem = message("Less than {size:.0f} GB of this host's disk were left. Free some disk space.", size=size)
        raise LabBroken(problem)
