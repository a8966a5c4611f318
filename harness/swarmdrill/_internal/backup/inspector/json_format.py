"""Write the JSON output of `inspect` and `diff`, and compare backups with the statuses that were saved earlier."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from swarmdrill._internal.backup.inspector.backup_set import BackupSet, ChangedObject
from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.backup.inspector.replay import Change
from swarmdrill._internal.base.documents.text_file import parse_json, read_text
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.serialization import describe_validation_error

SCHEMA_VERSION = 1
SCHEMA_FILE = Path(__file__).with_name("inspection.schema.json")
HISTORY_SCHEMA_FILE = Path(__file__).with_name("history.schema.json")
DIFFERENCE_SCHEMA_FILE = Path(__file__).with_name("difference.schema.json")


@dataclass(frozen=True)
class Inspected:
    """The output of `swarmdrill inspect --json`.

    `good` is true, and the exit status 0, if nothing prevents a restore and all requirements are met. `problems` lists
    unmet requirements and unreadable backups. Each backup's own findings are in `backups`.
    """

    good: bool
    problems: tuple[str, ...]
    backups: tuple[Inspection, ...]
    together: BackupSet | None  # the backups, considered as one set


@dataclass(frozen=True)
class Status:
    """The facts that identify a manager's backup: the end of its log, its members, and the content of its files.

    `members` is None if they could not be read, as in a locked backup without its unlock key.
    """

    node_id: str
    last_term: int
    last_index: int
    committed: int  # the index of the last committed log entry
    members: tuple[str, ...] | None
    digest: str


@dataclass(frozen=True)
class Histories:
    """The output of `swarmdrill inspect --history --json`: the changes in each log, by backup name."""

    histories: Mapping[str, tuple[Change, ...]]


@dataclass(frozen=True)
class ComparedBackups:
    """The output of `swarmdrill diff --json`: the two backups' last log indexes, and the objects that differ."""

    before: int
    after: int
    objects: tuple[ChangedObject, ...]


INSPECTION_ADAPTER = TypeAdapter(Inspected)
HISTORIES_ADAPTER = TypeAdapter(Histories)
DIFFERENCE_ADAPTER = TypeAdapter(ComparedBackups)
_STATUSES_ADAPTER = TypeAdapter(tuple[Status, ...])


def inspection_as_json(inspected: Inspected) -> str:
    """Serialize the result of `inspect`, which contains no secrets."""
    return _with_schema_version(INSPECTION_ADAPTER.dump_json(inspected))


def histories_as_json(histories: Mapping[str, tuple[Change, ...]]) -> str:
    return _with_schema_version(HISTORIES_ADAPTER.dump_json(Histories(histories)))


def difference_as_json(before: int, after: int, objects: tuple[ChangedObject, ...]) -> str:
    return _with_schema_version(DIFFERENCE_ADAPTER.dump_json(ComparedBackups(before, after, objects)))


def _with_schema_version(json_object: bytes) -> str:
    return json.dumps({"schema": SCHEMA_VERSION, **json.loads(json_object)}, indent=2, ensure_ascii=False)


def status_of(backup: Inspection) -> Status:
    log, state = backup.log, backup.state
    return Status(
        node_id=backup.identity.node_id if backup.identity else "",
        last_term=log.last_term if log else 0,
        last_index=log.last_index if log else 0,
        committed=log.committed if log else 0,
        members=tuple(sorted(member.node_id for member in state.members)) if state else None,
        digest=backup.digest,
    )


def statuses_as_json(backups: Sequence[Inspection]) -> str:
    statuses = json.loads(_STATUSES_ADAPTER.dump_json(tuple(map(status_of, backups))))
    return json.dumps({"schema": SCHEMA_VERSION, "statuses": statuses}, indent=2)


def read_statuses(file: Path) -> tuple[Status, ...]:
    """Load the output of `swarmdrill inspect --status`. Raises UsageProblem if the file is something else."""
    stored = parse_json(read_text(file), file)
    try:
        if not isinstance(stored, dict) or stored.get("schema") != SCHEMA_VERSION:
            raise ValueError(f"it does not use schema {SCHEMA_VERSION}")
        if "statuses" not in stored:
            raise ValueError("it has no statuses; --json prints something else")
        return _STATUSES_ADAPTER.validate_python(stored["statuses"])
    except ValueError as error:
        why = describe_validation_error(error) if isinstance(error, ValidationError) else str(error)
        problem = message("{file} was not written by `swarmdrill inspect --status`: {why}", file=file, why=why)
        raise UsageProblem(problem) from error


def describe_changes_since(saved_statuses: Sequence[Status], backups: Sequence[Inspection]) -> Iterator[Message]:
    """Yield the differences from the saved statuses, or nothing if every backup's digest is unchanged."""
    # Pair each saved status with a current one: by digest first, then by node.
    unpaired = [status_of(backup) for backup in backups]  # the current statuses that have no saved partner yet
    without_identical_backup = []
    for saved in saved_statuses:
        if identical := next((each for each in unpaired if each.digest == saved.digest), None):
            unpaired.remove(identical)
        else:
            without_identical_backup.append(saved)
    for saved in without_identical_backup:
        if successor := next((each for each in unpaired if each.node_id == saved.node_id), None):
            unpaired.remove(successor)
            changes = _describe_status_changes(saved, successor)
            yield message("the backup of node {node} has changed: {changes:,}", node=saved.node_id, changes=changes)
        else:
            yield message("the backup of node {node} is missing", node=saved.node_id)
    if unpaired:
        yield message("the saved status has no backup of {nodes}", nodes=sorted(each.node_id for each in unpaired))


def _describe_status_changes(saved: Status, current: Status) -> list[Message]:
    facts: list[tuple[str, int | str, int | str]] = [
        ("last term", saved.last_term, current.last_term),
        ("last entry", saved.last_index, current.last_index),
        ("last committed entry", saved.committed, current.committed),
    ]
    if saved.members is not None and current.members is not None:
        facts.append(("list of managers", ", ".join(saved.members), ", ".join(current.members)))
    changes = [
        message("its {what} changed from {then} to {now}", what=what, then=before, now=after)
        for what, before, after in facts
        if before != after
    ]
    return changes or [message("its log has the same length, but its files differ")]
