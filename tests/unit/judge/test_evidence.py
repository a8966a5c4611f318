"""The evidence that a drill needs before it calls a volume "restored", or dismisses a suspected flaw of the backup.

By default, `after_restore()` describes a perfect restore: the disaster destroyed the volume "db", and its files came
back before its task started. Each test changes a part of that, and then reads one of two results:

- The coverage table has a row for each volume. Its status is "restored", "not-checked" (too little evidence) or
  "not-exercised" (the disaster left the volume intact).
- `checkpoint.assess()` runs the checks. Its `failures` are the checks that failed. Its `problems` are empty only if
  nothing failed and every required check could be made.

Terms:

- A checkpoint is an observation of the swarm, together with the baseline from before the backup.
- A store is a volume or bind mount, and a `NodeCopy` is its copy on one node.
- The marker is a file with random content that the drill puts into a volume. Only a backup can bring it back.
- A `FileGroup` has a kind ("file" or "marker") and content that is, compared with the baseline, the "same", "absent"
  or "other" (changed).
- A query is a command that prints a task's data. A probe is an HTTP request to a service.
- A volume is listed if the `data` section of the drill file names it, so that its files must be restored.
"""

from dataclasses import replace

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.coverage import build_coverage_table, find_unproven_data
from swarmdrill._internal.judge.data_model import DataBaseline, DataState, FileGroup, NodeCopy, QueryResult, Store
from swarmdrill._internal.judge.observation import Baseline, Observation, ProbeResult
from swarmdrill._internal.judge.provenance import BACKUP_FLAWS, downgrade_disproved_findings
from swarmdrill._internal.judge.reasons import Reason, Severity
from swarmdrill._internal.judge.recording import Checkpoint

VOLUME = Store(kind="volume", name="db", path="/path", policy="files")
ANONYMOUS_VOLUME = Store(kind="volume", name="db:/data", path="", service="db", slot="1", target="/data")
MARKER = FileGroup(kind="marker", content="same")
# `inherited` files existed before the tasks that mount them were created.
RESTORED_FILES = FileGroup(kind="file", content="same", inherited=True)
QUERY = QueryResult(store="db", service="db", machine="node", status=0, digest="rows", query="data.queries.0", slot="1")
# A trivial query gives the same output without the restored data.
TRIVIAL_QUERY = replace(QUERY, trivial=True)
# Fields for a copy whose task started before the files were in place, and so may never have read them.
RESTORED_LATE = {"late": True}
# Values for `surviving_nodes`: the nodes on which the disaster left each store intact.
NOTHING_SURVIVED = {}
VOLUME_SURVIVED = {"db": ("node",)}
NO_DISASTER_YET = None  # the checkpoint follows a backup, not a restore
# Fields for an anonymous volume that is mounted inside the volume "db", which the drill's `data` section lists.
# It inherits that volume's policy, so its files must survive too.
INSIDE_LISTED_VOLUME = {"policy": "files", "inside": "db"}


def after_restore(
    file_groups=(MARKER, RESTORED_FILES),
    *,
    store=VOLUME,
    original_fields=None,
    copy_fields=None,
    query=None,
    restored_digest=None,
    surviving_nodes=NOTHING_SURVIVED,
    **baseline_fields,
):
    """Return the checkpoint after restoring one store on one node.

    Args:
        file_groups: the store's files, grouped by how they compare with the baseline.
        original_fields, copy_fields: more fields of the original and of the restored `NodeCopy`.
        query: the result of a query in the baseline.
        restored_digest: the digest of that query's output after the restore, if it differs.
        surviving_nodes: `NOTHING_SURVIVED`, `VOLUME_SURVIVED` or `NO_DISASTER_YET`.
        baseline_fields: more fields of the `DataBaseline`. `probes` maps the passing probe "page" to its service.
    """
    original = NodeCopy(store=store.name, machine="node", services=("db",), **(original_fields or {}))
    copy = NodeCopy(
        store=store.name, machine="node", services=("db",), files={"node": file_groups}, **(copy_fields or {})
    )
    queries_before, queries_after = {}, {}
    if query:
        queries_before["data.queries.0"] = query
        queries_after["data.queries.0"] = replace(query, digest=restored_digest or query.digest)
    passing_probes = {"page": ProbeResult(good=1, wanted=1)}
    observation = Observation(hosts={}, data=DataState(copies=(copy,), queries=queries_after), probes=passing_probes)
    baseline_data = DataBaseline(
        stores=(store,), originals=(original,), queries=queries_before, survived=surviving_nodes, **baseline_fields
    )
    baseline = Baseline(observation, data=baseline_data)
    return Checkpoint("restore", baseline, observation, ("check_data",), state_source="untouched")


