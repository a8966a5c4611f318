"""Hold the readings of one restore, and select those of one database or of one store's files."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.restore_timeline import Impact, Period, Timeline

Place = tuple[str, str]  # a store's name or a database's key, and a machine's name


@dataclass(frozen=True)
class DataReading:
    period: Period  # since the previous reading
    manifests: Mapping[Place, Path] = field(default_factory=dict)
    snapshots: Mapping[Place, Snapshot] = field(default_factory=dict)


@dataclass(frozen=True)
class RestoreRecord:
    """The readings so far. Each timeline has one more interval, for the reading that is being judged."""

    readings: Sequence[DataReading]
    since_last: Period
    users: Mapping[str, frozenset[str]] = field(default_factory=dict)  # by database server, where they could be seen
    had_traffic: bool = False

    @property
    def periods(self) -> list[Period]:
        return [*(each.period for each in self.readings), self.since_last]

    def manifests_of(self, place: Place, writers: Collection[str], impact: Impact) -> tuple[list[Path], Timeline]:
        found = {index: each.manifests[place] for index, each in enumerate(self.readings) if place in each.manifests}
        return [*found.values()], self._timeline(found, writers, impact)

    def snapshots_of(self, place: Place, writers: Collection[str], impact: Impact) -> tuple[list[Snapshot], Timeline]:
        found = {index: each.snapshots[place] for index, each in enumerate(self.readings) if place in each.snapshots}
        return [*found.values()], self._timeline(found, writers, impact)

    def _timeline(self, read: Collection[int], writers: Collection[str], impact: Impact) -> Timeline:
        periods = self.periods
        if impact == "erased" and read and 0 not in read:  # the first period has the services from before the disaster
            periods[0] = replace(periods[0], services=frozenset())
        timeline = Timeline.of(periods, [*read, len(self.readings)], writers, impact)
        return replace(timeline, had_traffic=self.had_traffic)
