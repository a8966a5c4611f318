"""Turn a scenario's event stream into scenes: each is one event on one machine, with a view of all machines after it.

The input is samples (`Looked` events), which are taken repeatedly on each machine. A sample has:
- `runs`: whether the engine is running; None if the machine is unreachable;
- `log` and `copies`: the Raft log in the state directory, and those in the backup copies next to it;
- `moments`: the engine events (elections, starts, stops) that were logged since the last sample. A moment's `node` is
  the engine's own Raft id, and `other` is that of the other manager involved.

A swarm state is the set of objects in a Raft log. It gets a letter (A, B, ...) when a step ends with that state.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from string import ascii_uppercase

from swarmdrill._internal.base.events import (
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
from swarmdrill._internal.base.messages import Message, message

MAX_NAMED_OBJECTS = 3  # the number of objects that the description of a swarm state names
SAMPLE_KIND = "look"  # the kind of a scene that comes from a sample


class EngineRole(StrEnum):
    """The status of a Docker engine, or its Raft role."""

    UNKNOWN = message("not known")
    STOPPED = message("stopped")
    CRASHED = message("crashed")
    RUNS = message("runs, not in Raft")
    LEADERLESS = message("no leader")
    CANDIDATE = message("candidate")
    FOLLOWER = message("follower")
    LEADER = message("leader")


DOWN_ROLES = (EngineRole.STOPPED, EngineRole.CRASHED)
_ROLE_AFTER_EVENT = {  # by the moment's kind; `_apply_engine_event` handles those that depend on more than that
    "up": EngineRole.RUNS,  # dockerd started
    "resigned": EngineRole.RUNS,  # it stopped being a manager, but dockerd still runs
    "down": EngineRole.STOPPED,
    "panic": EngineRole.CRASHED,
    "killed": EngineRole.CRASHED,
    "start": EngineRole.LEADERLESS,  # its Raft node started
    "leader_lost": EngineRole.LEADERLESS,
    "stepped_down": EngineRole.LEADERLESS,
    "candidate": EngineRole.CANDIDATE,
    "leader": EngineRole.LEADER,
}
# The kinds of moment that report the engine's own Raft term. In other kinds, it may be another manager's.
_KINDS_WITH_OWN_TERM = ("start", "candidate", "leader", "follower", "elected", "leader_changed")


@dataclass(frozen=True)
class MachineState:
    """A machine's Raft role, term and log at one time, and its latest sample."""

    engine_role: EngineRole = EngineRole.UNKNOWN
    term: int = 0
    log: SeenLog | None = None
    state_letter: str = ""  # names the swarm state in its log; may be empty
    backup_letters: tuple[str, ...] = ()  # name the swarm states in its backup copies
    sample: Looked | None = None  # None before the first one

    @property
    def role(self) -> EngineRole:
        """The engine's role, or UNKNOWN if the machine is unreachable and its engine was not known to be down."""
        is_unreachable = self.sample is not None and self.sample.runs is None and self.engine_role not in DOWN_ROLES
        return EngineRole.UNKNOWN if is_unreachable else self.engine_role


MachineStates = Mapping[str, MachineState]


@dataclass(frozen=True)
class RunScene:
    at: float
    kind: str  # an `EngineMoment` kind, or `SAMPLE_KIND` for a sample
    machine: str
    peer: str  # the other machine involved, if any
    before: MachineState  # the state of `machine` before the event
    machines: MachineStates  # the states of all machines after it

    @property
    def after(self) -> MachineState:
        return self.machines[self.machine]


def find_raft_leaders(machines: MachineStates) -> list[str]:
    """Return the machines that consider themselves leader: several if the swarm has split or a leader is stale."""
    return [name for name, each in machines.items() if each.role is EngineRole.LEADER]


