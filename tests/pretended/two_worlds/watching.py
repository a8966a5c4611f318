"""Stand beside one scenario: know which phase and which verdict come next, and say the opposite of one verdict."""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from typing import Any

from swarmdrill.base.errors import ClaimHeld, ClaimRefuted, is_expectation
from swarmdrill.base.messages import Message, of_error, said
from swarmdrill.observe import logs_held, verdicts
from swarmdrill.observe.recovery import timing, users
from swarmdrill.procedures import looks

NAMES = ("expect", "expecting", "require")
# What scenarios call, and what has verdicts of its own.
MODULES = (logs_held, timing, users, looks)


@dataclass
class Watch:
    """What is done at the phases and verdicts of a scenario, each counted from 1; verdicts without claims count too.

    Args:
        before: is called before each, with its claims and what is expected there.
        negated: the number of the one whose condition is the opposite of what the scenario says; 0 for none.
        given_at: the lines, each with its module, at which it has come to one, in turn.
        came_out: whether the claims held at each verdict that has some, by what was expected there; both ways, where
            they did and did not, and None where that was unknown.
        unclaimed: the same of each verdict without claims that stands in the scenario's own module, but for `require`.
        begins: is called with the number of each phase that begins.
        phases: how many have begun.
    """

    before: Callable[[tuple[str, ...], str], None] = lambda _claims, _expected: None
    negated: int = 0
    given_at: list[tuple[str, int]] = field(default_factory=list)
    came_out: dict[str, set[bool | None]] = field(default_factory=dict)
    unclaimed: dict[str, set[bool | None]] = field(default_factory=dict)
    begins: Callable[[int], None] = lambda _: None
    phases: int = 0

    @property
    def given(self) -> int:
        """How many the scenario has come to."""
        return len(self.given_at)

    def phase(self) -> None:
        """A phase begins."""
        self.phases += 1
        self.begins(self.phases)

    def _next(self, claims: tuple[str, ...], expected: Message) -> bool:
        """Count one more; whether it is the one to be negated."""
        frame = sys._getframe(2)
        self.given_at.append((frame.f_globals["__name__"], frame.f_lineno))
        self.before(claims, expected.key)
        return self.given == self.negated

    def _ways(self, claims: tuple[str, ...], expected: Message) -> set[bool | None]:
        """Where to note how the verdict that was counted last comes out."""
        if claims:
            return self.came_out.setdefault(f"{', '.join(claims)}: {expected.key}", set())
        module, _ = self.given_at[-1]
        is_shared = any(each.__name__ == module for each in MODULES)
        return set() if is_shared else self.unclaimed.setdefault(expected.key, set())

    def expect(self, claims: tuple[str, ...], expected: Message, *, holds: bool | None, observed: Message) -> None:
        """In the place of `verdicts.expect`."""
        is_negated = self._next(claims, expected)
        self._ways(claims, expected).add(holds)
        if holds is not None:
            holds = holds is not is_negated
        verdicts.expect(claims, expected, holds=holds, observed=observed)

    def require(self, what: Message, *, holds: bool, observed: Message) -> None:
        """In the place of `verdicts.require`."""
        verdicts.require(what, holds=holds is not self._next((), what), observed=observed)

    def expecting(self, claims: tuple[str, ...], expected: Message) -> AbstractContextManager[list[Message]]:
        """In the place of `verdicts.expecting`."""
        return _negated(claims, expected) if self._next(claims, expected) else self._expecting(claims, expected)

    @contextmanager
    def _expecting(self, claims: tuple[str, ...], expected: Message) -> Iterator[list[Message]]:
        reached, ways = False, self._ways(claims, expected)
        try:
            with verdicts.expecting(claims, expected) as seen:
                yield seen
                reached = True
        except ClaimRefuted:
            if not reached:
                ways.add(False)
            raise
        ways.add(True)


@contextmanager
def _negated(claims: tuple[str, ...], expected: Message) -> Iterator[list[Message]]:
    """A block that is right where it does not reach what is expected, and wrong where it does."""
    reached = False
    observed = said("the block came to its end")
    try:
        yield []
        reached = True
    except (ClaimRefuted, ClaimHeld):
        raise
    except Exception as problem:
        if not is_expectation(problem):
            raise
        observed = of_error(problem)
    verdicts.expect(claims, expected, holds=not reached, observed=observed)


@contextmanager
def watched(scenario: Callable[..., None], watch: Watch) -> Iterator[None]:
    """Inside, the scenario's module, and those that it calls, give their verdicts through `watch`."""
    own: Sequence[dict[str, Any]] = [scenario.__globals__, *map(vars, MODULES)]
    before = [{name: module[name] for name in NAMES if name in module} for module in own]
    for module, names in zip(own, before, strict=True):
        module.update({name: getattr(watch, name) for name in names})
    try:
        yield
    finally:
        for module, names in zip(own, before, strict=True):
            module.update(names)
