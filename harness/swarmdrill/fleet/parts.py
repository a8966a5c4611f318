"""What the last command left in a reports directory: whole runs, or only the news of a failure."""

import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from xml.etree import ElementTree

from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.report import attempts, last_run
from swarmdrill.results.names import id_of, label
from swarmdrill.results.records import UNFINISHED, StoredRun, read

# The scenarios of `certify` and `upgrade`. Those commands judge more than a scenario's status says.
_JUDGED_LATER = ("procedure", "upgrade")


@dataclass(frozen=True)
class Part:
    """A reports directory, and a run of the last command in it."""

    directory: Path
    stored: StoredRun

    @property
    def labels(self) -> list[str]:
        """What ran, as a partition calls it."""
        return [label(record.name, record.trial) for record in self.stored.scenarios]

    @property
    def column(self) -> tuple[object, ...]:
        """On what it was drilled: the same scenario on another engine is another result."""
        run = self.stored.run
        return run.provider, run.engine, run.managers, run.workers


def parts_in(directory: Path) -> Sequence[Part | Message]:
    """The runs of the last command in a directory, or why it has none."""
    if not attempts.stored_ids(directory):
        if killed_run(directory):
            return [said("{directory}: the run was killed before it stored its results", directory=directory)]
        return [
            said("{directory}: no stored run found; specify the reports directory of each shard", directory=directory)
        ]
    try:
        parts = [Part(directory, read(directory / "results" / f"{id_}.json")) for id_ in _last_ids(directory)]
    except UsageProblem as damaged:
        return [damaged.message]
    # A run keeps its start in whole seconds, so it may have ended one later.
    began = max(last_run.beginnings(directory, merged=False), default=0)
    if all(began > part.stored.run.ended + 1 for part in parts):
        return [said("{directory}: a later run was interrupted before it stored any results", directory=directory)]
    if any(id_of(record.name) in _JUDGED_LATER for part in parts for record in part.stored.scenarios):
        raise UsageProblem(said("{directory} is not a shard: run certify or upgrade with --shard", directory=directory))
    return parts


def _last_ids(directory: Path) -> Sequence[str]:
    """All runs of a merge, one of a drill, and none of a command that failed early."""
    stored, attempt = attempts.stored_ids(directory), attempts.last(directory)
    if attempt is None:
        return sorted({last_run.run_of(stream) for stream in last_run.streams(directory)} - {""}) or stored[-1:]
    if attempt.command == attempts.MERGE and not last_run.beginnings(directory, merged=False):
        return attempt.runs
    return [each for each in stored if each not in attempt.earlier][-1:]


def killed_run(directory: Path) -> Part | None:
    """The checkpoint of the last command in a directory, where that stored no whole run."""
    checkpoint = max(directory.glob(f"results/{UNFINISHED}/*Z-*.json"), default=None)
    if checkpoint is None or checkpoint.stem <= max(attempts.stored_ids(directory), default=""):
        return None
    try:
        stored, attempt = read(checkpoint), attempts.last(directory)
    except UsageProblem:  # the run is missing all the same
        return None
    # A run keeps its start in whole seconds.
    return None if attempt and attempt.began > stored.run.began + 1 else Part(directory, stored)


def failures_before_the_kill(killed: Part) -> list[Message]:
    """Only names are taken from a killed run: its reports were not swept for secrets."""
    return [
        said("{directory}: {name} failed there before the run was killed", directory=killed.directory, name=name)
        for name, record in zip(killed.labels, killed.stored.scenarios, strict=True)
        if record.status == "failed"
    ]


def is_failed_merge(directory: Path, max_age: timedelta) -> bool:
    """Whether the last command there, within `max_age`, was a merge that had failures of killed runs alone."""
    last = attempts.last(directory)
    if last is None or time.time() - last.began > max_age.total_seconds():
        return False
    return (last.command, last.status, last.runs) == (attempts.MERGE, ExitStatus.FAILED, ())


def junit_suites(path: Path) -> list[ElementTree.Element]:
    """The suites of a JUnit file, none where it is not there. Raises UsageProblem where it is damaged."""
    try:
        return list(ElementTree.parse(path).getroot().iter("testsuite")) if path.exists() else []
    except ElementTree.ParseError as problem:
        raise UsageProblem(said("{path} is not a JUnit file: {problem}", path=path, problem=problem)) from None


def damaged_junit(directories: Iterable[Path]) -> Iterator[Message]:
    """A sentence for each JUnit file of these reports directories that cannot be read, as after a full disk."""
    for path in sorted({path for each in directories for path in each.glob("junit/*.xml")}):
        try:
            junit_suites(path)
        except UsageProblem as damaged:
            yield damaged.message


def ended_badly(directory: Path, status: int) -> Message:
    """The sentence for a part whose exit status is worse than its results."""
    return said(
        "{directory}: the last command exited with status {status}; see its output", directory=directory, status=status
    )
