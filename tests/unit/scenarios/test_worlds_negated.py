"""Say the opposite of each verdict of a scenario, one at a time: the worlds that it is drilled in have to notice."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from pretended import ROOT
from pretended.clock import PretendedTime
from pretended.two_worlds.claims import CASES
from pretended.two_worlds.drills import DRILLS
from pretended.two_worlds.further import FURTHER, Turn
from pretended.two_worlds.trial import Drilled, Happens, module_of, nothing
from pretended.two_worlds.unpaired import LEFT_OUT, UNPAIRED
from pretended.two_worlds.watching import Watch
from swarmdrill.base.events import Outcome

# A module's line, and how often it was come to before.
Place = tuple[tuple[str, int], int]
NEGATED = {**DRILLS, **UNPAIRED}
# Three hot copies that agree cannot refute a warning, so this one holds or is unknown. Another verdict can refute A11.
ONLY_SUPPORTS = "test_hot_copy: A11: the survival of more than one change depends on which manager is elected"


def scenarios() -> list[str]:
    """The names of all scenario functions."""
    top = ROOT / "scenarios"
    modules = [module_of(str(file.relative_to(top).with_suffix(""))) for file in top.rglob("test_*.py")]
    return sorted(name for module in modules for name in vars(module) if name.startswith("test_"))


class Tally:
    """How many verdicts were negated, and how many of these were noticed."""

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
            f"{len(LEFT_OUT)} of {len(scenarios())} scenarios are left out (two_worlds/unpaired.py says why)"
        )


def worlds(drill: str) -> list[tuple[str, Happens]]:
    """All worlds in which a claim is drilled that way, the usual ones first; then those of other cases of it."""
    if drill in UNPAIRED:
        return [(drill, nothing)]
    cases = CASES.values()

    def own(drill: str) -> list[tuple[str, Happens]]:
        usual = [case.usual for case in cases if case.drill == drill]
        others = (case.other for case in cases if (case.other_drill or case.drill) == drill)
        return [(drill, world) for world in (*dict.fromkeys(usual), *others)]

    same = [name for name, each in DRILLS.items() if name != drill and each.scenario is DRILLS[drill].scenario]
    return [*own(drill), *(trial for name in same for trial in own(name))]


def places(watch: Watch) -> dict[Place, int]:
    """The number of each verdict by its line, and how often the scenario had come to that line before."""
    lines = watch.given_at
    return {(line, lines[:number].count(line)): number + 1 for number, line in enumerate(lines)}


def result(drilled: Drilled) -> tuple[str, dict[str, Outcome | None]]:
    """What a report shows: how the scenario ended, and what it says of each claim that it names."""
    return drilled.record.status, {claim: drilled.says(claim) for claim in drilled.record.claims}


def test_every_scenario_is_negated_or_left_out_with_a_reason() -> None:
    assert sorted([*{drill.name for drill in NEGATED.values()}, *LEFT_OUT]) == scenarios()
    assert all(LEFT_OUT.values())
    assert DRILLS.keys().isdisjoint(UNPAIRED)


@pytest.mark.parametrize("drill", UNPAIRED)
def test_an_unpaired_scenario_comes_to_its_end(drill: str, pretended_time: PretendedTime, tmp_path: Path) -> None:
    """Otherwise its later verdicts would not be counted."""
    drilled = UNPAIRED[drill].run(pretended_time, tmp_path)
    assert drilled.record.status == "passed", str(drilled)


@pytest.mark.parametrize("drill", NEGATED)
def test_every_negation_is_caught(drill: str, pretended_time: PretendedTime, tmp_path: Path, tally: Tally) -> None:
    missed: set[Place] | None = None
    for case, world in worlds(drill):
        true = NEGATED[case].run(pretended_time, tmp_path, before=world, watch=(seen := Watch()))
        numbers = places(seen)
        if missed is None:
            missed = set(numbers)
            tally.negated += len(missed)
        for place in sorted(missed & numbers.keys()):
            watch = Watch(negated=numbers[place])
            negated = NEGATED[case].run(pretended_time, tmp_path, before=world, watch=watch)
            if watch.given >= watch.negated and result(negated) != result(true):
                missed.remove(place)
                tally.caught += 1
        if not missed:
            break
    assert missed == set(), "these verdicts can say anything"


@pytest.mark.nightly
def test_each_verdict_comes_out_both_ways(pretended_time: PretendedTime, tmp_path: Path) -> None:
    """In some world each is refuted; where no claim's other world does it, one of `two_worlds.further`.

    An unpaired drill has to refute each of its verdicts itself, also those without claims.
    """
    came_out: dict[str, set[bool | None]] = {}
    for drill in NEGATED:
        further = [(drill, world) for world in FURTHER.get(drill, ())]
        for case, world in [*worlds(drill), *further]:
            watch = Watch()
            before = world.begin(watch) if isinstance(world, Turn) else world
            NEGATED[case].run(pretended_time, tmp_path, before=before, watch=watch)
            where = drill if drill in UNPAIRED else Path(DRILLS[case].file).stem
            for verdict, ways in (watch.came_out | (watch.unclaimed if drill in UNPAIRED else {})).items():
                came_out.setdefault(f"{where}: {verdict}", set()).update(ways)
    never_refuted = {verdict: ways for verdict, ways in came_out.items() if True in ways and False not in ways}
    assert never_refuted == {ONLY_SUPPORTS: {True, None}}, f"of {len(came_out)}"
