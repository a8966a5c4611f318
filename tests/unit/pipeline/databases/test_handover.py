"""A wrong row is judged by who could write when it went wrong, and every row ends in one count."""

from uuid import uuid4

import pytest
from hypothesis import HealthCheck, given, settings, strategies as st

from fakes.simulator.commands.database import write_rows
from swarmdrill._internal.judge.database_contents import advise_on_timing, list_damage
from swarmdrill._internal.judge.database_results import account_for_rows
from swarmdrill._internal.judge.later_changes import (
    LaterChanges,
    RestoredPart,
    explain_doubt,
    find_discarded_data,
    summarize_rows,
)
from swarmdrill._internal.pipeline.data.databases.agent.protocol import Reading
from swarmdrill._internal.pipeline.data.databases.comparison import History, compare_contents, find_last_arrival
from swarmdrill._internal.pipeline.data.databases.snapshots import Snapshot
from swarmdrill._internal.pipeline.data.restore_timeline import Period, Timeline

WEB = frozenset({"web"})
RESTORE, BOTH, APPLICATION = Period(5, restore_worked=True), Period(5, WEB, restore_worked=True), Period(5, WEB)


def orders(missing=0, changed=0):
    return [(key, "new" if key < changed else "old") for key in range(1000 - missing)]


@pytest.fixture
def snapshot(tmp_path):
    def create(rows, at=0, container="db", skipped=(), **counters):
        path = tmp_path / uuid4().hex
        tables = write_rows({} if rows is None else {"table t": rows}, path, **counters)
        objects = dict.fromkeys((each.name for each in tables), "1")
        return Snapshot(
            Reading(tables=tables, objects=objects, skipped=dict.fromkeys(skipped, "")), path, container, at
        )

    return create


@pytest.fixture
def restore(snapshot):
    def compare(*steps, deletes=0, updates=0, others_arrive=0):
        """Each step is a period and the rows after it. The application's writes during the backup take 10 s."""
        before = [*orders(), *((-key, "old") for key in range(1, 1 + deletes + updates))]
        busy = snapshot(before), snapshot([*orders(), *((-key, "new") for key in range(1, 1 + updates))], at=10)
        backups = snapshot([]), busy, (snapshot(orders()),)
        periods = [BOTH, *(period for period, _ in steps)]
        *readings, final = snapshot([]), *(each if isinstance(each, Snapshot) else snapshot(each) for _, each in steps)

        def history(handover):
            return History(
                *backups, tuple(readings), Timeline.of(periods, range(len(periods)), WEB, handover, "erased")
            )

        return compare_contents(history(max(find_last_arrival(history(0)), others_arrive)), final)

    return compare


def differences(contents):
    counts = account_for_rows(contents)
    return {name.removeprefix("rows_"): count for name, count in counts.items() if count and name != "rows_matched"}


def test_changes_after_the_handover_are_the_applications(restore):
    contents = restore((RESTORE, orders()), (APPLICATION, orders(missing=600, changed=7)))
    assert differences(contents) == {"changed_later": 607}
    assert not summarize_rows(contents).is_total


def test_one_row_is_lost_if_the_application_was_stopped(restore):
    contents = restore((RESTORE, orders(missing=1)), (APPLICATION, orders(missing=6)), deletes=10)
    assert differences(contents) == {"lost": 1, "changed_later": 5}
    assert list_damage(contents) == ["table t lacks 1 of 1000 rows"]


@pytest.mark.parametrize(
    ("restored", "writes", "result"),
    [
        (orders(missing=20), {"deletes": 10}, {"unproven": 20}),
        (orders(missing=21), {"deletes": 10}, {"lost": 21}),
        (orders(missing=1), {"updates": 100}, {"lost": 1}),
        (orders(changed=20), {"updates": 10}, {"unproven": 20}),
        (orders(changed=21), {"updates": 10}, {"lost": 21}),
        (orders(changed=1), {"deletes": 100}, {"lost": 1}),
    ],
)
def test_a_running_application_explains_only_its_measured_writes(restore, restored, writes, result):
    assert differences(restore((BOTH, restored), (APPLICATION, restored), **writes)) == result


@pytest.mark.parametrize(
    ("missing", "counters", "fate"),
    [
        (30, {"deletes": 30}, "unproven"),
        (2, {"deletes": 1}, "lost"),
        (2, {"updates": 9}, "lost"),
        (100, {"deletes": 100}, "lost"),
    ],
)
def test_the_servers_statistics_explain_a_limited_number(restore, snapshot, missing, counters, fate):
    assert differences(restore((BOTH, snapshot(orders(missing), **counters)))) == {fate: missing}


@pytest.mark.parametrize(
    ("period", "missing", "deletes", "fate"),
    [(RESTORE, 1, 10, "lost"), (BOTH, 1, 0, "lost"), (BOTH, 100, 10, "lost"), (BOTH, 5, 10, "changed_later")],
)
def test_a_later_step_is_judged_again(restore, period, missing, deletes, fate):
    contents = restore((RESTORE, orders()), (period, orders(missing)), (APPLICATION, orders(missing)), deletes=deletes)
    assert differences(contents) == {fate: missing}


