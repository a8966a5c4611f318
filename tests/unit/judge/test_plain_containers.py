"""A plain container that ran before must run afterwards. Each test changes the end of a recorded, healthy drill."""

from dataclasses import replace

import pytest

from fakes.replays import read_recording
from nightly.sabotage.running import FIXTURES
from swarmdrill._internal.judge.container_model import REMOVED, PlainContainer
from swarmdrill._internal.judge.verdict import judge

PROXY = PlainContainer("manager1", "proxy", "running", "always", seconds=60)


@pytest.fixture(scope="module")
def healthy():
    return read_recording(FIXTURES, "healthy-plain-containers")


def with_containers(recording, before, after, index=-1):
    """Return the recording with one container in the baseline, and with the containers `after` at one checkpoint."""
    checkpoints = []
    for checkpoint in recording.checkpoints:
        baseline = replace(checkpoint.baseline, seen=replace(checkpoint.baseline.seen, containers=(before,)))
        containers = after if checkpoint is recording.checkpoints[index] else (before,)
        observation = replace(checkpoint.observation, containers=containers)
        checkpoints.append(replace(checkpoint, baseline=baseline, observation=observation))
    return replace(recording, checkpoints=tuple(checkpoints))


def list_findings(recording):
    return [(finding.id, finding.subject) for finding in judge(recording).findings if "container" in finding.subject]


def test_baseline_has_neither_tasks_nor_a_passing_helper(healthy):
    assert {each.name for each in healthy.checkpoints[-1].baseline.seen.containers} == {"proxy", "edge", "broken"}


@pytest.mark.parametrize("policy", ["always", "unless-stopped"])
@pytest.mark.parametrize(
    ("change", "is_final"),
    [
        ({"state": "exited"}, True),
        ({"state": "paused"}, True),
        ({"state": REMOVED}, True),
        ({"state": "restarting"}, False),
        ({"seconds": 3}, False),
        ({"seconds": 12, "crashed_after": 13}, False),
    ],
)
def test_container_with_a_lasting_policy_must_run_again(healthy, policy, change, is_final):
    before = replace(PROXY, restart_policy=policy)
    judgement = judge(with_containers(healthy, before, (replace(before, **change),)))
    (failure,) = (finding for finding in judgement.findings if finding.id == "container-down")
    assert judgement.verdict == "restores-with-losses"
    assert bool(failure.final_after) == is_final


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param({}, {"seconds": 25, "crashed_after": 13}, id="it has outlived its crash"),
        pytest.param({}, {"state": REMOVED, "excused": True}, id="the lab destroyed it"),
        pytest.param({}, {"state": "exited", "excused": True}, id="the lab stopped it"),
        pytest.param({"state": "restarting"}, {"state": "restarting"}, id="it never worked"),
        pytest.param({"seconds": 2, "restart_policy": "no"}, {"state": REMOVED}, id="a helper"),
        pytest.param({"restart_policy": "no"}, {"state": REMOVED, "excused": True}, id="lost with its node"),
    ],
)
def test_harmless_cases_have_no_finding(healthy, before, after):
    recording = with_containers(healthy, replace(PROXY, **before), (replace(PROXY, **after),))
    assert list_findings(recording) == []
    assert judge(recording).verdict == "restores"


@pytest.mark.parametrize("policy", ["no", "on-failure"])
def test_any_other_policy_only_warns(healthy, policy):
    before = replace(PROXY, restart_policy=policy)
    recording = with_containers(healthy, before, (replace(before, state="exited"),))
    assert list_findings(recording) == [("container-not-restarted", "container/proxy")]
    assert judge(recording).verdict == "restores"


def test_backup_that_leaves_a_container_stopped_fails(healthy):
    recording = with_containers(healthy, PROXY, (replace(PROXY, state="exited"),), index=0)
    assert list_findings(recording) == [("procedure-changed-the-swarm", "container/proxy")]


@pytest.mark.parametrize("after", [None, (), (replace(PROXY, machine="worker1"),)])
def test_container_that_was_not_read_does_not_pass(healthy, after):
    assert judge(with_containers(healthy, PROXY, after)).verdict == "unknown"
