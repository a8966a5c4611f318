"""Merge the shards (the parts of a split run): find missing and duplicate scenarios, and combine the exit statuses."""

import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.reports import attempts
from swarmdrill._internal.reports.results.records import RunRecord, ScenarioRecord, check_run_complete
from swarmdrill._internal.reports.results.run_plan import ProfileRecord, is_same_run
from swarmdrill._internal.reports.shards import shard_files
from swarmdrill._internal.reports.shards.shard_files import ShardRun, describe_exit_status

_COMMIT_DIGITS = 12
# pytest's exit statuses for a usage error and for too few tests. Its others do not distinguish failed from broken.
_PYTEST_USAGE_STATUSES = (4, 5)


@dataclass(frozen=True)
class MergedRun:
    """The runs of all shards, and messages about problems that the scenario records do not show."""

    shards: tuple[ShardRun, ...]
    missing_results: tuple[Message, ...]
    unmet_requirements: tuple[Message, ...]  # of the profile, which lists the required scenarios
    failures: tuple[Message, ...] = ()  # from killed runs and from the shards' exit statuses

    @property
    def problems(self) -> tuple[Message, ...]:
        """All messages, most severe first."""
        return *self.failures, *self.missing_results, *self.unmet_requirements

    @property
    def records(self) -> list[ScenarioRecord]:
        return [record for shard in self.shards for record in shard.stored.scenarios]

    @property
    def status(self) -> ExitStatus:
        """The combined exit status. A failure outranks a missing verdict, which outranks an unmet requirement."""
        statuses = {record.status for record in self.records}
        if "failed" in statuses or self.failures:
            return ExitStatus.FAILED
        if "broken" in statuses or self.missing_results:  # a scenario is "broken" if the lab allowed no verdict
            return ExitStatus.LAB_BROKE
        return ExitStatus.BAD_REQUEST if self.unmet_requirements else ExitStatus.GOOD


def merge(directories: Sequence[Path], max_age: timedelta = timedelta.max) -> MergedRun:
    """Merge the runs in reports directories. A run that started more than `max_age` ago counts as missing.

    Raises UsageProblem if no directory has a run or a failure, or if the shards are not from one run: they differ in
    commit or partition (the assignment of scenarios to shards), or a scenario appears twice.
    """
    runs_or_problems = [each for directory in directories for each in shard_files.read_shard_runs(directory)]
    runs = [each for each in runs_or_problems if isinstance(each, ShardRun)]  # the rest say why a run is unreadable
    usable_runs: list[ShardRun] = []
    missing_results: list[Message] = []
    for run_or_problem in runs_or_problems:
        # An unusable shard fails the merge even if no scenario seems missing: it may be the only one of its engine.
        if not isinstance(run_or_problem, ShardRun):
            missing_results.append(run_or_problem)
        elif age_problem := _why_too_old(run_or_problem, runs, max_age):
            missing_results.append(age_problem)
        else:
            usable_runs.append(run_or_problem)
    missing_results += shard_files.find_damaged_junit(shard.directory for shard in usable_runs)

    # A killed run left only partial results. Its failures count, but its passes do not.
    all_killed_runs = filter(None, map(shard_files.find_killed_run, directories))
    killed_runs = [each for each in all_killed_runs if not _why_too_old(each, runs, max_age)]
    failures = [failure for each in killed_runs for failure in shard_files.list_failures_before_kill(each)]
    # A directory may hold the output of an earlier merge that found nothing but the failures of killed runs.
    failed_merges = [each for each in directories if shard_files.is_failed_merge(each, max_age)]
    failures += [describe_exit_status(each, ExitStatus.FAILED) for each in failed_merges]
    if not usable_runs and not failures:
        raise UsageProblem(missing_results[0])  # it says why the first directory has no usable run
    if usable_runs or killed_runs:
        _require_same_in_runs([*usable_runs, *killed_runs], "version", _describe_run_version)
    return _combine_runs(usable_runs, missing_results, failures)


def _combine_runs(runs: Sequence[ShardRun], known_missing: Sequence[Message], failures: Sequence[Message]) -> MergedRun:
    """Check that each lab setup (provider, engine and swarm size) has one complete run, and add the exit statuses."""
    runs_by_setup: defaultdict[tuple[object, ...], list[ShardRun]] = defaultdict(list)
    for shard in runs:
        runs_by_setup[shard.lab_setup].append(shard)
    missing_results = list(known_missing)
    unmet_requirements: list[Message] = []
    for shards in runs_by_setup.values():
        _require_parts_of_one_run(shards)
        missing_results += _find_missing_scenarios(shards)
        unmet_requirements += _find_unmet_requirements(shards)
    merged = MergedRun(tuple(runs), tuple(missing_results), tuple(unmet_requirements), tuple(failures))
    for shard in runs:
        merged = _apply_exit_status(merged, shard)
    return merged


def _apply_exit_status(merged: MergedRun, shard: ShardRun) -> MergedRun:
    """Add a shard's nonzero exit code as a problem, but only if that worsens the merged status so far."""
    last_command = attempts.read_last_attempt(shard.directory)  # the command that ran the shard, if recorded
    if last_command and last_command.status is not None:
        exit_code = status = last_command.status  # swarmdrill's exit codes are the values of `ExitStatus`
    else:  # only pytest's own exit code is known, so translate it to an `ExitStatus`
        exit_code = shard.stored.run.pytest_status or 0
        status = ExitStatus.BAD_REQUEST if exit_code in _PYTEST_USAGE_STATUSES else ExitStatus.LAB_BROKE
    if exit_code == 0:
        return merged
    problem = describe_exit_status(shard.directory, exit_code)
    if status == ExitStatus.FAILED:
        with_problem = replace(merged, failures=(*merged.failures, problem))
    elif status == ExitStatus.BAD_REQUEST:
        with_problem = replace(merged, unmet_requirements=(*merged.unmet_requirements, problem))
    else:
        with_problem = replace(merged, missing_results=(*merged.missing_results, problem))
    return merged if with_problem.status == merged.status else with_problem


