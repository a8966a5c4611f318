"""Say more about a table whose rows differ: in which columns, under which patterns, or in their lifetimes."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain

from swarmdrill._internal.agent.protocol import SAMPLE_DIGITS, Table
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.databases.snapshots import Snapshot, split_by_key
from swarmdrill._internal.judge.database_contents import changes_of, list_damage
from swarmdrill._internal.judge.database_model import ColumnsByRow, Contents, TableDifference
from swarmdrill._internal.judge.moments import Fate

_MAX_DIFFERING_KEYS = 500_000
_LIFETIME_TOLERANCE_SECONDS = 60


def telling_readings(table: TableDifference, readings: Sequence[Snapshot]) -> Sequence[Snapshot]:
    """Return the readings at which a row must differ to be named. Later changes must not blur a finding."""
    return readings if 0 < len(changes_of(table, Fate.CHANGED_LATER)) < len(table.changes) else readings[-1:]


def find_changed_columns(window: Sequence[Snapshot], readings: Sequence[Snapshot], table: str) -> tuple[str, ...]:
    """Return the columns of sampled rows that were the same throughout `window`, and differ in all `readings`."""
    *earlier, last = (compare_samples(window, each, table) for each in readings)
    lasting = (columns.intersection(*(each[key] for each in earlier if key in each)) for key, columns in last.items())
    return tuple(sorted(set[str]().union(*lasting)))


def compare_samples(window: Sequence[Snapshot], now: Snapshot, table: str) -> ColumnsByRow:
    """Return the changed columns of each row that all snapshots sampled, and that was the same throughout `window`."""
    if not all(table in each.tables for each in (*window, now)):
        return {}
    originals, current = [each.tables[table] for each in window], now.tables[table]
    changed = {}
    for key in set(current.samples).intersection(*(each.samples for each in originals)):
        before, *others = (read_sample(each, key) for each in originals)
        if all(each == before for each in others):
            changed[key] = frozenset(column for column, _ in before ^ read_sample(current, key))
    return changed


def list_updated_columns(periods: Iterable[tuple[Snapshot, Snapshot]], table: str) -> set[str]:
    """Return the columns that changed in any sampled row, between the two snapshots of any period."""
    updated = set[str]()
    for before, after in periods:
        updated.update(*compare_samples([before], after, table).values())
    return updated


def read_sample(table: Table, key: str) -> set[tuple[str, str]]:
    """Return a row's columns, each with a short hash of its value."""
    sample = table.samples[key]
    values = (sample[start : start + SAMPLE_DIGITS] for start in range(0, len(sample), SAMPLE_DIGITS))
    return {(column, value) for column, value in zip(table.columns, values, strict=True) if value.strip()}


def name_differing_keys(
    database: str, contents: Contents, window: Sequence[Snapshot], readings: Sequence[Snapshot]
) -> Iterator[Message]:
    """Name the patterns of the keys that are lost or not proven. The result must stay out of reports."""
    for table in contents.tables:
        if changes_of(table, Fate.LOST) or changes_of(table, Fate.UNPROVEN):
            counts = count_differing_keys(window, telling_readings(table, readings), table.name)
        elif list_damage(contents) or not table.missing:
            continue
        else:  # a control may yet find them lost
            counts = count_differing_keys(window, readings[-1:], table.name)
        place = f"{database} {table.name.partition(' ')[2]}"
        for (fault, pattern), number in counts.most_common():
            if fault == "missing":
                yield message(
                    "{place}: missing keys like {pattern}: {number}", place=place, pattern=pattern, number=number
                )
            else:
                yield message(
                    "{place}: changed keys like {pattern}: {number}", place=place, pattern=pattern, number=number
                )


def count_differing_keys(
    window: Sequence[Snapshot], readings: Sequence[Snapshot], table: str
) -> Counter[tuple[str, str]]:
    """Count the `missing` and the `changed` keys of each pattern."""
    first, current = window[0], readings[-1]
    if table not in first.tables or not first.tables[table].key_patterns:
        return Counter()
    differences = {}
    for part in split_by_key([*window, *readings], table):
        lasting = set.intersection(*({row[:2] for row in part[each]} for each in window))
        lasting -= {row[:2] for each in readings for row in part[each]}
        values = {key: value for key, value, _ in part[current]}
        for key, value, expires_at in part[first]:
            if (key, value) in lasting and not 0 < expires_at <= current.taken_at:
                differences[key] = "changed" if key in values else "missing"
        if len(differences) > _MAX_DIFFERING_KEYS:
            break
    patterns, numbers = first.tables[table].key_patterns, bytes.fromhex(first.tables[table].pattern_numbers)
    rows = zip(chain.from_iterable(first.read_rows(table)), numbers, strict=True)
    return Counter((differences[key], patterns[number]) for (key, _, _), number in rows if key in differences)


def count_short_lived_keys(backup: Snapshot, current: Snapshot) -> int:
    """Count the unchanged keys that have lost more than half of their lifetime, as when seconds become milliseconds."""
    count = 0
    for table in (name for name, each in backup.tables.items() if each.key_patterns):
        for part in split_by_key([backup, current], table):
            halfway = {row[:2]: (backup.taken_at + row[2]) / 2 for row in part[backup] if row[2]}
            count += sum(row[2] + _LIFETIME_TOLERANCE_SECONDS < halfway.get(row[:2], 0) for row in part[current])
    return count
