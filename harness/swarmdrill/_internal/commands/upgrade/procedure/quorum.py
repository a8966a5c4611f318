"""Judge a procedure's management outages by the times at which the managers' engines were stopped. Times are Unix."""

import re
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from swarmdrill._internal.commands.upgrade.job import QUORUM_LOSS_SECONDS
from swarmdrill._internal.execution.background import read_watcher_log
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.members.upgrade import LEADERLESS_SECONDS
from swarmdrill._internal.pipeline.monitoring.availability import Period
from swarmdrill._internal.pipeline.monitoring.monitor import Sample, find_outages

_MIN_MANAGERS = 3  # with fewer, no manager can be upgraded without stopping a majority
_NOTICE_SECONDS = 2  # the time that the monitor may need to see a change
# An engine leaves the Raft group as soon as it is told to stop, and joins it only after it has loaded its containers.
_LEAVES, _JOINS = "Processing signal 'terminated'", "Loading containers: done."
_LOG_TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)")


@dataclass
class EngineTimeline:
    """Reads when each engine ran from its node's own watcher, which misses nothing while the node is unreachable."""

    _earlier: defaultdict[str, list[Sample]] = field(default_factory=lambda: defaultdict(list))

    def note_replacement(self, machines: Sequence[Machine]) -> None:
        """Keep the logs of machines that are about to be stopped and replaced."""
        for machine in machines:
            self._earlier[machine.name] += [*_read_states(machine), Sample(time.time(), "down")]

    def read_stops(self, machines: Sequence[Machine], since: float, until: float) -> dict[str, list[Period]]:
        """Return the periods in which each machine's engine did not run, or was stopping or starting."""
        stops = {}
        for machine in machines:
            gaps = find_outages([*self._earlier[machine.name], *_read_states(machine)], since, until)
            stops[machine.name] = with_shutdowns_and_starts(gaps, machine.engine_log(0), since)
        return stops


def with_shutdowns_and_starts(gaps: Sequence[Period], log: str, since: float) -> list[Period]:
    """Extend the periods without an engine's process to those in which its log shows it outside the Raft group.

    A restart leaves a gap of under a second, so the gaps of managers that restart together need not overlap.
    """
    signals, loads = _find_times(log, _LEAVES), _find_times(log, _JOINS)
    periods: list[Period] = []
    for number, (began, ended) in enumerate(gaps):
        previous_end = periods[-1][1] if periods else since
        next_begin = gaps[number + 1][0] if number + 1 < len(gaps) else float("inf")
        left = min((at for at in signals if previous_end < at < began), default=began)
        joined = min((at for at in loads if ended < at < next_begin), default=ended)
        periods.append((left, joined))
    return periods


def _find_times(log: str, words: str) -> list[float]:
    stamps = (_LOG_TIME.search(line) for line in log.splitlines() if words in line)
    return [datetime.fromisoformat(stamp[0]).timestamp() for stamp in stamps if stamp]


def _read_states(machine: Machine) -> Iterator[Sample]:
    for line in read_watcher_log(machine, "watch-engine"):
        at, _, event = line.partition(" ")
        if event in ("up", "down"):
            yield Sample(float(at), "" if event == "up" else event)


@dataclass(frozen=True)
class MajorityStop:
    managers: Sequence[str]
    began: float
    ended: float


@dataclass(frozen=True)
class ManagementHistory:
    stops: Mapping[str, Sequence[Period]]  # by manager
    samples: Sequence[Sample]  # each passes if a leader had a quorum
    leader_at: Callable[[float], str]

    def find_stopped_majorities(self) -> Iterator[MajorityStop]:
        """Yield the times at which too few of three or more managers ran. A demoted one may stop without harm."""
        if len(self.stops) < _MIN_MANAGERS:
            return
        for stop in self._list_times_without_majority():
            nearby = [sample for sample in self.samples if stop.began <= sample.at <= stop.ended + _NOTICE_SECONDS]
            if not nearby or not all(sample.passed for sample in nearby):
                yield stop

    def find_unexplained_outages(self, since: float, until: float, election_seconds: float) -> Iterator[float]:
        """Yield the length of each outage that went on for too long although a majority of the managers ran."""
        changes = [began for periods in self.stops.values() for began, _ in periods]
        without_majority = [*self._list_times_without_majority()]
        for began, ended in find_outages(self.samples, since, until):
            overlapping = [stop for stop in without_majority if stop.began < ended and began < stop.ended]
            # Each further stop can cause a new election, so the limit counts from the last one.
            counted_from = max([began, *(stop.ended for stop in overlapping), *(at for at in changes if at < ended)])
            leader = self.leader_at(began)
            has_leader_stopped = any(start < ended and began < end for start, end in self.stops.get(leader, ()))
            needs_election = overlapping or has_leader_stopped or leader != self.leader_at(ended + _NOTICE_SECONDS)
            limit = election_seconds if needs_election else election_seconds * QUORUM_LOSS_SECONDS / LEADERLESS_SECONDS
            if ended - counted_from > limit:
                yield ended - began

    def _list_times_without_majority(self) -> Iterator[MajorityStop]:
        events = []  # the time, whether the engine stopped then, and its machine
        for manager, periods in self.stops.items():
            for began, ended in periods:
                if began < ended:
                    events += [(began, True, manager), (ended, False, manager)]
        stopped: set[str] = set()
        involved: set[str] = set()  # empty while a majority runs
        lost_at = 0.0
        for at, is_stop, manager in sorted(events):
            stopped = stopped | {manager} if is_stop else stopped - {manager}
            if 2 * len(stopped) >= len(self.stops):
                lost_at = lost_at if involved else at
                involved |= stopped
            elif involved:
                yield MajorityStop(sorted(involved), lost_at, at)
                involved = set()
