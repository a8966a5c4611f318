"""Define what the checks know about a database. Saved records name objects, but hold no row, key or password.

The writer is swarmdrill's own client, which commits numbered writes to two tables. A write is acknowledged once the
database has confirmed its commit. A stamp is a number that the lab adds to the user's tables before each backup.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Annotated, Literal

from pydantic import Field

from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.judge.database_object_model import LeftOut, Objects
from swarmdrill._internal.judge.moments import Fate, Moment, fate_of

Ranges = tuple[tuple[int, int], ...]  # numbers of writes, as sorted and disjoint (first, last) pairs
# What the application was seen to do to a table while nothing else changed it.
Activity = Literal["inserts", "updates", "deletes"]
ColumnsByRow = Mapping[str, frozenset[str]]  # the changed columns of sampled rows, by the hash of their key
RowFault = Literal["missing", "changed", "outdated", "returned", "duplicated"]  # as `TableDifference` counts them
EXTRA_ROWS: tuple[RowFault, ...] = ("returned", "duplicated")  # these are not rows of the backup


@dataclass(frozen=True)
class ExpectedWrites:
    """The writer's acknowledged writes at three moments."""

    last_backup: Ranges  # when the last backup began
    previous_backup: Ranges = ()
    beyond_lag: Ranges = ()  # the permitted lag before the last backup began
    are_atomic: bool = False  # each write goes to both tables in one transaction
    longest_wait: float = 0.0  # the longest time without an acknowledgement during a backup, in seconds


@dataclass(frozen=True)
class Database:
    """One copy of a database at the last backup."""

    name: Text  # the service, followed by the file if it is SQLite
    service: str
    machine: str = ""
    engine: str = ""  # only for reports
    stores: tuple[str, ...] = ()  # the volumes and bind mounts that hold its files
    # Whether `data.databases` lists it. If it was only found in other listed data, only corruption fails the drill.
    is_listed: bool = True
    has_server: bool = True  # False if applications open its file themselves
    problem: Text = ""  # why it cannot be checked at all
    writes: ExpectedWrites | None = None
    no_writer: Text = ""  # why `writes` is None
    max_lag: float | None = None  # from drill.yaml, in seconds
    persistence_lag: float = 0.0  # from the server's configuration
    backup_interval: float = 0.0  # the seconds between the last two backups
    stamp_age: float = field(default=0.0, kw_only=True)  # the seconds from its stamps to the last backup
    copied_by: Text = ""  # the program that copied its files while they were being written
    safe_copy: Text = field(default="", kw_only=True)  # how to back it up instead, if it may have been copied so
    accepted_copy: Text = ""  # the method that makes such a copy safe, according to drill.yaml
    unwatched: Text = ""  # why such a copy would not have been seen, or not told from a safe one
    unheld_saves: Text = field(default="", kw_only=True)  # why its background saves could not be delayed
    left_out: tuple[LeftOut, ...] = ()  # by its `ignore` patterns
    damaged_rows: int | None = None  # how many `data-damaged` deleted or changed; None after another disaster
    has_writer_failed: bool = False  # it was meant to run, and could not
    was_hit: bool = False  # it has no store, and the disaster damaged it or ended its container

    def __str__(self) -> str:
        return f"database {self.name}"

    @property
    def permitted_lag(self) -> float:
        return self.persistence_lag if self.max_lag is None else self.max_lag


@dataclass(frozen=True)
class RowChange:
    """The rows of a table that got one fault at one moment."""

    fault: RowFault
    count: int
    moment: Moment
    usual: int = 0  # the most that the application's measured rate of such writes explains
    possible: int = 0  # the most that it may have written this once, by the server's statistics or as it started
    had_arrived: bool = False  # the restore had brought them back before that moment
    users: tuple[str, ...] = ()  # the services that ran while the rows arrived, and may have changed them
    # They were updated after the restore's last work, and only in columns that the application was measured to update.
    is_routine: bool = field(default=False, kw_only=True)

    @property
    def is_usual(self) -> bool:
        return self.count <= self.usual

    @property
    def fate(self) -> Fate:
        return fate_of(self.moment, is_usual=self.is_usual, is_possible=self.count <= self.possible)


