"""Mutation-test the scenarios on simulated swarms. Each verdict (the result of one check in a scenario) is negated in
turn, and the reported result must then change in at least one simulation. Most tested claims about Docker have two
simulations: the usual one, and one that gives the opposite verdict. A case is a scenario with fixed parameters. An
unpaired case has only the usual simulation.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.clock import FakeClock
from fakes.verdict_checks.claims import CASES
from fakes.verdict_checks.drills import DRILLS
from fakes.verdict_checks.extra_setups import EXTRA_SETUPS, SetupAtVerdict
from fakes.verdict_checks.runner import ScenarioResult, Setup, load_scenario_module, no_setup
from fakes.verdict_checks.unpaired import LEFT_OUT, UNPAIRED
from fakes.verdict_checks.verdict_hooks import VerdictHooks
from swarmdrill._internal.base.events import Outcome

# A verdict's module and line, and the number of earlier verdicts on that line.
Place = tuple[tuple[str, int], int]
# All cases by name: the paired ones (`DRILLS`) and the unpaired ones.
NEGATED = {**DRILLS, **UNPAIRED}
# Three hot copies that agree cannot refute a warning, so this verdict holds or is unknown. Another one can refute A11.
ONLY_SUPPORTS = "test_hot_copy: A11: the survival of more than one change depends on which manager is elected"


def scenario_names() -> list[str]:
    """Return the names of all scenario functions."""
    top = ROOT / "scenarios"
    modules = [load_scenario_module(str(file.relative_to(top).with_suffix(""))) for file in top.rglob("test_*.py")]
    return sorted(name for module in modules for name in vars(module) if name.startswith("test_"))


class Tally:
    """The numbers of negated verdicts and of detected negations."""

    negated = caught = 0


@pytest.fixture(scope="module")
def tally(request: pytest.FixtureRequest) -> Iterator[Tally]:
    counted = Tally()
    yield counted
    capture = request.config.pluginmanager.getplugin("capturemanager")
    assert capture is not None
    with capture.global_and_fixture_disabled():
        print(
            f"\n{counted.caught} of {counted.negated} verdicts were caught when they said the opposite; "
            f"{len(LEFT_OUT)} of {len(scenario_names())} scenarios are left out (verdict_checks/unpaired.py says why)"
        )


def simulations_for(case_name: str) -> list[tuple[str, Setup]]:
    """Return the simulations to try, as (case name, setup) pairs. This case's usual simulations come first, then its
    opposite ones, then those of the scenario's other cases.
    """
    if case_name in UNPAIRED:
        return [(case_name, no_setup)]
    cases = CASES.values()

    def own(case_name: str) -> list[tuple[str, Setup]]:
        usual = [case.usual for case in cases if case.drill == case_name]
        others = (case.other for case in cases if (case.other_drill or case.drill) == case_name)
        return [(case_name, world) for world in (*dict.fromkeys(usual), *others)]

    sibling_cases = [
        name for name, each in DRILLS.items() if name != case_name and each.scenario is DRILLS[case_name].scenario
    ]
    return [*own(case_name), *(trial for name in sibling_cases for trial in own(name))]


def verdict_numbers(hooks: VerdictHooks) -> dict[Place, int]:
    """Return each verdict's sequence number, keyed by its source line and its occurrence on that line."""
    lines = hooks.given_at
    return {(line, lines[:number].count(line)): number + 1 for number, line in enumerate(lines)}


def status_and_outcomes(result: ScenarioResult) -> tuple[str, dict[str, Outcome | None]]:
    """Return the scenario's status and its outcome for each claim, as a report shows them."""
    return result.record.status, {claim: result.says(claim) for claim in result.record.claims}


def test_every_scenario_is_mutation_tested_or_excluded_with_a_reason() -> None:
    assert sorted([*{each.name for each in NEGATED.values()}, *LEFT_OUT]) == scenario_names()
    assert all(LEFT_OUT.values())
    assert DRILLS.keys().isdisjoint(UNPAIRED)


@pytest.mark.parametrize("case_name", UNPAIRED)
def test_unpaired_scenario_passes(case_name: str, fake_time: FakeClock, tmp_path: Path) -> None:
    """An unpaired scenario has no opposite simulation. If it failed, its later verdicts would not be counted."""
    result = UNPAIRED[case_name].run(fake_time, tmp_path)
    assert result.record.status == "passed", str(result)


@pytest.mark.parametrize("case_name", NEGATED)
def test_negating_any_verdict_changes_the_reported_result(
    case_name: str, fake_time: FakeClock, tmp_path: Path, tally: Tally
) -> None:
    """The first simulation decides which verdicts to negate. A verdict stays in `missed` until negating it changes the
    result in some simulation.
    """
    missed: set[Place] | None = None
    for case, world in simulations_for(case_name):
        original = NEGATED[case].run(fake_time, tmp_path, before=world, watch=(seen := VerdictHooks()))
        numbers = verdict_numbers(seen)
        if missed is None:
            missed = set(numbers)
            tally.negated += len(missed)
        for place in sorted(missed & numbers.keys()):
            hooks = VerdictHooks(negated=numbers[place])
            negated = NEGATED[case].run(fake_time, tmp_path, before=world, watch=hooks)
            # The run must have reached the negated verdict: `given` counts the verdicts so far.
            if hooks.given >= hooks.negated and status_and_outcomes(negated) != status_and_outcomes(original):
                missed.remove(place)
                tally.caught += 1
        if not missed:
            break
    assert missed == set(), "these verdicts can say anything"


@pytest.mark.nightly
def test_each_verdict_can_be_refuted(fake_time: FakeClock, tmp_path: Path) -> None:
    """Every verdict that holds in some simulation is refuted in another, except `ONLY_SUPPORTS`.

    `EXTRA_SETUPS` adds simulations for this. An unpaired case must refute each of its verdicts itself, including
    those without claims.
    """
    # The results of each verdict: True if it held, False if it was refuted, None if it was unknown.
    results_by_verdict: dict[str, set[bool | None]] = {}
    for case_name in NEGATED:
        extra_simulations = [(case_name, world) for world in EXTRA_SETUPS.get(case_name, ())]
        for case, world in [*simulations_for(case_name), *extra_simulations]:
            hooks = VerdictHooks()
            before = world.begin(hooks) if isinstance(world, SetupAtVerdict) else world
            NEGATED[case].run(fake_time, tmp_path, before=before, watch=hooks)
            label = case_name if case_name in UNPAIRED else Path(DRILLS[case].file).stem
            # `came_out` has the results of the verdicts with claims, and `unclaimed` of those without.
            for verdict, results in (hooks.came_out | (hooks.unclaimed if case_name in UNPAIRED else {})).items():
                results_by_verdict.setdefault(f"{label}: {verdict}", set()).update(results)
    never_refuted = {
        verdict: results for verdict, results in results_by_verdict.items() if True in results and False not in results
    }
    assert never_refuted == {ONLY_SUPPORTS: {True, None}}, f"of {len(results_by_verdict)}"
