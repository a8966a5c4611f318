"""Count how one table's rows differ from those at a backup, and in which interval of the restore they came to.

Only a row that was the same from before the backup until after it has a known value. The others may be in the backup
with any of their values.
"""

import operator
from array import array
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, MutableSequence, Sequence
from dataclasses import dataclass, field
from functools import reduce
from itertools import filterfalse, pairwise

from swarmdrill._internal.data.databases.snapshots import RowHashes, Snapshot, split_by_key
from swarmdrill._internal.judge.database_model import EXTRA_ROWS, Activity, RowFault

_CLOCK_TOLERANCE_SECONDS = 2
_Rows = Counter[tuple[int, int]]  # by the hashes of key and value; a table without a key can hold a row twice
_Part = Mapping[Snapshot, Sequence[RowHashes]]


def _no_keys() -> MutableSequence[int]:
    return array("Q")


@dataclass
class RowCounts:
    """Each row from before the backup is `compared`, expired or `changing`."""

    compared: int = 0
    expired_keys: MutableSequence[int] = field(default_factory=_no_keys)
    changing: int = 0
    # Of those, the ones that existed throughout the backup and are gone, by interval; None if they never came back.
    vanished_keys: dict[int | None, MutableSequence[int]] = field(default_factory=lambda: defaultdict(_no_keys))
    overwritten: dict[str, frozenset[str]] = field(default_factory=dict)  # the wrong columns of `busy_rows`
    seeded: int = 0  # the compared rows that a new deployment lacks
    seeded_back: int = 0  # of those, the ones that some reading had
    seeded_left: int = 0  # and the ones that the last reading has
    newest: int = 0  # the rows that came back, and that the previous backup lacks
    matching: Counter[int] = field(default_factory=Counter)  # by reading
    # By the interval after the last reading at which the row was right; None if there is no such reading.
    wrong_keys: dict[tuple[RowFault, int | None], MutableSequence[int]] = field(
        default_factory=lambda: defaultdict(_no_keys)
    )
    # By interval; None for the backups.
    writes: Counter[tuple[Activity, int | None]] = field(default_factory=Counter)

    @property
    def faults(self) -> Counter[tuple[RowFault, int | None]]:
        return Counter({fault: len(keys) for fault, keys in self.wrong_keys.items() if keys})


