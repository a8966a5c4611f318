"""Define the parts of a result of `verify --drill` that later runs and `certificates` read."""

from collections.abc import Mapping, Sequence
from enum import StrEnum

from pydantic import AwareDatetime, ConfigDict, Field
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.serialization import RedactedText
from swarmdrill._internal.commands.verify.report import BackupVerdict

MAX_DIRECTORIES = 40
_LENIENT = ConfigDict(extra="ignore")  # a chain outlasts many releases


@dataclass(frozen=True, config=_LENIENT)
class Origin:
    """The drill file, backup and swarm of a run. With the drill's name, they identify its earlier runs.

    Args:
        drill_file: its path, relative to the reports directory, as is `backup_directory`.
        swarm_ids: those of the managers' states in the backup.
        hosts: the production addresses in the drill, or the host name of a node without one.
    """

    drill_file: RedactedText = ""
    backup_directory: RedactedText = ""
    swarm_ids: tuple[str, ...] = ()
    hosts: tuple[RedactedText, ...] = ()


class Unit(StrEnum):
    ROWS = "rows"
    FILES = "files"
    BYTES = "bytes"


class SizeRuling(StrEnum):
    """The result of comparing a store with its earlier nights."""

    FIRST = "first"  # there was nothing to compare with
    USUAL = "usual"
    SHRUNK = "shrunk"
    VANISHED = "vanished"  # a table of it has
    FROZEN = "frozen"  # its size is usual, but its contents have stopped changing
    ACCEPTED = "accepted"  # it is usual once --accept-size has made the last reported night right
    EXEMPT = "exempt"  # under `data.may_shrink`
    UNKNOWN = "unknown"  # it could not be measured, or the earlier results are damaged


@dataclass(frozen=True, config=_LENIENT)
class Part:
    """A table, a collection or one of Redis's databases.

    Args:
        family: what it has in common with the tables whose names differ only in a date or a running number.
        position: its place in the family, from 0 for the oldest.
        merged_name: the part of which it is a share in results of earlier versions, which merged dated tables.
    """

    rows: int
    fingerprint: str
    family: str = ""
    position: int = 0
    merged_name: str = ""


@dataclass(frozen=True, config=_LENIENT)
class StoreSize:
    """The size of a database, volume or bind mount in one unit, summed over its copies.

    Args:
        amount: None if it could not be measured.
        volumes: for a database server, the stores that hold its files. The drill may know it by their names.
            For a store's own files, without those of the stores inside it, that store.
        median: its amount on the last nights on which it was proven, of which `runs` counted.
        parts: a database's parts by name; None for files, and in results of earlier versions.
        has_tables: False for Redis, whose databases exist only while they have keys.
        fingerprints: of its contents, each from another moment of the restore. One in common means no change.
        files: for a size in bytes, the number of files.
        directories: the amounts in a store's largest directories, at most `MAX_DIRECTORIES` of them.
        accepts_earlier: whether the user accepted, with this run, the last night on which the store was reported.

    In a result, all fingerprints and the names of parts, families and directories are sealed (`sealing`).
    """

    name: RedactedText
    unit: Unit
    amount: int | None
    volumes: tuple[RedactedText, ...] = ()
    median: float | None = None
    runs: int = 0
    ruling: SizeRuling = SizeRuling.FIRST
    parts: Mapping[str, Part] | None = None
    has_tables: bool = True
    fingerprints: tuple[str, ...] = ()
    files: int | None = None
    directories: Mapping[str, int] = Field(default_factory=dict)
    accepts_earlier: bool = False


@dataclass(frozen=True, config=_LENIENT)
class SizeRules:
    """The data under `--accept-size`, `data.may_shrink`, `data.accept_unproven` and `data.any_age`."""

    accepted: tuple[RedactedText, ...] = ()
    may_shrink: tuple[RedactedText, ...] = ()
    need_no_proof: tuple[RedactedText, ...] = ()
    any_age: tuple[RedactedText, ...] = ()


@dataclass(frozen=True, config=_LENIENT, kw_only=True)
class PastRun:
    """A result in the chain. `DrillVerification` describes the fields."""

    name: str
    verdict: BackupVerdict
    issued: AwareDatetime
    backup: str
    backup_written: AwareDatetime | None = None
    previous: str = ""
    follows: str = ""
    origin: Origin = Field(default_factory=Origin)
    sizes: Sequence[StoreSize] = ()
