"""If a simulated machine dies, a scenario reports a broken lab instead of a verdict on its claim.

`MachineFailure` lists the ways to die. `VerdictHooks` calls back before each verdict and at the start of each phase.
`says` returns a claim's reported outcome, or None if the run does not count as evidence.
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

# Each claim's drill and its usual simulation.
CLAIMS: Mapping[str, tuple[ScenarioCase, Setup]] = {
    claim: (DRILLS[case.drill], case.usual) for claim, case in CASES.items()
}


class DyingLab:
    """Kills one machine of a simulation, once, when `die` is called.

    It picks a machine that still has its engine and disk, because damage done by the scenario is not a lab failure.
    `victim` is that machine's name, or empty until then.
    """

    def __init__(self, way: MachineFailure, usual: Setup = no_setup) -> None:
        self.victim = ""
        self._way, self._usual = way, usual
        self._running: tuple[Simulation, Cluster] | None = None

    def begin(self, world: Simulation, cluster: Cluster) -> None:
        """Apply the `usual` setup, and remember the simulation so that `die` can kill one of its machines."""
        self._usual(world, cluster)
        self._running = world, cluster

    def die(self) -> None:
        """Kill a machine, unless one has already died."""
        assert self._running is not None
        world, cluster = self._running
        # `taken` has the faults that the scenario has injected. A wrong clock does no damage.
        alive = [machine.name for machine in reversed(cluster.machines) if machine.taken <= {InjectedFault.CLOCK}]
        if alive and not self.victim:
            self.victim = alive[0]
            world.die(self.victim, self._way)


def run_dying_before_verdict(claim: str, way: MachineFailure, time: FakeClock, scratch: Path) -> ScenarioResult:
    """Run the claim's scenario on a lab that dies just before the first verdict on that claim."""
    drill, usual = CLAIMS[claim]
    dying = DyingLab(way, usual)
    watch = VerdictHooks(before=lambda claims, _: dying.die() if claim in claims else None)
    drilled = drill.run(time, scratch, before=dying.begin, watch=watch)
    assert dying.victim, "no verdict names the claim"
    return drilled


def possible_deaths(claim: str) -> tuple[MachineFailure, ...]:
    """Return the ways in which the claim's lab can die. A single machine cannot be cut off from others."""
    drill, _ = CLAIMS[claim]
    return tuple(
        way for way in MachineFailure if way is not MachineFailure.CUT_OFF or drill.managers + drill.workers > 1
    )


def test_every_testable_claim_is_covered() -> None:
    assert CLAIMS.keys() == {id_ for id_, claim in all_claims().items() if not claim.out_of_reach}


@pytest.mark.parametrize(
    ("claim", "deaths"),
    [
        *(
            (claim, [possible_deaths(claim)[number % len(possible_deaths(claim))]])
            for number, claim in enumerate(CLAIMS)
        ),
        *(pytest.param(claim, possible_deaths(claim), marks=pytest.mark.nightly) for claim in CLAIMS),
    ],
    ids=lambda value: value if isinstance(value, str) else " ".join(way.name for way in value),
)
def test_dead_lab_gives_no_verdict(
    claim: str, deaths: Sequence[MachineFailure], fake_time: FakeClock, tmp_path: Path
) -> None:
    """By default each claim is tested with one kind of death. The nightly run tests all kinds."""
    failures = []
    for way in deaths:
        drilled = run_dying_before_verdict(claim, way, fake_time, tmp_path)
        last_verdict = [verdict for verdict in drilled.record.verdicts if verdict.claim == claim][-1:]
        is_unknown_or_absent = all(verdict.outcome is Outcome.UNKNOWN for verdict in last_verdict)
        if drilled.record.status != "broken" or drilled.says(claim) is not None or not is_unknown_or_absent:
            failures.append(f"{way}: {drilled}")
    assert failures == []


def run_dying_at_phase(
    drill: ScenarioCase, way: MachineFailure, number: int, time: FakeClock, scratch: Path
) -> ScenarioResult:
    """Run the scenario case `drill` on a lab that suffers the failure `way` at the start of phase `number`."""
    dying = DyingLab(way)
    watch = VerdictHooks(begins=lambda phase: dying.die() if phase == number else None)
    return drill.run(time, scratch, before=dying.begin, watch=watch)


# The kinds of death rotate over the scenarios, and each strikes at four points of its scenario.
@pytest.mark.parametrize(("drill", "way"), list(zip(DRILLS, cycle(MachineFailure), strict=False)))
def test_lab_death_in_any_phase_refutes_nothing(
    drill: str, way: MachineFailure, fake_time: FakeClock, tmp_path: Path
) -> None:
    """The scenario ends as broken, or passes. It may pass if the lab dies after the last verdict, or if the scenario
    itself had already stopped the engine that dies.
    """
    watch = VerdictHooks()
    DRILLS[drill].run(fake_time, tmp_path, watch=watch)
    for number in {1, watch.phases // 3, 2 * watch.phases // 3, watch.phases}:
        drilled = run_dying_at_phase(DRILLS[drill], way, number, fake_time, tmp_path)
        assert drilled.record.status in ("broken", "passed"), f"{way}, phase {number}: {drilled}"
