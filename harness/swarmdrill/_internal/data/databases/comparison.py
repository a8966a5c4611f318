"""Compare a restored database with its snapshots from before the disaster. The judge decides what the counts mean."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from swarmdrill._internal.data.databases.busy_rows import add_overwritten_rows
from swarmdrill._internal.data.databases.leftovers import DisasterReadings
from swarmdrill._internal.data.databases.object_comparison import compare_objects, has_lower_schema_version
from swarmdrill._internal.data.databases.row_changes import TableHistory
from swarmdrill._internal.data.databases.row_counts import RowCounter, RowCounts
from swarmdrill._internal.data.databases.row_details import (
    count_short_lived_keys,
    find_changed_columns,
    telling_readings,
)
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.databases.stamps import compare_stamps
from swarmdrill._internal.data.restore_timeline import Timeline
from swarmdrill._internal.judge.database_model import Contents, TableDifference
from swarmdrill._internal.judge.restored_part import FEW


@dataclass(frozen=True)
class History:
    """A database's snapshots. Each backup has one from just before it, followed by those from after it."""

    initial: Snapshot | None = None  # before the drill wrote any data; None if it could not be read then
    previous_backup: tuple[Snapshot, ...] = ()
    last_backup: tuple[Snapshot, ...] = ()
    restore: tuple[Snapshot, ...] = ()
    timeline: Timeline = Timeline()  # noqa: RUF009  (it is frozen); for those, and the snapshot that is compared
    disaster: DisasterReadings | None = None
    is_undisturbed: bool = False  # only the application writes from the last of `last_backup` to the first of `restore`

    def row_counter(self, readings: Sequence[Snapshot], *, since_previous_backup: bool = False) -> RowCounter:
        undisturbed = [*pairwise(self.previous_backup), *pairwise(self.last_backup)]
        previous, window = self.previous_backup, self.last_backup
        if since_previous_backup:
            previous, window = (), (*previous, *window)
        starts_undisturbed = self.is_undisturbed and readings[0] in self.restore[:1]
        return RowCounter(self.initial, previous, window, undisturbed, readings, starts_undisturbed)


def compare_contents(history: History, current: Snapshot, *, since_previous_backup: bool = False) -> Contents:
    """Compare with what stayed the same during the last backup, or else from the previous backup to the last."""
    readings = (*history.restore, current)
    counter = history.row_counter(readings, since_previous_backup=since_previous_backup)
    baseline = counter.window[0]
    contents = compare_objects(counter.window, counter.older, current)
    tables = {name for each in (*counter.window, current) for name in each.tables}
    unread = {name for name in tables if any(each.has_skipped(name) for each in (*counter.window, current))}
    gone = (tables - unread) & {*contents.missing, *contents.returned, *current.reading.corrupt}
    counts = {name: _require_lasting_keys(counter.count(name)) for name in sorted(tables - unread - gone)}
    matching = [sum(each.matching[index] for each in counts.values()) for index in range(len(readings))]
    timeline = history.timeline.with_arrival(matching)
    for name, table_counts in counts.items():
        add_overwritten_rows(counter, name, table_counts, timeline)
    differing = (TableHistory(name, each, counter, timeline) for name, each in counts.items() if each.faults)
    has_newest, has_seeded = (
        any(each.newest for each in counts.values()),
        any(each.seeded_back for each in counts.values()),
    )
    handed_over = readings[timeline.handover]
    if all(each.application_ran for each in timeline.intervals[timeline.handover + 1 :]):
        contents = _set_dropped_indexes_apart(contents, handed_over)
    objects = replace(
        contents.objects,
        lost_schema_version=has_lower_schema_version(counter.window, handed_over),
        short_lived_keys=count_short_lived_keys(counter.window[-1], current),
    )
    return replace(
        contents,
        objects=objects,
        rows=sum(each.compared for each in counts.values()),
        rows_of_lost_tables=sum(map(baseline.count, gone)),
        expired_rows=sum(len(each.expired_keys) for each in counts.values()),
        uncompared_rows=sum(each.changing for each in counts.values()) + sum(map(baseline.count, unread)),
        seeded_rows=sum(each.seeded for each in counts.values()),
        seeded_rows_left=sum(each.seeded_left for each in counts.values()),
        tables=tuple(_describe(each, matching) for each in differing),
        unread=tuple(sorted(unread)),
        uncompared=tuple(name for name, each in counts.items() if baseline.count(name) and not each.compared),
        newest="since-previous-backup" if has_newest else "seeded" if has_seeded else "initial",
        stamps=compare_stamps(counter, counts, handed_over, history.disaster.damaged if history.disaster else None),
    )


def _set_dropped_indexes_apart(contents: Contents, handed_over: Snapshot) -> Contents:
    """Leave the indexes that came back to the control. An application's background migration may have dropped them."""
    dropped = tuple(
        each for each in contents.missing if each.startswith("index ") and each in handed_over.reading.objects
    )
    objects = contents.objects
    return replace(
        contents,
        missing=tuple(each for each in contents.missing if each not in dropped),
        dropped_indexes=dropped,
        objects=replace(objects, matched=objects.matched + len(dropped), different=objects.different - len(dropped)),
    )


def _require_lasting_keys(counts: RowCounts) -> RowCounts:
    """Count a row that changed during the backup as missing if it is not back with any value.

    The application may have deleted and inserted it again, but not more often than it was seen to delete.
    """
    deletes = counts.writes["deletes", None]
    deleted_later = sum(len(keys) for interval, keys in counts.vanished_keys.items() if interval is not None)
    for interval, keys in counts.vanished_keys.items():
        # A few, such as locks, come and go.
        if len(keys) > deletes if interval is None else deleted_later > deletes + FEW:
            counts.wrong_keys["missing", interval].extend(keys)
            counts.compared += len(keys)
            counts.changing -= len(keys)
    return counts


def _describe(table: TableHistory, matching_overall: Sequence[int]) -> TableDifference:
    changes = tuple(table.list_changes(matching_overall))
    totals = Counter[str]()
    for each in changes:
        totals[each.fault] += each.count
    difference = TableDifference(
        table.name,
        table.counts.compared,
        missing=totals["missing"],
        changed=totals["changed"],
        outdated=totals["outdated"],
        returned=totals["returned"],
        duplicated=totals["duplicated"],
        changes=changes,
        later_keys=table.list_later_keys(),
        later_columns=table.later_columns,
        was_drained=bool(totals["missing"]) and table.was_drained(totals["missing"]),
    )
    readings = telling_readings(difference, table.snapshots.readings)
    return replace(difference, columns=find_changed_columns(table.snapshots.window, readings, table.name))
