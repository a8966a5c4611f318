"""Compare the rows that changed during the backup, in those columns that the application was not seen to update.

An administrator's row may get a new time every second, and must still keep its password.
"""

from collections.abc import Iterator

from swarmdrill._internal.data.databases.row_counts import RowCounter, RowCounts
from swarmdrill._internal.data.databases.row_details import list_updated_columns, read_sample
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.restore_timeline import Timeline
from swarmdrill._internal.judge.database_model import ColumnsByRow


def compare_busy_rows(counter: RowCounter, now: Snapshot, table: str) -> ColumnsByRow:
    """Return those columns that differ, for each such row that all snapshots sampled."""
    if not all(table in snapshot.tables for snapshot in (*counter.window, now)):
        return {}
    originals, current = [snapshot.tables[table] for snapshot in counter.window], now.tables[table]
    keys = set(current.samples).intersection(*(original.samples for original in originals))
    busy_keys = [key for key in keys if len({original.samples[key] for original in originals}) > 1]
    updated = list_updated_columns(counter.undisturbed, table) if busy_keys else set()
    changed = {}
    for key in busy_keys:
        steady = set.intersection(*(read_sample(original, key) for original in originals))
        changed[key] = frozenset(column for column, _ in steady - read_sample(current, key)) - updated
    return changed


def add_overwritten_rows(counter: RowCounter, table: str, counts: RowCounts, timeline: Timeline) -> None:
    """Count such a row as changed if a value came back, and changed for good while the restore still worked.

    A value that never came back proves nothing: the backup may have caught a flag that the snapshots missed.
    """
    if not counts.changing or timeline.impact == "spared":
        return
    for key, index, columns in _find_lasting_changes(counter, table):
        if timeline.intervals[index].restore_worked and timeline.intervals[index].follows_handover:
            counts.wrong_keys["changed", index].append(int(key, 16))
            counts.overwritten[key] = columns
            counts.compared += 1
            counts.changing -= 1


def _find_lasting_changes(counter: RowCounter, table: str) -> Iterator[tuple[str, int, frozenset[str]]]:
    """Yield a row's key, the first reading from which some of its columns differ, and those columns."""
    last = compare_busy_rows(counter, counter.readings[-1], table)
    if not any(last.values()):
        return
    earlier = [compare_busy_rows(counter, reading, table) for reading in counter.readings[:-1]]
    for key, columns in last.items():
        for index in reversed(range(len(earlier))):
            if newly_changed := columns - earlier[index].get(key, columns):
                yield key, index + 1, newly_changed
                break
