"""What the lab or Docker can have done is never held against a procedure: the verdict is unknown, and says why."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import UNSAID, said
from swarmdrill.certify import run as carry_out
from swarmdrill.drill.outcome import Costs
from swarmdrill.drill.request.drill_file import Disaster, Step, Targets
from swarmdrill.drill.stage.steps import LineEnd, StepRun
from swarmdrill.judge.attribution import LabHealth, MachineHealth
from swarmdrill.judge.engine_log import EngineExit, ExitKind
from swarmdrill.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill.workload.stuck_networks import LEFT_OVER

# What time it is on the machine: long before now.
THERE = 1000


@dataclass(frozen=True)
class OneMachine:
    """A cluster that is its only machine."""

    name: str = "manager1"
    log: str = ""
    watched: str = ""
    is_away: bool = False
    outside = None
    found: Mapping[str, Any] = field(default_factory=dict)

    @property
    def machines(self) -> list["OneMachine"]:
        return [self]

    @property
    def shell(self) -> Any:
        return SimpleNamespace(quietly=lambda line: self.run(line) and self.watched)

    def machine(self, name):
        return self

    def of_machines(self, machines: list["OneMachine"]) -> Any:
        return SimpleNamespace(machines=machines, on_each=self.on_each)

    def on_each(self, action: Any, machines: list["OneMachine"]) -> dict[str, Any]:
        return {each.name: action(each) for each in machines}

    def run(self, line: str, **_: object) -> Any:
        if self.is_away:
            raise LabBroken(said("no route"))
        return SimpleNamespace(stdout=str(THERE), exit_status=0)

    def engine_log(self, since: int) -> str:
        return self.run("cat") and self.log


def course(machine: OneMachine, *causes: Cause, runs: tuple[StepRun, ...] = ()) -> Any:
    client = OneMachine("client")
    return SimpleNamespace(
        cast=SimpleNamespace(cluster=machine, everybody=(machine, client)),
        steps=SimpleNamespace(runs=runs, remarks=[]),
        drill=SimpleNamespace(targets=Targets()),
        found=[Reason(each, said("so"), evidence=("seen",)) for each in causes],
        **{
            "client": client,
            "way_back": None,
            "struck": False,
            "backups": [],
            "checkpoints": [],
            "baseline": SimpleNamespace(state=None),
            "order": SimpleNamespace(stacks={}),
            "doubts": [],
            "watched": {},
            "images": {},
        },
    )


@pytest.fixture(autouse=True)
def engines(monkeypatch: pytest.MonkeyPatch) -> None:
    """`read_health` has tests of its own."""

    def health(machine, _):
        return LabHealth(
            (MachineHealth(machine.name, unreachable="cannot be reached" * machine.is_away, **machine.found),)
        )

    monkeypatch.setattr("swarmdrill.drill.health.read_health", health)


def left_over(at: int) -> str:
    return f'time="{datetime.fromtimestamp(at, UTC).isoformat()}" level=error msg="{LEFT_OVER}"'


@pytest.mark.parametrize(
    ("machine", "why"),
    [
        (OneMachine(is_away=True), "cannot be reached"),
        (OneMachine(watched="1.0 up\n9.0 crashed\n"), "went down without a shutdown"),
        (OneMachine(found={"exits": (EngineExit(ExitKind.KILLED),)}), "was killed"),
        (OneMachine(found={"silent": "timed out"}), "does not answer"),
        (OneMachine(log=left_over(THERE - 5)), "Docker itself failed"),
    ],
)
def test_a_doubt_makes_a_bad_verdict_unknown(machine: OneMachine, why: str) -> None:
    found = carry_out._outcome(course(machine, Cause.NOT_SERVING), Disaster.STACK_REMOVED, Costs(), 1)
    assert (found.verdict, why in found.unknown_causes[0]) == (DrillVerdict.UNKNOWN, True)
    assert [each.id for each in found.reasons] == ["not-serving"]


@pytest.mark.parametrize(
    ("machine", "cause", "verdict"),
    [
        (OneMachine(watched="1.0 up\n5.0 down\n9.0 up\n"), Cause.NOT_SERVING, DrillVerdict.DOES_NOT),
        (OneMachine(log=left_over(THERE - 300)), Cause.NOT_SERVING, DrillVerdict.DOES_NOT),
        (OneMachine(log=left_over(THERE - 5)), Cause.NO_LEADER, DrillVerdict.DOES_NOT),
        (OneMachine(is_away=True), Cause.NEW_EMPTY_SWARM, DrillVerdict.DOES_NOT),
        (OneMachine(log=left_over(THERE - 5)), Cause.HOT_COPY, DrillVerdict.RESTORES),
    ],
)
def test_what_they_cannot_have_done_stands(machine: OneMachine, cause: Cause, verdict: DrillVerdict) -> None:
    assert carry_out._outcome(course(machine, cause), Disaster.STACK_REMOVED, Costs(), 1).verdict is verdict


def ran(phase: str, *, cut_off: bool = False) -> tuple[StepRun, ...]:
    return (StepRun(phase, "manager1", Step(run="./x"), LineEnd(0, UNSAID, "", cut_off), 0, 1),)


@pytest.mark.parametrize(
    ("runs", "problem", "leader", "struck"),
    [
        (ran("prepare"), ConditionNotMet, "", False),
        (ran("backup"), ConditionNotMet, "manager1", False),
        (ran("backup"), LabBroken, "", False),
        (ran("backup"), ConditionNotMet, "", True),
    ],
    ids=["before any backup", "somebody leads", "the lab says so", "in the disaster"],
)
def test_a_drill_that_cannot_go_on_is_the_lab_s(
    monkeypatch: pytest.MonkeyPatch, runs: tuple[StepRun, ...], problem: type[LabBroken], leader: str, struck: bool
) -> None:
    monkeypatch.setattr(carry_out, "leader_of", lambda _: leader)
    drilled = course(OneMachine(), runs=runs)
    drilled.struck = struck
    carry_out._record_abort(drilled, problem(said("it does not go on")))
    assert (drilled.found, drilled.doubts) == ([], ["the drill could not continue: it does not go on"])


@pytest.mark.parametrize(("cut_off", "cause"), [(False, Cause.NO_LEADER), (True, Cause.NODES_LOST)])
def test_unless_a_step_has_left_it_so(monkeypatch: pytest.MonkeyPatch, cut_off: bool, cause: Cause) -> None:
    monkeypatch.setattr(carry_out, "leader_of", lambda _: "")
    drilled = course(OneMachine(is_away=cut_off), runs=ran("backup", cut_off=cut_off))
    carry_out._record_abort(drilled, ConditionNotMet(said("it does not go on")))
    assert ([each.cause for each in drilled.found], bool(drilled.doubts)) == ([cause], cut_off)
