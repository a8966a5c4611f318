"""A run as a story: what will be done, what was typed and came of it, and a question before each verdict."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from swarmdrill.base.events import (
    CommandFinished,
    Event,
    Observation,
    Outcome,
    ScenarioStarted,
    StepFinished,
    StepStarted,
    StepStatus,
    Timed,
    TrialObserved,
    VerdictGiven,
)
from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, said
from swarmdrill.demo.recorded import LOOKS
from swarmdrill.results.claims import Claim

SHOWN_LINES = 8
# What the harness adds to a command, so that it knows how that ended.
_ADDED = (" && ! pgrep -x dockerd", " || systemctl is-failed --quiet docker")
# Japanese terminals draw marks such as ✓ as wide as they like.
_MARKS: Mapping[str, Mapping[StepStatus | None, str]] = {
    "en": {None: "▸", StepStatus.OK: "✓", StepStatus.REFUSED: "✓", StepStatus.FAILED: "✗", StepStatus.BROKEN: "!"},
    "ja": {None: ">>", StepStatus.OK: "OK", StepStatus.REFUSED: "OK", StepStatus.FAILED: "NG", StepStatus.BROKEN: "!!"},
}


@dataclass(frozen=True)
class Page:
    """What is told at a time. Where there is a `question`, `answer` is shown once somebody has thought about it.

    `chapter` is the title of the step that begins with it. `before` is what was seen since the last page.
    """

    lines: tuple[str, ...]
    question: str = ""
    answer: tuple[str, ...] = ()
    chapter: str = ""
    before: tuple[str, ...] = ()


@dataclass
class Storyteller:
    """Makes pages of events, in a language; `claims` are those that verdicts are about, by id."""

    language: str
    claims: Mapping[str, Claim]
    _phases: dict[int, list[CommandFinished]] = field(default_factory=dict)
    _explained: set[str] = field(default_factory=set)
    # What was seen, until it is known whether somebody is asked about it first.
    _seen: list[str] = field(default_factory=list)

    def pages(self, events: Iterable[Event]) -> Iterator[Page]:
        """Every page of a run that is over."""
        yield from (page for event in events if (page := self.page(event)))
        if rest := self.rest():
            yield rest

    def rest(self) -> Page | None:
        """What was seen after the last page, once nothing more happens."""
        seen = self._taken()
        return Page(seen) if seen else None

    def _taken(self) -> tuple[str, ...]:
        seen, self._seen = tuple(self._seen), []
        return seen

    def page(self, event: Event) -> Page | None:
        """What an event adds to the story; None where it only belongs to something that is told later."""
        match event:
            case ScenarioStarted():
                return Page((f"== {self._say(event.title)} ==",), before=self._taken())
            case StepStarted(phase=True):
                self._phases[event.id] = []
                title = self._say(event.title)
                return Page((f"{self._mark(None)} {title}",), chapter=title, before=self._taken())
            case StepFinished(phase=True):
                return Page(tuple(self._ended(event)), before=self._taken())
            case CommandFinished():
                if event.step in self._phases and not event.command.startswith(LOOKS):
                    self._phases[event.step].append(event)
            case Observation():
                self._seen += [f"   {self._say(event.title)}:", *self._quoted(self._say(event.text))]
            case VerdictGiven():
                return self._asked(event)
            case TrialObserved():
                factors = [f"   {self._say(name)}: {self._say(value)}" for name, value in event.factors.items()]
                self._seen += [f"   {self._say(event.outcome)}", *factors]
            case Timed():
                spans = [f"   {span.seconds:7.1f} s  {self._say(span.what)}" for span in event.whole]
                self._seen += [f"   {self._say(event.title)}:", *spans]
        return None

    def _say(self, message: Message | str) -> str:
        return translated(message, self.language)

    def _mark(self, status: StepStatus | None) -> str:
        return _MARKS[self.language][status]

    def _ended(self, event: StepFinished) -> Iterator[str]:
        """What was typed, once where several machines got the same, with what the first of them said."""
        typed: dict[str, list[CommandFinished]] = {}
        for each in self._phases.pop(event.id, ()):
            typed.setdefault(_typed(each.command), []).append(each)
        for command, runs in typed.items():
            machines = ", ".join(sorted({each.machine for each in runs}))
            first, *more = command.splitlines() or [""]
            yield f"   {machines} $ {first}"
            yield from (f"     > {line}" for line in more)
            yield from self._quoted(runs[0].stdout or runs[0].stderr)
        error = f": {self._say(event.error)}" if event.error else ""
        yield f"   {self._mark(event.status)} {event.duration:.1f} s{error}"

    def _quoted(self, text: str) -> Sequence[str]:
        """The words of others as they are; of many lines the first."""
        lines = text.strip("\n").splitlines()
        more = [f"     ... (+{len(lines) - SHOWN_LINES})"] if len(lines) > SHOWN_LINES else []
        return [*(f"     {line}" for line in lines[:SHOWN_LINES]), *more]

    def _asked(self, event: VerdictGiven) -> Page:
        """Show the expectation as a question. The answer is the observation and the known facts about the claim."""
        question = said("Does it come about? {expected}", expected=event.expected)
        outcome = said("seen: {observed}", observed=event.observed)
        # Each is explained once.
        known = [self.claims[id_] for id_ in event.claims if id_ in self.claims and id_ not in self._explained]
        self._explained.update(event.claims)
        answer = [f"   {self._word(event.outcome)}", f"   {self._say(outcome)}", *self._taken()]
        for claim in known:
            answer.append(f"   {claim.id}: {self._say(Message(claim.text, {}))}")
            if claim.because:
                answer.append(f"   {self._say(Message(claim.because, {}))}")
        return Page((), self._say(question), tuple(answer))

    def _word(self, outcome: Outcome) -> str:
        word = said("yes, it does") if outcome in (Outcome.HELD, Outcome.VARIED) else said("no, it does not")
        return self._say(word if outcome is not Outcome.UNKNOWN else said("nobody can tell"))


def _typed(command: str) -> str:
    """As a person types it."""
    for added in _ADDED:
        command = command.removesuffix(added)
    return command
