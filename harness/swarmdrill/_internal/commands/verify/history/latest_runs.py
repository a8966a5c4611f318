"""Judge the chain of `verify --drill` for `certificates`: each drill's latest run, and its last good one."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from swarmdrill._internal.commands.verify.history.records import PastRun
from swarmdrill._internal.commands.verify.history.starts import Likeness, Start
from swarmdrill._internal.commands.verify.history.store import walk_back
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.reports.metrics_file import MetricsFile

_WORST_FIRST = (BackupVerdict.FAILED, BackupVerdict.UNKNOWN, BackupVerdict.GOOD)


@dataclass(frozen=True)
class Standing:
    """A drill's latest run and its last good one. If several swarms share the drill's name, these are the worst.

    Args:
        current: the latest run of each of those swarms.
        lapsed: that of each swarm or copy that has had no result since `turn_began`, and so no longer counts.
    """

    latest: PastRun
    last_good: PastRun | None
    current: Sequence[PastRun]
    lapsed: Sequence[PastRun]
    turn_began: datetime | None


def find_standings(runs: Mapping[str, PastRun]) -> dict[str, Standing]:
    """Return each drill's standing, by its current name. `runs` are by digest, oldest first."""
    followed = {run.follows for run in runs.values()}
    ends_by_name: dict[str, list[str]] = {}  # the digests of the runs that no other one follows
    for digest, run in runs.items():
        if digest not in followed:
            ends_by_name.setdefault(run.name, []).append(digest)
    standings = {}
    for name, ends in ends_by_name.items():
        # Swarms that take turns all count. A single test of another copy stops counting after two regular runs.
        turn_before = runs.get(runs[ends[-1]].follows)
        current = [digest for digest in ends if not turn_before or runs[digest].issued > turn_before.issued]
        current = current or ends[-1:]
        latest = min((runs[digest] for digest in reversed(current)), key=lambda run: _WORST_FIRST.index(run.verdict))
        good_runs = [good for digest in current if (good := _find_last_good(runs, digest))]
        last_good = min(good_runs, key=lambda run: run.issued) if len(good_runs) == len(current) else None
        standings[name] = Standing(
            latest,
            last_good,
            current=[runs[digest] for digest in current],
            lapsed=[runs[digest] for digest in ends if digest not in current],
            turn_began=turn_before.issued if turn_before else None,
        )
    return standings


def _find_last_good(runs: Mapping[str, PastRun], digest: str) -> PastRun | None:
    for _, run in walk_back(runs, digest):
        if run.verdict is BackupVerdict.GOOD and run.issued < datetime.now(UTC):  # a future one would meet any limit
            return run
    return None


def find_unfinished(standings: Mapping[str, Standing], starts: Iterable[Start]) -> dict[str, Start]:
    """Return each drill's later run that has no result, by the drill's name. One that has ended outranks others."""
    unfinished: dict[str, Start] = {}
    for start in sorted(starts, key=lambda start: start.is_running):
        for run in select_superseded(start, standings.values()):
            unfinished.setdefault(run.name, start)
    return unfinished


def select_superseded(start: Start, standings: Iterable[Standing]) -> list[PastRun]:
    """Return the latest runs that a start should have followed, which are those that are most like it.

    So a mistyped drill file counts for all drills, until each has run again.
    """
    runs: list[PastRun] = []
    for standing in standings:
        runs += standing.current
        if standing.turn_began and start.began > standing.turn_began:  # the start was that swarm's turn
            runs += (run for run in standing.lapsed if start.rate_likeness(run) is Likeness.SAME_BACKUP)
    best = max(map(start.rate_likeness, runs), default=Likeness.NONE)
    return [run for run in runs if start.rate_likeness(run) is best and run.issued < start.began]


def add_metrics(metrics: MetricsFile, standings: Sequence[Standing], outdated: Collection[str]) -> None:
    """Add each drill's verdict and times. A pass counts as unknown if the drill's name is in `outdated`."""
    for standing in standings:
        latest, drill = standing.latest, standing.latest.name
        description = "Time of the last restore of a real backup"
        metrics.set("verification_last_run_timestamp_seconds", description, latest.issued.timestamp(), drill=drill)
        if standing.last_good:
            description = "Time of the last good restore of a real backup"
            seconds = standing.last_good.issued.timestamp()
            metrics.set("verification_last_success_timestamp_seconds", description, seconds, drill=drill)
        is_outdated_pass = drill in outdated and latest.verdict is BackupVerdict.GOOD
        verdict = BackupVerdict.UNKNOWN if is_outdated_pass else latest.verdict
        description = "1 for the last verdict on a real backup, 0 for the others"
        for possible in BackupVerdict:
            metrics.set("verification_verdict", description, verdict is possible, drill=drill, verdict=possible.value)
