"""Test the machines, the order and the variables with which a backup or restore step of drill.yaml runs."""

from typing import Any

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import StepFinished, StepStatus
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.execution import steps
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import CommandExit, StepRunner
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.drill_file import Step


def cluster_with_managers(*numbers: int) -> Cluster:
    managers = (machine(f"manager{each}", address=f"10.0.0.{each}") for each in numbers)
    return cluster(*managers, machine("worker1", address="10.0.0.21"))


ROLES = MachineRoles(cluster_with_managers(1, 2, 3), machine("client"), leader="manager2", any_follower="manager3")
# After a disaster, three new machines replace the managers.
SUCCESSORS = {"manager1": "manager4", "manager2": "manager5", "manager3": "manager6"}
REPLACED_ROLES = ROLES.with_replacements(cluster_with_managers(4, 5, 6), ROLES.client, SUCCESSORS)


@pytest.mark.parametrize(
    ("on", "names"),
    [
        ("managers", "manager1 manager2 manager3"),
        ("workers", "worker1"),
        ("all", "manager1 manager2 manager3 worker1"),
        ("leader", "manager2"),
        ("followers", "manager1 manager3"),
        ("any-follower", "manager3"),
        ("manager1", "manager1"),
        ("client", "client"),
    ],
)
def test_roles_select_machines_and_then_their_replacements(on: str, names: str) -> None:
    assert [each.name for each in ROLES.machines_for(on)] == names.split()
    assert [each.name for each in REPLACED_ROLES.machines_for(on)] == [
        SUCCESSORS.get(name, name) for name in names.split()
    ]


def test_replacement_gets_the_old_name_and_address() -> None:
    assert REPLACED_ROLES.step_environment(REPLACED_ROLES.cluster.machine("manager5"), leader="") == {
        "NODE": "manager5",
        "ADDRESS": "10.0.0.5",
        "ROLE": "manager",
        "LEADER": "no",
        "MANAGERS": "10.0.0.4 10.0.0.5 10.0.0.6",
        "WORKERS": "10.0.0.21",
        "OLD_NODE": "manager2",
        "OLD_ADDRESS": "10.0.0.2",
    }
    assert "OLD_NODE" not in REPLACED_ROLES.step_environment(REPLACED_ROLES.cluster.machine("worker1"), leader="")


@pytest.fixture
def events(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a log of the commands and of the waits for the swarm ("ready"). The command `fail` fails on manager2."""
    log: list[str] = []

    def run_line(on: Any, line: str, *_: object, **__: object) -> CommandExit:
        log.append(f"{line} on {on.name}")
        fails = line == "fail" and on.name == "manager2"
        return CommandExit(exit_code=1 if fails else 0, interruption=NO_MESSAGE, output_tail="")

    monkeypatch.setattr(steps, "run_shell_line", run_line)
    monkeypatch.setattr(steps, "current_leader", lambda _: "manager2")
    monkeypatch.setattr(Cluster, "wait_ready", lambda *_: log.append("ready"))
    return log


def test_a_rolling_step_waits_between_machines_and_one_by_one_does_not(events: list[str]) -> None:
    StepRunner({}).run("backup", [Step(run="a", order="one-by-one"), Step(run="b", order="rolling")], ROLES)
    assert events == [
        "a on manager1",
        "a on manager2",
        "a on manager3",
        "b on manager1",
        "ready",
        "b on manager2",
        "ready",
        "b on manager3",
    ]


@pytest.mark.parametrize(
    ("allowed", "later_events"),
    [(False, ["b on manager1", "b on manager3"]), (True, ["b on manager1", "b on manager2", "b on manager3"])],
    ids=["failure not allowed", "failure allowed"],
)
def test_failure_skips_later_steps_only_on_its_machine(
    allowed: bool, later_events: list[str], events: list[str]
) -> None:
    StepRunner({}).run("backup", [Step(run="fail", allow_failure=allowed), Step(run="b", order="one-by-one")], ROLES)
    # The first three events are `fail` on each manager.
    assert events[3:] == later_events


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        (Step(run="fail"), 3),
        (Step(run="fail", order="one-by-one"), 2),
        (Step(run="fail", order="one-by-one", allow_failure=True), 4),
    ],
    ids=["together", "one by one", "failure allowed"],
)
def test_failure_ends_a_restore_on_every_machine(step: Step, expected: int, events: list[str]) -> None:
    runner = StepRunner({})
    runner.run("restore", [step, Step(run="b", name="b", on="client")], ROLES)
    all_events = ["fail on manager1", "fail on manager2", "fail on manager3", "b on client"]
    assert sorted(events) == sorted(all_events[:expected])
    assert runner.remarks == ["`b` was skipped, because an earlier step failed on manager2"] * (not step.allow_failure)


@pytest.mark.usefixtures("events")
@pytest.mark.parametrize(
    ("step", "status", "error"),
    [
        (Step(run="fail"), StepStatus.FAILED, "manager2: exit 1"),
        (Step(run="fail", allow_failure=True), StepStatus.FAILED, "manager2: exit 1 (allowed by allow_failure)"),
        (Step(run="a"), StepStatus.OK, ""),
    ],
    ids=["failure", "allowed failure", "success"],
)
def test_progress_shows_a_failed_step_as_failed(step, status, error, request) -> None:
    emitted = []
    request.addfinalizer(trace.TRACE.subscribe(emitted.append))
    StepRunner({}).run("backup", [step], ROLES)
    assert [(each.status, str(each.error)) for each in emitted if isinstance(each, StepFinished)] == [(status, error)]


@pytest.mark.usefixtures("events")
@pytest.mark.parametrize(("allows_reboots", "status"), [(False, StepStatus.FAILED), (True, StepStatus.OK)])
def test_step_that_reboots_its_machine_succeeds_only_where_allowed(allows_reboots, status, request, monkeypatch):
    monkeypatch.setattr(steps, "run_shell_line", lambda *_, **__: CommandExit(1, steps.REBOOTED, ""))
    emitted, runner = [], StepRunner({})
    request.addfinalizer(trace.TRACE.subscribe(emitted.append))
    runner.allows_reboots = allows_reboots
    (run,) = runner.run("upgrade.steps", [Step(run="reboot", on="manager1")], ROLES)
    assert run.succeeded == allows_reboots
    assert [event.status for event in emitted if isinstance(event, StepFinished)] == [status]