@dataclass(frozen=True)
class TableDifference:
    """The differences in those rows of a table that stayed the same throughout the backup, as counts of rows."""

    name: Text
    expected: int
    missing: int = 0
    changed: int = 0
    outdated: int = 0  # they have a value from before the last backup
    returned: int = 0  # they were deleted before the last backup
    duplicated: int = 0
    # Only early versions filled in these two.
    activity: tuple[Activity, ...] = ()
    rewritten: int = 0
    changes: tuple[RowChange, ...] = ()
    columns: tuple[Text, ...] = ()  # those that differ in a sample of the rows
    was_drained: bool = False  # its missing rows were deleted, as from a queue, and not dropped with the table
    # The hashes of the keys of the rows that changed after the handover. They could be guessed, so they are not saved.
    later_keys: Annotated[Mapping[RowFault, Sequence[int]], Field(exclude=True)] = field(
        default_factory=dict, repr=False, compare=False
    )
    later_columns: Annotated[ColumnsByRow, Field(exclude=True)] = field(default_factory=dict, repr=False, compare=False)


@dataclass(frozen=True)
class Stamps:
    """What the stamps show about the age of a restored server's data."""

    is_back: bool = False  # the restore has brought a stamp of the last backup
    outdated: tuple[Text, ...] = ()  # the tables that have the stamp of an earlier backup
    undated: tuple[Text, ...] = ()  # the server's databases that have neither a stamp nor a row that shows their age


@dataclass(frozen=True)
class Contents:
    """A comparison of a database's contents with those at a backup."""

    rows: int = 0  # how many were compared
    missing: tuple[Text, ...] = ()  # objects, such as "role shop"
    changed: tuple[Text, ...] = ()
    returned: tuple[Text, ...] = ()
    counters_behind: tuple[Text, ...] = ()
    objects: Objects = field(default_factory=Objects, kw_only=True)
    tables: tuple[TableDifference, ...] = ()  # only those that differ
    unread: tuple[Text, ...] = ()  # tables that could be read at some times, but not at all that the comparison needs
    # The newest of the compared rows: those that a new deployment has too, those added to it, or those written since
    # the previous backup.
    newest: Literal["initial", "seeded", "since-previous-backup"] = "initial"
    # Each row from before the backup is ignored, or is in `rows` or in one of these three.
    rows_of_lost_tables: int = 0
    expired_rows: int = 0
    uncompared_rows: int = 0  # they changed during the backup, or their table is `unread`
    uncompared: tuple[Text, ...] = ()  # the tables whose rows all expired, or changed during the backup
    seeded_rows: int = 0  # the compared rows that a new deployment lacks
    seeded_rows_left: int = 0  # of those, the ones that match now
    dropped_indexes: tuple[Text, ...] = field(default=(), kw_only=True)  # after the handover, as a migration does
    stamps: Stamps = field(default=Stamps(), kw_only=True)


@dataclass(frozen=True)
class NextStart:
    """The result of restarting a restored database."""

    error: Text = ""  # empty if it came back healthy, usable and with its data
    is_volatile: bool = False  # its files are in no named volume or bind mount
    skipped: Text = ""  # why the lab could not restart it safely


@dataclass(frozen=True)
class DatabaseState:
    """One copy of a database at one moment."""

    machine: str = ""
    problem: str = ""  # `no-task`, or one of the agent's: `unavailable`, `denied`, `missing` or `unsupported`
    detail: Text = ""
    tables: int = 0
    rows: int = 0
    is_emptied: bool = False  # it had tables at the last backup, and has none now
    contents: Contents | None = None  # compared with the last backup; None before a restore
    earlier_contents: Contents | None = None  # only what the previous backup had too; None unless lag is permitted
    writes: tuple[Ranges, ...] = ()  # for each of the writer's tables that exists
    acknowledged: Ranges = ()  # the running writer's writes until just before this reading
    # The seconds from the newest write that is back to the last backup's start (at least 0), and to the disaster.
    lag: float | None = None
    recovery_point: float | None = None
    # By store: the missing files that were created during the backup, before the newest write that is back.
    missed_files: Mapping[str, int] = field(default_factory=dict)
    corrupt: tuple[Text, ...] = ()
    unusable: Text = ""  # why the application's account cannot log in or write
    skipped: Mapping[str, Text] = field(default_factory=dict)  # by check or object: why it was not checked
    is_replica: bool = False
    lost_integrity_check: Text = field(default="", kw_only=True)  # why it cannot run, if it did before the backup
    no_integrity_check: Text = field(default="", kw_only=True)  # why it shows nothing now, whatever it did before
    is_demoted: bool = False  # it was a primary and is a replica, but no replica was seen to take its place
    unchanged_seconds: float = 0.0  # since the last reading of the restore, if that had the same contents
    left_objects: tuple[Text, ...] = ()  # the disaster added them, and the restore has not removed them
    left_rows: Mapping[str, int] = field(default_factory=dict)  # likewise, by table
    next_start: NextStart | None = field(default=None, kw_only=True)  # None if it needed or got no restart
