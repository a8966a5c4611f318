"""What can happen in a drill, as data: the events that subscribers get.

Every sentence in an event is a Message: it knows its key and its arguments, and `Event.message` is all that an event
says. The words of others (a command, its output, the text of an observation) are plain text.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from enum import StrEnum

from swarmdrill.base.messages import Message, as_message, said


class StepStatus(StrEnum):
    """How a step ended: `REFUSED` as was expected; `BROKEN` means the lab or the harness, never the claim."""

    OK = said("ok")
    REFUSED = said("refused")
    FAILED = said("failed")
    BROKEN = said("broken")


class Outcome(StrEnum):
    """What a scenario says of a claim."""

    HELD = said("held")
    REFUTED = said("refuted")
    VARIED = said("varied")
    UNKNOWN = said("unknown")


@dataclass(frozen=True, kw_only=True)
class Event:
    """Something that happened. `at` is seconds since the epoch, `step` the id of the step it belongs to (0: none)."""

    at: float
    step: int

    def __post_init__(self) -> None:
        for field in fields(self):
            if field.type is Message:
                as_message(getattr(self, field.name))

    @property
    def message(self) -> Message:
        """All that it says, as one sentence with key and arguments."""
        raise NotImplementedError


@dataclass(frozen=True, kw_only=True)
class ScenarioStarted(Event):
    """What follows in this process belongs to a scenario; `name` and `trial` are those that its results have."""

    name: str
    trial: int | None
    title: Message

    @property
    def message(self) -> Message:
        return self.title


@dataclass(frozen=True, kw_only=True)
class ScenarioFinished(Event):
    """The scenario ended, with its tear-down; `status` is passed, failed, broken or skipped."""

    name: str
    trial: int | None
    title: Message
    status: str

    @property
    def message(self) -> Message:
        return said("{title}: {status}", title=self.title, status=self.status)


@dataclass(frozen=True, kw_only=True)
class StepStarted(Event):
    """A step began; `id` names it, `step` is its parent. `phase` marks the steps the terminal shows as a line."""

    id: int
    title: Message
    phase: bool

    @property
    def message(self) -> Message:
        return self.title


@dataclass(frozen=True, kw_only=True)
class StepFinished(Event):
    """A step ended after `duration` seconds; `error` is one line, empty when the status is ok."""

    id: int
    title: Message
    phase: bool
    status: StepStatus
    duration: float
    error: Message

    @property
    def message(self) -> Message:
        return said("{title}: {error}", title=self.title, error=self.error) if self.error else self.title


@dataclass(frozen=True, kw_only=True)
class CommandFinished(Event):
    """A command ran on `machine`. `exit_status` is None when it timed out or the connection was lost.

    `at` is when it finished; `duration` is in seconds; `why` is a few words of intent or empty.
    `polling` marks a read that the harness made for itself, as opposed to a command of the procedure.
    """

    machine: str
    command: str
    exit_status: int | None
    stdout: str
    stderr: str
    duration: float
    why: Message
    polling: bool = False

    @property
    def message(self) -> Message:
        return self.why or said("{machine} runs {command}", machine=self.machine, command=self.command)


@dataclass(frozen=True, kw_only=True)
class Observation(Event):
    """Something seen and worth keeping: `text` is shown in full under `title`. `machine` may be empty."""

    machine: str
    title: Message
    text: Message | str

    @property
    def message(self) -> Message:
        return (
            said("{title}: {text}", title=self.title, text=self.text) if isinstance(self.text, Message) else self.title
        )


@dataclass(frozen=True, kw_only=True)
class Waiting(Event):
    """A wait goes on: `what` is waited for, `why` it is not there yet, `elapsed` in seconds.

    `pause` is for how many seconds from `at` on nothing is done before the next question.
    """

    what: Message
    why: Message
    elapsed: float
    pause: float

    @property
    def message(self) -> Message:
        return said("waiting until {what}: {why}, {elapsed:.0f} s", what=self.what, why=self.why, elapsed=self.elapsed)


@dataclass(frozen=True, kw_only=True)
class VerdictGiven(Event):
    """A scenario compared what it expected of the claims with what it observed.

    `engine` is the version whose expectations count, empty where nobody knows it.
    """

    claims: tuple[str, ...]
    expected: Message
    observed: Message
    outcome: Outcome
    engine: str = ""

    @property
    def message(self) -> Message:
        return said("expected: {expected}; observed: {observed}", expected=self.expected, observed=self.observed)


@dataclass(frozen=True, kw_only=True)
class TrialObserved(Event):
    """What a scenario whose outcome may vary saw in this run: `factors` are what may have decided it, by name."""

    outcome: Message
    factors: Mapping[Message, Message]
    details: str = ""

    @property
    def message(self) -> Message:
        return self.outcome


@dataclass(frozen=True)
class Span:
    """A part of what was timed, from `began` to `ended`, in seconds since the epoch; `machine` is empty for all."""

    what: Message
    began: float
    ended: float
    machine: str = ""

    @property
    def seconds(self) -> float:
        """How long it took."""
        return self.ended - self.began


@dataclass(frozen=True, kw_only=True)
class Timed(Event):
    """How long the parts of what `title` names took: `spans` of the whole, one after the other, and of each machine."""

    title: Message
    spans: tuple[Span, ...]

    @property
    def whole(self) -> tuple[Span, ...]:
        """The parts of the whole, without those of single machines."""
        return tuple(span for span in self.spans if not span.machine)

    @property
    def seconds(self) -> float:
        """From the beginning of the first part to the end of the last one."""
        return max((s.ended for s in self.whole), default=0.0) - min((s.began for s in self.whole), default=0.0)

    @property
    def message(self) -> Message:
        parts = [said("{what} {seconds:.1f} s", what=span.what, seconds=span.seconds) for span in self.whole]
        return said("{title}: {seconds:.1f} s ({parts:,})", title=self.title, seconds=self.seconds, parts=parts)


@dataclass(frozen=True)
class SeenLog:
    """A manager's own Raft log.

    Args:
        terms: the first index and the term of each run of entries. The index is 0 where it is not known.
        objects: a digest of each service, network, config, secret and volume that the log comes to, by `kind/name`;
            None where the log is locked, or was not read.
    """

    last_index: int
    commit: int
    terms: tuple[tuple[int, int], ...]
    objects: Mapping[str, str] | None = None


@dataclass(frozen=True)
class EngineMoment:
    """Something that happened to an engine, `at` seconds since the epoch.

    Args:
        kind: up, down, resigned, killed, backup, restore, or a name of `raft.elections.ElectionKind` in lower case.
        node, other: the Raft ids, in hex, of the manager itself and of the one that it speaks of.
        log: at a start, where the engine says that its log ends.
    """

    at: float
    kind: str
    term: int = 0
    node: str = ""
    other: str = ""
    log: SeenLog | None = None


@dataclass(frozen=True, kw_only=True)
class Looked(Event):
    """A machine as its disk, its processes and its engine's log show it. It is for pictures; no verdict rests on it.

    Args:
        runs: whether its engine does; None where the machine cannot be reached.
        log: None where it has none that can be read.
        copies: the logs in the copies of its state directory that lie beside it.
        probes: how many of its `tasks` answer HTTP on port 80, and how many listen there.
        moments: what happened since the look before.
        after_step: whether a step had just ended; else the swarm may be in the middle of a change.
    """

    machine: str
    runs: bool | None
    log: SeenLog | None = None
    copies: tuple[SeenLog, ...] = ()
    tasks: int = 0
    probes: tuple[int, int] = (0, 0)
    moments: tuple[EngineMoment, ...] = ()
    after_step: bool = True

    @property
    def message(self) -> Message:
        return said("sample of {machine}", machine=self.machine)


@dataclass(frozen=True, kw_only=True)
class LooksBegan(Event):
    """The lab is ready and the scenario itself begins: so does its timeline, with a lane for each of `machines`."""

    machines: tuple[str, ...]

    @property
    def message(self) -> Message:
        return said("sample of {machine}", machine=self.machines)


Subscriber = Callable[[Event], None]
