"""A wrong row is judged by who could write when it went wrong, and every row ends in one count."""

from dataclasses import replace
from unittest.mock import patch
from uuid import uuid4

import pytest
from hypothesis import HealthCheck, given, settings, strategies as st
from pydantic import TypeAdapter

from fakes.simulator.commands.database import write_rows
from swarmdrill._internal.agent.protocol import ROW, Reading
from swarmdrill._internal.data.control_changes import (
    ControlRun,
    find_lost_tables,
    find_row_changes,
    list_later_rows,
)
from swarmdrill._internal.data.databases.comparison import History, compare_contents
from swarmdrill._internal.data.databases.row_counts import RowCounter
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.restore_timeline import Period, Timeline
from swarmdrill._internal.judge.control_model import Control, ControlChange, ControlPart
from swarmdrill._internal.judge.database_contents import advise_on_timing, list_damage
from swarmdrill._internal.judge.database_model import Database
from swarmdrill._internal.judge.database_results import account_for_rows
from swarmdrill._internal.judge.later_changes import (
    explain_doubt,
    find_discarded_data,
    find_unjudged_deletions,
    list_excesses,
)
from swarmdrill._internal.judge.restored_part import RestoredPart

PART = ControlPart("db", "", ())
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
    def compare(*steps, deletes=0, updates=0):
        """Each step is a period and the rows after it. The application's writes during the backup take 10 s."""
        before = [*orders(), *((-key, "old") for key in range(1, 1 + deletes + updates))]
        busy = snapshot(before), snapshot([*orders(), *((-key, "new") for key in range(1, 1 + updates))], at=10)
        backups = snapshot([]), busy, (snapshot(orders()),)
        periods = [BOTH, *(period for period, _ in steps)]
        *readings, final = snapshot([]), *(each if isinstance(each, Snapshot) else snapshot(each) for _, each in steps)

        timeline = Timeline.of(periods, range(len(periods)), WEB, "erased")
        return compare_contents(History(*backups, tuple(readings), timeline), final)

    return compare


def part_of(contents, problem="", lost_areas=(), **in_control):
    changes = tuple(ControlChange("table t", kind, count) for kind, count in in_control.items())
    control = Control(problem=problem) if problem else Control((ControlPart("db", "", (), changes, "", lost_areas),))
    return RestoredPart("db", "", (), True, True, database=Database("db", "app_db"), contents=contents, control=control)


def differences(contents, **control):
    """The control changes nothing, unless its counts are given."""
    counts = account_for_rows(contents, list_excesses(part_of(contents, **control)))
    return {name.removeprefix("rows_"): count for name, count in counts.items() if count and name != "rows_matched"}


def test_changes_after_the_handover_are_the_applications(restore):
    contents = restore((RESTORE, orders()), (APPLICATION, orders(missing=600, changed=7)))
    assert differences(contents, deleted=600, updated=7) == {"changed_later": 607}
    assert not part_of(contents).is_initialised_anew


def test_one_row_is_lost_if_the_application_was_stopped(restore):
    contents = restore((RESTORE, orders(missing=1)), (APPLICATION, orders(missing=6)), deletes=10)
    assert differences(contents, deleted=5) == {"lost": 1, "changed_later": 5}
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
    [(RESTORE, 1, 10, "lost"), (BOTH, 1, 0, "lost"), (BOTH, 100, 10, "lost"), (BOTH, 5, 10, "lost")],
)
def test_a_later_step_is_judged_again(restore, period, missing, deletes, fate):
    contents = restore((RESTORE, orders()), (period, orders(missing)), (APPLICATION, orders(missing)), deletes=deletes)
    assert differences(contents) == {fate: missing}


@pytest.mark.parametrize("period", [APPLICATION, BOTH], ids=["after the last step", "during a step"])
@pytest.mark.parametrize(
    ("final", "control", "result"),
    [
        (orders(80), {"deleted": 80}, {"changed_later": 80}),
        (orders(90), {"deleted": 80}, {"changed_later": 80, "unproven": 10}),
        (orders(91), {"deleted": 80}, {"changed_later": 80, "lost": 11}),
        (orders(80), {"updated": 80}, {"lost": 80}),
        (orders(1), {}, {"lost": 1}),
        (orders(changed=1), {}, {"lost": 1}),
        (orders(changed=10), {"updated": 10}, {"changed_later": 10}),
        (orders(changed=11), {}, {"lost": 11}),
        (orders(changed=11), {"updated": 11}, {"changed_later": 11}),
    ],
)
def test_a_control_is_a_bounded_excuse(restore, period, final, control, result):
    contents = restore((RESTORE, orders()), (period, final))
    assert differences(contents, **control) == result
    assert any(find_discarded_data(part_of(contents, **control), [])) is ("lost" in result)


