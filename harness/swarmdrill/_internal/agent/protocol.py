"""Define what the harness asks of the agent, and its replies.

`python3 -m agent COMMAND` reads one JSON request from stdin. A problem with a database is part of the reply, so any
exit status but 0 is a failure of the agent. No reply holds a row or a password, and only `Table.key_patterns`
says anything about the names of keys.

    detect  DetectRequest -> a list of Detected
    read    ReadRequest   -> the ROW records of each table, in the order of `Reading.tables`; a newline; a Reading
    list    ListRequest   -> the name, size and checksum of each file
    write   WriteRequest  -> a WriteEvent on each line, until SIGTERM
    stamp   StampRequest  -> nothing
    damage  DamageRequest -> a DamageReport
    watch   Target        -> the line `ready`, and after SIGTERM a CopyReport
    hold    Target        -> the line `ready`, or why it cannot delay the background saves of Redis until SIGTERM
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field
from typing import Literal

# A row or key: the hash of its primary key (of the whole row if there is none), the hash of the whole row, and the Unix
# time at which it expires, or 0. Hashes are the same on every node and in every version of Python.
ROW = struct.Struct("<QQQ")
SAMPLE_DIGITS = 4
READY = "ready"
SAVES_IN_BACKGROUND = ("redis",)  # the engines for `hold`
OTHER_SERVERS = "other-servers"  # a key of `Reading.skipped`
DAMAGE_NAME = "swarmdrill_damage"  # of the table or key that `damage` adds
WRITER_NAME = "swarmdrill_writes"
# The names sort first and last, so that a dump without a snapshot reads them as far apart as possible.
WRITER_TABLES = (f"a_{WRITER_NAME}", f"z_{WRITER_NAME}")
STAMP_NAME = f"{WRITER_NAME}_stamp"  # readings leave out every object and key whose name contains WRITER_NAME


@dataclass
class Account:
    """A login from drill.yaml. The adapter finds whatever is left empty."""

    user: str = ""
    password: str = field(default="", repr=False)
    password_file: str = ""  # a path in the container


@dataclass
class Target:
    """One copy of a database."""

    container: str
    engine: str  # as detected
    sqlite: str = ""  # the file's path in the container
    database: str = ""  # the application's database, if drill.yaml names it
    application: Account = field(default_factory=Account)
    admin: Account = field(default_factory=Account)
    ignore: list[str] = field(default_factory=list)  # patterns of databases, tables, other objects or keys to leave out
    # What the first Reading chose, such as the accounts and the application's database. Later requests return it, so
    # that a lost account is noticed instead of being replaced by another.
    choices: dict[str, str] = field(default_factory=dict)


@dataclass
class DetectRequest:
    containers: dict[str, list[str]]  # by container id: its directories to search for SQLite files


@dataclass
class Detected:
    container: str
    engine: str  # postgresql, mysql, redis, mongodb or sqlite
    sqlite: str = ""


@dataclass
class ReadRequest:
    """A read changes nothing in the database unless `try_write` is set, and leaves nothing behind even then."""

    target: Target
    contents: bool = False  # fill in `objects`, `tables` and `counters_behind`, and print the rows
    counts_only: bool = False  # with `contents`: count the rows, without hashing or printing them
    prints_rows: bool = True  # without it, each table still has its digest
    # With `contents`: leave out `dumped`, `levels` and the count of ignored rows. It locks one table at a time.
    quick: bool = False
    integrity: bool = False  # run the engine's own check
    try_login: bool = False  # with the application's account
    try_write: bool = False  # likewise
    export: bool = False  # in place of `contents`: print the file that a server which saves periodically would save now


@dataclass
class Table:
    """A table, a collection, or one of Redis's numbered databases."""

    name: str  # with its kind, as in `Reading.objects`: "table shop.orders"
    rows: int
    digest: str = ""  # of all rows, in any order
    # The most rows that were updated, and deleted, by the server's own statistics; None if they give no limit.
    updates: int | None = None
    deletes: int | None = None
    shares_counters: bool = False  # those two count the writes to all of the server's tables together
    columns: list[str] = field(default_factory=list)
    # Some rows, by the hash of their key: SAMPLE_DIGITS of a hash for each of the `columns`, or spaces if it is absent.
    samples: dict[str, str] = field(default_factory=dict)
    key_patterns: list[str] = field(default_factory=list)  # such as "session:*". They must not reach a report.
    pattern_numbers: str = ""  # for each ROW record, its index in `key_patterns` as two hexadecimal digits


@dataclass
class Definition:
    """The digests of an object's properties, by names such as "collation of column note"."""

    exact: dict[str, str] = field(default_factory=dict)  # the same in every version of the server
    printed: dict[str, str] = field(default_factory=dict)  # text that another version may print differently
    minor: dict[str, str] = field(default_factory=dict)  # details that dumps often omit, such as comments