@pytest.mark.parametrize(
    ("checkpoint", "missing_evidence"),
    [
        pytest.param(after_restore(), "", id="files restored before the task started"),
        pytest.param(after_restore(copy_fields=RESTORED_LATE), "after the task had started", id="late"),
        pytest.param(after_restore(copy_fields=RESTORED_LATE, query=QUERY), "", id="late, but a query matches"),
        pytest.param(
            after_restore(copy_fields=RESTORED_LATE, query=TRIVIAL_QUERY),
            "after the task",
            id="late, and only a trivial query matches",
        ),
        pytest.param(
            after_restore(copy_fields=RESTORED_LATE, probes={"page": "db"}), "", id="late, but a probe passes"
        ),
        pytest.param(
            after_restore(copy_fields=RESTORED_LATE, probes={"page": "web"}),
            "after the task",
            id="late, and only another service's probe passes",
        ),
        # The volume held nothing but the drill's marker file, which came back.
        pytest.param(after_restore(file_groups=(MARKER,)), "", id="only the marker"),
        # The marker came back, but the service writes to a path outside the volume, so that proves nothing.
        pytest.param(
            after_restore(file_groups=(MARKER,), original_fields={"elsewhere": ("/db in its container",)}),
            "data in /db",
            id="the service keeps its data elsewhere",
        ),
    ],
)
def test_matching_files_need_evidence_that_they_were_read(checkpoint, missing_evidence):
    """Files that came back late count only if a real query, or a probe of their service, shows that they are in use.

    `missing_evidence` is part of the reason for "not-checked", or empty if the volume counts as restored.
    """
    (row,) = build_coverage_table([checkpoint])
    unproven_subjects = [each.subject for each in find_unproven_data([checkpoint])]
    if missing_evidence:
        assert row.status == "not-checked"
        assert missing_evidence in row.detail
        assert unproven_subjects == ["volume db"]
    else:
        assert row.status == "restored"
        assert unproven_subjects == []
    assert not checkpoint.assess().problems


def test_data_that_survived_the_disaster_is_not_reported_as_unproven():
    checkpoint = after_restore(copy_fields=RESTORED_LATE, surviving_nodes=VOLUME_SURVIVED)
    assert [each.status for each in build_coverage_table([checkpoint])] == ["not-exercised"]
    assert list(find_unproven_data([checkpoint])) == []


@pytest.mark.parametrize(
    ("replaced", "options", "causes"),
    [
        pytest.param(True, {"query": QUERY}, [], id="replaced, query matches"),
        pytest.param(False, {"query": QUERY}, ["data-missing"], id="not replaced"),
        pytest.param(True, {}, ["data-missing"], id="no query"),
        pytest.param(True, {"query": TRIVIAL_QUERY}, ["data-missing"], id="trivial query"),
        pytest.param(
            True, {"query": QUERY, "restored_digest": "other"}, ["query-mismatch", "data-missing"], id="query differs"
        ),
    ],
)
def test_matching_query_excuses_missing_files_only_if_they_were_replaced(replaced, options, causes):
    """`replaced` means that the application itself rewrote or rotated the files, as a database does with its logs."""
    checkpoint = after_restore(
        file_groups=(MARKER, FileGroup(kind="file", content="absent", replaced=replaced)), **options
    )
    assert [each.cause for each in checkpoint.assess().failures] == causes


