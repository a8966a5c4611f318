"""A step that failed is never marked as passed in the events, from which the terminal and Allure take their marks."""

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.clock import FakeClock
from fakes.simulator.drill_lab import drill_lab
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Event, StepFinished, StepStatus
from swarmdrill._internal.execution.procedure import PythonProcedure
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRunner, require_steps_succeeded
from swarmdrill._internal.request.drill_file import Step


@pytest.fixture
def marks() -> Iterator[list[StepStatus]]:
    """The statuses of the lines that the terminal shows, in order."""
    statuses = []

    def collect(event: Event) -> None:
        if isinstance(event, StepFinished) and event.phase:
            statuses.append(event.status)

    unsubscribe = trace.TRACE.subscribe(collect)
    yield statuses
    unsubscribe()


@pytest.fixture
def roles(tmp_path: Path, fake_time: FakeClock) -> Iterator[MachineRoles]:
    with drill_lab(fake_time, tmp_path, managers=1, workers=0) as (_world, cluster):
        yield MachineRoles(cluster, cluster.client_machine, leader="manager1", any_follower="")


@pytest.mark.parametrize(("phase", "warnings"), [("provision", 1), ("prepare", 1), ("backup", 0), ("restore", 0)])
def test_allowed_failure_is_marked_as_failed_and_the_next_step_runs(phase, warnings, roles, marks):
    steps = [Step(run=line, name=line, on="manager1", allow_failure=True) for line in ("cat /missing", "true")]
    runner = StepRunner({})
    runner.run(phase, steps, roles)
    assert marks == [StepStatus.FAILED, StepStatus.OK]
    assert ["cat /missing" in remark for remark in runner.remarks] == [True] * warnings


def test_failed_setup_step_does_not_mark_the_lab_as_broken(roles, marks):
    with pytest.raises(UsageProblem), trace.phase("restore"):
        require_steps_succeeded(
            StepRunner({}).run("provision", [Step(run="cat /missing", name="cat /missing", on="manager1")], roles)
        )
    assert marks == [StepStatus.FAILED, StepStatus.FAILED]


def test_method_of_a_python_procedure_is_marked_as_failed_if_it_raises(marks):
    own_class = SimpleNamespace(backup=lambda _cluster: None, restore=lambda _cluster, backup: backup.missing)
    procedure, roles = PythonProcedure("nightly", own_class, StepRunner({})), SimpleNamespace(cluster=None)
    procedure.backup(roles)
    procedure.restore(roles)
    assert marks == [StepStatus.OK, StepStatus.FAILED]
