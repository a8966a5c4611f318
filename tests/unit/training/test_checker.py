"""Rate a trainee's repair on one fake manager. A problem is "wrong", "healing" or a lab failure.

"Wrong" means that the trainee must act. "Healing" means that the problem may clear up by itself.
It counts as healing for at most `HEALING_SECONDS`; `transient_seconds` is how long it has lasted so far.
"""

from dataclasses import replace
from typing import Any

import pytest

from fakes import cluster as fake
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.replies import DaemonSilent
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.network import ProbeTimeout
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.observe.state import ClusterState, SwarmObject
from swarmdrill._internal.training import checker, data_service
from swarmdrill._internal.training.challenge_setup import WEB_SERVICE
from swarmdrill._internal.training.check_result import HEALING_SECONDS, RepairCheckResult, RepairStatus
from swarmdrill._internal.training.node_facts import WAL_PATTERN, NodeFacts

HEALTHY_STATE = ClusterState((SwarmObject("cluster", name="", id="ours", fields={}),))
HEALTHY_FACTS = NodeFacts(
    unit_states=("loaded", "active", "enabled"),
    uptime_seconds=1000,
    started_outside_systemd=False,
    listens_for_gossip=True,
    unreachable_addresses=(),
    swarm_id="ours",
)
TIMEOUT_ERROR = "context deadline exceeded"
TIMED_OUT = (1, TIMEOUT_ERROR)  # a reply for `FakeEngine.set_reply`: the exit status and the error text


