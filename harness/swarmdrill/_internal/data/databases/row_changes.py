"""Group a table's wrong rows by the moment at which they arose, each beside the application's measured writes."""

from array import array
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from swarmdrill._internal.data.databases.row_counts import RowCounter, RowCounts
from swarmdrill._internal.data.databases.row_details import compare_samples, list_updated_columns
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.own_writes import count_own_writes
from swarmdrill._internal.data.restore_timeline import Timeline
from swarmdrill._internal.judge.database_model import EXTRA_ROWS, Activity, ColumnsByRow, RowChange, RowFault
from swarmdrill._internal.judge.moments import Moment
from swarmdrill._internal.judge.restored_part import FEW

# A row comes back only where the application both deletes and inserts.
_WRITES_BY_FAULT: dict[RowFault, tuple[Activity, ...]] = {
    "missing": ("deletes",),
    "changed": ("updates",),
    "outdated": ("updates",),
    "returned": ("deletes", "inserts"),
    "duplicated": ("inserts",),
}
_UPDATES: tuple[RowFault, ...] = ("changed", "outdated")
# The most rows for which a write of an unmeasured rate is accepted. A server's statistics also count the restore's.
MAX_OCCASIONAL_WRITES = 50


@dataclass(frozen=True)
class TableHistory:
    name: str
    counts: RowCounts
    snapshots: RowCounter
    timeline: Timeline

    def list_changes(self, matching_overall: Sequence[int]) -> Iterator[RowChange]:
        """Yield the changes. `matching_overall` has the number of matching rows in all tables, for each reading."""
        matching = [self.counts.matching[index] for index in range(len(matching_overall))]
        exposure = self.timeline.exposure(matching, matching_overall)
        once_right = Counter[tuple[RowFault, Moment]]()
        for (fault, interval), count in self.counts.faults.items():
            if interval is not None:
                once_right[fault, self.timeline.intervals[interval].moment] += count
            elif exposure:
                counted = min(self._counted_by_server(fault, exposure), MAX_OCCASIONAL_WRITES)
                possible = max(counted, self._written_at_start(fault, exposure))
                is_table_back = fault != "missing" or any(matching)
                usual = self._own_writes(fault, exposure, self.timeline.following(exposure))
                users = tuple(sorted(self.timeline.users_in(exposure)))
                yield RowChange(fault, count, "before-handover", usual, possible if is_table_back else 0, users=users)
            else:
                yield RowChange(fault, count, "restore")
        for (fault, moment), count in once_right.items():
            indexes = [each for each in self.timeline.indexes_of(moment) if self.counts.faults[fault, each]]
            had_arrived = fault not in EXTRA_ROWS and 0 < matching.index(max(matching)) < min(indexes)
            change = RowChange(fault, count, moment, had_arrived=had_arrived)
            if moment == "application":
                change = replace(change, usual=self._usual(fault, indexes), is_routine=self._is_routine(fault, indexes))
            elif moment == "before-handover":
                usual = self._own_writes(fault, indexes, self.timeline.following(indexes))
                users = tuple(sorted(self.timeline.users_in(indexes)))
                change = replace(change, usual=usual, possible=self._written_at_start(fault, indexes), users=users)
            yield change

    @cached_property
    def later_columns(self) -> ColumnsByRow:
        """The columns of the sampled rows that have changed since the handover."""
        handed_over, current = self.snapshots.readings[self.timeline.handover], self.snapshots.readings[-1]
        return {**compare_samples([*self.snapshots.window, handed_over], current, self.name), **self.counts.overwritten}

    def _is_routine(self, fault: RowFault, indexes: Collection[int]) -> bool:
        """Return `RowChange.is_routine`. That needs the columns of every updated row, so each must be in the sample."""
        if fault not in _UPDATES or not self.timeline.follow_restore_work(indexes):
            return False
        measured = list_updated_columns(self.snapshots.undisturbed, self.name)
        updated_rows = [columns for columns in self.later_columns.values() if columns]
        later_keys = self.list_later_keys()
        are_all_sampled = len(updated_rows) >= sum(len(later_keys.get(update, ())) for update in _UPDATES)
        return are_all_sampled and all(columns <= measured for columns in updated_rows)

    def _own_writes(self, fault: RowFault, exposure: Collection[int], later: Collection[int]) -> int:
        snapshots = self.snapshots
        return min(
            count_own_writes(
                self.timeline,
                exposure,
                {each: self.counts.writes[kind, each] for each in (None, *later)},
                backup_seconds=sum(second.taken_at - first.taken_at for first, second in snapshots.undisturbed),
                seconds_before_restore=snapshots.readings[0].taken_at - snapshots.window[-1].taken_at,
                counted_by_server=self._counted_by_server(fault, exposure),
            )
            for kind in _WRITES_BY_FAULT[fault]
        )

    def _usual(self, fault: RowFault, indexes: Collection[int]) -> int:
        seconds = sum(second.taken_at - first.taken_at for first, second in self.snapshots.undisturbed)
        measured = min(self.counts.writes[kind, None] for kind in _WRITES_BY_FAULT[fault])
        usual = self.timeline.usual_count_in(indexes, measured, seconds)
        handed_over, current = self.snapshots.readings[self.timeline.handover], self.snapshots.readings[-1]
        # In a table without a key, an update looks like a deletion.
        if fault == "missing" and current.count(self.name) == handed_over.count(self.name):
            has_key = any(key != value for key, value, _ in next(handed_over.read_rows(self.name), ()))
            return usual if has_key else max(usual, FEW)
        return usual

    def list_later_keys(self) -> Mapping[RowFault, Sequence[int]]:
        later: dict[RowFault, array[int]] = {}
        for (fault, interval), keys in self.counts.wrong_keys.items():
            if interval in self.timeline.indexes_of("application"):
                later.setdefault(fault, array("Q")).extend(keys)
        return later

    def was_drained(self, missing: int) -> bool:
        """Return whether there is evidence that this many rows were deleted from a table that stayed in place."""
        handed_over, current = self.snapshots.readings[self.timeline.handover], self.snapshots.readings[-1]
        if handed_over.reading.writes != current.reading.writes:  # the writer's tables went with them
            return False
        if current.reading.in_memory:  # its keys are not in tables
            return any(current.reading.writes)
        if current.reading.schema_changes is not None:
            return current.reading.schema_changes == handed_over.reading.schema_changes
        return (self._statistic(current, "missing") or 0) >= missing

    def _written_at_start(self, fault: RowFault, indexes: Collection[int]) -> int:
        """Return the most rows that a starting application may have updated, as it does with its version or leases."""
        has_started = any(self.timeline.intervals[each].application_started for each in indexes)
        if fault != "changed" or not has_started:
            return 0
        updates = self._statistic(self.snapshots.readings[-1], fault)
        return MAX_OCCASIONAL_WRITES if updates is None else min(updates, MAX_OCCASIONAL_WRITES)

    def _counted_by_server(self, fault: RowFault, indexes: Collection[int]) -> int:
        """Return how many rows the server's statistics count as deleted or updated in these intervals."""
        readings, first = self.snapshots.readings, min(indexes)
        end = readings[max(indexes)]
        # A disaster's own deletions are not the application's. And restored files can bring the statistics back.
        start = readings[max(first - 1, 0)] if first or self.timeline.impact == "damaged" else self.snapshots.window[0]
        if start.container != end.container:
            start = self.snapshots.window[0]
        before, after = (self._statistic(each, fault) or 0 for each in (start, end))
        return after - before if after >= before else after  # a table that is created again starts at 0

    def _statistic(self, snapshot: Snapshot, fault: RowFault) -> int | None:
        table = snapshot.tables.get(self.name)
        return {"missing": table.deletes, "changed": table.updates}.get(fault) if table else None
