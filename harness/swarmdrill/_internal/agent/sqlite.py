"""Read and write SQLite with the node's Python, so that the image needs no tool."""

from __future__ import annotations

import glob
import os
import re
import sqlite3
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import cached_property
from pathlib import Path
from urllib.parse import quote

from . import linux
from .adapter import DataFiles
from .containers import Container
from .contents import Collector
from .errors import Corrupt, Forbidden, Missing, Unavailable
from .processes import Process
from .protocol import WRITER_NAME, WRITER_TABLES, Target
from .sqlite_contents import read_database, translated_errors
from .sqlite_damage import damage_database
from .sqlite_files import HEADER_BYTES, Visitors, copy_database, write_blockers

_LOCK_SECONDS = 20
_TOOLS = ("sqlite3", "sqlite3_rsync", "litestream")
_READ_SIZES = (16, *(2**power for power in range(9, 17)))  # the change counter, or a page


@contextmanager
def _acting_as(uid: int, gid: int, groups: list[int]) -> Iterator[None]:
    own_groups = os.getgroups()
    try:
        os.setgroups(groups)
        os.setegid(gid)
        os.seteuid(uid)
        yield
    finally:
        os.seteuid(os.getuid())
        os.setegid(os.getgid())
        os.setgroups(own_groups)


class SQLite:
    def __init__(self, container: Container, target: Target) -> None:
        self.container = container
        self.choices = dict(target.choices)
        self._cleanup = ExitStack()
        with container.entered():
            self._path = Path(target.sqlite).resolve()
            if not self._path.is_file():
                raise Missing(f"there is no file {target.sqlite}")
            self._owner = (self._path.stat().st_uid, self._path.stat().st_gid)
            self._read_only = bool(os.statvfs(self._path).f_flag & os.ST_RDONLY)

    @cached_property
    def _copy(self) -> sqlite3.Connection:
        directory = self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix="swarmdrill-", dir="/var/tmp"))
        copy = Path(directory, "copy")
        copy_database(self.container, str(self._path), copy)
        connection = self._cleanup.enter_context(closing(sqlite3.connect(copy, isolation_level=None)))
        connection.text_factory = lambda data: data.decode(errors="surrogateescape")
        return connection

    def read(self, collector: Collector) -> None:
        reading = collector.reading
        reading.directory = str(self._path.parent)
        reading.files = [glob.escape(str(self._path)) + suffix for suffix in ("", "-wal", "-shm", "-journal")]
        reading.transactions = True
        reading.replica = self._read_only
        try:
            read_database(self._copy, collector, f"database {self._path.name}")
        except Corrupt:
            collector.add_corrupt(f"database {self._path.name}")

    def try_application(self, write: bool) -> None:
        """Check the permissions of the application's user, and write to a copy, which leaves the files as they are."""
        users = {}
        for process in self.container.processes:
            with suppress(ProcessLookupError):
                if process == self.container.init or Process(process.status("PPid")) in self.container.processes:
                    users[process.status("Uid")] = (process.status("Gid"), process.groups)
        likely = self._owner[0] if self._owner[0] in users else min(users, default=0)
        gid, groups = users.get(likely, (likely, []))
        chosen = self.choices.setdefault("application", " ".join(map(str, (likely, gid, *groups))))
        uid, gid, *groups = map(int, chosen.split())
        paths = [self._path, Path(f"{self._path}-wal"), Path(f"{self._path}-shm"), self._path.parent]
        with self.container.entered(), _acting_as(uid, gid, groups):
            if not os.access(self._path, os.R_OK, effective_ids=True):
                raise Forbidden(f"user {uid} cannot read {self._path}")
            for path in paths if write else []:
                if not os.access(path, os.W_OK, effective_ids=True) and path.exists():
                    raise Forbidden(f"user {uid} cannot write to {path}")
        if write:
            with translated_errors():
                self._copy.executescript(f"BEGIN; CREATE TABLE {WRITER_NAME} AS SELECT 1 AS n; ROLLBACK")

    @cached_property
    def _visitors(self) -> Visitors:
        return self._cleanup.enter_context(closing(Visitors(str(self._path))))

    def start_writing(self, create: bool) -> None:
        statements = "".join(f"CREATE TABLE IF NOT EXISTS {name} (n INTEGER PRIMARY KEY);" for name in WRITER_TABLES)
        if create and not self._commit(statements):
            raise Unavailable("the database is locked")

    def write(self, number: int) -> bool:
        return self._commit("".join(f"INSERT INTO {name} VALUES ({number});" for name in WRITER_TABLES))

    def _commit(self, statements: str) -> bool:
        """Run one transaction on a new connection. Return False if another program is using the database."""
        visitors = self._visitors
        if not self.container.active:
            raise Unavailable("the task is paused or has ended")
        try:
            with self.container.entered(), translated_errors():
                with _acting_as(*self._owner, []):
                    connection = sqlite3.connect(f"file:{quote(str(self._path))}?mode=rw", timeout=0, uri=True)
                with visitors.kept_waiting(), closing(connection):
                    if visitors.present():
                        return False
                    # The lock must be brief, so the flush comes after it. Checkpoints are left to the application.
                    settings = "PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0;"
                    with _acting_as(*self._owner, []):
                        connection.executescript(f"{settings} BEGIN EXCLUSIVE; {statements} COMMIT")
                for path in (f"{self._path}-wal", str(self._path)):
                    with suppress(FileNotFoundError), linux.descriptor(path) as file:
                        os.fdatasync(file)
        except Unavailable:
            return False
        return True

    def damage(self, tables: set[str], collector: Collector) -> Iterator[str]:
        address = f"file:{quote(str(self._path))}?mode=rw"
        with self.container.entered(), _acting_as(*self._owner, []), translated_errors():
            connection = sqlite3.connect(address, timeout=_LOCK_SECONDS, isolation_level=None, uri=True)
            with closing(connection):
                extended = list(damage_database(connection, tables, collector))
        yield from extended

    def data_files(self) -> DataFiles:
        name = re.escape(self._path.name)
        return DataFiles(
            [str(self._path)], name, f"{name}(-wal)?", embedded=True, logs=(str(self._path.parent),), tools=_TOOLS
        )

    def is_engine(self, thread: Process, program: str) -> bool:
        """Recognise SQLite's library: it locks the file before it reads anything but the header."""
        if program in _TOOLS:
            return True
        while (call := thread.read("syscall").split()) == ["running"]:
            os.sched_yield()  # it is about to wait for the watcher
        if len(call) < 4:
            return True  # it was killed
        file, _, size = (int(argument, 16) for argument in call[1:4])
        if size == HEADER_BYTES or "POSIX" in thread.read(f"fdinfo/{file}"):
            return True
        # The connections of one process share a lock, which shows under only one of their descriptors.
        path = thread.link(f"fd/{file}")
        return size in _READ_SIZES and any(
            "POSIX" in thread.read(f"fdinfo/{number}") for number, each in thread.open_files().items() if each == path
        )

    def in_backup_mode(self) -> bool:
        """Return whether one program holds a lock for the copy, for longer than a write takes."""
        holders = write_blockers(self.container, str(self._path))
        for _ in range(5):
            if holders:
                time.sleep(0.03)
                holders &= write_blockers(self.container, str(self._path))
        return bool(holders)

    def close(self) -> None:
        self._cleanup.close()
