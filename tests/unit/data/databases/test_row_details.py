"""Columns and key patterns are named for lost rows, and not for what the application changed afterwards."""

from fakes.simulator.commands.database import write_rows
from swarmdrill._internal.agent.protocol import Reading
from swarmdrill._internal.data.databases.row_details import (
    count_short_lived_keys,
    find_changed_columns,
    name_differing_keys,
)
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.judge.database_model import Contents, RowChange, TableDifference

TABLE = "database db0"


def snapshot(path, **rows):
    """Each value has one character for each of two columns."""
    (table,) = write_rows({TABLE: [*rows.items()]}, path)
    table.columns, table.samples = ["first", "second"], {key: a * 4 + b * 4 for key, (a, b) in rows.items()}
    table.key_patterns, table.pattern_numbers = [f"{key}:*" for key in rows], bytes(range(len(rows))).hex()
    return Snapshot(Reading(tables=[table]), path, "container", 0)


def test_later_changes_are_not_named(tmp_path):
    window = [snapshot(tmp_path / "backup", cart="aa", session="aa", job="aa")]
    readings = [
        snapshot(tmp_path / "handover", cart="ba", session="aa"),
        snapshot(tmp_path / "end", cart="ba", session="ab"),
    ]
    assert find_changed_columns(window, readings, TABLE) == ("first",)

    def names(*changes):
        contents = Contents(tables=(TableDifference(TABLE, 3, changes=changes),))
        return [*name_differing_keys("cache", contents, window, readings)]

    later = RowChange("changed", 1, "application")
    assert names(later) == []
    assert names(later, RowChange("changed", 1, "restore"), RowChange("missing", 1, "restore")) == [
        "cache db0: changed keys like cart:*: 1",
        "cache db0: missing keys like job:*: 1",
    ]


def test_only_a_much_shorter_lifetime_counts(tmp_path):
    def expiring(name, *times):
        (table,) = write_rows({TABLE: [(key, "value", at) for key, at in enumerate(times)]}, tmp_path / name)
        table.key_patterns = ["*"]
        return Snapshot(Reading(tables=[table]), tmp_path / name, "container", 0)

    assert count_short_lived_keys(expiring("backup", 0, 9000, 9000, 9000), expiring("end", 0, 9, 8990, 9500)) == 1
