"""Define the input to the checks of `verify --drill`, which restores a real backup. It holds none of the user's data.

The input says what each service should do, according to the drill file and its stacks, and what the restored volumes
and the queries showed. A query is a command that reads the restored data.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.judge.database_model import NextStart


@dataclass(frozen=True)
class ExpectedService:
    """A service's expected state after the restore, allowing for the lab's limits."""

    has_replicas: bool = True  # its stack file asks for at least one task
    may_exit: bool = False  # it has neither ports nor a health check, so its tasks may be meant to finish
    lacks: Text = ""  # something that the service needs and the lab does not have, such as its image
    unplaceable: int = 0  # the number of tasks that wait only because the lab is smaller than production
    has_completed: bool = False  # the managers list a task that exited 0, perhaps before the backup
    may_fail: bool = False  # `judge.allow_failing` names it


class VolumeContent(StrEnum):
    """The content of a volume or bind mount after the restore.

    `OWN_FILES` means files that may come from the image or the application, rather than from the backup.
    """

    RESTORED_FILES = "restored-files"
    OWN_FILES = "own-files"
    EMPTY = "empty"
    NOT_MOUNTED = "not-mounted"
    NO_TASK = "no-task"


@dataclass(frozen=True)
class RestoredVolume:
    """One node's copy of a volume or bind mount under `data:`. `is_queried` means that a query checks its content."""

    name: str
    service: str
    machine: str
    content: VolumeContent
    is_queried: bool = False


class QueryOutcome(StrEnum):
    """The result of comparing a query's output with its expectations."""

    MET = "met"
    MET_WITHOUT_BACKUP = "met-without-backup"  # the stacks met its `min` before the restore too
    NO_EXPECTATION = "no-expectation"
    NO_TASK = "no-task"
    FAILED = "failed"
    NO_TABLE = "no-table"
    NO_OUTPUT = "no-output"
    NOT_A_NUMBER = "not-a-number"
    BELOW_MINIMUM = "below-minimum"
    NOT_A_TIME = "not-a-time"
    TOO_OLD = "too-old"
    AFTER_RESTORE = "after-restore"
    UNKNOWN_FORMAT = "unknown-format"  # unlike NULL or an error, this says nothing about the data


# The outcomes that are no failure, but say nothing about the backup.
INCONCLUSIVE_OUTCOMES = (QueryOutcome.NO_EXPECTATION, QueryOutcome.MET_WITHOUT_BACKUP)


@dataclass(frozen=True)
class RestoredQuery:
    """One run of a query. `name` is its place in the drill file, such as `data.queries.0`."""

    name: str
    service: str
    machine: str
    outcome: QueryOutcome
    exit_code: int = 0
    assumes_utc: bool = False  # it printed a time without a zone
    printed_time: str = ""  # for a query with `max_age`


class DatabaseAccess(StrEnum):
    """Whether a database could be opened, and why not."""

    OPEN = "open"
    NO_TASK = "no-task"
    NOT_FOUND = "not-found"
    UNAVAILABLE = "unavailable"
    DENIED = "denied"
    MISSING = "missing"
    UNSUPPORTED = "unsupported"


@dataclass(frozen=True)
class RestoredDatabase:
    """One copy of a database. `corrupt` counts objects, and `skipped` the checks that could not run."""

    service: str
    machine: str
    access: DatabaseAccess
    is_listed: bool = True  # under `data.databases`
    tables: int = 0
    rows: int = 0
    corrupt: int = 0
    is_unusable: bool = False  # the application's account could not log in or write
    has_placeholders: bool = False  # the lab may have made up its password
    skipped: int = 0
    is_persistent: bool = field(default=True, kw_only=True)  # it is configured to keep its data through a restart
    next_start: NextStart | None = field(default=None, kw_only=True)  # None if it got no restart


@dataclass(frozen=True)
class Expectations:
    services: Mapping[str, ExpectedService]  # by name
    volumes: tuple[RestoredVolume, ...] | None = None  # None if they were not read
    queries: tuple[RestoredQuery, ...] | None = None  # None if they were not read
    skipped_probes: Mapping[str, Text] = field(default_factory=dict)  # the reason for each that this lab cannot run
    databases: tuple[RestoredDatabase, ...] = ()  # read together with `volumes`
