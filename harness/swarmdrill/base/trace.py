"""One stream of events: every step, command, observation, wait, verdict and trial; whoever reports, subscribes."""

import itertools
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from typing import TypeVar

from swarmdrill.base.errors import is_expectation
from swarmdrill.base.events import (
    CommandFinished,
    Event,
    Looked,
    Observation,
    Outcome,
    ScenarioFinished,
    ScenarioStarted,
    SeenLog,
    Span,
    StepFinished,
    StepStarted,
    StepStatus,
    Subscriber,
    Timed,
    TrialObserved,
    VerdictGiven,
    Waiting,
)
from swarmdrill.base.messages import UNSAID, Argument, Message, as_message, first_line_of, said
from swarmdrill.base.redaction import redact

_Value = TypeVar("_Value")


@dataclass
class Trace:
    """Hands each event to every subscriber, one at a time, in the order of emission."""

    _subscribers: list[Subscriber] = field(default_factory=list)
    _lock: threading.RLock = field(default_factory=threading.RLock)
    _ids: Iterator[int] = field(default_factory=lambda: itertools.count(1))

    def subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Add a subscriber; the function that is returned takes it away again."""
        self._subscribers.append(subscriber)
        return lambda: self._subscribers.remove(subscriber)

    def emit(self, event: Event) -> None:
        """Deliver `event`. A subscriber's error is raised once the others have it too: a full disk hides no verdict."""
        if UNHEARD.get():
            return
        with self._lock, ExitStack() as deliveries:
            for subscriber in self._subscribers[::-1]:
                deliveries.callback(subscriber, event)

    def next_id(self) -> int:
        """A step id, unique within the process."""
        with self._lock:
            return next(self._ids)


TRACE = Trace()
# True in the threads of an onlooker, whose commands are no part of the drill.
UNHEARD: ContextVar[bool] = ContextVar("swarmdrill_unheard", default=False)
# Called when a phase has been announced, and when it has gone well. Their seconds are not the phase's.
PhaseHook = ContextVar[Callable[[], None] | None]
BEFORE_PHASE: PhaseHook = ContextVar("swarmdrill_before_phase", default=None)
AFTER_PHASE: PhaseHook = ContextVar("swarmdrill_after_phase", default=None)
_current_step: ContextVar[int] = ContextVar("swarmdrill_step", default=0)
_failures: ContextVar[list[Message]] = ContextVar("swarmdrill_failures")
_is_private: ContextVar[bool] = ContextVar("swarmdrill_private", default=False)
_is_polling: ContextVar[bool] = ContextVar("swarmdrill_polling", default=False)
_reword: ContextVar[Callable[[BaseException], None] | None] = ContextVar("swarmdrill_reword", default=None)
_refusal: ContextVar[tuple[type[Exception], ...]] = ContextVar("swarmdrill_refusal", default=())


def scenario_started(name: str, trial: int | None, title: Message) -> None:
    """Say to which scenario everything belongs that follows in this process."""
    title = as_message(title).redacted()
    TRACE.emit(ScenarioStarted(at=time.time(), step=0, name=name, trial=trial, title=title))


def scenario_finished(name: str, trial: int | None, title: Message, *, status: str) -> None:
    """Say how it ended: passed, failed, broken or skipped."""
    title = as_message(title).redacted()
    TRACE.emit(ScenarioFinished(at=time.time(), step=0, name=name, trial=trial, title=title, status=status))


def status_of(error: BaseException) -> StepStatus:
    """An expected refusal is REFUSED, an unmet expectation FAILED. Any other error means a broken lab or harness."""
    if isinstance(error, _refusal.get()):
        return StepStatus.REFUSED
    return StepStatus.FAILED if is_expectation(error) else StepStatus.BROKEN


def step(title: str, /, **args: Argument) -> AbstractContextManager[None]:
    """Everything that happens inside belongs to this step; it ends with the block, whatever happens.

    `title` and `args` are as with `messages.said`: a literal with placeholders. Threads inherit the step when they are
    started with a copy of the context (`cluster.on_each` does).
    """
    return step_of(said(title, **args))


def phase(title: str, /, **args: Argument) -> AbstractContextManager[None]:
    """A step that the terminal shows as a line of its own."""
    return step_of(said(title, **args), phase=True)


@contextmanager
def _setting(variable: ContextVar[_Value], value: _Value) -> Iterator[None]:
    token = variable.set(value)
    try:
        yield
    finally:
        variable.reset(token)


def rewording(reword: Callable[[BaseException], None]) -> AbstractContextManager[None]:
    """In the block, `reword` may change the message of an error before a step that ends with it says so."""
    return _setting(_reword, reword)


def calling(hook: PhaseHook, call: Callable[[], None]) -> AbstractContextManager[None]:
    """Have `call` called at each phase in the block; `hook` is BEFORE_PHASE or AFTER_PHASE."""
    return _setting(hook, call)


