"""If a simulated machine dies, a scenario reports a broken lab instead of a verdict on its claim.

A scenario is a test that runs on a lab (a cluster of machines). It consists of phases, and gives verdicts on claims:
statements about Docker, such as "D1". A case is a scenario with fixed parameters.
A setup is a function that prepares the simulated lab before a case runs.

These tests kill a machine at a chosen moment. `MachineFailure` lists the ways to die, and `VerdictHooks` calls back
before each verdict and at the start of each phase.
"""

from collections.abc import Mapping, Sequence
from itertools import cycle
from pathlib import Path
from typing import NamedTuple

import pytest

from fakes.clock import FakeClock
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks.claims import CASES as SETUP_PAIR_BY_CLAIM
from fakes.verdict_checks.drills import DRILLS as CASE_BY_NAME
from fakes.verdict_checks.runner import ScenarioCase, ScenarioResult, Setup, no_setup
from fakes.verdict_checks.verdict_hooks import VerdictHooks
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault
from swarmdrill._internal.reports.results.claims import all_claims


class ClaimCheck(NamedTuple):
    """The case that tests a claim, and the setup under which the simulator behaves like real Docker."""

    case: ScenarioCase
    normal_setup: Setup


# Of each claim's pair of setups, only the `usual` one is needed here. `drill` is the name of its case.
CHECK_BY_CLAIM: Mapping[str, ClaimCheck] = {
    claim: ClaimCheck(case=CASE_BY_NAME[pair.drill], normal_setup=pair.usual)
    for claim, pair in SETUP_PAIR_BY_CLAIM.items()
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
        self._lab: tuple[Simulation, Cluster] | None = None

    def set_up(self, simulation: Simulation, cluster: Cluster) -> None:
        """Apply the normal setup, and remember the simulation so that `kill_machine` can kill one of its machines."""
        self._normal_setup(simulation, cluster)
        self._lab = simulation, cluster

    def kill_machine(self) -> None:
        """Kill a machine, unless one has already died."""
        assert self._lab is not None
        simulation, cluster = self._lab
        # `machine.taken` has the faults that the scenario injected. Of those, only a wrong clock does no damage,
        # so a machine is undamaged if its faults are a subset of that one. The last such machine is killed.
        undamaged = [machine.name for machine in reversed(cluster.machines) if machine.taken <= {InjectedFault.CLOCK}]
        if undamaged and not self.victim:
            self.victim = undamaged[0]
            simulation.inject_failure(self.victim, self._failure)


def run_dying_before_verdict(claim: str, failure: MachineFailure, clock: FakeClock, scratch: Path) -> ScenarioResult:
    """Run the claim's scenario on a lab that dies just before the first verdict on that claim."""
    case, normal_setup = CHECK_BY_CLAIM[claim]
    lab = DyingLab(failure, normal_setup)

    def kill_if_about_the_claim(claims_of_verdict: tuple[str, ...], _expectation: str) -> None:
        if claim in claims_of_verdict:
            lab.kill_machine()

    result = case.run(clock, scratch, setup=lab.set_up, hooks=VerdictHooks(before_verdict=kill_if_about_the_claim))
    assert lab.victim, "no verdict names the claim"
    return result


def possible_failures(claim: str) -> tuple[MachineFailure, ...]:
    """Return the ways in which the claim's lab can die. A single machine cannot be cut off from others."""
    case = CHECK_BY_CLAIM[claim].case
    if case.managers + case.workers > 1:
        return tuple(MachineFailure)
    return tuple(failure for failure in MachineFailure if failure is not MachineFailure.CUT_OFF)


def test_every_testable_claim_is_covered() -> None:
    """`out_of_reach` is set for a claim that no scenario can test."""
    assert CHECK_BY_CLAIM.keys() == {id_ for id_, claim in all_claims().items() if not claim.out_of_reach}


def failure_cases() -> list[object]:
    """Return the parameter rows (claim, failures to try).

    Trying every failure on every claim is slow, so only the nightly run does that. The ordinary run tries one failure
    per claim: the first kind on the first claim, the second kind on the second claim, and so on in rotation.
    """
    quick_cases = []
    for number, claim in enumerate(CHECK_BY_CLAIM):
        failures = possible_failures(claim)
        failure = failures[number % len(failures)]
        quick_cases.append((claim, [failure]))
    nightly_cases = [
        pytest.param(claim, possible_failures(claim), marks=pytest.mark.nightly) for claim in CHECK_BY_CLAIM
    ]
    return [*quick_cases, *nightly_cases]


def parameter_id(claim_or_failures: str | Sequence[MachineFailure]) -> str:
    if isinstance(claim_or_failures, str):
        return claim_or_failures
    return " ".join(failure.name for failure in claim_or_failures)


@pytest.mark.parametrize(("claim", "failures"), failure_cases(), ids=parameter_id)
def test_dead_lab_gives_no_verdict(
    claim: str, failures: Sequence[MachineFailure], fake_time: FakeClock, tmp_path: Path
) -> None:
    for failure in failures:
        result = run_dying_before_verdict(claim, failure, fake_time, tmp_path)
        details = f"{failure}: {result}"
        assert result.record.status == "broken", details
        assert result.outcome_of(claim) is None, details  # the run does not count as evidence on the claim
        # The interrupted check records either no verdict, or an unknown one as the last on this claim.
        outcomes = [verdict.outcome for verdict in result.record.verdicts if verdict.claim == claim]
        if outcomes:
            assert outcomes[-1] is Outcome.UNKNOWN, details


def run_dying_at_phase(
    case: ScenarioCase, failure: MachineFailure, fatal_phase: int, clock: FakeClock, scratch: Path
) -> ScenarioResult:
    """Run the case on a lab that suffers `failure` at the start of phase number `fatal_phase`, counted from 1."""
    lab = DyingLab(failure)

    def kill_in_fatal_phase(phase: int) -> None:
        if phase == fatal_phase:
            lab.kill_machine()

    return case.run(clock, scratch, setup=lab.set_up, hooks=VerdictHooks(on_phase_start=kill_in_fatal_phase))


# Each case gets one kind of failure, in rotation.
@pytest.mark.parametrize(("case_name", "failure"), list(zip(CASE_BY_NAME, cycle(MachineFailure), strict=False)))
def test_lab_death_in_any_phase_refutes_nothing(
    case_name: str, failure: MachineFailure, fake_time: FakeClock, tmp_path: Path
) -> None:
    """The scenario ends as broken or passed, but never as failed, which would blame Docker for the lab's death.

    It may pass if the lab dies after the last verdict, or if the scenario itself had stopped the engine that dies.
    """
    case = CASE_BY_NAME[case_name]
    phase_counter = VerdictHooks()
    case.run(fake_time, tmp_path, hooks=phase_counter)  # a run without a failure, only to count the phases
    last_phase = phase_counter.phase_count
    # Kill a machine at the start, after one third, after two thirds, and at the end.
    for phase in {1, last_phase // 3, 2 * last_phase // 3, last_phase}:
        result = run_dying_at_phase(case, failure, phase, fake_time, tmp_path)
        assert result.record.status in ("broken", "passed"), f"{failure}, phase {phase}: {result}"
