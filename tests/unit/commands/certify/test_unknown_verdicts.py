"""The verdict of `certify` is unknown, and says why, if the lab or a Docker bug may have caused the failure."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.commands.certify import run
from swarmdrill._internal.judge.attribution import LabHealth, MachineHealth
from swarmdrill._internal.judge.engine_log import EngineExit, ExitKind
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill._internal.lab.workload.stuck_networks import STALE_INTERFACE_ERROR
from swarmdrill._internal.pipeline.context import Deployment, Journal
from swarmdrill._internal.pipeline.execution.steps import CommandExit, StepRun
from swarmdrill._internal.pipeline.outcome import Costs, DrillOutcome
from swarmdrill._internal.pipeline.request.drill_file import Disaster, Step, Targets

# The machine's clock, which is far behind the host's.
MACHINE_TIME = 1000


@dataclass(frozen=True)
class OneMachine:
    """A fake that serves both as a cluster and as its only machine. `log` is its dockerd log. `watched` has a line
    "TIME EVENT" for each start, stop or crash of its engine. `health` has fields of `MachineHealth`.
    """

    name: str = "manager1"
    log: str = ""
    watched: str = ""
    is_unreachable: bool = False
    outside = None  # a cluster's optional client machine, which is not a swarm node
    health: Mapping[str, Any] = field(default_factory=dict)

    @property
    def machines(self) -> list["OneMachine"]:
        return [self]

    @property
    def shell(self) -> Any:
        # Every command prints `watched`. `run` is called only so that an unreachable machine raises.
        return SimpleNamespace(quietly=lambda line: self.run(line) and self.watched)

    def machine(self, name):
        return self

    def of_machines(self, machines: list["OneMachine"]) -> Any:
        return SimpleNamespace(machines=machines, on_each=self.on_each)

    def on_each(self, action: Any, machines: list["OneMachine"]) -> dict[str, Any]:
        return {each.name: action(each) for each in machines}

    def run(self, line: str, **_: object) -> Any:
        if self.is_unreachable:
            raise LabBroken(message("no route"))
        return SimpleNamespace(stdout=str(MACHINE_TIME), exit_status=0)

    def engine_log(self, since: int) -> str:
        return self.run("cat") and self.log  # `run` raises if the machine is unreachable


def context_of(machine: OneMachine, *causes: Cause, runs: tuple[StepRun, ...] = ()) -> Any:
    """Return a fake drill context with one finding for each cause. `runs` are the executed steps."""
    client = OneMachine("client")
    return SimpleNamespace(
        cluster=machine,
        roles=SimpleNamespace(client=client, all_machines=(machine, client)),
        step_runner=SimpleNamespace(runs=runs, remarks=[]),
        drill=SimpleNamespace(targets=Targets(), strict=False, judge=SimpleNamespace(accept=())),
        request=SimpleNamespace(stacks={}),
        journal=Journal([Reason(each, message("so"), evidence=("seen",)) for each in causes]),
    )


def outcome_of(machine: OneMachine, cause: Cause) -> DrillOutcome:
    """Return the outcome of a drill on `machine` whose only finding has this `cause`."""
    return run._build_outcome(Deployment(context_of(machine, cause)), Disaster.STACK_REMOVED, Costs(), {}, 1)


@pytest.fixture(autouse=True)
def engines(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace `read_health`, which has its own tests."""

    def health(machine, _):
        return LabHealth(
            (MachineHealth(machine.name, unreachable="cannot be reached" * machine.is_unreachable, **machine.health),)
        )

    monkeypatch.setattr("swarmdrill._internal.pipeline.health.read_health", health)


def stuck_network_log(at: int) -> str:
    """Return the engine's log line for a known Docker bug, a leftover network interface, at a Unix time."""
    return f'time="{datetime.fromtimestamp(at, UTC).isoformat()}" level=error msg="{STALE_INTERFACE_ERROR}"'


