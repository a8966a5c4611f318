"""Compare a restored database with its snapshots from before the disaster, and count the differences.

Only what was the same from before a backup until after it must be back: a row that changed meanwhile may be in the
backup with any of its values. The judge decides what the counts mean.
"""

import operator
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import pairwise
from typing import get_args

from swarmdrill._internal.judge.database_model import Activity, Contents, TableDifference
from swarmdrill._internal.pipeline.data.databases.snapshots import Row, Snapshot, split_by_key

_DIFFERENCES = ("missing", "changed", "outdated", "returned", "duplicated")
_CLOCK_TOLERANCE_SECONDS = 2


@dataclass(frozen=True)
class History:
    """A database's snapshots. Each backup has one from just before it, followed by those from after it."""

    initial: Snapshot | None = None  # before the drill wrote any data; None if it could not be read then
    previous_backup: tuple[Snapshot, ...] = ()
    last_backup: tuple[Snapshot, ...] = ()
    before_restore: Snapshot | None = None

    @property
    def undisturbed_periods(self) -> list[tuple[Snapshot, Snapshot]]:
        """The pairs of snapshots between which only the application wrote."""
        return [*pairwise(self.previous_backup), *pairwise(self.last_backup)]


def compare_contents(history: History, current: Snapshot, *, since_previous_backup: bool = False) -> Contents:
    """Compare with what stayed the same during the last backup, or else from the previous backup to the last."""
    previous = () if since_previous_backup else history.previous_backup
    window = (*history.previous_backup, *history.last_backup) if since_previous_backup else history.last_backup
    older = (*filter(None, [history.initial]), *previous)
    comparison = _RowComparison(history, window, older, previous, current)
    tables = {name for each in (*window, current) for name in each.tables}
    skipped = {name for each in (*window, current) for name in each.reading.skipped}
    unread = skipped | {*current.reading.corrupt}
    objects = current.reading.objects
    expected = dict(reduce(operator.and_, ({*each.reading.objects.items()} for each in window)))
    lasting = set.intersection(*({*each.reading.objects} for each in window)) - unread
    deleted = {name for each in older for name in each.reading.objects}.difference(
        *(each.reading.objects for each in window)
    )
    missing = lasting - objects.keys()
    totals = Counter[str]()
    differences = []
    for table in sorted(tables - missing - deleted - unread):
        counts = comparison.count(table)
        totals.update(counts)
        if any(counts[each] for each in _DIFFERENCES):
            differences.append(comparison.describe(table, counts))
    behind = {*current.reading.counters_behind}.difference(*(each.reading.counters_behind for each in window))
    return Contents(
        rows=totals["expected"],
        missing=_containers_first(missing),
        changed=_containers_first(
            {name for name in lasting - missing if expected.get(name, objects[name]) != objects[name]}
        ),
        returned=_containers_first(deleted & objects.keys() - unread),
        counters_behind=tuple(sorted(behind)),
        tables=tuple(differences),
        unread=tuple(sorted(tables & skipped)),
        newest="since-previous-backup" if totals["newest"] else "seeded" if totals["seeded"] else "initial",
    )


def _containers_first(names: set[str]) -> tuple[str, ...]:
    """Sort by the length of the name without its kind, so that a database or table precedes its parts."""
    return tuple(sorted(names, key=lambda name: (len(name.partition(" ")[2]), name)))


