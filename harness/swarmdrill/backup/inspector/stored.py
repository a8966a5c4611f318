"""Inspections as JSON: for programs, and to know a backup again before something depends on it."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from swarmdrill.backup.inspector.inspection import Inspection
from swarmdrill.backup.inspector.replay import Change
from swarmdrill.backup.inspector.several import BackupSet, ChangedObject
from swarmdrill.base.documents.text_file import parse_json, read_text
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.base.stored import problem

SCHEMA = 1
SCHEMA_FILE = Path(__file__).with_name("inspection.schema.json")
HISTORY_FILE = Path(__file__).with_name("history.schema.json")
DIFFERENCE_FILE = Path(__file__).with_name("difference.schema.json")


@dataclass(frozen=True)
class Inspected:
    """What `swarmdrill inspect --json` prints.

    Args:
        good: whether nothing stands in the way of a restore and all is as demanded: then the exit status is 0.
        problems: what is not as demanded, and why a backup could not be read. What is wrong with each is in `backups`.
    """

    good: bool
    problems: tuple[str, ...]
    backups: tuple[Inspection, ...]
    together: BackupSet | None


@dataclass(frozen=True)
class Status:
    """The facts that identify a manager's backup: the end of its log, its members, and the content of its files.

    The members are None where they could not be read: a locked backup tells them with its unlock key only.
    """

    node_id: str
    last_term: int
    last_index: int
    committed: int
    members: tuple[str, ...] | None
    digest: str


@dataclass(frozen=True)
class Histories:
    """What `swarmdrill inspect --history --json` prints: the changes in each log, by the backup's name."""

    histories: Mapping[str, tuple[Change, ...]]


@dataclass(frozen=True)
class ComparedBackups:
    """What `swarmdrill diff --json` prints: the objects that two backups do not have alike, and their last entries."""

    before: int
    after: int
    objects: tuple[ChangedObject, ...]


STORED = TypeAdapter(Inspected)
HISTORIES = TypeAdapter(Histories)
DIFFERENCE = TypeAdapter(ComparedBackups)
_STATUSES = TypeAdapter(tuple[Status, ...])


def as_json(inspected: Inspected) -> str:
    """Every backup, with all that it holds and that is no secret."""
    return _as_json(STORED.dump_json(inspected))


def histories_as_json(histories: Mapping[str, tuple[Change, ...]]) -> str:
    """Every change, with the objects as they were from then on."""
    return _as_json(HISTORIES.dump_json(Histories(histories)))


def difference_as_json(before: int, after: int, objects: tuple[ChangedObject, ...]) -> str:
    """Each object that differs, as it was and as it is."""
    return _as_json(DIFFERENCE.dump_json(ComparedBackups(before, after, objects)))


def _as_json(dumped: bytes) -> str:
    return json.dumps({"schema": SCHEMA, **json.loads(dumped)}, indent=2, ensure_ascii=False)


def status_of(backup: Inspection) -> Status:
    """What is kept of a backup, to compare with later."""
    log, state = backup.log, backup.state
    return Status(
        backup.identity.node_id if backup.identity else "",
        log.last_term if log else 0,
        log.last_index if log else 0,
        log.committed if log else 0,
        tuple(sorted(member.node_id for member in state.members)) if state else None,
        backup.digest,
    )


def statuses_as_json(backups: Sequence[Inspection]) -> str:
    """The status of each."""
    return json.dumps(
        {"schema": SCHEMA, "statuses": json.loads(_STATUSES.dump_json(tuple(map(status_of, backups))))}, indent=2
    )


def read_statuses(file: Path) -> tuple[Status, ...]:
    """What `swarmdrill inspect --status` printed. Raises UsageProblem where it is something else."""
    stored = parse_json(read_text(file), file)
    try:
        if not isinstance(stored, dict) or stored.get("schema") != SCHEMA:
            raise ValueError(f"it does not use schema {SCHEMA}")
        if "statuses" not in stored:
            raise ValueError("it has no statuses; --json prints something else")
        return _STATUSES.validate_python(stored["statuses"])
    except ValueError as error:
        why = problem(error) if isinstance(error, ValidationError) else str(error)
        raise UsageProblem(
            said("{file} was not written by `swarmdrill inspect --status`: {why}", file=file, why=why)
        ) from error


def changed_since(earlier: Sequence[Status], backups: Sequence[Inspection]) -> Iterator[Message]:
    """What is not as it was; nothing where each backup is byte by byte the one that it was."""
    now, changed = list(map(status_of, backups)), []
    for then in earlier:
        if same := next((each for each in now if each.digest == then.digest), None):
            now.remove(same)
        else:
            changed.append(then)
    for then in changed:
        if found := next((each for each in now if each.node_id == then.node_id), None):
            now.remove(found)
            yield said(
                "the backup of node {node} has changed: {changes:,}", node=then.node_id, changes=_changes(then, found)
            )
        else:
            yield said("the backup of node {node} is missing", node=then.node_id)
    if now:
        yield said("the saved status has no backup of {nodes}", nodes=sorted(each.node_id for each in now))


def _changes(then: Status, now: Status) -> list[Message]:
    both: list[tuple[str, int | str, int | str]] = [
        ("last term", then.last_term, now.last_term),
        ("last entry", then.last_index, now.last_index),
        ("last committed entry", then.committed, now.committed),
    ]
    if then.members is not None and now.members is not None:
        both.append(("list of managers", ", ".join(then.members), ", ".join(now.members)))
    changes = [
        said("its {what} changed from {then} to {now}", what=what, then=before, now=after)
        for what, before, after in both
        if before != after
    ]
    return changes or [said("its log has the same length, but its files differ")]
