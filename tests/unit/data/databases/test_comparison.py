"""The comparison of contents tells a damaged restore from what the application does by itself."""

from dataclasses import replace
from uuid import uuid4

import pytest

from fakes.simulator.commands.database import write_rows
from swarmdrill._internal.agent.protocol import Reading
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer
from swarmdrill._internal.data.databases import snapshots
from swarmdrill._internal.data.databases.comparison import History, compare_contents
from swarmdrill._internal.data.databases.discovery import locate_files
from swarmdrill._internal.data.databases.leftovers import DisasterReadings
from swarmdrill._internal.data.restore_timeline import Interval, Timeline
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.judge.database_contents import changes_of, list_damage
from swarmdrill._internal.judge.moments import Fate

NOW = 1000
EXPIRY_BY_SUFFIX = {"": 0, "-": NOW - 1, "+": NOW + 60}


@pytest.fixture
def snapshot(tmp_path):
    def create(rows="", writes=None, objects=(), **fields):
        """`a1` is the key a with the value 1. `a1-` has expired by now, and `a1+` expires later."""
        path = tmp_path / uuid4().hex
        parsed = [(each[0], each[1], EXPIRY_BY_SUFFIX[each[2:]]) for each in rows.split()]
        tables = write_rows({"empty": [], "other": [("x", 1)], "t": parsed}, path, updates=writes, deletes=writes)
        return snapshots.Snapshot(Reading(tables=tables, objects=dict(objects), **fields), path, "container", NOW)

    return create


def describe(contents):
    undecided = (f"{each.name} is undecided" for each in contents.tables if changes_of(each, Fate.UNPROVEN))
    return "; ".join([*list_damage(contents), *undecided])


@pytest.mark.parametrize("rows_per_part", [2, 100])
@pytest.mark.parametrize(
    ("previous", "before", "after", "restored", "result"),
    [
        ("a1", "a1 b1", "a1 b1", "b1 a1", ""),
        ("a1", "a1 b1", "a1 b1", "a1 b1 c1", ""),
        ("a1", "a1 b1", "a1 b1", "a1", "t lacks 1 of 2 rows"),
        ("a1", "a1 b1", "a1 b1", "", "t lacks 2 of 2 rows"),
        ("a1", "a1 b1", "a1 b1", "a1 b2", "t has other values in 1 of 2 rows"),
        ("a1", "a2", "a2", "a1", "t has outdated values in 1 of 1 rows"),
        ("a1 b1", "a1", "a1", "a1 b1", "t has rows that were deleted before the backup: 1"),
        ("a1", "a1", "a1", "a1 a1", "t has duplicated rows: 1"),
        ("a1", "a1 a1", "a1 a1", "a1", "t lacks 1 of 2 rows"),
        # The application inserts, updates or deletes during the backup.
        ("a1", "a1 b1", "a1 b1 c1 d1", "a1 b1 c1", ""),
        ("a1", "a1 b1", "a1 b1 c1 d1", "a1 c1 d1", "t lacks 1 of 2 rows"),
        ("a1", "a1", "a1 a1", "a1 a1 a1", "t is undecided"),
        ("a1", "a1 b1", "a1 b3", "a1 b2", ""),
        ("a1", "a1 b1", "a1 b3", "a2 b3", "t is undecided"),
        ("a1", "a1 b1", "a1 b3", "b3", "t lacks 1 of 1 rows"),
        ("a1", "a1 b1", "a1 b3", "a1", "t lacks 1 of 2 rows"),
        ("a1", "a1 b1", "a1", "a1 b1", ""),
        ("a1", "a1 b1", "a1", "", "t is undecided"),
        # Keys expire.
        ("a1", "a1 b1-", "a1 b1-", "a1", ""),
        ("a1", "a1 b1+", "a1 b1+", "a1", "t lacks 1 of 2 rows"),
        ("a1", "a1 b1-", "a1", "", "t lacks 1 of 1 rows"),
        ("a1 b1-", "a1", "a1", "a1 b1+", ""),
    ],
)
def test_rows(snapshot, monkeypatch, rows_per_part, previous, before, after, restored, result):
    monkeypatch.setattr(snapshots, "ROWS_PER_PART", rows_per_part)
    history = History(snapshot(), (snapshot(previous), snapshot(previous)), (snapshot(before), snapshot(after)))
    assert describe(compare_contents(history, snapshot(restored))) == result


@pytest.mark.parametrize(
    ("has_started", "writes", "is_damage"),
    [(False, None, True), (True, None, False), (True, 0, True), (False, 1, False)],
)
def test_a_row_that_the_restarted_application_may_have_changed(snapshot, has_started, writes, is_damage):
    timeline = Timeline((Interval(application_started=has_started),), "erased")
    contents = compare_contents(History(last_backup=(snapshot("a1"),), timeline=timeline), snapshot("a2", writes))
    assert describe(contents) == ("t has other values in 1 of 1 rows" if is_damage else "t is undecided")


@pytest.mark.parametrize(("writes", "result"), [(5, "t lacks 1 of 2 rows"), (6, "t is undecided")])
def test_statistics_that_came_back_with_the_files_excuse_nothing(snapshot, writes, result):
    history = History(last_backup=(snapshot("a1 b1", writes=5),), timeline=Timeline(impact="erased"))
    assert describe(compare_contents(history, snapshot("a1", writes))) == result


