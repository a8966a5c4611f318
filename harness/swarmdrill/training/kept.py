"""What is remembered of a challenge beside its lab, from one command to the next."""

import os
from dataclasses import dataclass, replace
from typing import Any

from pydantic import TypeAdapter, ValidationError

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.stored import problem
from swarmdrill.machines.lab import Lab
from swarmdrill.observe.state import ClusterState, SwarmObject
from swarmdrill.training.challenge import Challenge, read

FILE = "challenge.json"


@dataclass(frozen=True)
class KeptObject:
    """An object of the swarm, as `observe.state` has it: of secrets no content, of tokens digests."""

    kind: str
    name: str
    id: str
    fields: dict[str, Any]


@dataclass(frozen=True)
class Begun:
    """A challenge that was begun. Times are in seconds since the epoch.

    Args:
        name: its own, or the path of its folder.
        at: when.
        held: what the swarm held before it broke.
        passing: the findings of the last looks, if all of them can go away without help; otherwise empty.
        passing_since: since when they found just that.
        hints: how many were told.
        done: the steps that were seen done, from 1.
        hidden: whether it is the fault of a game day, whose name no board may show.
    """

    name: str
    at: float
    held: tuple[KeptObject, ...]
    hints: int = 0
    done: frozenset[int] = frozenset()
    passing: tuple[str, ...] = ()
    passing_since: float = 0
    hidden: bool = False

    @classmethod
    def now(cls, name: str, at: float, state: ClusterState) -> "Begun":
        """One that begins, and what it held."""
        return cls(name, at, tuple(KeptObject(o.kind, o.name, o.id, dict(o.fields)) for o in state.objects))

    @property
    def state(self) -> ClusterState:
        """What the swarm held."""
        return ClusterState(tuple(SwarmObject(each.kind, each.name, each.id, each.fields) for each in self.held))

    @property
    def challenge(self) -> Challenge:
        """The challenge itself. Raises UsageProblem where its folder has gone."""
        return read(self.name)

    def with_one_more_hint(self) -> "Begun":
        """The same, with another hint told."""
        return replace(self, hints=self.hints + 1)

    def with_step(self, number: int) -> "Begun":
        """The same, with that step done."""
        return replace(self, done=self.done | {number})

    def looked_at(self, at: float, passing: tuple[str, ...]) -> "Begun":
        """The same after a look. What changes has a new cause, so its time begins anew."""
        return replace(self, passing=passing, passing_since=self.passing_since if passing == self.passing else at)

    def keep(self, lab: Lab) -> None:
        """Write it down. Another command reads the old record or the new one, never a part."""
        unfinished = lab.directory / f"{FILE}.{os.getpid()}"
        unfinished.write_bytes(_FORM.dump_json(self))
        unfinished.replace(lab.directory / FILE)


_FORM = TypeAdapter(Begun)


def is_begun(lab: Lab) -> bool:
    """Whether a lab is in a challenge."""
    return (lab.directory / FILE).exists()


def begun(lab: Lab) -> Begun:
    """The one that the lab is in. Raises UsageProblem where there is none."""
    file = lab.directory / FILE
    try:
        return _FORM.validate_json(file.read_bytes())
    except FileNotFoundError:
        raise UsageProblem(said("no challenge has been started; see `swarmdrill challenge list`")) from None
    except ValidationError as wrong:
        raise UsageProblem(said("{path}: {problem}", path=file, problem=problem(wrong))) from None
