"""Waiting until all managers agree on a leader and see every node ready."""

import pytest

from fakes.cluster import managers
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.swarm.cluster import Cluster

NAMES = ("manager1", "manager2", "manager3")


def node_rows(leader: str, *, down: str = "") -> list[dict[str, object]]:
    """Return the `docker node ls` rows of three managers. An empty `leader` means that none leads."""

    def manager_status(name: str) -> str:
        if name == leader:
            return "Leader"
        return "Unreachable" if name == down else "Reachable"

    return [
        {
            "ID": f"id-{name}",
            "Hostname": name,
            "Status": "Down" if name == down else "Ready",
            "Availability": "Active",
            "ManagerStatus": manager_status(name),
        }
        for name in NAMES
    ]


@pytest.fixture
def engines() -> dict[str, FakeEngine]:
    return {name: FakeEngine(name) for name in NAMES}


@pytest.fixture
def cluster(engines: dict[str, FakeEngine]) -> Cluster:
    return managers(engines)


def set_reported_leaders(engines: dict[str, FakeEngine], *leaders: str, down: str = "") -> None:
    """Set the leader that each manager reports, in the order of `NAMES`. All of them list the node `down` as down."""
    for engine, leader in zip(engines.values(), leaders, strict=True):
        engine.set_rows("node ls", *node_rows(leader, down=down))


def call_counts(engines: dict[str, FakeEngine]) -> list[int]:
    return [len(engine.client_calls) for engine in engines.values()]


class TestLeader:
    def test_leader_is_returned_when_all_managers_agree(self, cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
        set_reported_leaders(engines, "manager2", "manager2", "manager2")
        assert cluster.leader().name == "manager2"
        assert call_counts(engines) == [1, 1, 1]
        assert [machine.name for machine in cluster.followers()] == ["manager1", "manager3"]

    def test_disagreeing_manager_is_reported(self, cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
        set_reported_leaders(engines, "manager2", "manager2", "manager1")
        with pytest.raises(ConditionNotMet, match="manager3 reports leader manager1"):
            cluster.leader()

    def test_only_the_first_manager_is_polled_while_it_reports_no_leader(
        self, cluster: Cluster, engines: dict[str, FakeEngine]
    ) -> None:
        set_reported_leaders(engines, "", "manager2", "manager2")
        with pytest.raises(ConditionNotMet, match="last seen: manager1 reports leader none, 3 nodes\n"):
            cluster.leader()
        first_manager_calls, *other_managers_calls = call_counts(engines)
        assert first_manager_calls >= 2
        assert other_managers_calls == [1, 1], "the other managers are queried only for the timeout error"


class TestReady:
    def test_passes_with_one_call_per_manager(self, cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
        set_reported_leaders(engines, "manager1", "manager1", "manager1")
        cluster.wait_ready()
        assert call_counts(engines) == [1, 1, 1]

    def test_fails_for_a_node_that_is_down(self, cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
        set_reported_leaders(engines, "manager1", "manager1", "manager1", down="manager3")
        with pytest.raises(ConditionNotMet, match="manager3 down/unreachable"):
            cluster.wait_ready()

    def test_fails_for_a_node_that_is_not_listed(self, cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
        set_reported_leaders(engines, "manager1", "manager1", "manager1")
        engines["manager2"].set_rows("node ls", *node_rows("manager1")[:2])
        with pytest.raises(ConditionNotMet, match="manager2 reports leader manager1, 2 nodes"):
            cluster.wait_ready()