@pytest.mark.parametrize(("restored", "result"), [("", "t lacks 2 of 2 rows"), ("a1", "t lacks 1 of 2 rows")])
def test_the_disasters_own_deletions_are_not_taken_for_the_applications(snapshot, restored, result):
    timeline = Timeline((Interval(), Interval()), "damaged")
    history = History(last_backup=(snapshot("a1 b1"),), restore=(snapshot("", writes=2),), timeline=timeline)
    assert describe(compare_contents(history, snapshot(restored, writes=2))) == result


@pytest.mark.parametrize(
    ("fields", "result"),
    [
        ({}, ""),
        ({"objects": {"role a": "1", "view new": "1"}}, ""),
        ({"objects": {}}, "role a is missing"),
        ({"objects": {}, "skipped": {"role a": "denied"}}, ""),
        ({"objects": {"role a": "2"}}, "role a has another definition"),
        ({"objects": {"role a": "1", "role old": "1"}}, "role old was deleted before the backup, but is back"),
        ({"counters_behind": ["sequence s", "sequence unused"]}, "sequence s is behind its rows"),
    ],
)
def test_objects(snapshot, fields, result):
    before = snapshot(objects={"role a": "1", "view temporary": "1"}, counters_behind=["sequence unused"])
    history = History(None, (snapshot(objects={"role old": "1"}),), (before, snapshot(objects={"role a": "1"})))
    assert describe(compare_contents(history, snapshot(**{"objects": {"role a": "1"}} | fields))) == result


@pytest.mark.parametrize("added_later", ["", " z1"])
@pytest.mark.parametrize(
    ("previous", "last", "newest"),
    [("a1", "a1", "initial"), ("a1 b1", "a1 b1", "seeded"), ("a1", "a1 b1", "since-previous-backup")],
)
def test_age_of_the_rows(snapshot, previous, last, newest, added_later):
    history = History(snapshot("a1"), (snapshot(previous),), (snapshot(last),))
    assert compare_contents(history, snapshot(last + added_later)).newest == newest


@pytest.mark.parametrize("restored", ["a1", "a1 z1"])
def test_no_row_counts_as_seeded_if_the_new_deployment_was_not_read(snapshot, restored):
    assert compare_contents(History(last_backup=(snapshot("a1"),)), snapshot(restored)).newest == "initial"


def test_with_lag_only_the_rows_of_the_previous_backup_are_required(snapshot):
    history = History(snapshot(), (snapshot("a1 b1"),), (snapshot("a1 c1"),))
    assert describe(compare_contents(history, snapshot("a1 b1"), since_previous_backup=True)) == ""
    assert describe(compare_contents(history, snapshot("b1"), since_previous_backup=True)) == "t lacks 1 of 1 rows"


def test_files_belong_to_the_innermost_mount():
    targets = {"outer": "/pg", "data": "/pg/data", "log": "/pg/data/wal", "dumps": "/dumps"}
    mounts = tuple(ContainerMount("volume", name, target, writable=True) for name, target in targets.items())
    task = RunningContainer("id", "manager1", "db", "1", 0, mounts)
    stores = [Store("volume", name, "") for name in targets]
    assert locate_files(task, ["/pg/data"], stores) == {"data": ["", "*"], "log": ["*"]}
    assert locate_files(replace(task, mounts=mounts[:1]), ["/pg/data"], stores) == {"outer": ["data", "data/*"]}


@pytest.mark.parametrize(
    ("intact", "damaged", "later", "left"),
    [
        ("t", "t new", ["t new"], ("new",)),
        ("t", "t new", ["t new", "t"], ()),
        ("t", "t new", ["t kept.new"], ()),  # the restore moved it aside
        ("t", "t new", ["t", "t new"], ()),  # the application created it again
        ("t", "t", ["t new"], ()),
        ("t new", "t new", ["t new"], ()),
        ("t log_1", "t log_1 log_2 new", ["t log_1 log_2 new"], ("new",)),
    ],
)
def test_only_the_disasters_objects_are_left_over(snapshot, intact, damaged, later, left):
    first, last, after, *rest = (
        snapshot(objects=dict.fromkeys(each.split(), "")) for each in ("t", intact, damaged, *later)
    )
    assert DisasterReadings((first, last), after).find_left_objects(rest) == left


@pytest.mark.parametrize(
    ("intact", "damaged", "restored", "extended", "left"),
    [
        ("a1", "a1 b1 c1", "a1 b1 c1", None, {"t": 2}),
        ("a1", "a1 b1", "a1 c1", None, {}),
        ("a1", "a1 b1", "a1 b2", None, {}),  # the application used the id again
        ("a1", "a1 b1+", "a1 b1+", None, {}),
        ("a1 b1", "a1 b1 c1", "a1 b1 c1", None, {}),  # the application keeps inserting
        ("a1 b1", "a1 b1 c1 d1", "a1 b1 c1 d1", ["t"], {"t": 1}),
        ("a1", "a1 b1", "a1 b1", [], {}),
    ],
)
def test_only_the_disasters_rows_are_left_over(snapshot, intact, damaged, restored, extended, left):
    disaster = DisasterReadings((snapshot("a1"), snapshot(intact)), snapshot(damaged), extended)
    assert disaster.count_left_rows([snapshot(restored)]) == left


def test_a_row_that_keeps_changing_does_not_count_as_damaged(snapshot):
    assert (
        DisasterReadings((snapshot("a1 b1 c1 d1"), snapshot("a2 b1 c1 d1")), snapshot("a3 b2 d1")).count_damaged_rows()
        == 2
    )