@dataclass
class Level:
    """A number that a restore must not lower, such as the position of a sequence."""

    name: str  # the object's
    kind: Literal["position", "next-id", "history", "float-digits", "indexed-share", "index-agrees", "schema-version"]
    value: int


@dataclass
class Ignored:
    """The data that a pattern excluded. An item that matches several patterns counts for the first."""

    objects: list[str] = field(default_factory=list)
    rows: dict[str, int | None] = field(default_factory=dict)  # by table; None if they were not counted


@dataclass
class Reading:
    """A database at one moment. The writer's tables appear only in `writes`."""

    # Why it could not be read: `unavailable` (not started, or still recovering), `denied` (no account logs in),
    # `missing` (no such SQLite file) or `unsupported` (no client, a timeout, or anything else that is no damage).
    problem: str = ""
    detail: str = ""
    choices: dict[str, str] = field(default_factory=dict)
    directory: str = ""  # where it keeps its data, in the container
    files: list[str] = field(default_factory=list)  # its own files and directories: fnmatch patterns of container paths
    replica: bool = False  # it is read-only by design
    transactions: bool = False  # the writer commits to both of its tables at once
    lag: float = 0.0  # the seconds by which its configured persistence may trail its writes
    exported: str = ""  # the path of the file that `export` printed
    exported_bytes: int = 0
    requested_saves: int = 0  # how often since its start a client has made it save all its data, if it has a `lag`
    in_memory: bool = False  # a crash can lose any of its data
    persistent: bool = True  # it is configured to keep its data through a restart
    schema_changes: int | None = None  # a counter that each CREATE or DROP raises, if the engine has one
    objects: dict[str, str] = field(default_factory=dict)  # the digest of each definition, by names like "role shop"
    version: str = ""  # the product and its major version, such as "PostgreSQL 17"
    definitions: dict[str, Definition] = field(default_factory=dict)  # of the `objects` that the catalogs list
    dumped: dict[str, Definition] = field(default_factory=dict)  # of the `objects` that the engine's own dump describes
    is_dump_complete: bool = True
    levels: list[Level] = field(default_factory=list)
    ignored: dict[str, Ignored] = field(default_factory=dict)  # by pattern, for those that matched anything
    unmatched_patterns: list[str] = field(default_factory=list)
    omitted: list[str] = field(default_factory=list)  # what the adapter never reads, such as "rows of view shop.sales"
    tables: list[Table] = field(default_factory=list)
    counters_behind: list[str] = field(default_factory=list)  # those whose next value is not above their rows
    # For each of the WRITER_TABLES that exists, read in one snapshot: its numbers, as sorted [first, last] ranges.
    writes: list[list[list[int]]] = field(default_factory=list)
    writer_database: str = ""  # the one that has those tables
    stamps: dict[str, int] = field(default_factory=dict)  # with `contents`: by the names of the `tables` that have one
    corrupt: list[str] = field(default_factory=list)  # the objects that fail the engine's check, or are unreadable
    unusable: str = ""  # why the application's account could not log in or write
    # What was requested but could not be checked, and why.
    # A key is `integrity`, `checksum`, `usable`, `accounts`, `definitions` or an object.
    skipped: dict[str, str] = field(default_factory=dict)

    def could_not_read(self, name: str) -> bool:
        """Return whether this object was skipped, by itself or with its database or all the accounts."""
        if name in self.skipped:
            return True
        if name in self.objects and not name.startswith(("table ", "collection ")):
            return False
        if any(table.name == name for table in self.tables):
            return False
        if "accounts" in self.skipped and name.startswith(("account ", "role ", "grant ")):
            return True
        wholes = (each.partition(" ")[2] for each in self.skipped if " " in each)
        return any(f" {whole}." in name or f" {whole} " in f"{name} " for whole in wholes)


@dataclass
class WriteRequest:
    """The writer follows the task of `service` that mounts `source` or, without one, the task in `slot`."""

    target: Target
    service: str
    source: str  # a volume's name or a bind mount's path
    slot: str
    first: int  # the first number. None is ever used twice, even if its answer was lost.
    create: bool = True  # create the tables at the start, if they are missing. A reconnection never does.
    is_emulated: bool = False


@dataclass
class WriteEvent:
    """An acknowledged write or, with `refused`, the reason why the writer could not start and has ended."""

    number: int = 0
    at: float = 0.0  # Unix time
    refused: str = ""


@dataclass
class StampRequest:
    target: Target
    number: int  # higher than that of any earlier stamp


@dataclass
class CopyReport:
    """Whether a program copied the database's files while they could be written, outside the engine's backup modes."""

    copied_by: str = ""  # the program's name
    written: bool = False  # the files were in fact modified while the watch lasted
    skipped: str = ""  # why the files could not be watched
    uncertain: str = ""  # why the program may have been harmless after all


@dataclass
class DamageRequest:
    target: Target
    tables: list[str]  # as a Reading names them. No other table is changed.


@dataclass
class DamageReport:
    extended_tables: list[str] = field(default_factory=list)  # each got one new row
    problem: str = ""