@pytest.mark.parametrize("query", [QUERY, None])
def test_lost_files_behind_a_matching_query_get_advice_for_an_export(query):
    (loss,) = after_restore([FileGroup(kind="file", content="absent")], query=query).assess().failures
    assert ("data.exclude" in loss.advice) == bool(query)


@pytest.mark.parametrize(
    ("moment", "status"),
    [("restore", "lost"), ("before-handover", "not-checked"), ("application", "not-checked"), (None, "restored")],
)
def test_matching_query_does_not_excuse_a_file_that_was_missing_and_generated_again(moment, status):
    key = FileGroup(kind="file", content="other", rewritten=True, replaced=True, moment=moment)
    checkpoint = after_restore(file_groups=(MARKER, RESTORED_FILES, key), query=QUERY)
    assert [each.status for each in build_coverage_table([checkpoint])] == [status]


@pytest.mark.parametrize(
    "surviving_nodes", [NO_DISASTER_YET, NOTHING_SURVIVED], ids=["after a backup", "after the restore"]
)
@pytest.mark.parametrize(
    ("store_fields", "written", "failures"),
    [
        pytest.param({"exclusion": "--exclude-store=db:/data"}, True, ["data-detached"], id="unlisted and written"),
        pytest.param({"exclusion": "--exclude-store=db:/data"}, False, [], id="unlisted but never written"),
        pytest.param({"exemption": "It holds temporary files"}, True, [], id="exempt"),
        pytest.param(INSIDE_LISTED_VOLUME, True, ["data-detached"], id="listed and written"),
        pytest.param(INSIDE_LISTED_VOLUME, False, [], id="listed but never written"),
    ],
)
def test_replaced_anonymous_volume_fails_only_if_written(surviving_nodes, store_fields, written, failures):
    """The name that Docker generated for the volume changes from "a" to "b", so the volume was replaced."""
    file_groups = (FileGroup(kind="file", content="same"), FileGroup(kind="file", content="other"))
    store = replace(ANONYMOUS_VOLUME, **store_fields)
    checkpoint = after_restore(
        file_groups,
        store=store,
        original_fields={"volume": "a", "written": written},
        copy_fields={"volume": "b"},
        surviving_nodes=surviving_nodes,
    )
    assert [each.cause for each in checkpoint.assess().failures] == failures


def test_application_may_change_the_anonymous_volume_that_it_still_has():
    checkpoint = after_restore(
        (FileGroup(kind="file", content="other"),),
        store=replace(ANONYMOUS_VOLUME, **INSIDE_LISTED_VOLUME),
        original_fields={"volume": "a"},
        copy_fields={"volume": "a"},
        surviving_nodes=NO_DISASTER_YET,
    )
    assert not checkpoint.assess().problems


# Flaws that a drill suspects from the backup's files alone, before the restore: nothing-backed-up, incomplete-backup
# and stale-backup.
SUSPECTED_FLAWS = [Reason(cause, message("flaw")) for cause in BACKUP_FLAWS]
CHECKPOINT_WITH_INTACT_DATA = after_restore(surviving_nodes=VOLUME_SURVIVED)
# Arguments of `after_restore` for a volume whose files are not compared, because a query checks it instead.
CHECKED_ONLY_BY_QUERY = {"file_groups": (), "store": replace(VOLUME, policy="query")}


