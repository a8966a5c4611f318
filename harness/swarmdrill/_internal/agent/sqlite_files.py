"""Find and copy SQLite's files, and keep out of the way of the programs that use them.

The offsets are from https://www.sqlite.org/fileformat.html and https://www.sqlite.org/walformat.html.
"""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import islice
from pathlib import Path

from . import linux
from .containers import Container
from .errors import Unavailable

HEADER_BYTES = 100
_MAGIC = b"SQLite format 3\0"
_WAL_HEADER_BYTES = 32
_SHARED_FIRST, _SHARED_SIZE = 0x40000002, 510
_WAL_WRITE_BYTE = 120
_MOST_FILES_SEARCHED = 5000
_ATTEMPTS_WITHOUT_LOCK, _ATTEMPTS = 20, 60
_VISITOR_IDLE_SECONDS, _VISIT_SECONDS = 1.0, 30.0


def _head(path: str, size: int) -> bytes:
    try:
        with Path(path).open("rb", buffering=0) as file:
            return file.read(size)
    except OSError:
        return b""


def _files_under(root: Path) -> Iterator[Path]:
    """Yield the regular files, the least deep first."""
    queue = [root]
    for path in queue:
        with suppress(OSError):
            if path.is_file():
                yield path
            else:
                queue += sorted(child for child in path.iterdir() if not child.is_symlink())


def find_databases(container: Container, directories: list[str]) -> list[str]:
    with container.entered():
        paths = {str(path) for each in directories for path in islice(_files_under(Path(each)), _MOST_FILES_SEARCHED)}
        return sorted(path for path in paths if _head(path, HEADER_BYTES).startswith(_MAGIC))


def copy_database(container: Container, path: str, copy: Path) -> None:
    """Copy a database with its log or journal, as a crash would leave them.

    Opening the original could create, checkpoint or delete files, and would lock the application out. Only if it
    changes during every attempt is it locked, for as long as one copy takes.
    """
    for attempt in range(_ATTEMPTS):
        with suppress(BlockingIOError):
            if _try_copy(container, path, copy, lock=attempt >= _ATTEMPTS_WITHOUT_LOCK):
                return
        time.sleep(0.02)
    raise Unavailable("the file changed during every attempt to read it")


def _try_copy(container: Container, path: str, copy: Path, lock: bool) -> bool:
    with ExitStack() as stack:
        main, log, journal = (stack.enter_context(Path(f"{copy}{end}").open("wb")) for end in ("", "-wal", "-journal"))
        stack.enter_context(container.entered())
        original = stack.enter_context(Path(path).open("rb", buffering=0))
        if lock:
            fcntl.lockf(original, fcntl.LOCK_SH | fcntl.LOCK_NB, _SHARED_SIZE, _SHARED_FIRST)

        def version() -> object:
            # Until the log restarts with a new header, it contains every page that a checkpoint writes.
            if header := _head(f"{path}-wal", _WAL_HEADER_BYTES):
                return header
            hot_journal = b"" if lock else _head(f"{path}-journal", _WAL_HEADER_BYTES)
            return os.fstat(original.fileno()).st_ctime_ns, hot_journal

        before = version()
        time.sleep(0.011)  # file times advance in ticks of up to 10 ms
        shutil.copyfileobj(original, main)
        for suffix, destination in (("-wal", log), ("-journal", journal)):
            with suppress(FileNotFoundError), Path(path + suffix).open("rb") as source:
                shutil.copyfileobj(source, destination)
        return version() == before


def write_blockers(container: Container, path: str) -> set[str]:
    """Return the ids of the processes whose locks keep all others from writing."""
    with container.entered():
        index = Path(f"{path}-shm")
        logged = index.exists()
        inode = (index if logged else Path(path)).stat().st_ino
    kind, byte = ("WRITE", _WAL_WRITE_BYTE) if logged else (r"\w+", _SHARED_FIRST)
    locks = re.findall(rf"{kind} +(\d+) \w+:\w+:{inode} (\d+) (\d+)", Path("/proc/locks").read_text())
    return {pid for pid, first, last in locks if int(first) <= byte <= int(last)}


class Visitors:
    """Tracks the programs that have just opened a database, so that the writer never competes with them.

    The sqlite3 shell has no busy timeout, so a lock would fail its command, and each write restarts a `.backup`.
    Create it on the node, and use it inside the container's root.
    """

    def __init__(self, path: str) -> None:
        self._path = path
        self._events = linux.FileEvents()
        self._proc = os.open("/proc", os.O_RDONLY)
        self._visits: dict[int, tuple[float, float]] = {}  # by thread: when it opened the file, and last read it

    @contextmanager
    def kept_waiting(self) -> Iterator[None]:
        """Delay every attempt to open the file, including this process's own."""
        self._events.subscribe(self._path, linux.BEFORE_OPEN | linux.OPEN | linux.ACCESS)
        try:
            yield
        finally:
            with suppress(FileNotFoundError):
                self._events.unsubscribe(self._path, linux.BEFORE_OPEN)
            self.present()

    def present(self) -> bool:
        """Admit those who wait, and return whether any is at work. This drops the process's own locks on the file."""
        now = time.monotonic()
        while events := self._events.take():
            for event in events:
                self._events.release(event)
                if event.mask & (linux.OPEN | linux.BEFORE_OPEN) and event.thread != os.getpid():
                    self._visits[event.thread] = (now, now)
                elif event.thread in self._visits:
                    self._visits[event.thread] = (self._visits[event.thread][0], now)
        self._visits = {
            thread: (opened, read)
            for thread, (opened, read) in self._visits.items()
            if now - opened < _VISIT_SECONDS and now - read < _VISITOR_IDLE_SECONDS
            if opened == now or self._has_open(thread)
        }
        return bool(self._visits)

    def _has_open(self, thread: int) -> bool:
        # Events do not tell: the kernel merges a thread's opens and closes, and loses their order.
        with suppress(OSError), ExitStack() as stack:
            database = Path(self._path).stat()
            files = os.open(f"{thread}/fd", os.O_RDONLY, dir_fd=self._proc)
            stack.callback(os.close, files)
            for name in os.listdir(files):  # noqa: PTH208 (a descriptor)
                with suppress(OSError):
                    if os.path.samestat(os.stat(name, dir_fd=files), database):
                        return True
        return False

    def close(self) -> None:
        self._events.close()
        os.close(self._proc)
