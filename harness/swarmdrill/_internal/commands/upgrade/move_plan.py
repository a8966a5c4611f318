"""Generate and parse upgrade plans: sequences of moves, each of which changes the Docker version of some nodes.
A failing plan can be shrunk to a smaller one that still fails.

A plan names nodes by role (`leader`, `follower1`, `worker1`), because the leader is known only at run time.
Roles are reassigned whenever all nodes have the same version.
"""

import random
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

LEADER = "leader"
_DOWNGRADE_CHANCE = 0.8  # in a random plan, per upgrade of the swarm
_MIXED_VERSION_TEST_CHANCE = 0.6  # per move
_PAUSE_CHANCE = 0.5  # per move
_MAX_PAUSE_SECONDS = 10
_MOVE_SYNTAX = "WHO[+WHO][:back][:mixed][:5s]"
_MOVE_PATTERN = re.compile(r"([a-z0-9+]+)(:back)?(:mixed)?(?::(\d{1,4})s)?")


class MemberOrder(StrEnum):
    """The order in which members are upgraded. Workers follow the managers, except in the random order."""

    FOLLOWERS_FIRST = "followers-first"
    LEADER_FIRST = "leader-first"
    TOGETHER = "together"
    RANDOM = "random"


@dataclass(frozen=True)
class Move:
    """One step of a plan, in which some nodes move to the next version together."""

    roles: tuple[str, ...]
    is_downgrade: bool = False  # move to the previous version instead
    tests_mixed_versions: bool = False  # then test management commands on the mix of versions
    pause_seconds: int = 0  # after the move

    def __str__(self) -> str:
        downgrade = ":back" if self.is_downgrade else ""
        mixed_test = ":mixed" if self.tests_mixed_versions else ""
        pause = f":{self.pause_seconds}s" if self.pause_seconds else ""
        return "+".join(self.roles) + downgrade + mixed_test + pause


Moves = tuple[Move, ...]