@pytest.mark.parametrize(
    ("at_end", "result"), [(82, {"changed_later": 80, "unproven": 2}), (90, {"changed_later": 90})]
)
def test_a_burst_that_has_ended_does_not_clear_a_later_step(restore, at_end, result):
    steps = (RESTORE, orders()), (APPLICATION, orders(80)), (BOTH, orders(82)), (APPLICATION, orders(at_end))
    assert differences(restore(*steps)) == result


def test_what_a_server_discards_as_it_starts_is_lost(restore, snapshot):
    assert differences(restore((RESTORE, orders()), (APPLICATION, snapshot(orders(9), container="new")))) == {"lost": 9}


def test_rows_that_are_purged_before_their_files_arrive_are_lost(restore):
    steps = (RESTORE, orders()), (APPLICATION, orders(9)), (BOTH, orders(9)), (APPLICATION, orders(9))
    assert differences(restore(*steps, others_arrive=3)) == {"lost": 9}
    assert differences(restore(*steps)) == {"changed_later": 9}
    assert "only when all data is back" in advise_on_timing(restore(*steps, others_arrive=3))
    assert advise_on_timing(restore((RESTORE, orders(9)))) is None


def test_data_that_a_task_loads_by_itself_is_not_the_applications(restore):
    assert differences(restore((RESTORE, []), (APPLICATION, orders()))) == {}
    assert list_damage(restore((RESTORE, []), (APPLICATION, orders() * 2))) == ["table t has duplicated rows: 1000"]


@pytest.mark.parametrize(
    ("final", "deletes", "uploads", "result"),
    [
        (orders(missing=100), 0, "back", ""),
        (orders(missing=100), 0, "unlisted", "but volume uploads did not"),
        (orders(missing=100), 0, "listed", "but volume uploads did not"),
        (orders(changed=3), 0, "unlisted", "but volume uploads did not"),
        (orders(changed=3), 0, "listed", ""),
        (orders(missing=5), 10, "listed", ""),
        (orders(missing=5), 10, "unlisted", "The application deleted data while"),
        ([], 10, "back", "as a new installation does"),
        (orders(changed=1000), 0, "back", "as a new installation does"),
    ],
)
def test_data_that_the_application_discards(restore, final, deletes, uploads, result):
    later = summarize_rows(restore((RESTORE, orders()), (APPLICATION, final), deletes=deletes))
    database = RestoredPart("database db", "", (), is_listed=True, is_back=True, later=later)
    parts = [database, RestoredPart("volume uploads", "", (), uploads != "unlisted", uploads == "back", LaterChanges())]
    text = "".join(each.text for each in find_discarded_data(database, parts)) + explain_doubt(database, parts)
    assert result in text if result else not text


@pytest.mark.parametrize(
    ("services", "was_complete", "is_blamed"),
    [(WEB, False, True), (frozenset({"wiki"}), False, False), (WEB, True, False)],
)
def test_a_drained_queue_is_not_blamed_on_an_unrelated_loss(services, was_complete, is_blamed):
    queue = RestoredPart("queue", "", (), True, True, LaterChanges(deleted=["jobs"]), WEB)
    lost = RestoredPart("other", "", (), True, False, LaterChanges(was_complete=was_complete), services)
    assert any(find_discarded_data(queue, [queue, lost])) is is_blamed


@pytest.mark.parametrize(
    ("is_embedded", "is_server_listed", "is_blamed"), [(True, True, False), (True, False, True), (False, True, True)]
)
def test_a_queue_in_sqlite_is_not_blamed_on_a_server_that_fails_the_drill(is_embedded, is_server_listed, is_blamed):
    queue = RestoredPart("queue", "", (), True, True, LaterChanges(deleted=["jobs"]), WEB, is_embedded)
    server = RestoredPart("server", "", (), is_server_listed, False, LaterChanges())
    assert any(find_discarded_data(queue, [queue, server])) is is_blamed


ROWS = st.lists(st.tuples(st.integers(0, 6), st.integers(0, 1), st.sampled_from([0, 0, 5, 5000])), max_size=10)


@settings(deadline=None, database=None, max_examples=200, suppress_health_check=list(HealthCheck))
@given(
    before=ROWS,
    later=st.lists(st.none() | ROWS, min_size=3, max_size=3),
    skipped=st.integers(0, 9),
    period=st.sampled_from([RESTORE, BOTH, APPLICATION]),
)
def test_every_row_ends_in_exactly_one_count(snapshot, before, later, skipped, period):
    after, handover, final = (
        snapshot(None, 10, skipped=["table t"]) if index == skipped else snapshot(rows, 10)
        for index, rows in enumerate(later)
    )
    timeline = Timeline.of([BOTH, period], [0, 1], WEB, 0, "erased")
    contents = compare_contents(History(None, (), (snapshot(before), after), (handover,), timeline), final)
    counts = account_for_rows(contents)
    assert sum(counts.values()) == len(before)
    assert min(counts.values()) >= 0
    assert counts["rows_matched"] <= final.count("table t")
    if before and not contents.rows:
        assert "table t" in (*contents.missing, *contents.unread, *contents.uncompared)
