"""Say who could write to a database, or to a store's files, between one reading and the next."""

import math
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Literal

from swarmdrill._internal.judge.moments import Moment

Impact = Literal["erased", "damaged", "spared"]  # what the disaster did to the data
# Writes come unevenly. A period may have twice the measured rate, and one more batch of up to this many.
_RATE_MARGIN, _LARGEST_BATCH = 2, 10


@dataclass(frozen=True)
class Period:
    """The activity in the swarm from the start of one reading to the end of the next."""

    seconds: float = 0.0
    services: frozenset[str] = frozenset()
    started_services: frozenset[str] = frozenset()
    restore_worked: bool = False
    stopped_services: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Interval:
    """The time that leads up to one successful reading of a database or of a store's files."""

    application_ran: bool = True
    seconds: float = 0.0  # for which the application ran
    application_started: bool = False
    application_stopped: bool = False
    follows_handover: bool = False
    restore_worked: bool = False  # a step, or a program that one left running

    @property
    def moment(self) -> Moment:
        """The moment of a change in this interval."""
        if not self.application_ran:
            return "restore"
        return "application" if self.follows_handover else "before-handover"


@dataclass(frozen=True)
class Timeline:
    """One interval for each reading since the disaster. The first began at the backup, and the last ends now."""

    intervals: tuple[Interval, ...] = (Interval(),)
    impact: Impact = "damaged"
    users: tuple[frozenset[str], ...] = ()  # those that ran in each interval
    had_traffic: bool = False  # the writes around the backups include those of `data.traffic`, which has ended
    begins_with_damage: bool = False  # the first reading has only what the disaster left

    @classmethod
    def of(cls, periods: Sequence[Period], read: Sequence[int], writers: Collection[str], impact: Impact) -> Timeline:
        """Merge the periods between the successful readings. `read` has indexes of periods."""
        intervals, users = [], []
        for previous, index in zip([-1, *read], read, strict=False):
            merged = {number: periods[number] for number in range(previous + 1, index + 1)}
            running = [each for each in merged.values() if not each.services.isdisjoint(writers)]
            interval = Interval(
                application_ran=bool(running),
                seconds=sum(each.seconds for each in running),
                application_started=any(not each.started_services.isdisjoint(writers) for each in running),
                application_stopped=any(not each.stopped_services.isdisjoint(writers) for each in running),
                follows_handover=previous >= 0,
                restore_worked=any(period.restore_worked for period in merged.values()),
            )
            intervals.append(interval)
            users.append(frozenset(name for each in running for name in each.services if name in writers))
        return cls(tuple(intervals), impact, tuple(users), begins_with_damage=impact != "spared" and read[0] == 0)

    def with_arrival(self, matching: Sequence[int]) -> Timeline:
        """Put the handover no earlier than the arrival of most data, which a task may have loaded by itself."""
        arrival = self._find_arrival(matching)
        intervals = (
            replace(each, follows_handover=False) if index <= arrival else each
            for index, each in enumerate(self.intervals)
        )
        return replace(self, intervals=tuple(intervals))

    def _find_arrival(self, matching: Sequence[int]) -> int:
        gains = {index: gain for index, gain in _gains(matching).items() if index or not self.begins_with_damage}
        return max(gains, key=gains.__getitem__, default=0)

    @property
    def handover(self) -> int:
        """The index of the reading with which the application began to work on the restored data, or else the last."""
        return min(self.indexes_of("application"), default=len(self.intervals)) - 1

    def find_outdated_stop(self, matching: Sequence[int]) -> list[int]:
        """Return the intervals from the data's arrival to the stop, if any, of a task that had started without it.

        It may have saved its outdated state over the restored files, and a reading may come between that and its exit.
        """
        arrival = self._find_arrival(matching)
        stops = [index for index, each in enumerate(self.intervals) if index >= arrival and each.application_stopped]
        return [*range(arrival, stops[0] + 1)] if stops and self.intervals[arrival].application_ran else []

    def indexes_of(self, moment: Moment) -> list[int]:
        return [index for index, each in enumerate(self.intervals) if each.moment == moment]

    def follow_restore_work(self, indexes: Collection[int]) -> bool:
        """Return whether the restore's steps had done their last work before all these intervals began."""
        return not any(interval.restore_worked for interval in self.intervals[min(indexes) :])

    def following(self, indexes: Collection[int]) -> list[int]:
        """Return the later intervals, which show what the application usually does."""
        return [each for each in self.indexes_of("application") if each > max(indexes, default=0)]

    def usual_count_in(self, indexes: Collection[int], writes_at_backups: int, backup_seconds: float) -> int:
        """Return the most writes to expect after the handover. A rate that includes ended traffic explains none."""
        return 0 if self.had_traffic else usual_count(writes_at_backups, backup_seconds, self.seconds_of(indexes))

    def users_in(self, indexes: Collection[int]) -> frozenset[str]:
        return frozenset(name for index, names in enumerate(self.users) if index in indexes for name in names)

    def seconds_of(self, indexes: Collection[int]) -> float:
        return sum(self.intervals[each].seconds for each in indexes)

    def exposure(self, matching: Sequence[int], matching_overall: Sequence[int]) -> list[int]:
        """Return the intervals in which the application could have changed data that no reading saw intact.

        Those are the ones in which its table or directory arrived, or else most of the other data.
        """
        arrivals = [each for each in _gains(matching) if each] or [_largest_gain(matching_overall)]
        if self.impact == "erased" or (any(matching) and not matching[0]):
            return [each for each in arrivals if self.intervals[each].application_ran]
        # What the disaster left has the writes since the backup, whose authors need not have run again.
        return [each for each in range(max(arrivals) + 1) if not each or self.intervals[each].application_ran]


def _gains(matching: Sequence[int]) -> dict[int, int]:
    """Return the readings that have more matching data than any before them, and how much more."""
    best_before = accumulate(matching, max, initial=0)
    gains = (count - best for count, best in zip(matching, best_before, strict=False))
    return {index: gain for index, gain in enumerate(gains) if gain > 0}


def _largest_gain(matching: Sequence[int]) -> int:
    gains = _gains(matching)
    return max(gains, key=gains.__getitem__, default=0)


def usual_count(measured: int, measured_seconds: float, seconds: float) -> int:
    """Return the most writes to expect in `seconds` from an application that made `measured` of them before."""
    rate = measured / max(measured_seconds, 1.0)
    return math.ceil(_RATE_MARGIN * rate * seconds) + min(measured, _LARGEST_BATCH)
