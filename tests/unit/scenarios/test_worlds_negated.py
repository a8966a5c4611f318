"""Mutation-test the scenarios on simulated swarms: negating any one verdict must change a scenario's reported result.

A scenario that still reports the same result does not really depend on that verdict. The terms are:
- verdict: the result of one check in a scenario, which usually tests a claim about Docker;
- case: a scenario with fixed parameters;
- setup: a change to the simulated swarm before a case runs;
- simulation: one case with one setup;
- paired case: one that has a usual setup, and an opposite setup under which a claim gets the opposite verdict;
- unpaired case: one that runs only on the unchanged simulator.

A `VerdictHooks` object records the verdicts of one simulation. With `negated=N`, it also negates the Nth verdict.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from fakes import ROOT
from fakes.clock import FakeClock
from fakes.verdict_checks.claims import CASES as SETUP_PAIR_BY_CLAIM
from fakes.verdict_checks.drills import DRILLS as PAIRED_CASES
from fakes.verdict_checks.extra_setups import EXTRA_SETUPS, SetupAtVerdict
from fakes.verdict_checks.runner import ScenarioResult, Setup, load_scenario_module, no_setup
from fakes.verdict_checks.unpaired import EXCLUDED_SCENARIOS, UNPAIRED as UNPAIRED_CASES
from fakes.verdict_checks.verdict_hooks import VerdictHooks
from swarmdrill._internal.base.events import Outcome

ALL_CASES = {**PAIRED_CASES, **UNPAIRED_CASES}  # by name
# Claim A11 is a warning about hot copies (backups taken while Docker runs). Three copies that happen to agree cannot
# refute a warning, so this verdict holds or is unknown. Another verdict can refute A11.
IRREFUTABLE_VERDICT = "test_hot_copy: A11: the survival of more than one change depends on which manager is elected"
# The results that `VerdictHooks` records for a verdict.
HELD, REFUTED, UNKNOWN = True, False, None
ResultsByVerdict = dict[str, set[bool | None]]


class VerdictLocation(NamedTuple):
    """The identity of a verdict across simulations. One line can give several verdicts, as in a loop."""

    module_and_line: tuple[str, int]
    repetition: int  # the number of verdicts that this line has given before


def scenario_names() -> list[str]:
    """Return the names of all scenario functions."""
    scenarios_directory = ROOT / "scenarios"
    modules = [
        load_scenario_module(str(file.relative_to(scenarios_directory).with_suffix("")))
        for file in scenarios_directory.rglob("test_*.py")
    ]
    return sorted(name for module in modules for name in vars(module) if name.startswith("test_"))


class Tally:
    """The numbers of negated verdicts and of detected negations."""

    negated_count = 0
    detected_count = 0


@pytest.fixture(scope="module")
def tally(request: pytest.FixtureRequest) -> Iterator[Tally]:
    """Count the negations of this module's tests, and print the totals at the end."""
    totals = Tally()
    yield totals
    capture = request.config.pluginmanager.getplugin("capturemanager")
    assert capture is not None
    with capture.global_and_fixture_disabled():
        print(
            f"\n{totals.detected_count} of {totals.negated_count} verdicts were caught when they said the opposite; "
            f"{len(EXCLUDED_SCENARIOS)} of {len(scenario_names())} scenarios are left out "
            "(verdict_checks/unpaired.py says why)"
        )


def setups_of(case_name: str) -> list[Setup]:
    """Return a paired case's distinct usual setups, followed by its opposite ones.

    Each claim has a pair of setups: `usual` gives its normal verdict, and `other` the opposite verdict.
    """
    usual_setups, opposite_setups = [], []
    for pair in SETUP_PAIR_BY_CLAIM.values():
        usual_case_name = pair.drill
        opposite_case_name = pair.other_drill or pair.drill  # most pairs run both setups on the same case
        if usual_case_name == case_name:
            usual_setups.append(pair.usual)
        if opposite_case_name == case_name:
            opposite_setups.append(pair.other)
    distinct_usual_setups = dict.fromkeys(usual_setups)  # keeps their order
    return [*distinct_usual_setups, *opposite_setups]


def simulations_for(case_name: str) -> list[tuple[str, Setup]]:
    """Return the (case name, setup) pairs to try: this case's own, then those of its scenario's other cases."""
    if case_name in UNPAIRED_CASES:
        return [(case_name, no_setup)]
    scenario = PAIRED_CASES[case_name].scenario
    siblings = [name for name, case in PAIRED_CASES.items() if name != case_name and case.scenario is scenario]
    simulations: list[tuple[str, Setup]] = []
    for name in (case_name, *siblings):
        simulations += [(name, setup) for setup in setups_of(name)]
    return simulations


def verdict_numbers(hooks: VerdictHooks) -> dict[VerdictLocation, int]:
    """Return the sequence number, from 1, of each verdict that `hooks` has recorded.

    `VerdictHooks` negates a verdict by this number, but the same verdict can have another number in another simulation.
    """
    number_by_location = {}
    for index, source_line in enumerate(hooks.verdict_locations):
        repetition = hooks.verdict_locations[:index].count(source_line)
        number_by_location[VerdictLocation(source_line, repetition)] = index + 1
    return number_by_location


