"""A query proves a restore only if its output depends on the data. A query with unstable output is refused."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.data import steady_queries
from swarmdrill._internal.data.trivial_queries import (
    have_only_backups_survived,
    mark_trivial_queries,
    may_read_copy,
)
from swarmdrill._internal.judge.data_model import ANY_SLOT, DataBaseline, NodeCopy, QueryResult, Store
from swarmdrill._internal.request.declared import Mount

ROWS = Store("volume", "rows", "/volumes/rows", "query")
QUERY = QueryResult("rows", "db", "node", 0, "seeded", "count", "1")
EMPTY, FAILED = replace(QUERY, digest="empty"), replace(QUERY, status=1)
DESTROYED = DataBaseline((ROWS,), (NodeCopy("rows", "node"),), {"key": QUERY}, survived={})
SPARED = replace(DESTROYED, survived={"rows": ("node",)})


def mark(data, after_disaster, unseeded, *, only_backups_survived=False):
    results = unseeded and {"key": unseeded}
    data, notes = mark_trivial_queries(
        data, {"key": after_disaster}, results, only_backups_survived=only_backups_survived
    )
    return data.queries["key"], notes


@pytest.mark.parametrize(
    ("data", "after_disaster", "unseeded", "is_trivial", "was_hit"),
    [
        pytest.param(DESTROYED, EMPTY, QUERY, False, True, id="the disaster changes its output"),
        pytest.param(DESTROYED, QUERY, EMPTY, True, False, id="it prints the same without its data"),
        pytest.param(SPARED, QUERY, EMPTY, False, False, id="its data survived, and the seed changed its output"),
        pytest.param(SPARED, QUERY, QUERY, True, False, id="its data survived, and the seed changed nothing"),
        pytest.param(DESTROYED, FAILED, EMPTY, False, True, id="it fails, and the seed changed its output"),
        pytest.param(DESTROYED, FAILED, QUERY, True, True, id="failing without a server proves nothing"),
        pytest.param(DESTROYED, None, None, True, True, id="nothing to compare with"),
    ],
)
def test_query_is_trivial_unless_its_output_was_seen_to_depend_on_the_data(
    data, after_disaster, unseeded, is_trivial, was_hit
):
    query, notes = mark(data, after_disaster, unseeded)
    assert (query.trivial, query.was_hit, notes) == (is_trivial, was_hit, [])


@pytest.mark.parametrize(("unseeded", "has_recovered"), [(EMPTY, True), (QUERY, False)])
def test_seeded_data_that_returns_by_itself_can_only_have_come_from_the_backup(unseeded, has_recovered):
    query, notes = mark(DESTROYED, QUERY, unseeded, only_backups_survived=True)
    assert query.trivial is not has_recovered
    assert notes == ["db recovered its data before the restore began"] * has_recovered


@pytest.mark.parametrize(
    ("query", "store", "machine", "may_read"),
    [
        (QUERY, ROWS, "node", True),
        (QUERY, ROWS, "other", False),
        (replace(QUERY, slot=ANY_SLOT), ROWS, "other", True),
        (QUERY, replace(ROWS, share="nfs"), "share", True),
        (QUERY, replace(ROWS, name="files"), "node", False),
        (replace(QUERY, store="", candidates=("rows", "files")), ROWS, "node", True),
    ],
)
def test_query_reads_the_copy_on_its_node_or_any_over_the_network(query, store, machine, may_read):
    assert may_read_copy(query, store, machine) is may_read


@pytest.mark.parametrize(
    ("survivor", "wiped", "expected"),
    [
        pytest.param(Store("volume", "cache", "/volumes/cache"), (), False, id="another volume"),
        pytest.param(Store("volume", "cache", "/volumes/cache"), ["cache"], True, id="an emptied volume"),
        pytest.param(Store("volume", "backups", "/volumes/backups"), (), True, id="a kept volume"),
        pytest.param(Store("bind", "/srv/backup/db", "/srv/backup/db"), (), True, id="a kept path"),
        pytest.param(Store("bind", "/srv/conf", "/srv/conf"), (), True, id="a read-only bind"),
        pytest.param(Store("bind", "/srv/data", "/srv/data"), (), False, id="a writable bind"),
    ],
)
def test_any_surviving_store_that_can_hold_data_may_explain_a_recovery(survivor, wiped, expected):
    mounts = [Mount("bind", "/srv/conf", "db", read_only=True)]
    mounts += [Mount("bind", path, "db") for path in ("/srv/data", "/srv/backup/db")]
    declared = Mock(mounts=mounts, kept_volumes={"backups"}, drill=SimpleNamespace(spec=Mock(keep=["/srv/backup"])))
    assert have_only_backups_survived(replace(DESTROYED, stores=(ROWS, survivor)), declared, wiped) is expected


@pytest.mark.parametrize(
    ("before", "now", "is_refused"),
    [
        pytest.param(QUERY, EMPTY, True, id="other output"),
        pytest.param(QUERY, QUERY, False, id="the same output"),
        pytest.param(QUERY, replace(EMPTY, status=1), False, id="it fails now"),
        pytest.param(QUERY, replace(EMPTY, machine="other"), False, id="it reads another copy now"),
        pytest.param(replace(QUERY, problem="it failed"), EMPTY, False, id="it had no baseline"),
    ],
)
def test_query_is_refused_only_if_the_same_copy_gives_other_output(monkeypatch, before, now, is_refused):
    monkeypatch.setattr(steady_queries, "run_queries", lambda *_: {"key": now})
    error_at = Mock(side_effect=lambda _, text: UsageProblem(text))
    declared = Mock(data=SimpleNamespace(query_names=["other", "count"]), drill=Mock(file=Mock(error_at=error_at)))
    arguments = declared, None, replace(DESTROYED, queries={"key": before})
    if is_refused:
        with pytest.raises(UsageProblem, match="changed when the database writer started"):
            steady_queries.require_unaffected_by_writer(*arguments)
    else:
        steady_queries.require_unaffected_by_writer(*arguments)
    assert [call.args[0] for call in error_at.call_args_list] == [("data", "queries", 1)] * is_refused