@dataclass(frozen=True)
class RowCounter:
    initial: Snapshot | None  # of the new deployment
    previous: Sequence[Snapshot]  # of the previous backup
    window: Sequence[Snapshot]  # the rows that all of these have must be back
    undisturbed: Sequence[tuple[Snapshot, Snapshot]]  # between these, only the application wrote
    readings: Sequence[Snapshot]  # since the disaster
    starts_undisturbed: bool = False  # until the first reading, only the application wrote

    @property
    def older(self) -> list[Snapshot]:
        return [*filter(None, [self.initial]), *self.previous]

    def count(self, table: str) -> RowCounts:
        digest = self.window[0].digest(table)
        is_all_or_nothing = all(each.digest(table) in ("", digest) for each in self.readings)
        if is_all_or_nothing and all(each.digest(table) == digest for each in (*self.window, self.readings[-1])):
            return self._count_intact(table, digest)  # the usual case needs no rows
        counts, first = RowCounts(), self.readings[0]
        window = [*self.window, first] if self.starts_undisturbed and not first.has_skipped(table) else self.window
        for part in split_by_key([*self.older, *self.window, *self.readings], table):
            rest = self._add_untouched_rows(part, counts)
            self._add_rows(rest, counts, window)
            self._add_writes(rest, counts)
        return counts

    def _add_untouched_rows(self, part: _Part, counts: RowCounts) -> _Part:
        """Count the rows that are alike wherever most of the table is, and return the others. This only saves time."""
        required = {*self.window, self.readings[-1]}
        filled = required | {each for each, rows in part.items() if len(rows) > len(part[self.window[0]]) / 2}
        versions = {id(part[each]): part[each] for each in filled}  # equal snapshots share one list
        if any(len(set(map(operator.itemgetter(0), rows))) < len(rows) for rows in versions.values()):
            return part
        elsewhere = {key for each in part.keys() - filled for key, _, _ in part[each]}
        first, *others = versions.values()
        untouched = {row for row in first if not row[2] and row[0] not in elsewhere}.intersection(*others)
        number = len(untouched)
        seeded = number if self.initial and self.initial not in filled else 0
        counts.compared += number
        counts.seeded += seeded
        counts.seeded_back += seeded
        counts.seeded_left += seeded
        counts.newest += number if self.previous and filled.isdisjoint(self.older) else 0
        counts.matching.update({index: number for index, each in enumerate(self.readings) if each in filled})
        for interval, (before, after) in self._periods:
            if (before in filled) != (after in filled):
                counts.writes["inserts" if after in filled else "deletes", interval] += number
        rest = {version: [*filterfalse(untouched.__contains__, rows)] for version, rows in versions.items()}
        return {each: rest.get(id(rows), rows) for each, rows in part.items()}

    @property
    def _periods(self) -> list[tuple[int | None, tuple[Snapshot, Snapshot]]]:
        return [*((None, each) for each in self.undisturbed), *enumerate(pairwise(self.readings), start=1)]

    def _count_intact(self, table: str, digest: str) -> RowCounts:
        rows = self.window[0].count(table)
        seeded = rows if self.initial and self.initial.digest(table) != digest else 0
        is_newest = bool(self.previous) and all(each.digest(table) != digest for each in self.previous)
        return RowCounts(
            compared=rows,
            seeded=seeded,
            seeded_back=seeded,
            seeded_left=seeded,
            newest=rows if is_newest else 0,
            matching=Counter({index: each.count(table) for index, each in enumerate(self.readings)}),
        )

    def _add_rows(self, part: _Part, counts: RowCounts, window: Sequence[Snapshot]) -> None:
        rows = {snapshot: Counter(row[:2] for row in each) for snapshot, each in part.items()}
        in_window, readings = [rows[each] for each in window], [rows[each] for each in self.readings]
        steady = reduce(operator.and_, in_window)
        expired_keys = _expired_keys(part[self.window[0]], self.readings[-1])
        expired = Counter({row: number for row, number in (steady - readings[-1]).items() if row[0] in expired_keys})
        expected, changing = steady - expired, in_window[0] - steady
        counts.compared += expected.total()
        counts.expired_keys.extend(key for key, _ in expired.elements())
        counts.changing += changing.total()
        lasting_keys = _keys(changing).intersection(*map(_keys, in_window)) - _keys(steady) - expired_keys
        vanished = lasting_keys - _keys(readings[-1]) if lasting_keys else set()
        for index in reversed(range(len(readings))) if vanished else ():
            last_seen = vanished & _keys(readings[index])
            counts.vanished_keys[index + 1].extend(last_seen)
            vanished -= last_seen
        counts.vanished_keys[None].extend(vanished)
        counts.matching.update({index: (expected & each).total() for index, each in enumerate(readings)})
        old = {row for each in self.older for row in rows[each]}
        back = expected.keys() & set().union(*readings)
        seeded = expected.keys() - rows[self.initial].keys() if self.initial else set()
        counts.seeded += len(seeded)
        counts.seeded_back += len(seeded & back)
        counts.seeded_left += len(seeded & readings[-1].keys())
        counts.newest += len(back - old) if self.previous else 0
        ever = reduce(operator.or_, in_window)
        expiring_keys = {key for key, _, expires_at in part[self.readings[-1]] if expires_at}  # such as a cache's
        for row, fault, number in _find_faults(expected, ever, old, readings[-1], expiring_keys):
            are_right = [
                each[row] <= ever[row] if fault in EXTRA_ROWS else each[row] >= expected[row] for each in readings
            ]
            interval = max((index + 1 for index, is_right in enumerate(are_right) if is_right), default=None)
            counts.wrong_keys[fault, interval].extend([row[0]] * number)

    def _add_writes(self, part: _Part, counts: RowCounts) -> None:
        for interval, (first, second) in self._periods:
            before, after = ({key: value for key, value, _ in part[each]} for each in (first, second))
            growth = len(part[second]) - len(part[first])
            counts.writes["inserts", interval] += max(len(after.keys() - before.keys()), growth)
            counts.writes["deletes", interval] += len(before.keys() - after.keys() - _expired_keys(part[first], second))
            counts.writes["updates", interval] += sum(after.get(key, value) != value for key, value in before.items())


def _find_faults(
    expected: _Rows, ever: _Rows, old: set[tuple[int, int]], current: _Rows, expiring_keys: set[int]
) -> Iterator[tuple[tuple[int, int], RowFault, int]]:
    """Yield each wrong row. `ever` has the rows of any moment of the backup, and `old` those from before it."""
    current_values = dict(current.keys())
    for (key, value), number in (expected - current).items():
        if current_values.get(key, value) == value:
            yield (key, value), "missing", number
        else:
            yield (key, value), "outdated" if (key, current_values[key]) in old else "changed", number
    permitted_keys = _keys(ever) | expiring_keys
    for row, number in (current - ever).items():
        if row in ever:
            yield row, "duplicated", number
        elif row in old and row[0] not in permitted_keys:
            yield row, "returned", number


def _keys(rows: _Rows) -> set[int]:
    return {key for key, _ in rows}


def _expired_keys(rows: Sequence[RowHashes], later: Snapshot) -> set[int]:
    return {key for key, _, expires_at in rows if 0 < expires_at <= later.taken_at + _CLOCK_TOLERANCE_SECONDS}