class OneManager:
    """A fake swarm that is healthy until a test changes its `engine` or its `facts`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.engine = FakeEngine("manager1")
        self.facts = HEALTHY_FACTS
        self.engine.set_rows("version", {"Version": "26.1.5+dfsg1"})
        self.engine.set_rows("info", {"LocalNodeState": "active", "Error": ""})
        self.engine.set_reply("node ls", "id manager1 Ready Active Leader")
        monkeypatch.setattr(checker, "read_node_facts", lambda *_: self.facts)
        monkeypatch.setattr(checker, "read_cluster_state", lambda _: HEALTHY_STATE)
        monkeypatch.setattr(checker.SwarmCheck, "_log_comparisons", {})  # skips comparing the managers' Raft logs
        monkeypatch.setattr(ProbeService, "find_network_problems", lambda *_: NO_MESSAGE)

    def check(self, expected_version: str = "") -> RepairCheckResult:
        return checker.SwarmCheck(
            fake.managers({"manager1": self.engine}), HEALTHY_STATE, WEB_SERVICE, expected_version
        ).result()


@pytest.fixture
def swarm(monkeypatch: pytest.MonkeyPatch) -> OneManager:
    return OneManager(monkeypatch)


@pytest.mark.parametrize(
    ("changed_facts", "text"),
    [
        ({"certificate_expired": True}, "certificate has expired"),
        ({"missing_files": (WAL_PATTERN,)}, "lacks raft/"),
        ({"daemon_json": '{"live-restore": true}'}, "daemon.json"),  # incompatible with swarm mode
        ({"daemon_json": "{,}"}, "daemon.json"),
        ({"half_installed_packages": ("docker.io", "runc")}, "half installed"),
        ({"daemon_json": '{"data-root": "/srv/empty"}'}, "data-root"),
        ({"unit_states": ("not-found", "active")}, "not-found"),
        ({"started_outside_systemd": True}, "by hand"),
        ({"validation_error": "no such option: live_restore"}, "dockerd rejects"),
        ({"swarm_id": "theirs"}, "another swarm"),
    ],
    ids=[
        "expired certificate",
        "no Raft log",
        "live-restore",
        "invalid JSON",
        "half-installed packages",
        "other data root",
        "no systemd unit",
        "started by hand",
        "unknown option",
        "other swarm",
    ],
)
def test_problems_invisible_in_the_node_list_are_detected(
    swarm: OneManager, changed_facts: dict[str, Any], text: str
) -> None:
    # Control: a harmless daemon.json is accepted.
    swarm.facts = replace(HEALTHY_FACTS, daemon_json='{"live-restore": false}')
    assert swarm.check().repair_status(transient_seconds=0) is RepairStatus.SOLVED
    swarm.facts = replace(HEALTHY_FACTS, **changed_facts)
    result = swarm.check()
    assert result.repair_status(transient_seconds=0) is RepairStatus.WRONG
    assert text in str(result.findings[0].problem)


def test_an_upgrade_is_done_when_the_new_engine_runs(swarm: OneManager) -> None:
    assert swarm.check(expected_version="26.1.5").repair_status(transient_seconds=0) is RepairStatus.SOLVED
    assert swarm.check(expected_version="28.5.2").repair_status(transient_seconds=0) is RepairStatus.WRONG


def test_leaderless_manager_is_healing_at_first_and_wrong_later(swarm: OneManager) -> None:
    swarm.facts = replace(HEALTHY_FACTS, leaderless=True)  # explains the timeouts, so the lab is not blamed
    swarm.engine.set_reply("info", TIMED_OUT)
    swarm.engine.set_reply("node ls", TIMED_OUT)
    assert swarm.check().repair_status(transient_seconds=0) is RepairStatus.HEALING
    assert swarm.check().repair_status(transient_seconds=HEALING_SECONDS) is RepairStatus.WRONG


@pytest.mark.parametrize(
    ("state", "problem", "status"),
    [("pending", "still starting", RepairStatus.HEALING), ("inactive", "not in a swarm", RepairStatus.WRONG)],
)
def test_starting_manager_is_told_from_one_that_left(
    swarm: OneManager, state: str, problem: str, status: RepairStatus
) -> None:
    swarm.engine.set_rows("info", {"LocalNodeState": state, "Error": ""})
    result = swarm.check()
    assert problem in result.findings[0].problem
    assert result.repair_status(transient_seconds=0) is status


def test_silent_engine_is_healing_at_first_and_a_lab_failure_later(swarm: OneManager) -> None:
    swarm.engine.fail_with(TIMEOUT_ERROR)
    assert swarm.check().repair_status(transient_seconds=0) is RepairStatus.HEALING
    with pytest.raises(LabBroken, match="is running on manager1 but does not answer"):
        swarm.check().repair_status(transient_seconds=HEALING_SECONDS)


def test_machine_lost_during_the_check_raises(swarm: OneManager, monkeypatch: pytest.MonkeyPatch) -> None:
    def raise_unreachable(*_: object) -> Message:
        raise MachineUnreachable(message("gone"))

    monkeypatch.setattr(ProbeService, "find_network_problems", raise_unreachable)
    with pytest.raises(MachineUnreachable):
        swarm.check()


@pytest.mark.parametrize(("kind", "at_first"), [("network", RepairStatus.HEALING), ("service", RepairStatus.WRONG)])
def test_extra_network_may_heal_but_an_extra_service_is_wrong(
    swarm: OneManager, monkeypatch: pytest.MonkeyPatch, kind: str, at_first: RepairStatus
) -> None:
    # A removed network stays listed until its last task ends, so it may still disappear.
    extra_object = SwarmObject(kind, name="a", id="b", fields={})
    monkeypatch.setattr(checker, "read_cluster_state", lambda _: ClusterState((*HEALTHY_STATE.objects, extra_object)))
    assert swarm.check().repair_status(transient_seconds=0) is at_first
    assert swarm.check().repair_status(transient_seconds=HEALING_SECONDS) is RepairStatus.WRONG


def test_repair_is_wrong_if_a_stale_node_is_still_listed(swarm: OneManager) -> None:
    swarm.engine.set_reply("node ls", "id manager1 Ready Active Leader\nid2 old Down Active Unreachable")
    assert swarm.check().repair_status(transient_seconds=0) is RepairStatus.WRONG
    assert "old is listed" in str(swarm.check().findings[0].problem)


@pytest.mark.parametrize("text", [TIMEOUT_ERROR, "Error response from daemon: The swarm does not have a leader."])
def test_missing_leader_mentions_timeout_scale_only_after_timeouts(swarm: OneManager, text: str) -> None:
    """A timeout may only mean that the host is slow, which `--timeout-scale` allows for."""
    swarm.engine.set_reply("node ls", (1, text))
    no_leader_finding = swarm.check().findings[-1]
    is_timeout = text == TIMEOUT_ERROR
    assert ("--timeout-scale" in str(no_leader_finding.impact)) is is_timeout


def test_lasting_timeouts_are_a_lab_failure(swarm: OneManager) -> None:
    swarm.engine.set_reply("node ls", TIMED_OUT)
    with pytest.raises(LabBroken, match="does not answer"):
        swarm.check().repair_status(transient_seconds=HEALING_SECONDS)


def test_lasting_probe_timeouts_are_a_lab_failure(swarm: OneManager, monkeypatch: pytest.MonkeyPatch) -> None:
    def raise_timeout(*_: object) -> Message:
        raise ProbeTimeout("manager1")

    monkeypatch.setattr(ProbeService, "find_network_problems", raise_timeout)
    swarm.engine.set_reply("service ps", TIMED_OUT)
    with pytest.raises(LabBroken, match="does not answer"):
        swarm.check().repair_status(transient_seconds=HEALING_SECONDS)


@pytest.mark.parametrize(
    ("field", "problem"),
    [("CreatedAt", "service/web was recreated, not restored"), ("Spec", "service/web Spec: was a, is b")],
)
def test_recreated_service_is_told_from_a_changed_one(
    swarm: OneManager, monkeypatch: pytest.MonkeyPatch, field: str, problem: str
) -> None:
    before, now = (
        ClusterState((*HEALTHY_STATE.objects, SwarmObject("service", "web", "id", {field: value}))) for value in "ab"
    )
    monkeypatch.setattr(checker, "read_cluster_state", lambda _: now)
    result = checker.SwarmCheck(fake.managers({"manager1": swarm.engine}), before, WEB_SERVICE, "").result()
    assert [each.problem for each in result.findings] == [problem]


def check_with_data(swarm: OneManager, before: ClusterState = HEALTHY_STATE) -> RepairCheckResult:
    return checker.SwarmCheck(fake.managers({"manager1": swarm.engine}), before, WEB_SERVICE, has_data=True).result()


def run_orders_on(monkeypatch: pytest.MonkeyPatch, tasks: dict[str, str], data_on: str) -> None:
    """Fake the data service's containers, as machine names by task. The leader wants only the task `current`."""
    containers = tuple(services.TaskContainer(name, "id", data_service.NAME, task) for task, name in tasks.items())
    monkeypatch.setattr(services, "list_task_containers", lambda _: containers)
    monkeypatch.setattr(services, "list_desired_task_ids", lambda _: frozenset({"current"}))
    monkeypatch.setattr(data_service, "_has_data", lambda machine: machine.name == data_on)
    constrain_orders(monkeypatch, "node.hostname==manager2", "node.hostname == manager2", "node.hostname!=manager1")


