"""The moves of an upgrade: who gets the next version when. They are drawn, written down, read again, and shrunk.

Members are named by their parts, `leader`, `follower1`, `worker1`, since who leads is known only in the lab. The parts
are dealt anew whenever all machines have the same version.
"""

import random
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said

LEADER = "leader"
# Of random moves: in how many of them a machine is taken back; after how many moves administrators work, or pause.
_BACK, _MIXED, _PAUSE = 0.8, 0.6, 0.5
_LONGEST_PAUSE = 10
_WRITTEN = re.compile(r"([a-z0-9+]+)(:back)?(:mixed)?(?::(\d{1,4})s)?")


class MemberOrder(StrEnum):
    """The order in which members are upgraded. Workers follow the managers, except in the random order."""

    FOLLOWERS_FIRST = "followers-first"
    LEADER_FIRST = "leader-first"
    TOGETHER = "together"
    RANDOM = "random"


@dataclass(frozen=True)
class Move:
    """These members get their next version at the same time, or go `back` to the one before.

    Then administrators work with the swarm, where it is `mixed`; then nothing is done for `pause` seconds.
    """

    who: tuple[str, ...]
    back: bool = False
    mixed: bool = False
    pause: int = 0

    def __str__(self) -> str:
        more = {"back": self.back, "mixed": self.mixed, f"{self.pause}s": self.pause}
        return ":".join(["+".join(self.who), *(word for word, is_so in more.items() if is_so)])


Moves = tuple[Move, ...]


@dataclass(frozen=True)
class Roster:
    """What moves are made on: so many managers and workers, which each have `passes` upgrades before them."""

    managers: int
    workers: int
    passes: int = 1

    @property
    def followers(self) -> tuple[str, ...]:
        return tuple(f"follower{number}" for number in range(1, self.managers))

    @property
    def working(self) -> tuple[str, ...]:
        """The parts of the workers."""
        return tuple(f"worker{number}" for number in range(1, self.workers + 1))

    @property
    def parts(self) -> tuple[str, ...]:
        return (LEADER, *self.followers, *self.working)

    def moves(self, order: MemberOrder, seed: int = 0) -> Moves:
        """The moves of a whole upgrade in that order; `seed` draws random ones, the same again and again."""
        if order is MemberOrder.RANDOM:
            chance = random.Random(seed)
            return tuple(move for _ in range(self.passes) for move in self._drawn(chance))
        turns: dict[MemberOrder, list[tuple[str, ...]]] = {
            MemberOrder.FOLLOWERS_FIRST: [(each,) for each in (*self.followers, LEADER, *self.working)],
            MemberOrder.LEADER_FIRST: [(each,) for each in self.parts],
            MemberOrder.TOGETHER: [(LEADER, *self.followers), self.working],
        }
        return tuple(Move(who, mixed=True) for who in turns[order] if who) * self.passes

    def _drawn(self, chance: random.Random) -> Iterator[Move]:
        moves = [Move((each,)) for each in chance.sample(self.parts, len(self.parts))]
        if chance.random() < _BACK:
            # While versions are mixed, if there are two members to mix them.
            at = chance.randint(1, max(len(moves) - 1, 1))
            again = chance.choice(moves[:at])
            moves[at:at] = [replace(again, back=True), again]
        for move in moves:
            pause = chance.randint(1, _LONGEST_PAUSE) if chance.random() < _PAUSE else 0
            yield replace(move, mixed=chance.random() < _MIXED, pause=pause)

    def walked(self, moves: Sequence[Move]) -> Iterator[tuple[Move, int]]:
        """Each move with the number of the version that it leads to, 0 for the first one.

        Raises ValueError for one that names nobody or anybody twice, leads to no version, or to two.
        """
        at = Counter[str]()
        for move in moves:
            at.update(dict.fromkeys(move.who, -1 if move.back else 1))
            (reached,) = {at[each] for each in move.who}
            if len({*move.who} & {*self.parts}) < len(move.who) or not 0 <= reached <= self.passes:
                raise ValueError(move)
            yield move, reached

    def allows(self, moves: Sequence[Move]) -> bool:
        """Whether these moves can be made, and are any."""
        try:
            return bool(list(self.walked(moves)))
        except ValueError:
            return False

    def is_finished_by(self, moves: Sequence[Move]) -> bool:
        """Whether every member has the last version after them."""
        last = {who: reached for move, reached in self.walked(moves) for who in move.who}
        return all(last.get(each) == self.passes for each in self.parts)

    def read(self, text: str) -> Moves:
        """The moves that `written` wrote. Raises UsageProblem where they are none, or cannot be made."""
        moves: list[Move] = []
        for word in text.split(","):
            if found := _WRITTEN.fullmatch(word):
                moves.append(Move(tuple(found[1].split("+")), bool(found[2]), bool(found[3]), int(found[4] or 0)))
            if not found or not self.allows(moves):
                form = "WHO[+WHO][:back][:mixed][:5s]"
                what = said("a move is {form} and leads to a version; there are {parts:,}", form=form, parts=self.parts)
                raise UsageProblem(said("--moves {word!r}: {problem}", word=word, problem=what))
        return tuple(moves)

    def shrunk(self, moves: Moves, fails: Callable[[Moves], bool]) -> Moves:
        """Moves that still fail, and of which no move, no two in a row, no pause and no work can be left out.

        `fails` is asked once for each; these here are known to.
        """
        asked = {moves}
        while less := next((each for each in _less(moves) if each not in asked and self.allows(each)), None):
            asked.add(less)
            moves = less if fails(less) else moves
        return moves


def written(moves: Sequence[Move]) -> str:
    """As `--moves` takes them: `follower1:mixed,follower1:back:5s,leader+follower2`."""
    return ",".join(map(str, moves))


def _less(moves: Moves) -> Iterator[Moves]:
    """The same with something left out, the most first: each costs a lab."""
    bare = tuple(Move(each.who, each.back) for each in moves)
    yield from (bare[:length] for length in range(1, len(moves) + 1))
    for length in (2, 1):
        yield from ((*moves[:at], *moves[at + length :]) for at in reversed(range(len(moves))))
    for at, move in enumerate(moves):
        for less in (replace(move, mixed=False), replace(move, pause=0)):
            yield (*moves[:at], less, *moves[at + 1 :])