@pytest.mark.parametrize(
    ("machine", "why"),
    [
        (OneMachine(is_unreachable=True), "cannot be reached"),
        (OneMachine(watched="1.0 up\n9.0 crashed\n"), "went down without a shutdown"),
        (OneMachine(health={"exits": (EngineExit(ExitKind.KILLED),)}), "was killed"),
        (OneMachine(health={"silent": "timed out"}), "does not answer"),
        (OneMachine(log=stuck_network_log(MACHINE_TIME - 5)), "Docker itself failed"),
    ],
)
def test_possible_lab_or_docker_fault_makes_a_bad_verdict_unknown(machine: OneMachine, why: str) -> None:
    outcome = outcome_of(machine, Cause.NOT_SERVING)
    assert (outcome.verdict, why in outcome.unknown_causes[0]) == (DrillVerdict.UNKNOWN, True)
    assert [each.id for each in outcome.reasons] == ["not-serving"]


@pytest.mark.parametrize(
    ("machine", "cause", "verdict"),
    [
        (OneMachine(watched="1.0 up\n5.0 down\n9.0 up\n"), Cause.NOT_SERVING, DrillVerdict.DOES_NOT),
        (OneMachine(log=stuck_network_log(MACHINE_TIME - 300)), Cause.NOT_SERVING, DrillVerdict.DOES_NOT),
        (OneMachine(log=stuck_network_log(MACHINE_TIME - 5)), Cause.NO_LEADER, DrillVerdict.DOES_NOT),
        (OneMachine(is_unreachable=True), Cause.NEW_EMPTY_SWARM, DrillVerdict.DOES_NOT),
        (OneMachine(log=stuck_network_log(MACHINE_TIME - 5)), Cause.HOT_COPY, DrillVerdict.RESTORES),
    ],
    ids=["clean restart", "bug long ago", "bug with other symptoms", "conclusive failure", "only a warning"],
)
def test_verdict_stands_if_neither_lab_nor_docker_explains_it(
    machine: OneMachine, cause: Cause, verdict: DrillVerdict
) -> None:
    assert outcome_of(machine, cause).verdict is verdict


def step_runs(phase: str, *, cut_off: bool = False) -> tuple[StepRun, ...]:
    """Return the record of one step on manager1 in `phase`. With `cut_off`, the step lost its SSH connection."""
    return (StepRun(phase, "manager1", Step(run="./x"), CommandExit(0, NO_MESSAGE, "", cut_off), 0, 1),)


@pytest.mark.parametrize(
    ("runs", "problem", "leader", "in_disaster"),
    [
        (step_runs("prepare"), ConditionNotMet, "", False),
        (step_runs("backup"), ConditionNotMet, "manager1", False),
        (step_runs("backup"), LabBroken, "", False),
        (step_runs("backup"), ConditionNotMet, "", True),
    ],
    ids=["before any backup", "with a leader", "lab failure", "in the disaster"],
)
def test_aborted_drill_is_blamed_on_the_lab(
    monkeypatch: pytest.MonkeyPatch, runs: tuple[StepRun, ...], problem: type[LabBroken], leader: str, in_disaster: bool
) -> None:
    monkeypatch.setattr(run, "current_leader", lambda _: leader)
    context = context_of(OneMachine(), runs=runs)
    run._record_abort(context, problem(message("timed out")), during_disaster=in_disaster)
    assert (context.journal.findings, context.journal.unknown_causes) == (
        [],
        ["the drill could not continue: timed out"],
    )


@pytest.mark.parametrize(("cut_off", "cause"), [(False, Cause.NO_LEADER), (True, Cause.NODES_LOST)])
def test_aborted_drill_is_blamed_on_a_step_that_broke_the_swarm(
    monkeypatch: pytest.MonkeyPatch, cut_off: bool, cause: Cause
) -> None:
    monkeypatch.setattr(run, "current_leader", lambda _: "")
    context = context_of(OneMachine(is_unreachable=cut_off), runs=step_runs("backup", cut_off=cut_off))
    run._record_abort(context, ConditionNotMet(message("timed out")), during_disaster=False)
    # A machine that a step cut off is a finding, and also a reason why the drill could not be completed.
    assert ([each.cause for each in context.journal.findings], bool(context.journal.unknown_causes)) == (
        [cause],
        cut_off,
    )
