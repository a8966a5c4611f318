"""Measure how far damaged data is from its backup, to tell a recovery that is under way from one that has ended."""

from swarmdrill._internal.judge.data import damage_kind
from swarmdrill._internal.judge.data_model import DataState
from swarmdrill._internal.judge.database_model import DatabaseState

Damage = dict[tuple[str, ...], int]


def measure_damage(data: DataState) -> Damage:
    """Return numbers that fall as data arrives. The application's ordinary writes never lower them."""
    damage: Damage = {}
    for copy in data.copies:
        for original, groups in copy.files.items():
            damage[copy.store, copy.machine, original] = sum(each.count for each in groups if damage_kind(each))
    for key, state in data.databases.items():
        damage |= {(key, part): count for part, count in _measure_database(state).items()}
    return damage


def _measure_database(state: DatabaseState) -> dict[str, int]:
    contents = state.contents
    if contents is None:
        return {}
    wrong_rows = (each.missing + each.changed + each.outdated for each in contents.tables)
    return {
        "objects": len(contents.missing) + len(contents.changed) + len(contents.counters_behind),
        "rows": contents.rows_of_lost_tables + sum(wrong_rows),
        "writes": -sum(last - first + 1 for table in state.writes for first, last in table),
    }
