"""Every object of a database's baseline ends in exactly one count, and no failed reading hides a loss."""

import io
from itertools import product

import pytest

from product.databases import as_snapshot
from swarmdrill._internal.agent.contents import Collector
from swarmdrill._internal.agent.errors import DatabaseError
from swarmdrill._internal.agent.protocol import ROW, Level, ReadRequest, Target
from swarmdrill._internal.data.databases.object_comparison import compare_objects
from swarmdrill._internal.judge.database_model import Database
from swarmdrill._internal.judge.database_objects import (
    describe_changed_objects,
    explain_doubt,
    find_lost_details,
    find_warnings,
    list_not_compared,
)

DATABASE = Database("db", "db")
VIEW = "view blog.v"
STATES = ("same", "exact", "printed", "minor", "absent", "locked")


def read(state="same", version="15", ignore=(), level=("position", 10)):
    """Read two tables and a view. `state` names the view's changed property, or what else became of it."""
    collector = Collector(ReadRequest(Target("id", "engine", ignore=[*ignore]), contents=True), io.BytesIO())
    collector.reading.version = version
    with collector.in_database("database blog"):
        if state == "locked":
            raise DatabaseError("another session holds a lock")
        collector.add_object("database blog")
        if state != "absent":
            collector.add_object(VIEW, **{group: {group: [state == group]} for group in ("exact", "printed", "minor")})
        collector.add_level(Level(VIEW, *level))
        for name in ("table blog.posts", "table blog.hits"):
            collector.add_object(name)
            if not collector.leaves_out_rows(name, lambda: 1):
                collector.add_table(name, [ROW.pack(1, 1, 0)], int)
    return as_snapshot(collector.reading)


def judge(window, current, older=()):
    contents = compare_objects(window, older, current)
    warnings = find_warnings(DATABASE, contents.objects, is_damaged=False)
    losses = find_lost_details(DATABASE, contents.objects, is_damaged=False)
    return [
        *(f"missing: {name}" for name in contents.missing),
        *(f"returned: {name}" for name in contents.returned),
        *describe_changed_objects(contents),
        *(f"lost: {text}" for loss in losses for text in loss.evidence),
        *(f"warning: {text}" for each in warnings for text in each.evidence),
        *(each.why for each in list_not_compared(DATABASE, contents.objects)),
        *(["not proven"] if explain_doubt(contents) else []),
    ]


@pytest.mark.parametrize("ignore", [(), ("blog.hits",), ("blog.hits", "t*")])
def test_every_object_is_counted_once_and_no_difference_is_silent(ignore):
    for other, restored, version, order in product(STATES, STATES, ("15", "17"), (1, -1)):
        window, current = [read(ignore=ignore), read(other, ignore=ignore)][::order], read(restored, version, ignore)
        objects = compare_objects(window, [], current).objects
        assert objects.matched + objects.different + objects.ignored + objects.not_compared == 4
        if restored not in ("same", other):
            assert judge(window, current), (other, restored, version)
        else:
            assert not objects.different


@pytest.mark.parametrize(
    ("after_backup", "restored", "version", "expected"),
    [
        ("same", "same", "17", []),
        ("same", "absent", "17", [f"missing: {VIEW}"]),
        ("same", "exact", "17", [f"{VIEW} differs in: exact"]),
        ("same", "printed", "15", [f"{VIEW} differs in: printed"]),
        ("same", "printed", "17", ["15 and 17 print their definitions differently"]),
        ("same", "minor", "15", [f"lost: {VIEW} differs in: minor"]),
        ("printed", "exact", "15", [f"{VIEW} differs in: exact"]),
        ("absent", "absent", "15", ["They were created, altered or dropped during the backup"]),
        ("locked", "absent", "15", ["not proven"]),
        ("same", "locked", "15", ["not proven"]),
    ],
)
def test_result_of_one_object(after_backup, restored, version, expected):
    assert judge([read(), read(after_backup)], read(restored, version)) == expected


def test_dropped_object_must_not_return():
    assert judge([read("absent")], read(), older=[read()]) == [f"returned: {VIEW}"]
    assert judge([read("locked")], read(), older=[read()]) == ["not proven"]


@pytest.mark.parametrize(
    ("kind", "restored", "expected"),
    [
        ("position", 10, []),
        ("position", 9, [f"{VIEW} was set back, and will repeat its values"]),
        ("next-id", 9, [f"warning: {VIEW} may reuse the ids of deleted rows"]),
        ("history", 0, [f"lost: {VIEW} has lost earlier versions of its rows"]),
        ("float-digits", 9, []),
        ("float-digits", 1, [f"lost: {VIEW} has its FLOAT values rounded to six digits"]),
        ("indexed-share", 0, [f"{VIEW} lacks most of its rows in its full-text index"]),
    ],
)
def test_level_must_reach_its_value_before_the_backup(kind, restored, expected):
    assert judge([read(level=(kind, 10)), read(level=(kind, 20))], read(level=(kind, restored))) == expected


@pytest.mark.parametrize(
    ("patterns", "expected"),
    [
        (["blog.hits", "*hits"], []),
        (["hits"], ["warning: the ignore pattern hits matches nothing"]),
        (["*log*"], ["not proven"]),
        (["*hits", "*posts"], ["not proven"]),
    ],
)
def test_ignore_patterns_must_match_something_but_not_everything(patterns, expected):
    assert judge([read(ignore=patterns)], read(ignore=patterns)) == expected
