"""A run as a story: what will be done and why, what was typed and came of it, and a question before each outcome."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from swarmdrill.base.events import (
    CommandFinished,
    Event,
    Observation,
    Outcome,
    ScenarioFinished,
    ScenarioStarted,
    StepFinished,
    StepStarted,
    StepStatus,
    Timed,
    TrialObserved,
    VerdictGiven,
)
from swarmdrill.base.languages import translated
from swarmdrill.base.messages import quoted, said
from swarmdrill.base.wording import current_wording
from swarmdrill.demo.narration import narration_of
from swarmdrill.demo.pages import Page, PageKind, facts_of
from swarmdrill.demo.reasons import is_asked, summary, why_it_leads
from swarmdrill.demo.recorded import is_told
from swarmdrill.demo.shares import share_of
from swarmdrill.report.chronicle.captions import captioned
from swarmdrill.report.chronicle.scenes import Chronicle, EngineRole, Machines, leaders_of
from swarmdrill.results.claims import Claim

SHOWN_LINES = 8
# What the harness adds to a command, so that it knows how that ended.
_ADDED = (" && ! pgrep -x dockerd", " || systemctl is-failed --quiet docker")
_OF_RAFT = ("candidate", "voted", "refused", "leader", "conflict", "panic")
_YES_NO = {Outcome.HELD: said("Yes."), Outcome.REFUTED: said("No.")}
_OPPOSITE = {Outcome.HELD: Outcome.REFUTED, Outcome.REFUTED: Outcome.HELD}
# Expectations that are asked as their negation, so that "yes" is not always the right answer.
_NEGATED = {
    "every manager shows the newest state after {chosen}, the {restored}, is restored": said(
        "One manager was restored. Will any manager show something other than the newest state?"
    ),
    "every manager's own log has all of the newest state": said(
        "Will any manager's log be missing some of the latest changes?"
    ),
}
_NOBODY_TELLS = said("The result is unknown.")
_ENDINGS = {
    "passed": said("The drill passed. All results were as expected."),
    "failed": said("The drill failed: the lab was healthy, but a result was unexpected."),
    "broken": said("The lab broke. Unfinished checks say nothing about Docker."),
    "skipped": said("The drill was skipped because these nodes do not support it."),
    "cut off": said("The run was interrupted here, so its result is unknown."),
}


def pages_of(events: Iterable[Event], claims: Mapping[str, Claim], language: str) -> Iterator[Page]:
    """The pages of one scenario. An event is taken only when the next page is asked for, so a drill can wait."""
    teller, is_open = _Storyteller(language, claims), False
    for event in events:
        is_open = not isinstance(event, ScenarioFinished) and (is_open or isinstance(event, ScenarioStarted))
        yield from map(teller.placed, teller.tell(event))
    if is_open:
        yield from map(teller.placed, teller.end("cut off"))


class _Storyteller:
    def __init__(self, language: str, claims: Mapping[str, Claim]) -> None:
        self._say, self._claims = partial(translated, language=language), claims
        self._chronicle, self._scenario, self._step = Chronicle(), "", 0
        self._phases: dict[int, list[CommandFinished]] = {}
        self._verdicts: list[VerdictGiven] = []
        # What was seen, until it is known whether somebody is asked about it first.
        self._seen: list[str] = []
        # The states to choose from and the machines then, by the step at whose end the answer is known.
        self._asked: dict[int, tuple[list[str], Machines]] = {}
        self._shown: object = []
        self._told: set[object] = set()

    def placed(self, page: Page) -> Page:
        return replace(page, step=self._step, machines=self._chronicle.machines, states=self._chronicle.states)

    def tell(self, event: Event) -> Iterator[Page]:
        """What an event adds to the story; nothing where it belongs to something that is told later."""
        self._chronicle.take(event)
        match event:
            case ScenarioStarted():
                self._scenario = event.name
                yield Page(PageKind.TITLE, self._say(event.title))
            case ScenarioFinished():
                yield from self.end(event.status)
            case StepStarted(phase=True):
                yield from self._rest()
                yield from self._began(event)
            case StepFinished(phase=True):
                page = self._who_won(event) if event.id in self._asked else Page(PageKind.RESULT)
                yield self._with_machines(replace(page, lines=tuple(self._ended(event))))
            case CommandFinished() if is_told(event.command, in_phase=event.step in self._phases):
                if self._phases:
                    self._phases.get(event.step, self._phases[max(self._phases)]).append(event)
                else:
                    self._seen += self._commands([event])
            case Observation():
                self._seen += [f"{self._say(event.title)}:", *self._quoted(event.text)]
            case VerdictGiven():
                yield from self._judged(event)
            # Its factors are for statistics over many runs, and are stored without keys.
            case TrialObserved() if self._is_new(event.outcome):
                self._seen.append(self._say(said("trial: {outcome}", outcome=event.outcome)))
            case Timed():
                spans = [f"{span.seconds:7.1f} s  {self._say(span.what)}" for span in event.whole]
                self._seen += [f"{self._say(event.title)}:", *spans]

    def end(self, status: str) -> Iterator[Page]:
        yield from self._rest()
        found = summary(self._verdicts, self._claims, has_passed=status == "passed")
        yield self._with_machines(Page(PageKind.ENDING, self._say(_ENDINGS[status]), tuple(map(self._say, found))))

    def _rest(self) -> Iterator[Page]:
        if seen := self._taken():
            yield Page(PageKind.RESULT, lines=seen)

    def _taken(self) -> tuple[str, ...]:
        seen, self._seen = tuple(self._seen), []
        return seen

    def _is_new(self, what: object) -> bool:
        is_new = what not in self._told
        self._told.add(what)
        return is_new

    def _began(self, event: StepStarted) -> Iterator[Page]:
        """Before an election among managers that hold different states, the room is asked which one wins."""
        self._phases[event.id] = []
        self._step += 1
        told = narration_of(event.title)
        prose = (said("Why: {why}", why=told.why), said("Watch for: {look}", look=told.look)) if told else ()
        yield Page(PageKind.STEP, self._say(event.title).strip(), tuple(map(self._say, prose)))
        machines, states = self._chronicle.machines, self._chronicle.states
        held = sorted({each.state for each in machines.values() if each.state})
        if told and told.elects and len(held) > 1 and not self._asked:
            self._asked[event.id] = held, machines
            choices = [
                said(
                    "state {letter}, now on {machines}: {objects}",
                    letter=letter,
                    machines=[name for name, each in machines.items() if each.state == letter],
                    objects=states[letter],
                )
                for letter in held
            ]
            question = self._say(said("Which state will the leader hold after this step?"))
            yield Page(
                PageKind.QUESTION,
                question,
                choices=tuple(map(self._say, [*choices, said("no leader will be elected")])),
            )

    def _who_won(self, event: StepFinished) -> Page:
        """Machines are looked at after a step that went well. After any other the last look may be an old one."""
        (held, before), machines = self._asked.pop(event.id), self._chronicle.machines
        leaders = leaders_of(machines)
        is_known = event.status is StepStatus.OK and all(m.role is not EngineRole.UNKNOWN for m in machines.values())
        if is_known and not leaders:
            return Page(PageKind.ANSWER, self._say(said("There is currently no leader.")), solution=len(held) + 1)
        if not is_known or len(leaders) > 1 or not (state := machines[leaders[0]].state):
            return Page(PageKind.ANSWER, self._say(_NOBODY_TELLS))
        answer = said("{leader} is the leader and holds state {state}.", leader=leaders[0], state=state)
        why = (
            why_it_leads(leaders[0], before, machines),
            said("A follower answers with its leader's state, whatever its own log holds."),
        )
        solution = held.index(state) + 1 if state in held else 0
        return Page(PageKind.ANSWER, self._say(answer), tuple(map(self._say, why)), solution=solution)

    def _commands(self, commands: Iterable[CommandFinished]) -> Iterator[str]:
        """What was typed, once where several machines got the same, with the last answer of each that failed."""
        typed: dict[str, dict[str, CommandFinished]] = {}
        for each in commands:
            typed.setdefault(_typed(each.command), {})[each.machine] = each
        for command, runs in typed.items():
            first, *more = command.splitlines() or [""]
            yield f"{', '.join(sorted(runs))} $ {first}"
            yield from (f"  > {line}" for line in more)
            answers = {name: runs[name].stdout + runs[name].stderr for name in sorted(runs)}
            are_alike, loudest = len(set(answers.values())) == 1, max(answers, key=lambda name: len(answers[name]))
            for name, answer in answers.items():
                if name == loudest or (runs[name].exit_status != 0 and not are_alike):
                    yield from [] if are_alike else [f"  ({name})"]
                    yield from self._quoted(answer)
                    if status := runs[name].exit_status:
                        yield f"  ({self._say(said('exit {status}', status=status))})"

    def _ended(self, event: StepFinished) -> Iterator[str]:
        """A step that is done may have made an engine fail, as it was meant to: so it is not called ok."""
        status = said("done") if event.status is StepStatus.OK else event.status
        yield from self._commands(self._phases.pop(event.id, ()))
        yield from self._taken()
        error = f": {self._say(event.error)}" if event.error else ""
        yield self._say(said("[{status}] {seconds:.1f} s", status=status, seconds=event.duration)) + error

    def _with_machines(self, page: Page) -> Page:
        """With what engines said of Raft, and a table of the machines where a role, a state or a backup has changed."""
        machines, heard = self._chronicle.machines, captioned(self._chronicle, _OF_RAFT)
        news = [f"* {self._say(caption)}" for scene, caption in heard if self._is_new((scene.at, caption))]
        page = replace(page, lines=(*page.lines, *news))
        before, self._shown = self._shown, [(each.role, each.state, each.copies) for each in machines.values()]
        if before == self._shown:
            return page
        facts = {name: facts_of(each) for name, each in machines.items()}
        rows = [("", *next(iter(facts.values()))), *((name, *each.values()) for name, each in facts.items())]
        legend = [
            self._say(said("state {letter}: {objects}", letter=letter, objects=objects))
            for letter, objects in self._chronicle.states.items()
            if self._is_new(("state", letter))
        ]
        return replace(page, table=tuple(tuple(map(self._say, row)) for row in rows), legend=tuple(legend))

    def _quoted(self, text: str) -> Sequence[str]:
        """The words of others as they are; of many lines the first."""
        lines = self._say(quoted(text)).strip("\n").splitlines()
        more = [f"  ... (+{len(lines) - SHOWN_LINES})"] if len(lines) > SHOWN_LINES else []
        return [*(f"  {line}" for line in lines[:SHOWN_LINES]), *more]

    def _judged(self, event: VerdictGiven) -> Iterator[Page]:
        """A question; then the observation, and how often it is so. Claims are told at the end, by all verdicts."""
        self._verdicts.append(event)
        if not is_asked(event, self._claims):
            return
        negated = _NEGATED.get(current_wording(event.expected.key))
        question = negated or said("Will this be true? {expected}", expected=event.expected)
        answer = _OPPOSITE.get(event.outcome, event.outcome) if negated else event.outcome
        yield Page(PageKind.QUESTION, self._say(question), choices=tuple(map(self._say, _YES_NO.values())))
        prose = [said("observed: {observed}", observed=event.observed)]
        if share := share_of(self._scenario, event.expected):
            held, runs = share
            came = runs - held if negated else held
            prose.append(said("This varies: it was true in {came} of {runs} stored runs.", came=came, runs=runs))
        solution = [*_YES_NO].index(answer) + 1 if answer in _YES_NO else 0
        word = self._say(_YES_NO.get(answer, _NOBODY_TELLS))
        yield self._with_machines(
            Page(PageKind.ANSWER, word, tuple(map(self._say, prose)), self._taken(), solution=solution)
        )


def _typed(command: str) -> str:
    """As a person types it."""
    for added in _ADDED:
        command = command.removesuffix(added)
    return command
