"""The verdict of `certify` is unknown, and says why, if the lab or a Docker bug may have caused the failure.

A finding (`Reason`) is something wrong with the swarm, and its `Cause` is its type. The `unknown_causes` explain why
the findings cannot be blamed on the user's backup procedure.
"""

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

# The machine's clock, which is far behind the host's. A log line's age must be measured by this clock.
MACHINE_TIME = 1000


@dataclass(frozen=True)
class OneMachine:
    """A fake that serves both as a cluster and as its only machine."""

    name: str = "manager1"
    log: str = ""  # of dockerd
    engine_events: str = ""  # a line "TIME EVENT" for each start, stop or crash of the engine
    is_unreachable: bool = False
    client_machine = None  # a cluster's optional client machine, which is not a swarm node
    health: Mapping[str, Any] = field(default_factory=dict)  # fields of `MachineHealth`

    @property
    def machines(self) -> list["OneMachine"]:
        return [self]

    @property
    def shell(self) -> Any:
        def print_engine_events(_line: str) -> str:
            self._require_reachable()
            return self.engine_events

        return SimpleNamespace(quietly=print_engine_events)

    def machine(self, name):
        return self

    def of_machines(self, machines: list["OneMachine"]) -> Any:
        return SimpleNamespace(machines=machines, on_each=self.on_each)

    def on_each(self, action: Any, machines: list["OneMachine"]) -> dict[str, Any]:
        return {each.name: action(each) for each in machines}

    def run(self, line: str, **_: object) -> Any:
        """Answer every command with the machine's time."""
        self._require_reachable()
        return SimpleNamespace(stdout=str(MACHINE_TIME), exit_status=0)

    def engine_log(self, since: int) -> str:
        self._require_reachable()
        return self.log

    def _require_reachable(self) -> None:
        if self.is_unreachable:
            raise LabBroken(message("no route"))


def make_context(machine: OneMachine, *causes: Cause, runs: tuple[StepRun, ...] = ()) -> Any:
    """Return a fake drill context with one finding for each cause. `runs` are the procedure's executed steps."""
    client = OneMachine("client")
    return SimpleNamespace(
        cluster=machine,
        roles=SimpleNamespace(client=client, all_machines=(machine, client)),
        step_runner=SimpleNamespace(runs=runs, remarks=[]),
        drill=SimpleNamespace(targets=Targets(), strict=False, judge=SimpleNamespace(accept=())),
        request=SimpleNamespace(stacks={}),
        journal=Journal([Reason(each, message("so"), evidence=("seen",)) for each in causes]),
    )


def build_outcome(machine: OneMachine, cause: Cause) -> DrillOutcome:
    """Return the outcome of a drill on `machine` whose only finding has this `cause`."""
    deployment = Deployment(make_context(machine, cause))
    return run._build_outcome(deployment, Disaster.STACK_REMOVED, Costs(), engine_activity={}, seconds=1)


