"""Read the results of the last command in the reports directory of a shard (one part of a split run).

That command is a drill, which stores one run, or a merge, which collects several. A killed run leaves only a
checkpoint with its results so far.
"""

import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from xml.etree import ElementTree

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.reports import attempts, owned_files
from swarmdrill._internal.reports.results.names import scenario_id_of, trial_label
from swarmdrill._internal.reports.results.records import CHECKPOINTS_DIR, StoredRun, read_run

# The scenarios of `certify` and `upgrade`. Their verdicts need more than a status, so they cannot be merged as shards.
_UNMERGEABLE_SCENARIOS = ("procedure", "upgrade")
_ROUNDING_SECONDS = 1  # a run's times are stored in whole seconds


@dataclass(frozen=True)
class ShardRun:
    """One run of the last command in a reports directory."""

    directory: Path
    stored: StoredRun

    @property
    def labels(self) -> list[str]:
        """The scenarios that ran, named as in the shards' plan: `full-flow, trial 3`."""
        return [trial_label(record.name, record.trial) for record in self.stored.scenarios]

    @property
    def lab_setup(self) -> tuple[object, ...]:
        """The lab setup. The same scenario on another setup is a separate result."""
        run = self.stored.run
        return run.provider, run.engine, run.managers, run.workers


def read_shard_runs(directory: Path) -> Sequence[ShardRun | Message]:
    """Return the runs of the last command in a directory, or a message that explains why there are none."""
    if not attempts.stored_run_ids(directory):
        if find_killed_run(directory):
            return [message("{directory}: the run was killed before it stored its results", directory=directory)]
        problem = message(
            "{directory}: no stored run found; specify the reports directory of each shard", directory=directory
        )
        return [problem]
    try:
        files = (directory / "results" / f"{id_}.json" for id_ in _last_run_ids(directory))
        runs = [ShardRun(directory, read_run(file)) for file in files]
    except UsageProblem as error:
        return [error.message]
    last_run_start = max(owned_files.read_start_times(directory, include_merged=False), default=0)
    if all(last_run_start > each.stored.run.end_timestamp + _ROUNDING_SECONDS for each in runs):  # or no runs
        return [message("{directory}: a later run ended without storing any results", directory=directory)]
    if any(scenario_id_of(record.name) in _UNMERGEABLE_SCENARIOS for run in runs for record in run.stored.scenarios):
        raise UsageProblem(
            message("{directory} is not a shard: run certify or upgrade with --shard", directory=directory)
        )
    return runs


def _last_run_ids(directory: Path) -> Sequence[str]:
    """Return the last command's run ids: several for a merge, one for a drill, none if it failed early."""
    stored_ids = attempts.stored_run_ids(directory)  # oldest first
    attempt = attempts.read_last_attempt(directory)  # the record of the last command's start and end, if any
    if attempt is None:
        # Each process writes a stream (an event file). Its name has a run id only if a merge copied it here.
        merged_ids = {owned_files.stream_run_id(stream) for stream in owned_files.list_streams(directory)} - {""}
        return sorted(merged_ids) or stored_ids[-1:]  # without merged streams, it was a drill
    if attempt.command == attempts.MERGE_COMMAND and not owned_files.read_start_times(directory, include_merged=False):
        return attempt.runs  # no drill has started here since the merge
    new_ids = [id_ for id_ in stored_ids if id_ not in attempt.earlier]  # `earlier`: stored before the command
    return new_ids[-1:]


def find_killed_run(directory: Path) -> ShardRun | None:
    """Return the checkpoint of the last command in a directory, if that command stored no complete run."""
    # Checkpoints are named by their run ids, which start with the time. So the greatest is the newest.
    checkpoint = max(directory.glob(f"results/{CHECKPOINTS_DIR}/*Z-*.json"), default=None)
    if checkpoint is None or checkpoint.stem <= max(attempts.stored_run_ids(directory), default=""):
        return None  # no checkpoint is newer than the last complete run
    try:
        stored = read_run(checkpoint)
        attempt = attempts.read_last_attempt(directory)
    except UsageProblem:  # a damaged file; the run is still reported as missing
        return None
    has_later_command = attempt is not None and attempt.began > stored.run.start_timestamp + _ROUNDING_SECONDS
    return None if has_later_command else ShardRun(directory, stored)


def list_failures_before_kill(killed_run: ShardRun) -> list[Message]:
    """Return a message per failed scenario. Give only names: a killed run's reports may still contain secrets."""
    return [
        message("{directory}: {name} failed there before the run was killed", directory=killed_run.directory, name=name)
        for name, record in zip(killed_run.labels, killed_run.stored.scenarios, strict=True)
        if record.status == "failed"
    ]


def is_failed_merge(directory: Path, max_age: timedelta) -> bool:
    """Whether the last command was a merge, at most `max_age` ago, that found only failures of killed runs."""
    last = attempts.read_last_attempt(directory)
    if last is None or time.time() - last.began > max_age.total_seconds():
        return False
    # A merge that failed without collecting any complete run can only have found its failures in checkpoints.
    return last.command == attempts.MERGE_COMMAND and last.status == ExitStatus.FAILED and not last.runs


def read_junit_suites(path: Path) -> list[ElementTree.Element]:
    """Return the suites of a JUnit file, or none if it is absent. Raises UsageProblem if it is damaged."""
    try:
        return list(ElementTree.parse(path).getroot().iter("testsuite")) if path.exists() else []
    except ElementTree.ParseError as problem:
        raise UsageProblem(message("{path} is not a JUnit file: {problem}", path=path, problem=problem)) from None


def find_damaged_junit(directories: Iterable[Path]) -> Iterator[Message]:
    """Yield a message for each unreadable JUnit file in these reports directories, as a full disk leaves them."""
    for path in sorted({path for each in directories for path in each.glob("junit/*.xml")}):
        try:
            read_junit_suites(path)
        except UsageProblem as error:
            yield error.message


def describe_exit_status(directory: Path, status: int) -> Message:
    return message(
        "{directory}: the last command exited with status {status}; see its output", directory=directory, status=status
    )