@contextmanager
def step_of(title: Message, *, phase: bool = False) -> Iterator[None]:
    """A step, or with `phase` a phase, whose title was made before."""
    title = as_message(title).redacted()
    parent, id_ = _current_step.get(), TRACE.next_id()
    started = time.time()
    TRACE.emit(StepStarted(at=started, step=parent, id=id_, title=title, phase=phase))
    token = _current_step.set(id_)
    status, error = StepStatus.OK, UNSAID
    try:
        if phase and (before := BEFORE_PHASE.get()):
            before()
            started = time.time()
        failures: list[Message] = []
        with _setting(_failures, failures):
            yield
        if failures:
            status, error = StepStatus.FAILED, failures[0].redacted()
    except BaseException as problem:
        if reword := _reword.get():
            reword(problem)
        status, error = status_of(problem), first_line_of(problem).redacted()
        raise
    finally:
        _current_step.reset(token)
        now = time.time()
        if phase and status is StepStatus.OK and (after := AFTER_PHASE.get()):
            after()
        TRACE.emit(
            StepFinished(
                at=now,
                step=parent,
                id=id_,
                title=title,
                phase=phase,
                status=status,
                duration=now - started,
                error=error,
            )
        )


def fail_step(why: Message) -> None:
    """Have the current step end as failed, without interrupting it."""
    _failures.get([]).append(as_message(why))


def refusal_of(kind: type[Exception]) -> AbstractContextManager[None]:
    """Steps inside that end with an error of this kind were refused, as expected; `outcome.refused` demands it."""
    return _setting(_refusal, (kind,))


def first_line(problem: BaseException) -> str:
    """The first line of an exception's message, or its type where it has none."""
    return (str(problem).strip().splitlines() or [type(problem).__name__])[0]


def private() -> AbstractContextManager[None]:
    """What commands print within is not recorded: it can be a user's passwords. Their errors are."""
    return _setting(_is_private, True)


def polling() -> AbstractContextManager[None]:
    """Mark the commands in the block as the harness's own reads, which Allure omits from passing scenarios."""
    return _setting(_is_polling, True)


def command_finished(
    machine: str,
    command: str,
    *,
    exit_status: int | None,
    stdout: str,
    stderr: str,
    duration: float,
    why: Message = UNSAID,
    at: float | None = None,
) -> None:
    """Emit a command with its result, redacted. `duration` in seconds; `exit_status` None: no status came back.

    `at` is when it finished, in seconds since the epoch, where that was not just now.
    """
    TRACE.emit(
        CommandFinished(
            at=time.time() if at is None else at,
            step=_current_step.get(),
            machine=machine,
            command=redact(command),
            exit_status=exit_status,
            stdout="" if _is_private.get() else redact(stdout),
            stderr=redact(stderr),
            duration=duration,
            why=as_message(why).redacted(),
            polling=_is_polling.get(),
        )
    )


def observe(title: Message, text: Message | str, *, machine: str = "") -> None:
    """Keep `text` as evidence under the current step, redacted: others' words, or a Message."""
    TRACE.emit(
        Observation(
            at=time.time(),
            step=_current_step.get(),
            machine=machine,
            title=as_message(title).redacted(),
            text=text.redacted() if isinstance(text, Message) else redact(text),
        )
    )


def waiting(what: Message, why: Message, elapsed: float, pause: float = 0.0) -> None:
    """Say that a wait goes on, and why; `elapsed` in seconds, as is the `pause` that follows."""
    TRACE.emit(
        Waiting(
            at=time.time(),
            step=_current_step.get(),
            what=as_message(what).redacted(),
            why=as_message(why).redacted(),
            elapsed=elapsed,
            pause=pause,
        )
    )


def verdict(
    claims: tuple[str, ...], *, expected: Message, observed: Message, outcome: Outcome, engine: str = ""
) -> None:
    """State what the scenario found about the claims, with that engine."""
    TRACE.emit(
        VerdictGiven(
            at=time.time(),
            step=_current_step.get(),
            claims=claims,
            expected=as_message(expected).redacted(),
            observed=as_message(observed).redacted(),
            outcome=outcome,
            engine=engine,
        )
    )


def trial(outcome: Message, factors: Mapping[Message, Argument] | None = None, details: str = "") -> None:
    """Say what this run saw, in a scenario whose outcome may vary from run to run; the last one said counts.

    `outcome` is a few words that are the same whenever the same happened ("old state"): trials are counted by them.
    `factors` are what may have decided it, by name ("first candidate": "manager2 (old log)"): each is set against the
    outcomes, to see what distinguishes the cases. Say it before the verdict, which may end the scenario.
    `details` is a text for later analysis: it is stored, and no report groups by it.
    """
    deciding = {
        as_message(name).redacted(): said("{value}", value=value).redacted() for name, value in (factors or {}).items()
    }
    seen = as_message(outcome).redacted()
    kept = redact(details)
    TRACE.emit(TrialObserved(at=time.time(), step=_current_step.get(), outcome=seen, factors=deciding, details=kept))


def timed(title: Message, spans: Iterable[Span]) -> None:
    """Say how long the parts of something took; reports show them as a table and as a timeline."""
    told = tuple(replace(span, what=as_message(span.what).redacted()) for span in spans)
    TRACE.emit(Timed(at=time.time(), step=_current_step.get(), title=as_message(title).redacted(), spans=told))


def looked(look: Looked) -> None:
    """Emit a look at a machine, with the names of its objects redacted."""

    def clean(log: SeenLog) -> SeenLog:
        return replace(log, objects=log.objects and {redact(name): each for name, each in log.objects.items()})

    TRACE.emit(replace(look, log=clean(look.log) if look.log else None, copies=tuple(map(clean, look.copies))))
