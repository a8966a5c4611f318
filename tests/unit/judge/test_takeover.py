"""A lost worker may stay away only if its work is back. Each test alters the recording of a real takeover."""

import gzip
from dataclasses import replace

import pytest

from nightly.databases.cases import RECORDINGS
from swarmdrill._internal.judge.checks import assess
from swarmdrill._internal.judge.data_model import QueryResult
from swarmdrill._internal.judge.recording import read_recordings
from swarmdrill._internal.judge.takeover import describe_takeover


@pytest.fixture
def restored():
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / "restored-on-another-node.json.gz").read_bytes()))
    return recording.checkpoints[-1]


def causes(baseline, now):
    return {each.cause.value for each in assess(baseline, now).failures}


def test_takeover_passes_with_a_note(restored):
    assert not restored.assess().problems
    (note,) = describe_takeover(restored.baseline, restored.observation)
    assert "removed worker1" in note
    assert [each.ok for each in restored.node_statuses()] == [True, None]


def test_worker_that_the_disaster_spared_must_stay(restored):
    found = causes(replace(restored.baseline, lost_workers=()), restored.observation)
    assert found == {"nodes-lost", "objects-changed", "not-serving"}


def test_dead_node_must_be_removed(restored):
    now = replace(restored.observation, members=restored.baseline.seen.members)
    assert "nodes-lost" in causes(restored.baseline, now)


def test_other_label_is_a_change(restored):
    (node,) = restored.observation.state.objects_with_prefix("node/")
    node.fields["Spec"]["Labels"]["other"] = "true"
    assert causes(restored.baseline, restored.observation) == {"objects-changed"}


def test_data_on_the_removed_machine_does_not_count(restored):
    data, other = restored.observation.data, {"manager1": "worker1", "worker1": "manager1"}
    copies = tuple(replace(each, machine=other[each.machine], services=()) for each in data.copies)
    assert "data-wrong-node" in causes(
        restored.baseline, replace(restored.observation, data=replace(data, copies=copies))
    )


def test_global_service_of_that_node_must_run_elsewhere(restored):
    before, now = restored.baseline.seen.services, restored.observation.services
    before["app_pinned"] = replace(before["app_pinned"], mode="global")
    assert not causes(restored.baseline, restored.observation)
    now["app_pinned"] = replace(now["app_pinned"], mode="global", running=(), wanted=0)
    assert causes(restored.baseline, restored.observation) == {"not-serving"}


def test_queried_data_of_a_global_service_needs_its_node(restored):
    restored.baseline.data.queries["rows"] = QueryResult("", "app_proxy", "worker1", 0, "digest", "rows")
    assert "nodes-lost" in causes(restored.baseline, restored.observation)
