"""Define the age limit of a real backup and what its checks report, and judge the age of the swarm's state."""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path

from swarmdrill._internal.backup.inspector.findings import Weight
from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.backup.inspector.source import Exclusions
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile
from swarmdrill._internal.commands.verify.drill.layout import BackupPart
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.reasons import Cause, Reason

STALE_ADVICE = message(
    "Check that the job which writes this file still runs. If the file is meant to be that old, pass --exclude=PATTERN."
)


@dataclass(frozen=True)
class AgeLimit:
    """The value of `--max-age` as the user wrote it, and the Unix time before which a file is too old."""

    text: str
    oldest_allowed: float


@dataclass(frozen=True)
class RestoreTrace:
    """The file accesses and query results of a restore, which date its data.

    Args:
        unopened: the watched files that it did not open.
        query_times: the Unix time that each query with a `max_age` printed, by the query's name.
        is_complete: whether it ran to its end without a failure, so that it has opened all that it needs.
        unproven: the names of the stores in which the lab found no proof of restored data.
    """

    unopened: Collection[Path]
    query_times: Mapping[str, float] = field(default_factory=dict)
    is_complete: bool = False
    unproven: Collection[str] = ()

    def select_opened(self, files: Sequence[BackupFile]) -> list[BackupFile]:
        return [file for file in files if file.path not in self.unopened]


@dataclass
class AgeReport:
    """`times` has the Unix time of each part whose age is known, even without a limit.

    Only `suggestions` may have the names of the backup's files, so they go into no report.
    """

    failures: list[Reason] = field(default_factory=list)
    missing_proof: list[MissingProof] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)
    times: list[float] = field(default_factory=list)
    suggestions: list[Message] = field(default_factory=list)

    def add(self, other: AgeReport) -> None:
        self.failures += [failure for failure in other.failures if failure not in self.failures]
        self.missing_proof += other.missing_proof
        self.notes += [note for note in other.notes if note not in self.notes]
        self.times += other.times
        self.suggestions += [suggestion for suggestion in other.suggestions if suggestion not in self.suggestions]


def without_excluded(states: Mapping[BackupPart, Sequence[Inspection]], exclusions: Exclusions) -> list[Inspection]:
    return [
        inspection
        for part, inspections in states.items()
        for inspection in inspections
        if not exclusions.matches_below(part.source.parent, Path(inspection.name))
    ]


def time_of_state(state: Inspection) -> float:
    """Return the Unix time of a state, which cannot be newer than the archive that holds it."""
    path = Path(state.name)
    archive = next(filter(Path.is_file, (path, *path.parents)), None)
    return min(state.state_time.timestamp(), archive.stat().st_mtime if archive else math.inf)


def check_state(state: Inspection, limit: AgeLimit | None) -> AgeReport:
    state_time = time_of_state(state)
    report = AgeReport(times=[state_time])
    for finding in state.findings:
        if finding.weight is Weight.TROUBLE:  # such as having no leader
            report.notes.append(message("{backup}: {breach}", backup=state.name, breach=finding.what))
    if limit and state_time < limit.oldest_allowed:
        text = message(
            "The newest swarm state, {file}, is from {day}, which is older than {age}",
            file=state.name,
            day=format_time(state_time),
            age=limit.text,
        )
        report.failures.append(Reason(Cause.STALE_BACKUP, text, specific_advice=STALE_ADVICE))
    return report


def format_time(unix_time: float) -> str:
    return f"{datetime.fromtimestamp(unix_time, UTC):%Y-%m-%d %H:%M} UTC"
