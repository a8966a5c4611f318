"""A scenario as a row of scenes: one thing happens on one machine, and this is what all machines are then.

It is made of the event stream alone. A state is a set of objects; it gets a letter when a step ends with it.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from string import ascii_uppercase

from swarmdrill.base.events import (
    EngineMoment,
    Event,
    Looked,
    LooksBegan,
    ScenarioFinished,
    SeenLog,
    Span,
    StepFinished,
    Timed,
)
from swarmdrill.base.messages import Message, said

NAMED_OBJECTS = 3
LOOK = "look"


class EngineRole(StrEnum):
    """What an engine does."""

    UNKNOWN = said("not known")
    STOPPED = said("stopped")
    CRASHED = said("crashed")
    RUNS = said("runs, not in Raft")
    LEADERLESS = said("no leader")
    CANDIDATE = said("candidate")
    FOLLOWER = said("follower")
    LEADER = said("leader")


DOWN = (EngineRole.STOPPED, EngineRole.CRASHED)
_ROLES = {
    "up": EngineRole.RUNS,
    "resigned": EngineRole.RUNS,
    "down": EngineRole.STOPPED,
    "panic": EngineRole.CRASHED,
    "killed": EngineRole.CRASHED,
    "start": EngineRole.LEADERLESS,
    "leader_lost": EngineRole.LEADERLESS,
    "stepped_down": EngineRole.LEADERLESS,
    "candidate": EngineRole.CANDIDATE,
    "leader": EngineRole.LEADER,
}
# In other lines the term can be that of another manager.
_OWN_TERM = ("start", "candidate", "leader", "follower", "elected", "leader_changed")


@dataclass(frozen=True)
class MachineState:
    """A machine at a moment. `state` and `copies` are letters, empty where that is not known; `look` is the last."""

    engine: EngineRole = EngineRole.UNKNOWN
    term: int = 0
    log: SeenLog | None = None
    state: str = ""
    copies: tuple[str, ...] = ()
    look: Looked | None = None

    @property
    def role(self) -> EngineRole:
        """What its engine does, which nobody knows of a machine that cannot be reached."""
        is_lost = self.look is not None and self.look.runs is None and self.engine not in DOWN
        return EngineRole.UNKNOWN if is_lost else self.engine


Machines = Mapping[str, MachineState]


@dataclass(frozen=True)
class RunScene:
    """`kind` is that of an EngineMoment, or LOOK; `other` names whom it is about; `before` is what `machine` was."""

    at: float
    kind: str
    machine: str
    other: str
    before: MachineState
    machines: Machines

    @property
    def now(self) -> MachineState:
        """What `machine` is after it."""
        return self.machines[self.machine]


def leaders_of(machines: Machines) -> list[str]:
    """Who leads, by its own words. There are several where a swarm has split, or a former leader does not know yet."""
    return [name for name, each in machines.items() if each.role is EngineRole.LEADER]


class Chronicle:
    """Takes the events of one scenario, as they come."""

    def __init__(self, events: Iterable[Event] = ()) -> None:
        self.began = LooksBegan(at=0, step=0, machines=())
        self.looks: list[Looked] = []
        self.steps: list[Span] = []
        # passed, failed, broken or skipped; empty where that is not known.
        self.ending = ""
        self.timed: list[Timed] = []
        self._letters: dict[frozenset[tuple[str, str]], str] = {}
        self._scenes: list[RunScene] | None = None
        for event in events:
            self.take(event)

    def take(self, event: Event) -> None:
        """Add an event of any kind."""
        match event:
            case LooksBegan():
                self.began, self.steps = event, []
            case StepFinished(phase=True):
                self.steps.append(Span(event.title, event.at - event.duration, event.at))
            case ScenarioFinished():
                self.ending = event.status
            case Timed():
                self.timed.append(event)
            case Looked():
                self.looks.append(event)
                self._scenes = None
                for log in (*event.copies, event.log):
                    if event.after_step and log and log.objects is not None:
                        rounds, place = divmod(len(self._letters), len(ascii_uppercase))
                        self._letters.setdefault(
                            frozenset(log.objects.items()), f"{ascii_uppercase[place]}{rounds or ''}"
                        )

    @property
    def scenes(self) -> list[RunScene]:
        """All, in the order of time. The first ones are of before the scenario: they say who led when it began."""
        if self._scenes is None:
            self._scenes = list(self._played())
        return self._scenes

    @property
    def machines(self) -> Machines:
        """What each machine is by now, by its name; empty before the first look."""
        return self.scenes[-1].machines if self.scenes else {}

    @property
    def states(self) -> dict[str, Message]:
        """What each letter stands for. The objects that tell it from the others come first."""
        times = Counter(each for objects in self._letters for each in objects)
        told: dict[str, Message] = {}
        by_names: dict[frozenset[str], str] = {}
        for objects, letter in self._letters.items():
            names = [name for name, _ in sorted(objects, key=lambda each: (times[each], each))]
            first, more = names[:NAMED_OBJECTS], len(names) - NAMED_OBJECTS
            if (alike := by_names.setdefault(frozenset(names), letter)) != letter:
                told[letter] = said("same object names as {letter}, but changed or recreated", letter=alike)
            elif more > 0:
                told[letter] = said("{names:,} and {more} more", names=first, more=more)
            else:
                told[letter] = said("{names:,}", names=first) if names else said("an empty swarm")
        return told

    def _played(self) -> Iterator[RunScene]:
        names = {each.node: look.machine for look in self.looks for each in look.moments if each.node}
        happened: list[tuple[str, Looked | EngineMoment]] = []
        for look in self.looks:
            happened += [*((look.machine, each) for each in look.moments), (look.machine, look)]
        machines = dict.fromkeys(self.began.machines, MachineState())
        for name, what in sorted(happened, key=lambda pair: pair[1].at):
            before = machines.get(name, MachineState())
            if isinstance(what, Looked):
                now, kind, other = self._looked(before, what), LOOK, ""
            else:
                now, kind, other = _after(before, what), what.kind, names.get(what.other, what.other)
            machines = {**machines, name: now}
            yield RunScene(what.at, kind, name, other, before, machines)

    def _looked(self, before: MachineState, look: Looked) -> MachineState:
        engine = before.engine
        was_down = before.look is not None and not before.look.runs and engine is EngineRole.STOPPED
        if look.runs is False and engine not in DOWN:
            engine = EngineRole.STOPPED
        elif look.runs and (engine is EngineRole.UNKNOWN or was_down):
            engine = EngineRole.RUNS
        copies = tuple(map(self._letter, look.copies))
        return replace(before, engine=engine, log=look.log, state=self._letter(look.log), copies=copies, look=look)

    def _letter(self, log: SeenLog | None) -> str:
        return self._letters.get(frozenset(log.objects.items()), "") if log and log.objects is not None else ""


def _after(before: MachineState, moment: EngineMoment) -> MachineState:
    role = _ROLES.get(moment.kind, before.engine)
    if moment.kind in ("elected", "leader_changed"):
        role = EngineRole.LEADER if moment.other == moment.node else EngineRole.FOLLOWER
    elif moment.kind == "follower" and role in (EngineRole.LEADER, EngineRole.CANDIDATE):
        role = EngineRole.LEADERLESS
    elif moment.kind == "killed" and before.engine in DOWN:
        role = before.engine
    now = replace(before, engine=role, term=moment.term if moment.kind in _OWN_TERM else before.term)
    if moment.log and (before.log is None or end_of(before.log) != end_of(moment.log)):
        return replace(now, log=moment.log, state="")
    return now


def end_of(log: SeenLog) -> tuple[int, int]:
    """The term and the index of its last entry: the greater pair is of the newer log."""
    return log.terms[-1][1], log.last_index