def judge_by_rows(contents, run):
    part = replace(part_of(contents), control=run.compare_with({PART.id: list_later_rows(contents)}))
    return {each.fate.name: each.count for each in list_excesses(part)}


@pytest.mark.parametrize(
    ("final", "readings", "result"),
    [
        (orders(30), [orders(), orders(500)], {}),
        (orders(30), [orders(30), orders()], {}),
        (orders(30), [orders()[30:]], {"UNPROVEN": 30}),
        (orders(30)[1:], [orders(500)], {"UNPROVEN": 1}),
        (orders(41), [orders()[30:]], {"LOST": 41}),
        (orders(30), [orders(changed=1000)], {"LOST": 30}),
        (orders(changed=30), [orders()[30:]], {}),
        (orders(changed=30), [orders(30)], {"LOST": 30}),
    ],
)
def test_a_control_excuses_only_the_rows_that_it_changed(restore, snapshot, final, readings, result):
    run = ControlRun()
    for rows in readings:
        run.add(PART, find_row_changes(History(last_backup=(snapshot(orders()),)), snapshot(rows)))
    assert judge_by_rows(restore((RESTORE, orders()), (APPLICATION, final)), run) == result


def test_a_control_without_the_excluded_stores_excuses_updates_but_no_deletions(restore, snapshot):
    final, run = orders(missing=2, changed=30), ControlRun({PART.id: PART})
    run.add_updates(PART, find_row_changes(History(last_backup=(snapshot(orders()),)), snapshot(final)))
    assert judge_by_rows(restore((RESTORE, orders()), (APPLICATION, final)), run) == {"LOST": 2}


@pytest.mark.parametrize(
    ("blanked", "readings", "without_cache", "result"),
    [
        (30, ["S-"], [], {"UNPROVEN": 30}),
        (30, ["--"], ["S-"], {"LOST": 30}),
        (1, ["S-"], [], {"UNPROVEN": 1}),
        (30, ["-T", "S-"], [], {}),
        (30, ["S-"], ["ST"], {}),
        (30, ["S-", None], [], {}),
    ],
)
def test_a_control_excuses_only_the_columns_that_it_changed(snapshot, blanked, readings, without_cache, result):
    def accounts(values):
        """Each value has a character for `seen` and one for `token`, or is None for a deleted row."""
        rows = [(key, value) for key, value in enumerate([*values, *["--"] * 70]) if value]
        taken = snapshot(rows)
        table = taken.tables["table t"]
        table.columns, table.samples = ["seen", "token"], {f"key{key}": a * 4 + b * 4 for key, (a, b) in rows}
        return taken

    backup, run = accounts(["--"] * 30), ControlRun()
    history = History(None, (), (backup,), (backup,), Timeline.of([RESTORE, APPLICATION], [0, 1], WEB, "erased"))
    contents = compare_contents(history, accounts(["st"] * blanked + ["s-"] * (30 - blanked)))
    for add, values in ((run.add, readings), (run.add_updates, without_cache)):
        for value in values:
            add(PART, find_row_changes(history, accounts([value] * 30)))

    assert judge_by_rows(contents, run) == result
    part = replace(part_of(contents), control=run.compare_with({PART.id: list_later_rows(contents)}))
    assert explain_doubt(part, []).endswith("but not in these columns: token") is ("UNPROVEN" in result)
    assert b"key0" not in TypeAdapter(type(contents)).dump_json(contents)


@pytest.mark.parametrize(
    ("periods", "updates", "is_sampled", "needs_control"),
    [
        pytest.param([APPLICATION, APPLICATION], ["s-"] * 10, True, False, id="a few in a measured column"),
        pytest.param([APPLICATION, APPLICATION], ["s-"] * 11, True, True, id="more than a few"),
        pytest.param([APPLICATION, APPLICATION], ["s-", "-t"], True, True, id="one in another column"),
        pytest.param([APPLICATION, APPLICATION], ["st"], True, True, id="another column of the same row"),
        pytest.param([APPLICATION, APPLICATION], ["s-"], False, True, id="outside the sample"),
        pytest.param([BOTH, APPLICATION], ["s-"], True, True, id="during a step"),
        pytest.param([APPLICATION, BOTH], ["s-"], True, True, id="before the last step"),
    ],
)
def test_only_routine_updates_need_no_control(snapshot, periods, updates, is_sampled, needs_control):
    def accounts(values=(), busy_row="--"):
        """Each value has a character for `seen` and one for `token`."""
        rows = list(enumerate([*values, *["--"] * (50 - len(values)), busy_row]))
        taken = snapshot(rows)
        sampled = rows if is_sampled else rows[1:]
        table = taken.tables["table t"]
        table.columns, table.samples = ["seen", "token"], {f"key{key}": a * 4 + b * 4 for key, (a, b) in sampled}
        return taken

    timeline = Timeline.of([RESTORE, *periods], [0, 1, 2], WEB, "erased")
    history = History(None, (), (accounts(), accounts(busy_row="S-")), (accounts(), accounts(updates)), timeline)
    assert bool(part_of(compare_contents(history, accounts(updates))).unexplained) is needs_control