@dataclass(frozen=True)
class _RowComparison:
    history: History
    window: Sequence[Snapshot]  # the rows that all of these have must be back
    older: Sequence[Snapshot]
    previous: Sequence[Snapshot]  # those of `older` that belong to the previous backup
    current: Snapshot

    def count(self, table: str) -> Counter[str]:
        """Count the `expected` rows, the `seeded` and `newest` among them, each difference and each `Activity`."""
        digest = self.current.digest(table)
        if all(each.digest(table) == digest for each in self.window):  # the usual case needs no rows
            initial, rows = self.history.initial, self.current.count(table)
            is_seeded = initial is not None and initial.digest(table) != digest
            is_newest = bool(self.previous) and all(each.digest(table) != digest for each in self.previous)
            return Counter(expected=rows, seeded=rows * is_seeded, newest=rows * is_newest)
        counts = Counter[str]()
        for part in split_by_key([*self.older, *self.window, self.current], table):
            counts.update(self._count_differences(part))
            counts.update(self._count_activity(part))
        return counts

    def _count_differences(self, part: Mapping[Snapshot, Sequence[Row]]) -> Counter[str]:
        rows = {snapshot: Counter(row[:2] for row in each) for snapshot, each in part.items()}
        current, in_window = rows[self.current], [rows[each] for each in self.window]
        current_values = dict(current.keys())
        expired = _expired_keys(part[self.window[0]], self.current)
        expected = reduce(operator.and_, in_window)
        ever = reduce(operator.or_, in_window)
        old = {row for each in self.older for row in rows[each]}
        initial = rows[self.history.initial] if self.history.initial else Counter()
        initial_keys, keys_in_window = {key for key, _ in initial}, {key for key, _ in ever}
        matching = expected.keys() & current.keys()
        counts = Counter(
            expected=expected.total(), seeded=len(matching - initial.keys()) if self.history.initial else 0
        )
        counts["newest"] = len(matching - old) if self.previous else 0
        for (key, value), number in (expected - current).items():
            if key in expired:
                counts["expected"] -= number
            elif current_values.get(key, value) == value:
                counts["missing"] += number
            elif (key, current_values[key]) in old:
                counts["outdated"] += number
            else:
                counts["changed"] += number
                counts["changed_initial"] += key in initial_keys
        expiring_keys = {key for key, _, expires_at in part[self.current] if expires_at}  # such as a cache's
        for row, number in (current - ever).items():
            if row in ever:
                counts["duplicated"] += number
            elif row in old and row[0] not in keys_in_window and row[0] not in expiring_keys:
                counts["returned"] += number
        return counts

    def _count_activity(self, part: Mapping[Snapshot, Sequence[Row]]) -> Counter[str]:
        counts = Counter[str]()
        for first, second in self.history.undisturbed_periods:
            before, after = ({key: value for key, value, _ in part[each]} for each in (first, second))
            counts["inserts"] += bool(after.keys() - before.keys()) or len(part[second]) > len(part[first])
            counts["deletes"] += bool(before.keys() - after.keys() - _expired_keys(part[first], second))
            counts["updates"] += any(after.get(key, value) != value for key, value in before.items())
        return counts

    def describe(self, table: str, counts: Counter[str]) -> TableDifference:
        rewrites = self._rewrites_since_restore(table)
        return TableDifference(
            table,
            counts["expected"],
            **{name: counts[name] for name in _DIFFERENCES},
            activity=tuple(each for each in get_args(Activity) if counts[each]),
            rewritten=counts["changed_initial"] if rewrites is None else rewrites,
        )

    def _rewrites_since_restore(self, table: str) -> int | None:
        """Return the most rows that were updated or deleted since the restore began; None if that is unknown."""
        before = self.history.before_restore
        if table not in self.current.tables or (before and before.digest(table) == self.current.digest(table)):
            return 0
        rewrites = self.current.tables[table].rewrites
        if rewrites and before and before.container == self.current.container and table in before.tables:
            earlier = before.tables[table].rewrites or 0
            return rewrites - earlier if earlier <= rewrites else rewrites  # a table that is created again starts at 0
        # A copy of the server's files can bring its statistics back too.
        saved = {each.tables[table].rewrites for each in (*self.previous, *self.window) if table in each.tables}
        return None if rewrites and rewrites in saved else rewrites


def _expired_keys(rows: Sequence[Row], later: Snapshot) -> set[int]:
    return {key for key, _, expires_at in rows if 0 < expires_at <= later.taken_at + _CLOCK_TOLERANCE_SECONDS}
