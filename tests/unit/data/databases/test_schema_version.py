"""An application that repeats a migration, because the restore lost SQLite's user_version, has damaged its data."""

import sqlite3
from contextlib import closing
from uuid import uuid4

import pytest

from swarmdrill._internal.agent.contents import Collector
from swarmdrill._internal.agent.protocol import ReadRequest, Target
from swarmdrill._internal.agent.sqlite_contents import read_database
from swarmdrill._internal.data.databases.comparison import History, compare_contents
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.restore_timeline import Interval, Timeline
from swarmdrill._internal.judge.control_model import Control, ControlPart
from swarmdrill._internal.judge.database_model import Database
from swarmdrill._internal.judge.database_objects import find_warnings
from swarmdrill._internal.judge.later_changes import find_discarded_data
from swarmdrill._internal.judge.restored_part import RestoredPart


@pytest.mark.parametrize(
    ("restored_version", "final_price", "expected"),
    [(2, 500, []), (0, 5, ["database-detail-lost"]), (0, 500, ["data-discarded", "database-detail-lost"])],
)
def test_routine_updates_need_a_control_only_if_the_version_was_lost(tmp_path, restored_version, final_price, expected):
    def read(version, price, quick=False, busy_price=0):
        path = tmp_path / uuid4().hex
        with closing(sqlite3.connect(":memory:")) as connection, path.open("wb") as records:
            connection.executescript(f"""PRAGMA user_version = {version}; CREATE TABLE t (id PRIMARY KEY, price);
                INSERT INTO t VALUES (1, {price}), (2, 0), (3, {busy_price})""")
            collector = Collector(ReadRequest(Target("id", "sqlite"), contents=True, quick=quick), records)
            read_database(connection, collector, "database app.db")
        return Snapshot(collector.reading, path, "container", 0)

    intervals = (Interval(application_ran=False), Interval(follows_handover=True))
    restore = (read(restored_version, 5, quick=True),)
    history = History(
        last_backup=(read(2, 5), read(2, 5, busy_price=1)), restore=restore, timeline=Timeline(intervals, "erased")
    )
    contents = compare_contents(history, read(2, final_price))
    unchanged = Control((ControlPart("db", "", ()),))
    part = RestoredPart("db", "manager1", (), is_listed=True, is_back=True, contents=contents, control=unchanged)
    warnings = find_warnings(Database("db", "db"), contents.objects, is_damaged=False)
    assert [each.id for each in (*find_discarded_data(part, [part]), *warnings)] == expected