class ScenarioTimeline:
    """Collects a scenario's samples, phases and timings, and derives its scenes from them."""

    def __init__(self, events: Iterable[Event] = ()) -> None:
        self.start_event = LooksBegan(at=0, step=0, machines=())  # marks the start of sampling
        self.samples: list[Looked] = []
        self.steps: list[Span] = []  # the scenario's finished phases
        self.final_status = ""  # passed, failed, broken or skipped; empty if unknown
        self.timings: list[Timed] = []
        self._letter_by_state: dict[frozenset[tuple[str, str]], str] = {}  # a state has each object's (name, digest)
        self._scenes: list[RunScene] | None = None  # a cache, which each new sample clears
        for event in events:
            self.add_event(event)

    def add_event(self, event: Event) -> None:
        match event:
            case LooksBegan():
                self.start_event = event
                self.steps = []
            case StepFinished(phase=True):
                self.steps.append(Span(event.title, event.at - event.duration, event.at))
            case ScenarioFinished():
                self.final_status = event.status
            case Timed():
                self.timings.append(event)
            case Looked():
                self.samples.append(event)
                self._scenes = None
                if event.after_step:  # during a step, the swarm may be in the middle of a change
                    for log in (*event.copies, event.log):
                        self._assign_letter(log)

    def _assign_letter(self, log: SeenLog | None) -> None:
        """Give the log's swarm state, if it is known and new, the next letter: A to Z, then A1 to Z1, and so on."""
        if log and log.objects is not None:
            alphabets_used, position = divmod(len(self._letter_by_state), len(ascii_uppercase))
            letter = f"{ascii_uppercase[position]}{alphabets_used or ''}"
            self._letter_by_state.setdefault(frozenset(log.objects.items()), letter)

    @property
    def scenes(self) -> list[RunScene]:
        """All scenes in time order. The first ones precede the scenario and establish the initial leader."""
        if self._scenes is None:
            self._scenes = list(self._replay())
        return self._scenes

    @property
    def machines(self) -> MachineStates:
        """The latest state of each machine, by name. Empty before the first sample."""
        return self.scenes[-1].machines if self.scenes else {}

    @property
    def state_descriptions(self) -> dict[str, Message]:
        """A description of each state, by letter. The objects that distinguish it from the others come first."""
        state_count_by_object = Counter(each for objects in self._letter_by_state for each in objects)
        descriptions: dict[str, Message] = {}
        first_letter_by_names: dict[frozenset[str], str] = {}
        for objects, letter in self._letter_by_state.items():
            rarest_first = sorted(objects, key=lambda each: (state_count_by_object[each], each))
            names = [name for name, _digest in rarest_first]
            listed = names[:MAX_NAMED_OBJECTS]
            first_letter = first_letter_by_names.setdefault(frozenset(names), letter)
            if first_letter != letter:  # an earlier state has the same names, so listing them would not help
                text = message("same object names as {letter}, but changed or recreated", letter=first_letter)
            elif len(names) > MAX_NAMED_OBJECTS:
                text = message("{names:,} and {more} more", names=listed, more=len(names) - MAX_NAMED_OBJECTS)
            else:
                text = message("{names:,}", names=listed) if names else message("an empty swarm")
            descriptions[letter] = text
        return descriptions

    def _replay(self) -> Iterator[RunScene]:
        """Yield a scene for each sample and each engine event, in time order."""
        machine_by_raft_id: dict[str, str] = {}
        events: list[tuple[str, Looked | EngineMoment]] = []  # each with its machine's name
        for sample in self.samples:
            machine_by_raft_id |= {moment.node: sample.machine for moment in sample.moments if moment.node}
            events += [(sample.machine, moment) for moment in sample.moments]
            events.append((sample.machine, sample))
        machines = dict.fromkeys(self.start_event.machines, MachineState())
        for name, event in sorted(events, key=lambda pair: pair[1].at):
            before = machines.get(name, MachineState())
            if isinstance(event, Looked):
                machines = {**machines, name: self._apply_sample(before, event)}  # a copy: each scene keeps its own
                yield RunScene(event.at, SAMPLE_KIND, machine=name, peer="", before=before, machines=machines)
            else:
                machines = {**machines, name: _apply_engine_event(before, event)}
                peer = machine_by_raft_id.get(event.other, event.other)
                yield RunScene(event.at, event.kind, machine=name, peer=peer, before=before, machines=machines)

    def _apply_sample(self, before: MachineState, sample: Looked) -> MachineState:
        """Return the machine's state after a sample. Raft roles come only from engine events, not from samples."""
        role = before.engine_role
        # An engine still runs briefly after it logs its stop, so it has restarted only if a sample saw it not running.
        was_seen_stopped = role is EngineRole.STOPPED and before.sample is not None and not before.sample.runs
        if sample.runs is False and role not in DOWN_ROLES:  # None would mean that the machine is unreachable
            role = EngineRole.STOPPED
        elif sample.runs and (role is EngineRole.UNKNOWN or was_seen_stopped):  # first seen, or restarted
            role = EngineRole.RUNS
        state_letter = self._state_letter(sample.log)
        backup_letters = tuple(map(self._state_letter, sample.copies))
        return MachineState(role, before.term, sample.log, state_letter, backup_letters, sample)

    def _state_letter(self, log: SeenLog | None) -> str:
        if not log or log.objects is None:
            return ""
        return self._letter_by_state.get(frozenset(log.objects.items()), "")


def _apply_engine_event(before: MachineState, moment: EngineMoment) -> MachineState:
    role = _ROLE_AFTER_EVENT.get(moment.kind, before.engine_role)
    if moment.kind in ("elected", "leader_changed"):  # `other` is the new leader
        role = EngineRole.LEADER if moment.other == moment.node else EngineRole.FOLLOWER
    elif moment.kind == "follower" and role in (EngineRole.LEADER, EngineRole.CANDIDATE):
        role = EngineRole.LEADERLESS  # it has given up its role, but this event names no leader
    elif moment.kind == "killed" and before.engine_role in DOWN_ROLES:
        role = before.engine_role  # an engine that is already down cannot crash
    term = moment.term if moment.kind in _KINDS_WITH_OWN_TERM else before.term
    after = replace(before, engine_role=role, term=term)
    # If the engine started with a log other than the sampled one, its swarm state is unknown until the next sample.
    if moment.log and (before.log is None or last_log_position(before.log) != last_log_position(moment.log)):
        return replace(after, log=moment.log, state_letter="")
    return after


def last_log_position(log: SeenLog) -> tuple[int, int]:
    """Return the term and index of the log's last entry. The greater pair belongs to the newer log."""
    _first_index, last_term = log.terms[-1]  # `terms` has the first index and the term of each run of entries
    return last_term, log.last_index
