"""What `swarmdrill upgrade` is asked for, and the plan that it comes to."""

import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill.base.messages import Message, said


class MemberOrder(StrEnum):
    """The order in which members are upgraded. Workers follow the managers, except in the random order."""

    FOLLOWERS_FIRST = "followers-first"
    LEADER_FIRST = "leader-first"
    TOGETHER = "together"
    RANDOM = "random"


class Depth(StrEnum):
    """How much is tried: `full` also takes each machine back once, before it goes on."""

    QUICK = "quick"
    FULL = "full"


@dataclass(frozen=True)
class UpgradeRequest:
    """An upgrade of all machines from the first of `versions` to the last, by way of those between.

    `seed` draws what is random. `max_outage`, in seconds, and `max_failed` requests are what the user can bear at the
    most; None where that decides nothing.
    """

    versions: tuple[str, ...]
    order: MemberOrder = MemberOrder.FOLLOWERS_FIRST
    depth: Depth = Depth.QUICK
    seed: int = 0
    max_outage: float | None = None
    max_failed: int | None = None

    def turns(self, managers: Sequence[str], workers: Sequence[str], leader: str) -> list[tuple[str, ...]]:
        """The turns in order. The machines of one turn get a version at the same time."""
        followers = [name for name in managers if name != leader]
        match self.order:
            case MemberOrder.FOLLOWERS_FIRST:
                names = [*followers, leader, *workers]
            case MemberOrder.LEADER_FIRST:
                names = [leader, *followers, *workers]
            case MemberOrder.TOGETHER:
                return [tuple(managers), *([tuple(workers)] if workers else [])]
            case MemberOrder.RANDOM:
                names = [*managers, *workers]
                random.Random(self.seed).shuffle(names)
        return [(name,) for name in names]

    @property
    def name(self) -> Message:
        """From which version to which."""
        return said("Docker {versions}", versions=" to ".join(self.versions))


def plan(request: UpgradeRequest, managers: int, workers: int) -> Iterator[Message]:
    """The plan as a tree, a line each, before the leader is known."""
    swarm = said("{managers} managers, {workers} workers", managers=managers, workers=workers)
    yield said("{upgrade}: {swarm}, {order}", upgrade=request.name, swarm=swarm, order=request.order.value)
    yield said("├── checks, and a backup of every manager")
    yield said("├── requests from outside all the while, for the pages of the probes")
    for version in request.versions[1:]:
        yield said("├── {version}", version=version)
        turns = list(_turns(request, managers, workers))
        for number, (who, elections) in enumerate(turns, start=1):
            sign = "└──" if number == len(turns) else "├──"
            yield said("│   {sign} {who}: {elections}", sign=sign, who=who, elections=elections)
    yield said("├── after each turn: what administrators do, by a manager of either version; discovery; every answer")
    yield said("├── every object as before, and every change that was acknowledged")
    yield said("└── the way back")
    yield said("    ├── all engines back to {version}, with what they hold now", version=request.versions[0])
    yield said("    └── the backup of before, restored on {version}", version=request.versions[0])


def _turns(request: UpgradeRequest, managers: int, workers: int) -> Iterator[tuple[Message, Message]]:
    """The members of each turn, and the elections to expect."""
    none, one = said("no election"), said("one election")
    followers = [said("follower {number}", number=number + 1) for number in range(managers - 1)]
    if request.order is MemberOrder.FOLLOWERS_FIRST:
        yield from ((each, none) for each in followers)
        yield said("the leader"), one if managers > 1 else said("nobody manages the swarm meanwhile")
    elif request.order is MemberOrder.LEADER_FIRST:
        yield said("the leader"), one
        yield from ((each, said("one more where it leads by then")) for each in followers)
    elif request.order is MemberOrder.TOGETHER:
        yield said("all managers"), said("one election, and nobody manages the swarm meanwhile")
    else:
        yield said("managers and workers, drawn with seed {seed}", seed=request.seed), said("one election or more")
        return
    if workers:
        yield said("{number} workers", number=workers), none