def describe_version(package: str, *, commit: str = "", is_clean: bool | None = None) -> str:
    """Identify the swarmdrill that ran: its commit in a checkout, otherwise the package version."""
    return (commit[:_COMMIT_DIGITS] or package) + (" and changes" if is_clean is False else "")


def _describe_run_version(run: RunRecord) -> str:
    return describe_version(run.swarmdrill, commit=run.commit, is_clean=run.clean)


def _describe_profile(profile: ProfileRecord | None) -> str:
    return f"{profile.name} ({dict(sorted(profile.scenarios.items()))})" if profile else "none"


def _why_too_old(shard: ShardRun, all_runs: Sequence[ShardRun], max_age: timedelta) -> Message | None:
    """Return why a run is too old, by itself or compared with the other shards on its lab setup; otherwise None."""
    run = shard.stored.run  # `run.shard` is None if the run was not split, and then it is compared with no other
    same_setup = (each.stored.run for each in all_runs if each.lab_setup == shard.lab_setup)
    sibling_start_times = [each.start_timestamp for each in same_setup if each.shard] if run.shard else []
    return check_shard_age(shard.directory, run.start_timestamp, sibling_start_times, max_age)


def _require_same_in_runs(shards: Sequence[ShardRun], what: str, value: Callable[[RunRecord], str]) -> None:
    require_same(what, [(shard.directory, value(shard.stored.run)) for shard in shards])


def require_same(label: str, values: Sequence[tuple[Path, str]]) -> None:
    """Raise UsageProblem unless all directories have the same value. `label` names it in the error."""
    first_directory, first_value = values[0]
    for directory, value in values[1:]:
        if value != first_value:
            problem = message(
                "{first} and {other} are from different runs ({what}: {one} versus {another})",
                first=first_directory,
                other=directory,
                what=label,
                one=first_value,
                another=value,
            )
            raise UsageProblem(problem)


def require_no_duplicates(names_by_directory: Sequence[tuple[Path, Sequence[str]]]) -> None:
    """Raise UsageProblem if a name appears in several directories, since it is unclear which result counts."""
    first_directory: dict[str, Path] = {}
    for directory, names in names_by_directory:
        for name in dict.fromkeys(names):  # a repetition within one directory is allowed
            if name in first_directory:
                one = first_directory[name]
                problem = message("{name} appears twice, in {one} and {another}", name=name, one=one, another=directory)
                raise UsageProblem(problem)
            first_directory[name] = directory


def check_shard_age(
    directory: Path, started_at: float, start_times: Sequence[float], max_age: timedelta
) -> Message | None:
    """Return why a shard is too old, or None. `start_times` are those of its run's shards, all in epoch seconds."""
    now = time.time()
    if now - started_at > max_age.total_seconds():
        return message(
            "{directory} was started {hours:.0f} h ago: run it again or raise --max-age",
            directory=directory,
            hours=(now - started_at) / 3600,
        )
    # One clock that is far ahead must not make all other shards look old.
    latest_start = min(now, max(start_times, default=started_at))
    hours = (latest_start - started_at) / 3600
    if is_same_run(timedelta(hours=hours)):  # the gap is small enough for shards of one run
        return None
    return message(
        "{directory} is {hours:.0f} h older than another shard: run it again", directory=directory, hours=hours
    )


def _require_parts_of_one_run(shards: Sequence[ShardRun]) -> None:
    _require_same_in_runs(shards, "partition", lambda run: run.shard.partition if run.shard else "none")
    _require_same_in_runs(shards, "profile", lambda run: _describe_profile(run.profile))
    _require_same_in_runs(shards, "daemon.json", lambda run: run.daemon_json or "none")
    procedures = sorted({record.procedure for shard in shards for record in shard.stored.scenarios} - {""})
    if len(procedures) > 1:
        raise UsageProblem(message("the shards drilled several procedures: {found:,}", found=procedures))
    require_no_duplicates([(shard.directory, shard.labels) for shard in shards])  # labels name the scenarios that ran


def _find_missing_scenarios(shards: Sequence[ShardRun]) -> Iterator[Message]:
    """Report each scenario that was planned for a shard, or selected in an unsharded run, but did not run."""
    completed = Counter(name for shard in shards for name in shard.labels)
    plan = shards[0].stored.run.shard  # every shard records the plan of all shards
    if plan is None:  # the run was not split
        for shard in shards:
            for name in Counter(shard.stored.run.selected) - completed:
                yield message(
                    "missing: {name}, which was selected in {directory}", name=name, directory=shard.directory
                )
        return
    for number, planned in enumerate(plan.planned, start=1):
        for name in Counter(planned) - completed:
            yield message(
                "missing: {name}, from shard {number}/{of}, on {engine}",
                name=name,
                number=number,
                of=plan.shard_count,
                engine=shards[0].stored.run.engine,
            )


def _find_unmet_requirements(shards: Sequence[ShardRun]) -> list[Message]:
    run = shards[0].stored.run  # all shards have the same engine and profile
    all_skipped = message("nothing was drilled on {engine}: every scenario was skipped", engine=run.engine)
    records = (record for shard in shards for record in shard.stored.scenarios)
    return check_run_complete(records, run.profile, all_skipped)
