"""If a simulated machine dies, a scenario reports a broken lab instead of a verdict on its claim.

`MachineFailure` lists the ways to die. `VerdictHooks` calls back before each verdict and at the start of each phase.
`outcome_of` returns a claim's reported outcome, or None if the run does not count as evidence.
"""

from collections.abc import Mapping, Sequence
from itertools import cycle
from pathlib import Path

import pytest

from fakes.clock import FakeClock
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks.claims import CASES
from fakes.verdict_checks.drills import DRILLS
from fakes.verdict_checks.runner import ScenarioCase, ScenarioResult, Setup, no_setup
from fakes.verdict_checks.verdict_hooks import VerdictHooks
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault
from swarmdrill._internal.reports.results.claims import all_claims

# For each claim (statement about Docker), the scenario case that tests it and the setup that imitates real Docker.
CLAIMS: Mapping[str, tuple[ScenarioCase, Setup]] = {
    claim: (DRILLS[case.drill], case.usual) for claim, case in CASES.items()
}


class DyingLab:
    """Kills one machine of a simulation, once, when `kill_machine` is called.

    It picks a machine that still has its engine and disk, because damage done by the scenario is not a lab failure.
    `victim` is that machine's name, or empty until then.
    """

    def __init__(self, failure: MachineFailure, normal_setup: Setup = no_setup) -> None:
        self.victim = ""
        self._failure = failure
        self._normal_setup = normal_setup
        self._running: tuple[Simulation, Cluster] | None = None

    def set_up(self, world: Simulation, cluster: Cluster) -> None:
        """Apply the normal setup, and remember the simulation so that `kill_machine` can kill one of its machines."""
        self._normal_setup(world, cluster)
        self._running = world, cluster

    def kill_machine(self) -> None:
        """Kill a machine, unless one has already died."""
        assert self._running is not None
        world, cluster = self._running
        # `machine.taken` has the faults that the scenario injected. Of those, only a wrong clock does no damage.
        undamaged = [machine.name for machine in reversed(cluster.machines) if machine.taken <= {InjectedFault.CLOCK}]
        if undamaged and not self.victim:
            self.victim = undamaged[0]
            world.inject_failure(self.victim, self._failure)


def run_dying_before_verdict(claim: str, failure: MachineFailure, time: FakeClock, scratch: Path) -> ScenarioResult:
    """Run the claim's scenario on a lab that dies just before the first verdict on that claim."""
    drill, normal_setup = CLAIMS[claim]
    lab = DyingLab(failure, normal_setup)
    hooks = VerdictHooks(before_verdict=lambda claims, _: lab.kill_machine() if claim in claims else None)
    result = drill.run(time, scratch, setup=lab.set_up, hooks=hooks)
    assert lab.victim, "no verdict names the claim"
    return result


def possible_failures(claim: str) -> tuple[MachineFailure, ...]:
    """Return the ways in which the claim's lab can die. A single machine cannot be cut off from others."""
    drill, _ = CLAIMS[claim]
    return tuple(
        failure
        for failure in MachineFailure
        if failure is not MachineFailure.CUT_OFF or drill.managers + drill.workers > 1
    )


def test_every_testable_claim_is_covered() -> None:
    """`out_of_reach` is set for a claim that no scenario can test."""
    assert CLAIMS.keys() == {id_ for id_, claim in all_claims().items() if not claim.out_of_reach}


def failure_cases() -> list[object]:
    """Return each claim with one kind of failure, in rotation, and then with all kinds for the nightly run."""
    quick_cases = []
    for number, claim in enumerate(CLAIMS):
        failures = possible_failures(claim)
        quick_cases.append((claim, [failures[number % len(failures)]]))
    nightly_cases = [pytest.param(claim, possible_failures(claim), marks=pytest.mark.nightly) for claim in CLAIMS]
    return [*quick_cases, *nightly_cases]


@pytest.mark.parametrize(
    ("claim", "failures"),
    failure_cases(),
    ids=lambda value: value if isinstance(value, str) else " ".join(failure.name for failure in value),
)
def test_dead_lab_gives_no_verdict(
    claim: str, failures: Sequence[MachineFailure], fake_time: FakeClock, tmp_path: Path
) -> None:
    for failure in failures:
        result = run_dying_before_verdict(claim, failure, fake_time, tmp_path)
        details = f"{failure}: {result}"
        assert result.record.status == "broken", details
        assert result.outcome_of(claim) is None, details
        outcomes = [verdict.outcome for verdict in result.record.verdicts if verdict.claim == claim]
        assert not outcomes or outcomes[-1] is Outcome.UNKNOWN, details


def run_dying_at_phase(
    drill: ScenarioCase, failure: MachineFailure, number: int, time: FakeClock, scratch: Path
) -> ScenarioResult:
    """Run the scenario case `drill` on a lab that suffers `failure` at the start of phase `number`."""
    lab = DyingLab(failure)
    hooks = VerdictHooks(on_phase_start=lambda phase: lab.kill_machine() if phase == number else None)
    return drill.run(time, scratch, setup=lab.set_up, hooks=hooks)


# The kinds of death rotate over the scenarios, and each strikes at four points of its scenario.
@pytest.mark.parametrize(("drill", "failure"), list(zip(DRILLS, cycle(MachineFailure), strict=False)))
def test_lab_death_in_any_phase_refutes_nothing(
    drill: str, failure: MachineFailure, fake_time: FakeClock, tmp_path: Path
) -> None:
    """The scenario ends as broken, or passes. It may pass if the lab dies after the last verdict, or if the scenario
    itself had already stopped the engine that dies.
    """
    # A first, healthy run counts the scenario's phases.
    hooks = VerdictHooks()
    DRILLS[drill].run(fake_time, tmp_path, hooks=hooks)
    for number in {1, hooks.phase_count // 3, 2 * hooks.phase_count // 3, hooks.phase_count}:
        result = run_dying_at_phase(DRILLS[drill], failure, number, fake_time, tmp_path)
        assert result.record.status in ("broken", "passed"), f"{failure}, phase {number}: {result}"