@pytest.mark.parametrize(
    ("period", "readings", "in_control", "result"),
    [
        pytest.param(BOTH, ["s-", "st"], "S-", {"LOST": 1}, id="a later step resets the token"),
        pytest.param(BOTH, ["s-", "st"], "ST", {}, id="the application writes it as it starts"),
        pytest.param(BOTH, ["s-", "S-"], "S-", {}, id="only the busy column changes"),
        pytest.param(BOTH, ["st", "st"], "S-", {}, id="the backup may have caught another value"),
        pytest.param(APPLICATION, ["s-", "st"], "S-", {}, id="no step was left"),
    ],
)
def test_a_busy_row_keeps_its_other_columns(snapshot, period, readings, in_control, result):
    def accounts(first):
        """The first row has a character for `seen` and one for `token`."""
        rows = list(enumerate([first, *["--"] * 49]))
        taken = snapshot(rows)
        table = taken.tables["table t"]
        table.columns, table.samples = ["seen", "token"], {f"{key:016x}": a * 4 + b * 4 for key, (a, b) in rows}
        return taken

    handed_over, final = map(accounts, readings)
    timeline = Timeline.of([RESTORE, period], [0, 1], WEB, "erased")
    history, run = History(None, (), (accounts("1-"), accounts("2-")), (handed_over,), timeline), ControlRun()
    run.add(PART, find_row_changes(history, accounts(in_control)))
    assert judge_by_rows(compare_contents(history, final), run) == result


def test_hashes_of_keys_are_not_saved(restore):
    contents = restore((RESTORE, orders()), (APPLICATION, orders(1)))
    (key,) = contents.tables[0].later_keys["missing"]
    assert str(key) not in TypeAdapter(type(contents)).dump_json(contents).decode()


def test_usual_deletions_without_a_valid_control_are_only_not_proven(restore):
    part = part_of(restore((RESTORE, orders()), (APPLICATION, orders(5)), deletes=10), problem="no space")
    assert "no space" in explain_doubt(part, [])
    assert not any(find_unjudged_deletions(part))


@pytest.mark.parametrize(("final", "is_unknown"), [(["a", "b", "new"], False), (["a", "b"], True)])
def test_an_update_in_a_table_without_a_key_rules_out_no_verdict(snapshot, final, is_unknown):
    backup, handover, end = (snapshot([(each, each) for each in rows]) for rows in ("abc", "abc", final))
    for each in (backup, handover, end):  # the whole row stands in for its key
        each.rows_file.write_bytes(b"".join(ROW.pack(key, key, 0) for key, _, _ in next(each.read_rows("table t"))))
    timeline = Timeline.of([RESTORE, APPLICATION], [0, 1], WEB, "erased")
    contents = compare_contents(History(None, (), (backup,), (handover,), timeline), end)
    assert any(find_unjudged_deletions(part_of(contents, problem="no space"))) is is_unknown


@pytest.mark.parametrize(("missing", "lost"), [(10, 0), (200, 200)])
def test_rows_that_changed_during_the_backup_cannot_vanish_uncounted(snapshot, missing, lost):
    before, after, handover = snapshot(orders()), snapshot(orders(changed=200)), snapshot(orders())
    history = History(None, (), (before, after), (handover,), Timeline.of([RESTORE, BOTH], [0, 1], WEB, "erased"))
    assert differences(compare_contents(history, snapshot(orders()[missing:]))).get("lost", 0) == lost


@pytest.mark.parametrize("control_had_it", [True, False])
def test_a_control_that_lacked_the_same_store_proves_nothing(restore, control_had_it):
    part = part_of(restore((RESTORE, orders()), (APPLICATION, orders(80))), deleted=80)
    control = Control((ControlPart("index" if control_had_it else "db", "", ()),))
    index = RestoredPart("index", "", (), is_listed=False, is_back=False, control=control)
    assert bool(explain_doubt(part, [part, index])) is not control_had_it


