"""Changing Docker versions: upgrade paths, upgrade results, replacing a node, and rejoining the ingress network."""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast

import pytest

from fakes import cluster as fake
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import vagrant
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.plan import Node, Plan
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine
from swarmdrill._internal.lab.workload import network as workload_network
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.members.upgrade import EngineChange, ManagerUpgrade


class TestUpgradePaths:
    @pytest.mark.parametrize(
        ("version", "to_newest", "from_oldest"),
        [
            # No upgrade ends at the oldest release, so `from_oldest` goes to the next one.
            ("20.10.5", EngineChange("20.10.5", "28.5.2"), EngineChange("20.10.5", "20.10.24")),
            ("26.1.5", EngineChange("26.1.5", "28.5.2"), EngineChange("20.10.5", "26.1.5")),
            # No upgrade starts at the newest release, so `to_newest` starts at the one before.
            ("28.5.2", EngineChange("26.1.5", "28.5.2"), EngineChange("20.10.5", "28.5.2")),
            ("29.1.3", EngineChange("28.5.2", "29.1.3"), EngineChange("20.10.5", "29.1.3")),
        ],
        ids=["oldest", "in between", "newest", "beyond the catalogue"],
    )
    def test_upgrade_and_downgrade_paths_include_the_given_version(
        self, version: str, to_newest: EngineChange, from_oldest: EngineChange
    ) -> None:
        """The built-in releases go from 20.10.5 to 28.5.2. A version beyond them becomes the target."""
        assert upgrade.upgrade_to_newest(version) == to_newest
        assert upgrade.upgrade_from_oldest(version) == from_oldest
        assert upgrade.downgrade_from_newest(version) == EngineChange(to_newest.after, to_newest.before)

    @pytest.mark.parametrize("version", releases.builtin_releases())
    def test_every_path_changes_the_version(self, version: str) -> None:
        for choose in (upgrade.upgrade_to_newest, upgrade.downgrade_from_newest, upgrade.upgrade_from_oldest):
            assert choose(version).before != choose(version).after

    def test_unknown_version_is_refused(self) -> None:
        with pytest.raises(UsageProblem, match=r"'19\.3' is not in the catalogue"):
            upgrade.upgrade_to_newest("19.3")


class TestUpgradeResult:
    @pytest.mark.parametrize(
        ("leaderless_seconds", "problem", "stuck"),
        [(None, "", False), (39.9, "", False), (40.1, "", True), (None, "timed out", True)],
        ids=["no election", "just within the limit", "just over the limit", "did not rejoin"],
    )
    def test_upgrade_is_stuck_after_an_error_or_too_long_without_a_leader(
        self, leaderless_seconds: float | None, problem: str, stuck: bool
    ) -> None:
        result = ManagerUpgrade("manager1", seconds=60, leaderless_seconds=leaderless_seconds, problem=problem)
        assert result.is_stuck(max_leaderless_seconds=40) is stuck

    def test_description_has_duration_election_and_error(self) -> None:
        without_election = ManagerUpgrade("manager1", seconds=7.32, leaderless_seconds=None, problem="")
        assert without_election.describe() == "manager1 is back after 7.3 s, no election"
        with_election = ManagerUpgrade("manager1", seconds=21, leaderless_seconds=14, problem="")
        assert with_election.describe() == "manager1 is back after 21.0 s, new leader after 14.0 s"
        failed = ManagerUpgrade("manager1", seconds=90, leaderless_seconds=None, problem="silent")
        assert failed.describe().endswith("not back after 90.0 s, no election: silent")


@dataclass
class FakeCluster:
    """A cluster that only records its calls, in order."""

    lab: Lab
    clock: Clock = field(default_factory=lambda: Clock(0.001))
    calls: list[str] = field(default_factory=list)

    def on_each(self, action: Callable[[Any], Any], machines: Sequence[Any]) -> dict[str, Any]:
        return {machine.name: action(machine) for machine in machines}

    def stop_docker(self, machines: Sequence[Any]) -> None:
        self.calls.append(f"stop {' '.join(machine.name for machine in machines)}")

    def disconnect(self, machines: Sequence[Any]) -> None:
        self.calls.append("disconnect")

    def wait_engines(self, machines: Sequence[Any]) -> None:
        self.calls.append("wait")


@dataclass
class FakeMachine:
    """A machine whose `engine` is just a Docker version string."""

    name: str
    engine: str = "28.5.2"
    log: str = ""
    # The injected faults. ENGINE means that Docker was stopped on purpose.
    taken: set[InjectedFault] = field(default_factory=lambda: {InjectedFault.ENGINE})

    def saved_log(self) -> str:
        return f"log of {self.name}"

    def keep_log(self, text: str) -> None:
        self.log = text