@pytest.mark.parametrize(
    ("checkpoint", "state_source", "undisproved_flaws"),
    [
        pytest.param(
            CHECKPOINT_WITH_INTACT_DATA, "backup", [], id="only the state was destroyed, and came from the backup"
        ),
        pytest.param(after_restore(), "untouched", [], id="only the data was destroyed, and its files came back"),
        pytest.param(
            after_restore(**CHECKED_ONLY_BY_QUERY, query=QUERY), "untouched", [], id="a query proves the data"
        ),
        pytest.param(
            CHECKPOINT_WITH_INTACT_DATA, "unknown", ["nothing-backed-up", "incomplete-backup"], id="state from a rejoin"
        ),
        pytest.param(
            CHECKPOINT_WITH_INTACT_DATA, "untouched", ["nothing-backed-up", "incomplete-backup"], id="nothing destroyed"
        ),
        # The data proves that the backup is not empty, but nothing proves that it holds the swarm's state.
        pytest.param(after_restore(), "unknown", ["incomplete-backup"], id="data from the backup, state from a rejoin"),
        pytest.param(
            after_restore(**CHECKED_ONLY_BY_QUERY, query=TRIVIAL_QUERY),
            "untouched",
            ["nothing-backed-up", "incomplete-backup"],
            id="a trivial query proves nothing",
        ),
        pytest.param(
            after_restore(file_groups=(FileGroup(kind="marker", content="absent"),)),
            "backup",
            ["nothing-backed-up", "incomplete-backup"],
            id="the restore failed",
        ),
    ],
)
def test_suspected_backup_flaw_becomes_a_warning_if_the_restore_disproves_it(
    checkpoint, state_source, undisproved_flaws
):
    """`undisproved_flaws` lists the flaws that stay failures, in addition to stale-backup.

    - nothing-backed-up is disproved if anything provably came back from the backup.
    - incomplete-backup is disproved if everything that the disaster destroyed came back from the backup.
    - stale-backup is never disproved.

    `state_source` is the origin of the swarm's state. "backup": it can only have come from there. "unknown": it may
    have come from elsewhere, such as a manager that rejoined. "untouched": the disaster did not destroy it.
    """
    reasons = downgrade_disproved_findings(SUSPECTED_FLAWS, [replace(checkpoint, state_source=state_source)])
    failing_flaws = [each.cause for each in reasons if each.severity is not Severity.WARNING]
    assert failing_flaws == [*undisproved_flaws, "stale-backup"]


def test_backup_that_restored_one_volume_is_not_called_empty():
    """The volume is restored but a query has no result, so the backup may be incomplete but is not empty."""
    checkpoint = after_restore()
    # Add a query to the baseline only, so that its result after the restore is missing.
    # It belongs to no store, so it casts no doubt on the volume.
    unrelated_query = replace(QUERY, store="")
    data_baseline = replace(checkpoint.baseline.data, queries={"data.queries.0": unrelated_query})
    checkpoint = replace(checkpoint, baseline=replace(checkpoint.baseline, data=data_baseline))
    assert checkpoint.assess().problems, "the query could not be checked"
    reasons = downgrade_disproved_findings(SUSPECTED_FLAWS, [checkpoint])
    assert [each.cause for each in reasons if each.severity is Severity.WARNING] == ["nothing-backed-up"]


@pytest.mark.parametrize(
    ("files", "none_came_back"),
    [
        pytest.param([FileGroup(kind="file", content="other")], True, id="all files are new"),
        pytest.param(
            [FileGroup(kind="file", content="other", inherited=True)], False, id="a changed file predates its task"
        ),
        pytest.param(
            [FileGroup(kind="file", content="other"), FileGroup(kind="file", content="same")],
            False,
            id="one file is intact",
        ),
    ],
)
def test_refilled_volume_is_told_apart_from_a_partial_restore(files, none_came_back):
    """The marker is missing. If all files are also changed and newer than their task, the application wrote them into
    an empty volume. An intact or older file shows that the restore brought something back.
    """
    (failure,) = after_restore(file_groups=(FileGroup(kind="marker", content="absent"), *files)).assess().failures
    assert failure.cause == "data-missing"
    assert failure.text.startswith("None of the files of volume db came back") is none_came_back
