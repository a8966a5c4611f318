"""Waiting for objects to appear on or vanish from all managers, and retrying changes after a lost leader."""

from unittest.mock import Mock

import pytest

from fakes.cluster import managers
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import EngineRefused, EngineSilent
from swarmdrill._internal.lab.workload import objects
from swarmdrill._internal.lab.workload.objects import create_config_with_retry, wait_everywhere, wait_nowhere


@pytest.fixture
def engines() -> dict[str, FakeEngine]:
    return {name: FakeEngine(name) for name in ("manager1", "manager2")}


@pytest.fixture
def cluster(engines: dict[str, FakeEngine]) -> Cluster:
    return managers(engines)


def test_each_wait_lists_only_the_awaited_kind_of_object_once_per_manager(
    cluster: Cluster, engines: dict[str, FakeEngine]
) -> None:
    for engine in engines.values():
        engine.set_rows("config ls", {"Name": "page"}, {"Name": "other"})
    wait_everywhere(cluster, "config/page")
    wait_nowhere(cluster, "config/gone")
    for engine in engines.values():
        assert engine.client_calls == [("config ls",), ("config ls",)]


def test_timeout_reports_the_manager_that_lacks_the_object(cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
    engines["manager1"].set_rows("secret ls", {"Name": "password"})
    with pytest.raises(ConditionNotMet, match=r"every manager has secret/password.*: still waiting for manager2$"):
        wait_everywhere(cluster, "secret/password")


def test_timeout_reports_the_manager_that_still_has_the_object(
    cluster: Cluster, engines: dict[str, FakeEngine]
) -> None:
    engines["manager1"].set_rows("secret ls", {"Name": "password"})
    with pytest.raises(ConditionNotMet, match=r"no manager has secret/password.*: still waiting for manager1$"):
        wait_nowhere(cluster, "secret/password")


def test_manager_without_a_leader_is_polled_again(cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
    for engine in engines.values():
        engine.set_rows("config ls", {"Name": "page"})
    engines["manager2"].fail_with("Error response from daemon: The swarm does not have a leader.", times=1)
    wait_everywhere(cluster, "config/page")
    assert len(engines["manager2"].client_calls) == 2


def test_silent_manager_is_a_broken_lab(cluster: Cluster, engines: dict[str, FakeEngine]) -> None:
    engines["manager2"].fail_with("Cannot connect to the Docker daemon")
    with pytest.raises(EngineSilent, match="Cannot connect"):
        wait_everywhere(cluster, "config/page")


LEADER_LOST = "Error response from daemon: rpc error: code = Unknown desc = raft: ... node lost leader status"
ALREADY_EXISTS = "Error response from daemon: rpc error: code = AlreadyExists desc = config page already exists"


@pytest.mark.parametrize("later_errors", [[], [ALREADY_EXISTS]], ids=["first write lost", "first write applied"])
def test_config_creation_is_retried_after_a_lost_leader(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch, later_errors: list[str]
) -> None:
    refusals = [LEADER_LOST, *later_errors]

    def create(engine: FakeEngine, name: str, _: str) -> None:
        if refusals:
            raise EngineRefused(engine.name, f"config create {name}", refusals.pop(0))

    monkeypatch.setattr(objects, "create_config", create)
    create_config_with_retry(cluster, cluster.managers[0], "page", "x")
    assert refusals == [], "the creation was not retried"


@pytest.mark.parametrize("refusal", [ALREADY_EXISTS, "Error response from daemon: invalid name"])
def test_other_refusals_are_not_retried(cluster: Cluster, monkeypatch: pytest.MonkeyPatch, refusal: str) -> None:
    def create(engine: FakeEngine, name: str, _: str) -> None:
        raise EngineRefused(engine.name, f"config create {name}", refusal)

    monkeypatch.setattr(objects, "create_config", create)
    with pytest.raises(EngineRefused):
        create_config_with_retry(cluster, cluster.managers[0], "page", "x")


def test_missing_config_counts_as_removed_only_after_a_lost_leader(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader_lost = EngineRefused("manager1", "config rm page", LEADER_LOST)
    not_found = EngineRefused("manager1", "config rm page", "config page not found")
    # The first removal loses the leader and then finds the config gone. The second finds it gone at once.
    monkeypatch.setattr(objects, "remove_config", Mock(side_effect=[leader_lost, not_found, not_found]))
    objects.remove_config_with_retry(cluster, cluster.managers[0], "page")
    with pytest.raises(EngineRefused):
        objects.remove_config_with_retry(cluster, cluster.managers[0], "page")
