"""The verdict of `certify` is unknown, and says why, if the lab or a Docker bug may have caused the failure.

A finding (`Reason`) is something wrong with the swarm, and its `Cause` is its type. The `unknown_causes` explain why
the findings cannot be blamed on the user's backup procedure.

The first tests judge a finished drill (`build_outcome`). The rest judge one that an error ended early (`abort_drill`).
On a healthy lab, the finding NOT_SERVING (the services do not answer) means "does not restore".
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.commands.certify import conclusion, run
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.judge.attribution import LabHealth, MachineHealth
from swarmdrill._internal.judge.data_model import DataBaseline
from swarmdrill._internal.judge.engine_log import EngineExit, ExitKind
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill._internal.judge.recording import StageFinding
from swarmdrill._internal.lab.workload.stuck_networks import STALE_INTERFACE_ERROR
from swarmdrill._internal.pipeline.context import Deployment, Journal
from swarmdrill._internal.pipeline.outcome import Costs, DrillOutcome
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Data, Disaster, LabSection, Step, Targets

# The machine's clock, which is far behind the host's. A log line's age must be measured by this clock.
MACHINE_TIME = 1000
DOES_NOT_RESTORE = DrillVerdict.DOES_NOT


@dataclass(frozen=True)
class OneMachine:
    """A fake that serves both as a cluster and as its only machine.

    The machine's methods raise LabBroken if it is unreachable.
    """

    name: str = "manager1"
    log: str = ""  # of dockerd
    engine_events: str = ""  # a line "TIME EVENT" for each start, stop or crash of the engine
    is_unreachable: bool = False
    client_machine = None  # a cluster's optional client machine, which is not a swarm node
    lab = None
    health: Mapping[str, Any] = field(default_factory=dict)  # fields of `MachineHealth`

    # The cluster's interface.

    @property
    def machines(self) -> list[OneMachine]:
        return [self]

    managers = machines

    def machine(self, name):
        return self

    def of_machines(self, machines: list[OneMachine]) -> Any:
        return SimpleNamespace(machines=machines, on_each=self.on_each, views=dict)

    def on_each(self, action: Any, machines: list[OneMachine]) -> dict[str, Any]:
        return {each.name: action(each) for each in machines}

    # The machine's interface.

    @property
    def shell(self) -> Any:
        def print_engine_events(_line: str) -> str:
            self._require_reachable()
            return self.engine_events

        return SimpleNamespace(quietly=print_engine_events)  # `quietly` runs a command and returns its output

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
    findings = [Reason(cause, message("so"), evidence=("seen",)) for cause in causes]  # the texts do not matter
    drill = SimpleNamespace(
        targets=Targets(),
        strict=False,
        lab=LabSection(),
        deploy=[],
        judge=SimpleNamespace(accept=(), ids="same"),
        data=Data(),
        carry=(),
        keep=(),
        probes=(),
        all_stacks=(),
        stack_names=(),
    )
    loaded: Any = SimpleNamespace(spec=drill, resolve_path=str, carried={})
    return SimpleNamespace(
        cluster=machine,
        roles=SimpleNamespace(client=client, all_machines=(machine, client)),
        step_runner=SimpleNamespace(runs=runs, remarks=[], deploy_errors=()),
        spec=drill,
        request=SimpleNamespace(stacks={}, drill=loaded),
        traffic=SimpleNamespace(assumptions=[]),
        declared=DeclaredData(loaded, {}),
        data_tracker=SimpleNamespace(lost_shares=[], lost_backups={}, baseline=DataBaseline()),
        substitutions=(),
        journal=Journal([*map(StageFinding.from_reason, findings)]),
        list_recorded_steps=tuple,
    )


def build_outcome(machine: OneMachine, cause: Cause) -> DrillOutcome:
    """Return the outcome of a drill on `machine` whose only finding has this `cause`."""
    deployment = Deployment(make_context(machine, cause))
    return conclusion.build_outcome(deployment, Disaster.STACK_REMOVED, Costs(), engine_activity={}, seconds=1)


@pytest.fixture(autouse=True)
def fake_health(monkeypatch: pytest.MonkeyPatch) -> None:
    """Report a `OneMachine`'s health from its fields. The real `read_health` has its own tests."""

    def health(machine, _):
        unreachable = "cannot be reached" if machine.is_unreachable else ""
        return LabHealth((MachineHealth(machine.name, unreachable=unreachable, **machine.health),))

    monkeypatch.setattr("swarmdrill._internal.execution.health.read_health", health)
    monkeypatch.setattr(network, "read_blocked", lambda _: [])


def test_refusal_names_the_blocked_connections_that_may_explain_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "describe_blocked_connections", lambda *_: ["blocked: vault:22 (tcp) from manager1"])
    context = make_context(OneMachine())
    problem = UsageProblem(message("prepare.0 failed"))
    outcome = conclusion.build_refusal(problem, context.request, Disaster.STACK_REMOVED, context.cluster)
    assert outcome.bad_request == "prepare.0 failed\nblocked: vault:22 (tcp) from manager1"
    assert (outcome.verdict, outcome.has_unmet_need) == (DrillVerdict.UNKNOWN, False)


def stuck_network_log(*, seconds_ago: int) -> str:
    """Return the engine's log line for a known Docker bug, a leftover network interface."""
    logged_at = datetime.fromtimestamp(MACHINE_TIME - seconds_ago, UTC)
    return f'time="{logged_at.isoformat()}" level=error msg="{STALE_INTERFACE_ERROR}"'