def constrain_orders(monkeypatch, *constraints):
    spec = {"Name": data_service.NAME, "TaskTemplate": {"Placement": {"Constraints": constraints}}}
    monkeypatch.setattr(data_service.listing, "inspect_objects", lambda *_, **__: [{"Spec": spec}])


def test_two_pins_never_heal(monkeypatch):
    cluster = fake.managers({name: FakeEngine(name) for name in ("manager1", "manager2")})
    run_orders_on(monkeypatch, {}, data_on="manager2")
    constrain_orders(monkeypatch, "node.hostname==manager2", "node.hostname == manager1")
    finding = data_service.find_problem(cluster, cluster.managers[0], cluster.managers)
    assert "pinned to manager1 and manager2 at once" in finding.describe()
    assert not finding.is_transient


@pytest.mark.parametrize(
    ("tasks", "data_on", "text", "is_transient"),
    [
        ({"current": "manager1"}, "manager2", "runs on manager1 without its data: the data is not gone", False),
        ({"current": "manager1"}, "", "no node has the data", False),
        ({}, "manager2", "no task of orders runs", True),
        ({"replaced": "manager1"}, "manager2", "no task of orders runs", True),
    ],
    ids=["moved", "data deleted", "waiting", "just pinned"],
)
def test_service_must_run_with_its_data(
    monkeypatch: pytest.MonkeyPatch, tasks: dict[str, str], data_on: str, text: str, is_transient: bool
) -> None:
    cluster = fake.managers({name: FakeEngine(name) for name in ("manager1", "manager2")})
    leader = cluster.managers[0]
    run_orders_on(monkeypatch, {"current": "manager2"}, data_on="manager2")
    assert data_service.find_problem(cluster, leader, [leader]) is None
    run_orders_on(monkeypatch, tasks, data_on)
    finding = data_service.find_problem(cluster, leader, [leader])
    assert finding
    assert text in finding.describe()
    assert finding.is_transient is is_transient


def test_unanswered_question_about_the_data_is_never_solved(swarm: OneManager, monkeypatch: pytest.MonkeyPatch) -> None:
    def raise_silent(*_: object) -> None:
        raise DaemonSilent("manager1", "ps", TIMEOUT_ERROR)

    monkeypatch.setattr(services, "list_task_containers", raise_silent)
    assert check_with_data(swarm).repair_status(transient_seconds=0) is RepairStatus.HEALING
    with pytest.raises(LabBroken, match="does not answer"):
        check_with_data(swarm).repair_status(transient_seconds=HEALING_SECONDS)


@pytest.mark.parametrize(("service", "is_accepted"), [("orders", True), ("web", False)])
def test_pin_is_accepted_only_on_a_replicated_service_of_a_challenge_with_data(
    swarm: OneManager, monkeypatch: pytest.MonkeyPatch, service: str, is_accepted: bool
) -> None:
    pinned = {"TaskTemplate": {"Placement": {"Constraints": ["x"]}}, "UpdateConfig": {"Order": "stop-first"}}
    before, now = (
        ClusterState((*HEALTHY_STATE.objects, SwarmObject("service", service, "id", {"Spec": {"Name": "a", **spec}})))
        for spec in ({}, pinned)
    )
    monkeypatch.setattr(checker, "read_cluster_state", lambda _: now)
    run_orders_on(monkeypatch, {"current": "manager1"}, data_on="manager1")
    assert (not check_with_data(swarm, before).findings) is is_accepted
    assert checker.SwarmCheck(fake.managers({"manager1": swarm.engine}), before, WEB_SERVICE).result().findings