@dataclass(frozen=True)
class SwarmSize:
    managers: int
    workers: int
    upgrade_count: int = 1  # the number of upgrades that each node goes through

    @property
    def follower_roles(self) -> tuple[str, ...]:
        return tuple(f"follower{number}" for number in range(1, self.managers))

    @property
    def worker_roles(self) -> tuple[str, ...]:
        return tuple(f"worker{number}" for number in range(1, self.workers + 1))

    @property
    def roles(self) -> tuple[str, ...]:
        return (LEADER, *self.follower_roles, *self.worker_roles)

    def generate_moves(self, order: MemberOrder, seed: int = 0) -> Moves:
        """Return a complete plan in this order. `seed` makes a random order reproducible."""
        if order is MemberOrder.RANDOM:
            rng = random.Random(seed)
            return tuple(move for _ in range(self.upgrade_count) for move in self._random_moves(rng))
        role_groups_by_order: dict[MemberOrder, list[tuple[str, ...]]] = {
            MemberOrder.FOLLOWERS_FIRST: [(each,) for each in (*self.follower_roles, LEADER, *self.worker_roles)],
            MemberOrder.LEADER_FIRST: [(each,) for each in self.roles],
            MemberOrder.TOGETHER: [(LEADER, *self.follower_roles), self.worker_roles],
        }
        one_upgrade = tuple(Move(roles, tests_mixed_versions=True) for roles in role_groups_by_order[order] if roles)
        return one_upgrade * self.upgrade_count

    def _random_moves(self, rng: random.Random) -> Iterator[Move]:
        moves = [Move((each,)) for each in rng.sample(self.roles, len(self.roles))]
        if rng.random() < _DOWNGRADE_CHANCE:
            # Downgrade one node and upgrade it again, before the last move so that versions are still mixed.
            insert_at = rng.randint(1, max(len(moves) - 1, 1))
            repeated_move = rng.choice(moves[:insert_at])
            moves[insert_at:insert_at] = [replace(repeated_move, is_downgrade=True), repeated_move]
        for move in moves:
            pause = rng.randint(1, _MAX_PAUSE_SECONDS) if rng.random() < _PAUSE_CHANCE else 0
            yield replace(move, tests_mixed_versions=rng.random() < _MIXED_VERSION_TEST_CHANCE, pause_seconds=pause)

    def with_target_versions(self, moves: Sequence[Move]) -> Iterator[tuple[Move, int]]:
        """Yield each move with the index of its target version (0 is the first). Raises ValueError if it is invalid."""
        version_index_by_role = Counter[str]()  # every role starts at 0
        for move in moves:
            for role in set(move.roles):
                version_index_by_role[role] += -1 if move.is_downgrade else 1
            # The unpacking raises ValueError if the nodes would reach different versions.
            (target_index,) = {version_index_by_role[each] for each in move.roles}
            has_unknown_role = not set(move.roles) <= set(self.roles)
            has_repeated_role = len(set(move.roles)) < len(move.roles)
            if has_unknown_role or has_repeated_role or not 0 <= target_index <= self.upgrade_count:
                raise ValueError(move)
            yield move, target_index

    def is_valid_plan(self, moves: Sequence[Move]) -> bool:
        try:
            return bool(list(self.with_target_versions(moves)))
        except ValueError:
            return False

    def is_complete_plan(self, moves: Sequence[Move]) -> bool:
        """Whether every node ends on the last version."""
        final_version = {role: version for move, version in self.with_target_versions(moves) for role in move.roles}
        return all(final_version.get(each) == self.upgrade_count for each in self.roles)

    def parse_moves(self, text: str) -> Moves:
        """Parse the value of --moves. Raises UsageProblem if it is invalid."""
        moves: list[Move] = []
        for word in text.split(","):
            if match := _MOVE_PATTERN.fullmatch(word):
                roles, back, mixed, pause = match.groups()
                move = Move(tuple(roles.split("+")), is_downgrade=bool(back), tests_mixed_versions=bool(mixed))
                moves.append(replace(move, pause_seconds=int(pause or 0)))
            if not match or not self.is_valid_plan(moves):  # checked after each move, so that the error can name it
                problem = message(
                    "each step must have the form {form} and stay within the given versions; the roles are {parts:,}",
                    form=_MOVE_SYNTAX,
                    parts=self.roles,
                )
                raise UsageProblem(message("--moves {word!r}: {problem}", word=word, problem=problem))
        return tuple(moves)

    def shrink_plan(self, moves: Moves, still_fails: Callable[[Moves], bool]) -> Moves:
        """Minimize a failing plan by dropping moves, pauses and tests. `still_fails` sees no candidate twice."""
        tested = {moves}
        while True:
            untested = (each for each in _smaller_plans(moves) if each not in tested and self.is_valid_plan(each))
            smaller = next(untested, None)
            if not smaller:
                return moves
            tested.add(smaller)
            if still_fails(smaller):
                moves = smaller  # otherwise, the next round tries the next candidate of the same plan


def format_moves(moves: Sequence[Move]) -> str:
    """Format a plan for --moves: `follower1:mixed,follower1:back:5s,leader+follower2`."""
    return ",".join(map(str, moves))


def _smaller_plans(moves: Moves) -> Iterator[Moves]:
    """Yield smaller plans, the smallest first (the plan's bare prefixes), because each attempt boots a lab."""
    without_tests_and_pauses = tuple(Move(each.roles, each.is_downgrade) for each in moves)
    yield from (without_tests_and_pauses[:prefix_length] for prefix_length in range(1, len(moves) + 1))
    # Drop two adjacent moves, such as a downgrade and the upgrade that undoes it, and then single moves.
    for drop_count in (2, 1):
        yield from ((*moves[:index], *moves[index + drop_count :]) for index in reversed(range(len(moves))))
    for index, move in enumerate(moves):
        for smaller in (replace(move, tests_mixed_versions=False), replace(move, pause_seconds=0)):
            yield (*moves[:index], smaller, *moves[index + 1 :])