@pytest.mark.parametrize(
    ("machine", "expected_explanation"),
    [
        (OneMachine(is_unreachable=True), "cannot be reached"),
        (OneMachine(engine_events="1.0 up\n9.0 crashed\n"), "went down without a shutdown"),
        (OneMachine(health={"exits": (EngineExit(ExitKind.KILLED),)}), "was killed"),
        (OneMachine(health={"silent": "timed out"}), "does not answer"),
        (OneMachine(log=stuck_network_log(seconds_ago=5)), "Docker itself failed"),
    ],
    ids=["unreachable machine", "crashed engine", "killed engine", "silent engine", "recent Docker bug"],
)
def test_possible_lab_or_docker_fault_makes_a_bad_verdict_unknown(
    machine: OneMachine, expected_explanation: str
) -> None:
    outcome = build_outcome(machine, Cause.NOT_SERVING)
    assert outcome.verdict == DrillVerdict.UNKNOWN
    assert expected_explanation in outcome.unknown_causes[0]
    assert [each.id for each in outcome.reasons] == ["not-serving"]  # the finding is still reported


@pytest.mark.parametrize(
    ("machine", "cause", "verdict"),
    [
        # The engine was shut down properly, so it did not crash.
        pytest.param(
            OneMachine(engine_events="1.0 up\n5.0 down\n9.0 up\n"),
            Cause.NOT_SERVING,
            DOES_NOT_RESTORE,
            id="clean restart",
        ),
        # The Docker bug was logged too long ago to be the cause.
        pytest.param(
            OneMachine(log=stuck_network_log(seconds_ago=300)), Cause.NOT_SERVING, DOES_NOT_RESTORE, id="bug long ago"
        ),
        # A leftover network interface cannot explain a missing leader.
        pytest.param(
            OneMachine(log=stuck_network_log(seconds_ago=5)),
            Cause.NO_LEADER,
            DOES_NOT_RESTORE,
            id="bug with other symptoms",
        ),
        # A new, empty swarm proves that the restore failed, whatever is wrong with the lab.
        pytest.param(OneMachine(is_unreachable=True), Cause.NEW_EMPTY_SWARM, DOES_NOT_RESTORE, id="conclusive failure"),
    ],
)
def test_verdict_stands_if_neither_lab_nor_docker_explains_it(
    machine: OneMachine, cause: Cause, verdict: DrillVerdict
) -> None:
    assert build_outcome(machine, cause).verdict is verdict


def make_step_runs(phase: str, *, disconnects_machine: bool = False) -> tuple[StepRun, ...]:
    """Return the record of one step on manager1 in `phase`. With `disconnects_machine`, it lost its SSH connection."""
    result = CommandExit(exit_code=0, interruption=NO_MESSAGE, output_tail="", connection_lost=disconnects_machine)
    return (StepRun(phase, "manager1", Step(run="./x"), result, started_at=0, ended_at=1),)


def abort_drill(
    monkeypatch: pytest.MonkeyPatch,
    *,
    step_phase: str = "backup",
    leader: str = "",
    error_class: type[ConditionNotMet | LabBroken] = ConditionNotMet,
    during_disaster: bool = False,
    disconnects_machine: bool = False,
) -> Journal:
    """Abort a drill with the error "timed out", and return its journal.

    The defaults meet the four conditions under which the procedure is blamed for a missing leader:

    - `step_phase`: one of its steps has run, other than a preparation step.
    - `leader`: the swarm has none.
    - `error_class`: the error is not a lab failure.
    - `during_disaster`: the drill is not in the middle of causing its disaster.

    With `disconnects_machine`, the step has also made its machine unreachable.
    """
    monkeypatch.setattr(run, "current_leader", lambda _: leader)
    step_runs = make_step_runs(step_phase, disconnects_machine=disconnects_machine)
    context = make_context(OneMachine(is_unreachable=disconnects_machine), runs=step_runs)
    run._record_abort(context, error_class(message("timed out")), during_disaster=during_disaster)
    return context.journal


def test_aborted_drill_is_blamed_on_a_step_that_left_no_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    journal = abort_drill(monkeypatch)
    assert [each.cause for each in journal.findings] == [Cause.NO_LEADER]
    assert not journal.unknown_causes


@pytest.mark.parametrize(
    "difference",
    [
        pytest.param({"step_phase": "prepare"}, id="before any backup"),
        pytest.param({"leader": "manager1"}, id="with a leader"),
        pytest.param({"error_class": LabBroken}, id="lab failure"),
        pytest.param({"during_disaster": True}, id="in the disaster"),
    ],
)
def test_aborted_drill_is_blamed_on_the_lab(monkeypatch: pytest.MonkeyPatch, difference: dict[str, Any]) -> None:
    """Each case differs from the test above in one of the four conditions for blaming the procedure."""
    journal = abort_drill(monkeypatch, **difference)
    assert journal.findings == []
    assert journal.unknown_causes == ["the drill could not continue: timed out"]


def test_aborted_drill_is_blamed_on_a_step_that_cut_off_its_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    journal = abort_drill(monkeypatch, disconnects_machine=True)
    assert [each.cause for each in journal.findings] == [Cause.NODES_LOST]
    assert journal.unknown_causes, "without the machine, the drill could not be completed either"