@pytest.fixture
def fake_cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeCluster:
    """Three managers on Docker 26.1.5. Image builds, machine replacement and the version check are faked."""
    lab = Lab(tmp_path / "run-1")
    lab.directory.mkdir()
    nodes = tuple(Node(f"manager{i}", "manager", f"10.213.7.1{i}") for i in (1, 2, 3))
    plan = Plan(
        id="x",
        provider="docker",
        engine="26.1.5",
        network="n",
        subnet="10.213.7.0/24",
        registry=False,
        pace=1.0,
        machine={"image": "node:26.1.5"},
        nodes=nodes,
    )
    lab.store_plan(plan)
    cluster = FakeCluster(lab)

    def recreate(lab: Lab, machines: Sequence[str], clock: Clock) -> None:
        cluster.calls.append(f"recreate {' '.join(machines)} with {', '.join(lab.changed_engines)}")

    def require_version(engine: str, version: str) -> None:
        if engine != version:
            raise LabBroken(quoted(f"Docker {engine}, not {version}"))

    monkeypatch.setattr(vagrant, "recreate_machines", recreate)
    monkeypatch.setattr(upgrade, "require_version", require_version)
    monkeypatch.setattr(Containers, "prepare", lambda _, release: f"node:{release.version}")
    return cluster


def upgrade_to_28_5_2(cluster: FakeCluster, machine: FakeMachine) -> None:
    upgrade.change_engine(cast(Cluster, cluster), [cast(Machine, machine)], "28.5.2")


class TestEngineChange:
    def test_docker_is_stopped_first_and_its_log_is_kept(self, fake_cluster: FakeCluster) -> None:
        machine = FakeMachine("manager2")
        upgrade_to_28_5_2(fake_cluster, machine)
        # The fake logs "recreate MACHINES with CHANGED_ENGINES". A changed engine is a machine and its new version.
        assert fake_cluster.calls == ["stop manager2", "disconnect", "recreate manager2 with manager2 28.5.2", "wait"]
        assert machine.log == "log of manager2"
        assert machine.taken == set(), "the new engine is subject to health checks again"
        # `made_from` is the image of a node that was replaced.
        assert [node.made_from for node in fake_cluster.lab.plan().nodes] == [None, "node:28.5.2", None]

    def test_wrong_version_after_the_change_is_a_lab_failure(self, fake_cluster: FakeCluster) -> None:
        with pytest.raises(LabBroken, match=r"Docker 26\.1\.5, not 28\.5\.2"):
            upgrade_to_28_5_2(fake_cluster, FakeMachine("manager2", engine="26.1.5"))

    def test_failed_image_build_is_a_lab_failure_and_changes_nothing(
        self, fake_cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def prepare(_: object, release: object) -> str:
            raise UsageProblem(message("mmdebstrap is missing: run `make setup`"))

        monkeypatch.setattr(Containers, "prepare", prepare)
        with pytest.raises(LabBroken, match=r"cannot create a node with Docker 28\.5\.2: mmdebstrap is missing"):
            upgrade_to_28_5_2(fake_cluster, FakeMachine("manager2"))
        assert fake_cluster.calls == []
        assert fake_cluster.lab.changed_engines == ()


# A node has joined the ingress network once the network lists this sandbox among its containers.
SANDBOX = {"ingress-sbox": {"Name": "ingress-endpoint"}}


class TestIngress:
    @pytest.mark.parametrize(
        ("network", "is_joined", "expected"),
        [
            ({"Id": "n1", "Containers": SANDBOX}, True, "network n1 (joined, 1 endpoints)"),
            ({"Id": "n1", "Containers": {"task": {}}}, False, "network n1 (not joined, 1 endpoints)"),
            ({"Id": "n1", "Containers": None}, False, "network n1 (not joined, 0 endpoints)"),
            ({"Id": "n2", "Containers": SANDBOX}, False, "network n2 (joined"),
            (None, False, "No such network: ingress"),
        ],
        ids=["joined", "no sandbox", "no containers", "another network id", "no network"],
    )
    def test_ingress_is_joined_only_with_the_right_id_and_a_sandbox(
        self, network: dict[str, object] | None, is_joined: bool, expected: str
    ) -> None:
        engine = FakeEngine("manager1")
        missing = (1, "Error: No such network: ingress")
        engine.set_reply("network inspect ingress", json.dumps(network) if network else missing)
        manager = fake.machine("manager1", engine)
        # "n1" is the id that the ingress network must have.
        has_joined, description = workload_network.wait_for_ingress_join(fake.cluster(manager), manager, "n1")
        assert has_joined is is_joined
        assert expected in description
