"""`wait_inspected_members` compares every member's state and reachability from `docker node inspect`."""

import json

import pytest

from fakes.cluster import managers
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.members import membership

HEALTHY = {"manager1": "ready reachable", "manager2": "ready reachable", "worker1": "ready"}


def member(name: str, state: str, reachability: str = "") -> dict[str, object]:
    """Return a node as `docker node inspect` prints it. Without a reachability, it is a worker."""
    node: dict[str, object] = {"Description": {"Hostname": name}, "Status": {"State": state}}
    if reachability:
        node["ManagerStatus"] = {"Reachability": reachability}
    return node


@pytest.fixture
def engine() -> FakeEngine:
    engine = FakeEngine("manager1")
    engine.set_reply("node ls --quiet", "id2\nid1\nid3\n")
    return engine


@pytest.fixture
def cluster(engine: FakeEngine) -> Cluster:
    return managers({"manager1": engine})


def test_every_member_is_inspected(cluster: Cluster, engine: FakeEngine) -> None:
    inspected = [
        member("worker1", "ready"),
        member("manager2", "ready", "reachable"),
        member("manager1", "ready", "reachable"),
    ]
    engine.set_reply("node inspect id2 id1 id3", json.dumps(inspected))
    expected = "manager1 ready reachable, manager2 ready reachable, worker1 ready"
    assert membership.wait_inspected_members(cluster, cluster.managers[0], "all nodes are healthy", HEALTHY) == expected


@pytest.mark.parametrize(
    ("state", "reachability"),
    [("down", "reachable"), ("ready", "unreachable"), ("ready", "")],
    ids=["state", "reachability", "a worker"],
)
def test_wrong_state_or_reachability_is_reported(
    cluster: Cluster, engine: FakeEngine, state: str, reachability: str
) -> None:
    others = [member("worker1", "ready"), member("manager1", "ready", "reachable")]
    engine.set_reply("node inspect", json.dumps([*others, member("manager2", state, reachability)]))
    reported = f"manager2 {state} {reachability}".strip()
    with pytest.raises(ConditionNotMet, match=f"all nodes are healthy, according to node inspect .*{reported}"):
        membership.wait_inspected_members(cluster, cluster.managers[0], "all nodes are healthy", HEALTHY)


def test_leaderless_manager_is_retried_until_the_timeout(cluster: Cluster, engine: FakeEngine) -> None:
    engine.fail_with("The swarm does not have a leader")
    with pytest.raises(ConditionNotMet, match="timed out waiting until all nodes are healthy"):
        membership.wait_inspected_members(cluster, cluster.managers[0], "all nodes are healthy", HEALTHY)


def test_other_refusals_are_raised(cluster: Cluster, engine: FakeEngine) -> None:
    engine.fail_with("This node is not a swarm manager")
    with pytest.raises(EngineRefused):
        membership.wait_inspected_members(cluster, cluster.managers[0], "all nodes are healthy", HEALTHY)
