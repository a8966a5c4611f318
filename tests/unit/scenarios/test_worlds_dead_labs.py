"""Whatever a lab dies of, and whenever: the scenario is broken, and says nothing of the claim that comes next."""

from collections.abc import Mapping, Sequence
from itertools import cycle
from pathlib import Path

import pytest

from pretended.clock import PretendedTime
from pretended.two_worlds.claims import CASES
from pretended.two_worlds.drills import DRILLS
from pretended.two_worlds.trial import Drill, Drilled, Happens, nothing
from pretended.two_worlds.watching import Watch
from pretended.world.deaths import Death
from pretended.world.world import World
from swarmdrill.base.events import Outcome
from swarmdrill.results.claims import all_claims
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Taken

# Each claim's drill, and its usual world.
CLAIMS: Mapping[str, tuple[Drill, Happens]] = {claim: (DRILLS[case.drill], case.usual) for claim, case in CASES.items()}


class Dying:
    """A world in which one machine dies, once: when it is told to.

    It is one that has its engine and its disk still: what the scenario took itself is no fault of the lab. `victim` is
    its name, empty as long as nobody has died.
    """

    def __init__(self, way: Death, usual: Happens = nothing) -> None:
        self.victim = ""
        self._way, self._usual = way, usual
        self._there: tuple[World, Cluster] | None = None

    def begin(self, world: World, cluster: Cluster) -> None:
        """The scenario begins, on this world."""
        self._usual(world, cluster)
        self._there = world, cluster

    def die(self) -> None:
        """Now."""
        assert self._there is not None
        world, cluster = self._there
        alive = [machine.name for machine in reversed(cluster.machines) if machine.taken <= {Taken.CLOCK}]
        if alive and not self.victim:
            self.victim = alive[0]
            world.die(self.victim, self._way)


def before_the_verdict(claim: str, way: Death, time: PretendedTime, scratch: Path) -> Drilled:
    """The claim's scenario, on a lab that dies right before the first verdict that names it."""
    drill, usual = CLAIMS[claim]
    dying = Dying(way, usual)
    watch = Watch(before=lambda claims, _: dying.die() if claim in claims else None)
    drilled = drill.run(time, scratch, before=dying.begin, watch=watch)
    assert dying.victim, "no verdict names the claim"
    return drilled


def ways(claim: str) -> tuple[Death, ...]:
    """All that the claim's lab can die of. A machine that is alone has no others to reach."""
    drill, _ = CLAIMS[claim]
    return tuple(way for way in Death if way is not Death.CUT_OFF or drill.managers + drill.workers > 1)


def test_every_claim_has_a_dead_lab() -> None:
    assert CLAIMS.keys() == {id_ for id_, claim in all_claims().items() if not claim.out_of_reach}


@pytest.mark.parametrize(
    ("claim", "deaths"),
    [
        *((claim, [ways(claim)[number % len(ways(claim))]]) for number, claim in enumerate(CLAIMS)),
        *(pytest.param(claim, ways(claim), marks=pytest.mark.nightly) for claim in CLAIMS),
    ],
    ids=lambda value: value if isinstance(value, str) else " ".join(way.name for way in value),
)
def test_a_dead_lab_says_nothing(
    claim: str, deaths: Sequence[Death], pretended_time: PretendedTime, tmp_path: Path
) -> None:
    """Of each claim one death by day, and all of them at night."""
    wrong = []
    for way in deaths:
        drilled = before_the_verdict(claim, way, pretended_time, tmp_path)
        last = [verdict for verdict in drilled.record.verdicts if verdict.claim == claim][-1:]
        unknown = all(verdict.outcome is Outcome.UNKNOWN for verdict in last)
        if drilled.record.status != "broken" or drilled.says(claim) is not None or not unknown:
            wrong.append(f"{way}: {drilled}")
    assert wrong == []


def at_a_phase(drill: Drill, way: Death, number: int, time: PretendedTime, scratch: Path) -> Drilled:
    """The scenario, on a lab that dies as that phase begins."""
    dying = Dying(way)
    watch = Watch(begins=lambda phase: dying.die() if phase == number else None)
    return drill.run(time, scratch, before=dying.begin, watch=watch)


# Every way comes at every third of some scenario.
@pytest.mark.parametrize(("drill", "way"), list(zip(DRILLS, cycle(Death), strict=False)))
def test_it_refutes_nothing_whenever_it_dies(
    drill: str, way: Death, pretended_time: PretendedTime, tmp_path: Path
) -> None:
    """Where it dies after the last verdict, or where the scenario has ended that engine itself, the scenario passes."""
    watch = Watch()
    DRILLS[drill].run(pretended_time, tmp_path, watch=watch)
    for number in {1, watch.phases // 3, 2 * watch.phases // 3, watch.phases}:
        drilled = at_a_phase(DRILLS[drill], way, number, pretended_time, tmp_path)
        assert drilled.record.status in ("broken", "passed"), f"{way}, phase {number}: {drilled}"