@pytest.fixture(autouse=True)
def fake_health(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace `read_health`, which has its own tests."""

    def health(machine, _):
        unreachable = "cannot be reached" if machine.is_unreachable else ""
        return LabHealth((MachineHealth(machine.name, unreachable=unreachable, **machine.health),))

    monkeypatch.setattr("swarmdrill._internal.pipeline.health.read_health", health)


def stuck_network_log(at: int) -> str:
    """Return the engine's log line for a known Docker bug, a leftover network interface, at a Unix time."""
    return f'time="{datetime.fromtimestamp(at, UTC).isoformat()}" level=error msg="{STALE_INTERFACE_ERROR}"'


@pytest.mark.parametrize(
    ("machine", "why"),
    [
        (OneMachine(is_unreachable=True), "cannot be reached"),
        (OneMachine(engine_events="1.0 up\n9.0 crashed\n"), "went down without a shutdown"),
        (OneMachine(health={"exits": (EngineExit(ExitKind.KILLED),)}), "was killed"),
        (OneMachine(health={"silent": "timed out"}), "does not answer"),
        (OneMachine(log=stuck_network_log(MACHINE_TIME - 5)), "Docker itself failed"),
    ],
    ids=["unreachable machine", "crashed engine", "killed engine", "silent engine", "recent Docker bug"],
)
def test_possible_lab_or_docker_fault_makes_a_bad_verdict_unknown(machine: OneMachine, why: str) -> None:
    outcome = build_outcome(machine, Cause.NOT_SERVING)
    assert outcome.verdict == DrillVerdict.UNKNOWN
    assert why in outcome.unknown_causes[0]
    assert [each.id for each in outcome.reasons] == ["not-serving"]


@pytest.mark.parametrize(
    ("machine", "cause", "verdict"),
    [
        (OneMachine(engine_events="1.0 up\n5.0 down\n9.0 up\n"), Cause.NOT_SERVING, DrillVerdict.DOES_NOT),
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
    """`DOES_NOT` is the verdict 'does not restore'. The cases, in order:

    1. The engine was shut down properly, so it did not crash.
    2. The Docker bug was logged too long ago to be the cause.
    3. A leftover network interface cannot explain a missing leader.
    4. A new, empty swarm proves that the restore failed, whatever is wrong with the lab.
    5. A hot copy (taken while Docker ran) is only a warning, so there is no failure to explain.
    """
    assert build_outcome(machine, cause).verdict is verdict


def make_step_runs(phase: str, *, cut_off: bool = False) -> tuple[StepRun, ...]:
    """Return the record of one step on manager1 in `phase`. With `cut_off`, the step lost its SSH connection."""
    result = CommandExit(exit_code=0, interruption=NO_MESSAGE, output_tail="", connection_lost=cut_off)
    return (StepRun(phase, "manager1", Step(run="./x"), result, started_at=0, ended_at=1),)


@pytest.mark.parametrize(
    ("runs", "problem", "leader", "in_disaster"),
    [
        pytest.param(make_step_runs("prepare"), ConditionNotMet, "", False, id="before any backup"),
        pytest.param(make_step_runs("backup"), ConditionNotMet, "manager1", False, id="with a leader"),
        pytest.param(make_step_runs("backup"), LabBroken, "", False, id="lab failure"),
        pytest.param(make_step_runs("backup"), ConditionNotMet, "", True, id="in the disaster"),
    ],
)
def test_aborted_drill_is_blamed_on_the_lab(
    monkeypatch: pytest.MonkeyPatch, runs: tuple[StepRun, ...], problem: type[LabBroken], leader: str, in_disaster: bool
) -> None:
    """The procedure is blamed for a missing leader only if four conditions hold. Each case breaks one of them:

    1. One of its steps has run, other than preparation.
    2. There is no leader.
    3. The error is a timeout (`ConditionNotMet`), not a lab failure.
    4. The drill was not in the middle of causing its disaster.
    """
    monkeypatch.setattr(run, "current_leader", lambda _: leader)
    context = make_context(OneMachine(), runs=runs)
    run._record_abort(context, problem(message("timed out")), during_disaster=in_disaster)
    assert context.journal.findings == []
    assert context.journal.unknown_causes == ["the drill could not continue: timed out"]


@pytest.mark.parametrize(
    ("cut_off", "cause"),
    [(False, Cause.NO_LEADER), (True, Cause.NODES_LOST)],
    ids=["no leader is left", "the machine is cut off"],
)
def test_aborted_drill_is_blamed_on_a_step_that_broke_the_swarm(
    monkeypatch: pytest.MonkeyPatch, cut_off: bool, cause: Cause
) -> None:
    monkeypatch.setattr(run, "current_leader", lambda _: "")
    context = make_context(OneMachine(is_unreachable=cut_off), runs=make_step_runs("backup", cut_off=cut_off))
    run._record_abort(context, ConditionNotMet(message("timed out")), during_disaster=False)
    assert [each.cause for each in context.journal.findings] == [cause]
    # A machine that a step cut off is also a reason why the drill could not be completed.
    assert bool(context.journal.unknown_causes) == cut_off