def status_and_outcomes(result: ScenarioResult) -> tuple[str, dict[str, Outcome | None]]:
    """Return the scenario's status and its outcome for each claim, as a report shows them."""
    return result.record.status, {claim: result.outcome_of(claim) for claim in result.record.claims}


def is_negation_detected(
    case: str, setup: Setup, verdict_number: int, original: ScenarioResult, clock: FakeClock, directory: Path
) -> bool:
    """Repeat a simulation with one verdict negated. Return whether that makes its result differ from `original`."""
    hooks = VerdictHooks(negated=verdict_number)
    mutated = ALL_CASES[case].run(clock, directory, setup=setup, hooks=hooks)
    reached_the_verdict = hooks.verdict_count >= verdict_number
    return reached_the_verdict and status_and_outcomes(mutated) != status_and_outcomes(original)


def test_every_scenario_is_mutation_tested_or_excluded_with_a_reason() -> None:
    tested_scenarios = {case.name for case in ALL_CASES.values()}  # `name` is that of the scenario's function
    assert sorted([*tested_scenarios, *EXCLUDED_SCENARIOS]) == scenario_names()
    assert all(EXCLUDED_SCENARIOS.values()), "each exclusion needs a reason"
    assert PAIRED_CASES.keys().isdisjoint(UNPAIRED_CASES)


@pytest.mark.parametrize("case_name", UNPAIRED_CASES)
def test_unpaired_scenario_passes(case_name: str, fake_time: FakeClock, tmp_path: Path) -> None:
    """An unpaired scenario has no opposite simulation. If it failed, its later verdicts would not be counted."""
    result = UNPAIRED_CASES[case_name].run(fake_time, tmp_path)
    assert result.record.status == "passed", str(result)


@pytest.mark.parametrize("case_name", ALL_CASES)
def test_negating_any_verdict_changes_the_reported_result(
    case_name: str, fake_time: FakeClock, tmp_path: Path, tally: Tally
) -> None:
    """Run the case once to list its verdicts, and then once more for each verdict, with that verdict negated.

    A negation is detected if the scenario's status or a claim's outcome changes. A verdict may matter only under
    another setup, so an undetected negation is tried again in the following simulations, until one of them detects it.
    """
    undetected: set[VerdictLocation] | None = None  # the verdicts still to test; None before the first simulation
    for case, setup in simulations_for(case_name):
        recorder = VerdictHooks()
        original = ALL_CASES[case].run(fake_time, tmp_path, setup=setup, hooks=recorder)
        number_by_location = verdict_numbers(recorder)
        if undetected is None:  # the first simulation decides which verdicts are tested
            undetected = set(number_by_location)
            tally.negated_count += len(undetected)
        undetected_in_this_simulation = sorted(undetected & number_by_location.keys())
        for location in undetected_in_this_simulation:
            if is_negation_detected(case, setup, number_by_location[location], original, fake_time, tmp_path):
                undetected.remove(location)
                tally.detected_count += 1
        if not undetected:
            break
    assert undetected == set(), "negating these verdicts changes no result"


def record_simulation(case_name: str, setup: Setup | SetupAtVerdict, clock: FakeClock, directory: Path) -> VerdictHooks:
    """Run one simulation, and return the hooks that have recorded its verdicts."""
    hooks = VerdictHooks()
    # A `SetupAtVerdict` changes the swarm only when the hooks report that the scenario has reached a certain verdict.
    initial_setup = setup.begin(hooks) if isinstance(setup, SetupAtVerdict) else setup
    ALL_CASES[case_name].run(clock, directory, setup=initial_setup, hooks=hooks)
    return hooks


def refutable_verdicts(case_name: str, hooks: VerdictHooks) -> ResultsByVerdict:
    """Return the results of a simulation's verdicts that must be refutable, under keys of the form "GROUP: VERDICT".

    The results within a group are pooled. The paired cases of one scenario file form a group, and only their verdicts
    on claims count. An unpaired case is a group by itself, and its verdicts without claims count too.
    """
    if case_name in UNPAIRED_CASES:
        group = case_name
        results_by_verdict = hooks.results_with_claims | hooks.results_without_claims
    else:
        group = Path(PAIRED_CASES[case_name].file).stem
        results_by_verdict = hooks.results_with_claims
    return {f"{group}: {verdict}": results for verdict, results in results_by_verdict.items()}


@pytest.mark.nightly
def test_each_verdict_can_be_refuted(fake_time: FakeClock, tmp_path: Path) -> None:
    """Every verdict that holds in some simulation is refuted in another, except `IRREFUTABLE_VERDICT`."""
    pooled_results: ResultsByVerdict = {}
    for case_name in ALL_CASES:
        # The extra setups provoke the refutations that the opposite setups do not.
        extra_simulations = [(case_name, setup) for setup in EXTRA_SETUPS.get(case_name, ())]
        for simulated_case, setup in [*simulations_for(case_name), *extra_simulations]:
            hooks = record_simulation(simulated_case, setup, fake_time, tmp_path)
            for verdict, results in refutable_verdicts(simulated_case, hooks).items():
                pooled_results.setdefault(verdict, set()).update(results)
    never_refuted = {
        verdict: results for verdict, results in pooled_results.items() if HELD in results and REFUTED not in results
    }
    assert never_refuted == {IRREFUTABLE_VERDICT: {HELD, UNKNOWN}}, f"of {len(pooled_results)}"
