"""The drill sends no request that would wait for a missing leader or quorum, and so delay the user's steps."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.roles import current_leader, wait_for_leader
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.replies import DaemonSilent, timeout_text
from swarmdrill._internal.pipeline.monitoring import leader_search
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor

NAMES = ("manager1", "manager2", "manager3", "worker1")
NO_DAEMON = "Cannot connect to the Docker daemon at unix:///run/swarmdrill.sock. Is the docker daemon running?"


def swarm_led_by(leader, **statuses):
    """Return a cluster of `NAMES`. `statuses` replaces the manager status that the node list shows for a machine."""
    statuses = {name: "Reachable" if "manager" in name else "" for name in NAMES} | {leader: "Leader"} | statuses
    machines = [machine(name, FakeEngine(name)) for name in NAMES]
    for each in machines:
        each.engine.set_rows("node ls", *({"Hostname": name, "ManagerStatus": one} for name, one in statuses.items()))
        each.engine.is_follower = each.name != leader
        each.engine.create_config = Mock()
    return cluster(*machines)


def stop_engine(swarm, name):
    swarm.machine(name).engine.is_follower = False  # its metrics cannot be read either
    swarm.machine(name).engine.fail_with(NO_DAEMON)


def disconnect(swarm, name):
    engine = swarm.machine(name).engine
    engine.may_lead = engine.listed = Mock(side_effect=MachineUnreachable(message("connection lost")))


def asked_for_nodes(swarm):
    return [each.name for each in swarm.machines if ("node ls",) in each.engine.client_calls]


def monitor_of(swarm):
    return Monitor(swarm, machine("client"), probes=[], resolve_service=lambda _: (), mark_file=Path())


def monitor_after_one_round(swarm):
    """Let a monitor find the leader, check the quorum and write a mark, and then poll the leader again."""
    monitor = monitor_of(swarm)
    for loop in (monitor._poll_leader, monitor._run_timed_writes, monitor._poll_leader):
        monitor._stop_event = Mock(wait=Mock(side_effect=[False, True]))
        loop()
    return monitor


def monitored_leader(swarm):
    manager, _error, _sent_at = monitor_of(swarm)._find_manager()
    return manager.name if manager else ""


def test_leader_with_a_production_host_name_is_found():
    swarm = swarm_led_by("manager2")
    swarm.machine("manager2").engine.set_rows("node ls", {"Hostname": "swarm-b", "ManagerStatus": "Leader"})
    assert (wait_for_leader(swarm).name, current_leader(swarm)) == ("manager2", "swarm-b")


@pytest.mark.parametrize("find_leader", [current_leader, monitored_leader])
class TestFindingTheLeader:
    @pytest.mark.parametrize("leader", ["manager3", "worker1"], ids=["manager", "promoted worker"])
    def test_only_the_leader_gets_a_request(self, find_leader, leader):
        swarm = swarm_led_by(leader)
        assert find_leader(swarm) == leader
        assert asked_for_nodes(swarm) == [leader]

    def test_followers_of_a_stopped_leader_get_no_request(self, find_leader):
        swarm = swarm_led_by("manager2")
        stop_engine(swarm, "manager2")
        assert find_leader(swarm) == ""
        assert asked_for_nodes(swarm) == ["manager2"]

    def test_unreachable_worker_changes_nothing(self, find_leader):
        swarm = swarm_led_by("manager2")
        stop_engine(swarm, "manager2")
        disconnect(swarm, "worker1")
        assert find_leader(swarm) == ""
        assert asked_for_nodes(swarm) == ["manager2"]


def test_leader_that_ssh_cannot_reach_is_no_outage():
    """A follower is asked instead."""
    swarm = swarm_led_by("manager1")
    disconnect(swarm, "manager1")
    assert monitored_leader(swarm) == "manager2"
    with pytest.raises(LabBroken):
        current_leader(swarm)


def test_leader_whose_engine_is_still_starting_is_no_outage():
    """It holds requests, but its followers already answer."""
    swarm = swarm_led_by("manager1")
    swarm.machine("manager1").engine.listed = Mock(side_effect=DaemonSilent("manager1", "node ls", timeout_text(2)))
    assert monitored_leader(swarm) == "manager2"


@pytest.mark.parametrize(
    ("stopped", "statuses", "has_quorum"),
    [
        pytest.param([], {}, True, id="healthy"),
        pytest.param(["manager2", "worker1"], {}, True, id="one follower stopped"),
        pytest.param(["manager2", "manager3"], {}, False, id="both stopped, and still listed as reachable"),
        pytest.param(["manager2"], {"manager3": "Unreachable"}, False, id="one stopped, one cut off"),
        pytest.param(["manager2", "manager3"], {"manager2": "", "manager3": ""}, True, id="after --force-new-cluster"),
        pytest.param(["manager2"], {"manager3": ""}, False, id="one of two managers stopped"),
        pytest.param(["manager2"], {"manager3": "", "renamed": "Reachable"}, True, id="unknown host name"),
    ],
)
def test_leader_without_a_quorum_gets_no_write_and_is_an_outage(stopped, statuses, has_quorum):
    swarm = swarm_led_by("manager1", **statuses)
    for name in stopped:
        stop_engine(swarm, name)
    monitor = monitor_after_one_round(swarm)
    assert swarm.machine("manager1").engine.create_config.called is has_quorum
    assert monitor.management_samples[-1].passed is has_quorum


@pytest.mark.parametrize(
    "error", [MachineUnreachable(message("connection lost")), DaemonSilent("manager3", "ps", timeout_text(1))]
)
def test_unreachable_or_slow_follower_counts_for_the_quorum(error):
    swarm = swarm_led_by("manager1")
    stop_engine(swarm, "manager2")
    swarm.machine("manager3").engine.listed = Mock(side_effect=error)
    monitor = monitor_after_one_round(swarm)
    assert monitor.timed_writes
    assert monitor.management_samples[-1].passed


@pytest.mark.parametrize(
    ("seconds", "statuses", "reads_metrics"),
    [
        pytest.param([0, 1, 2, 3], {}, False, id="settled"),
        pytest.param([0, 1], {}, True, id="just elected"),
        pytest.param([0, 1, 2, 15], {}, True, id="not seen for an election timeout"),
        pytest.param([0, 1, 2, 3], {"manager3": "Unreachable"}, True, id="a manager is missing"),
    ],
)
def test_only_a_settled_leader_is_asked_without_its_metrics(monkeypatch, seconds, statuses, reads_metrics):
    swarm = swarm_led_by("manager1", **statuses)
    monitor, leader = monitor_of(swarm), swarm.machine("manager1")
    for second in seconds:
        monkeypatch.setattr(leader_search, "time", Mock(monotonic=Mock(return_value=100 + second)))
        leader.engine.may_lead = Mock(return_value=True)
        assert monitor._find_manager()[0] is leader
    assert leader.engine.may_lead.called is reads_metrics