@pytest.mark.parametrize("came_back", [True, False])
@pytest.mark.parametrize("control_drops_it", [True, False])
def test_only_a_control_excuses_an_index_that_the_application_drops(snapshot, came_back, control_drops_it):
    backup, without = snapshot(orders()), snapshot(orders())
    backup.reading.objects["index i"] = "1"
    timeline = Timeline.of([RESTORE, APPLICATION], [0, 1], WEB, "erased")
    contents = compare_contents(History(None, (), (backup,), (backup if came_back else without,), timeline), without)
    changes = find_row_changes(History(last_backup=(backup,)), without if control_drops_it else backup)
    part = RestoredPart(
        "db",
        "",
        (),
        True,
        True,
        contents=contents,
        control=Control((ControlPart("db", "", (), changes.compare_with(list_later_rows(contents))),)),
    )
    texts = [*list_damage(contents), *(each.text for each in find_discarded_data(part, []))]
    assert ("index i is missing" not in "".join(texts)) is (came_back and control_drops_it)


def test_a_control_does_not_excuse_what_vanished_while_no_user_ran(restore):
    contents = restore((RESTORE, orders()), (Period(5), orders(9)), (APPLICATION, orders(9)))
    assert differences(contents, deleted=9) == {"lost": 9}
    assert "check the commands that follow the load" in advise_on_timing(contents)
    assert advise_on_timing(restore((RESTORE, orders(9)))) is None


@pytest.mark.parametrize("control", [{"problem": "no space"}, {"lost_areas": ("table t",), "deleted": 1000}])
@pytest.mark.parametrize(("final", "is_unknown"), [(orders(20), True), (orders(changed=20), False)])
def test_without_a_valid_control_only_deletions_rule_out_a_verdict(restore, control, final, is_unknown):
    contents = restore((RESTORE, orders()), (APPLICATION, final))
    assert differences(contents, **control) == {"unproven": 20}
    notes = find_unjudged_deletions(part_of(contents, **control))
    assert [each.required and "`ignore: ['t']`" in each.why for each in notes] == [True] * is_unknown


@pytest.mark.parametrize(
    ("at_copy", "at_start", "in_memory", "is_lost"),
    [(0, 1000, False, True), (1000, 1000, False, False), (5, 6, True, True), (5, 5, True, False)],
)
def test_a_copy_must_bring_back_what_the_server_had(snapshot, at_copy, at_start, in_memory, is_lost):
    backup, copied, started = (snapshot(orders(missing)) for missing in (0, at_copy, at_start))
    copied.reading.in_memory = in_memory
    assert bool(find_lost_tables(History(last_backup=(backup,)), copied, started)) is is_lost


def test_data_that_a_task_loads_by_itself_is_not_the_applications(restore):
    assert differences(restore((RESTORE, []), (APPLICATION, orders()))) == {}
    assert list_damage(restore((RESTORE, []), (APPLICATION, orders() * 2))) == ["table t has duplicated rows: 1000"]


@pytest.mark.parametrize(
    ("final", "counters", "is_lost"),
    [([], {"deletes": 0}, True), (orders(changed=1000), {}, True), ([], {"deletes": 1000}, False)],
    ids=["created again", "filled again", "drained"],
)
def test_a_database_that_is_initialised_anew_is_lost_even_if_the_control_agrees(
    restore, snapshot, final, counters, is_lost
):
    part = part_of(restore((RESTORE, orders()), (APPLICATION, snapshot(final, **counters))), deleted=1000, updated=1000)
    assert ["as a new installation does" in each.text for each in find_discarded_data(part, [])] == [True] * is_lost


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
    timeline = Timeline.of([BOTH, period], [0, 1], WEB, "erased")
    contents = compare_contents(History(None, (), (snapshot(before), after), (handover,), timeline), final)
    counts = account_for_rows(contents)
    assert sum(counts.values()) == len(before)
    assert min(counts.values()) >= 0
    assert counts["rows_matched"] <= final.count("table t")
    if before and not contents.rows:
        assert "table t" in (*contents.missing, *contents.unread, *contents.uncompared)


@settings(deadline=None, database=None, max_examples=100, suppress_health_check=list(HealthCheck))
@given(
    st.lists(st.tuples(st.sampled_from([20, 20, 19, 2, 0]), ROWS.map(lambda rows: rows[:2])), min_size=6, max_size=6)
)
def test_counting_untouched_rows_in_bulk_changes_no_result(snapshot, tables):
    initial, previous, before, after, handover, final = (
        snapshot([*orders()[10 : 10 + size], *rows], 10) for size, rows in tables
    )
    timeline = Timeline.of([BOTH, BOTH], [0, 1], WEB, "erased")
    history = History(initial, (previous,), (before, after), (handover,), timeline)
    with patch.object(RowCounter, "_add_untouched_rows", lambda _self, part, _counts: part):
        one_by_one = compare_contents(history, final)
    assert compare_contents(history, final) == one_by_one
