"""Verdicts on claims: what was expected, what was observed, what Docker refused."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TypeVar

from swarmdrill.base import trace
from swarmdrill.base.errors import (
    ClaimHeld,
    ClaimRefuted,
    ConditionNotMet,
    HarnessError,
    LabBroken,
    is_expectation,
    place_of,
)
from swarmdrill.base.events import Outcome
from swarmdrill.base.messages import UNSAID, Message, first_line_of, in_turn, of_error, said
from swarmdrill.results.claims import all_claims

S = TypeVar("S", ClaimHeld, ClaimRefuted)
_OUTCOMES = {True: Outcome.HELD, False: Outcome.REFUTED, None: Outcome.UNKNOWN}


def _nobody_doubts(*_: object) -> Message:
    return UNSAID


@dataclass
class Judgement:
    """How one scenario is judged.

    Args:
        engine: the version whose expectations count; "" for those that every version has.
        doubts: says why the lab cannot be judged now, UNSAID where it can (`observe.vouching.doubts`).
        leads: names the swarm's leader as soon as there is one; UNSAID if none appears in the time that elections take.
        crashes: of an error of the lab, the last words of the engines whose own crash caused it; UNSAID where it has
            another cause (`observe.vouching.crashes`).
        named: the claims that the scenario names: no other is judged. None where it names none and may judge all.
        owed: those of them that this case of it checks: it has to come to a verdict on one at the least.
        surprises: verdicts that are not what the registry expects. They fail the scenario at its end, whatever it does
            about them; after a claim that held it goes on to its other verdicts first.
        given: the claims that it has come to a verdict on.
    """

    engine: str = ""
    doubts: Callable[[], Message] = _nobody_doubts
    leads: Callable[[], Message] = _nobody_doubts
    crashes: Callable[[LabBroken], Message] = _nobody_doubts
    named: Sequence[str] | None = None
    owed: Sequence[str] = ()
    surprises: list[ClaimHeld | ClaimRefuted] = field(default_factory=list)
    given: set[str] = field(default_factory=set)

    def require_no_surprise(self) -> None:
        """Raise ClaimRefuted or ClaimHeld with what was not as expected; the former where there is any of that kind."""
        for kind in (ClaimRefuted, ClaimHeld):
            if found := [each for each in self.surprises if isinstance(each, kind)]:
                raise kind(in_turn(map(of_error, found)))

    def require_verdict(self) -> None:
        """Raise HarnessError where the scenario has come to no verdict on any claim that it checks."""
        if self.owed and not self.given:
            raise HarnessError(said("the scenario finished without a verdict on {claims:,}", claims=self.owed))


_judgement: ContextVar[Judgement] = ContextVar("swarmdrill_judgement")


@contextmanager
def judged(judgement: Judgement) -> Iterator[None]:
    """Judge by `judgement` in the block, which is a scenario.

    Raises ClaimHeld or ClaimRefuted at its end where a claim did not come out as expected; LabBroken where something
    was not as expected and the lab cannot be judged; HarnessError where an assertion failed that is not the scenario's,
    or the scenario has no verdict on what it checks.
    """
    token = _judgement.set(judgement)
    try:
        with crash_is_an_answer():
            yield
    except (ClaimRefuted, ClaimHeld):  # every machine has vouched for itself by then
        raise
    except Exception as problem:
        if is_expectation(problem):
            require_no_doubts(of_error(problem), problem)
        elif isinstance(problem, AssertionError):
            raise not_of_the_scenario(problem) from problem
        raise
    finally:
        _judgement.reset(token)
    judgement.require_no_surprise()
    judgement.require_verdict()


@contextmanager
def crash_is_an_answer() -> Iterator[None]:
    """Raise ConditionNotMet instead of LabBroken where an engine is silent because it crashed by itself."""
    try:
        yield
    except LabBroken as problem:
        if last_words := _judgement.get(Judgement()).crashes(problem):
            raise ConditionNotMet(last_words) from problem
        raise


def not_of_the_scenario(problem: BaseException) -> HarnessError:
    """What is said of a failed assertion that stands in a library, or in any other package that is installed."""
    return HarnessError(
        said(
            "an assertion failed outside the scenario: {problem} ({place}); in your own package, use `expect` or "
            "`require`",
            problem=first_line_of(problem),
            place=place_of(problem) or said("unknown location"),
        )
    )


def expected_of(claim: str) -> Outcome:
    """What the registry expects of a claim with this run's engine; of one that it does not know, that it holds."""
    known = all_claims().get(claim)
    return known.expected_outcome(_judgement.get(Judgement()).engine) if known else Outcome.HELD


def expect(claims: tuple[str, ...], expected: Message, *, holds: bool | None, observed: Message) -> None:
    """Compare what the claims say with what was observed, and say so; without claims, what the scenario relies on.

    Whether it has to hold is the registry's word (`results/claims.toml`): of a claim that is known to be wrong
    the opposite is expected, and of one whose outcome varies nothing. `observed` is the evidence, a few words or lines.
    `holds` is None where something came between, so that this trial does not say.

    Raises:
        ClaimRefuted: the registry expects it to hold and it does not. The other way round the scenario goes on, and
            fails at its end.
        LabBroken: a machine does not vouch for itself, so nothing is said of the claims.
    """
    _give(claims, expected, observed, _OUTCOMES[holds])


def _give(claims: tuple[str, ...], expected: Message, observed: Message, outcome: Outcome) -> None:
    """Give a verdict, once every machine has vouched for itself; raise where it is not what the registry expects."""
    _doubted(claims, expected, observed)
    _verdict(claims, expected, observed, outcome)
    if outcome is Outcome.UNKNOWN:
        return
    surprising = [id_ for id_ in claims if expected_of(id_) not in (outcome, Outcome.VARIED)]
    evidence = said("Expected: {expected}. Observed: {observed}", expected=expected, observed=observed)
    if not claims and outcome is Outcome.REFUTED:
        raise _remembered(ClaimRefuted(evidence))
    if not surprising:
        return
    surprise = said("{claims:,} {outcome}. {evidence}", claims=surprising, outcome=outcome, evidence=evidence)
    if outcome is Outcome.REFUTED:
        raise _remembered(ClaimRefuted(surprise))
    held = _remembered(ClaimHeld(surprise))
    if _judgement.get(None) is None:  # nobody would raise it later
        raise held


def _remembered(surprise: S) -> S:
    """The same, which fails the scenario at its end also where that goes on as if nothing were."""
    if (judgement := _judgement.get(None)) is not None:
        judgement.surprises.append(surprise)
    return surprise


def _verdict(claims: tuple[str, ...], expected: Message, observed: Message, outcome: Outcome) -> None:
    """Say a verdict. Raises HarnessError where it is on a claim that the scenario does not name."""
    judgement = _judgement.get(Judgement())
    if judgement.named is not None and (strange := [id_ for id_ in claims if id_ not in judgement.named]):
        raise HarnessError(said("the scenario gave a verdict on {claims:,}, which it does not declare", claims=strange))
    judgement.given.update(claims)
    trace.verdict(claims, expected=expected, observed=observed, outcome=outcome, engine=judgement.engine)


def _doubted(claims: tuple[str, ...], expected: Message, observed: Message, problem: Exception | None = None) -> None:
    """Say that nothing is known of the claims, and raise LabBroken, where a machine does not vouch for itself.

    Nor is anything known where `problem` is an answer of a moment in which nobody led, and somebody leads by now.
    """
    try:
        require_no_doubts(observed, problem)
    except LabBroken as doubt:
        _verdict(claims, expected, of_error(doubt), Outcome.UNKNOWN)
        raise


def vouched(found: tuple[bool, Message]) -> tuple[bool, Message]:
    """The answer to whether something was reached, for a scenario that goes on whatever it is, to a later verdict.

    Raises LabBroken where it is no, and the lab may be the reason.
    """
    if not found[0]:
        require_no_doubts(found[1])
    return found


def require_no_doubts(observed: Message, problem: Exception | None = None) -> None:
    """Raise LabBroken where the lab may be the reason of what was observed, or it was of a moment without a leader.

    `problem` is what says that, where something does. Nothing is asked outside of a scenario.
    """
    if (judgement := _judgement.get(None)) is None:
        return
    if isinstance(problem, ConditionNotMet) and problem.momentary and (leader := judgement.leads()):
        words = said(
            "inconclusive: the check ran only once, before {leader} was elected leader: {observed}",
            leader=leader,
            observed=observed,
        )
        raise LabBroken(words)
    if doubts := judgement.doubts():
        raise LabBroken(
            said(
                "the lab is unhealthy, so there is no verdict: {doubts}. Observed: {observed}",
                doubts=doubts,
                observed=observed,
            )
        )


def require(what: Message, *, holds: bool, observed: Message) -> None:
    """Check something that a scenario needs but no claim says, and keep what was observed.

    Raises ConditionNotMet when it does not hold.
    """
    trace.observe(what, observed)
    if not holds:
        raise ConditionNotMet(said("expected: {what}; observed: {observed}", what=what, observed=observed))


@contextmanager
def expecting(claims: tuple[str, ...], expected: Message) -> Iterator[list[Message]]:
    """The block must reach what is expected; it adds to the list what it observed, as evidence.

    What is not as expected in it, such as a condition that is not met or a refusal of Docker's, refutes the claims once
    every machine has vouched for itself. An error of the lab or the harness leaves the verdict unknown.
    """
    seen: list[Message] = []
    try:
        with crash_is_an_answer():
            yield seen
    except (ClaimRefuted, ClaimHeld):
        raise
    except Exception as problem:
        if not is_expectation(problem):
            _verdict(claims, expected, first_line_of(problem), Outcome.UNKNOWN)
            raise
        # The block did not end, so the scenario cannot go on, whatever is expected of the claim.
        raise _refutation(claims, expected, problem) from problem
    _give(claims, expected, in_turn(seen, none=expected), Outcome.HELD)


@contextmanager
def relying_on(claims: tuple[str, ...], expected: Message) -> Iterator[None]:
    """Wrap an action that all scenarios share: an unexpected result refutes these claims, in any calling scenario.

    Those that the scenario does not name are no business of it. That the block ends well is no verdict: it is one
    condition of several, and the scenario has its own.
    """
    try:
        with crash_is_an_answer():
            yield
    except (ClaimRefuted, ClaimHeld):
        raise
    except Exception as problem:
        if not is_expectation(problem) or not (named := named_of(claims)):
            raise
        raise _refutation(named, expected, problem) from problem


def named_of(claims: tuple[str, ...]) -> tuple[str, ...]:
    """Those of the claims that the scenario names; none where no scenario is judged."""
    named = _judgement.get(Judgement()).named or ()
    return tuple(each for each in claims if each in named)


def _refutation(claims: tuple[str, ...], expected: Message, problem: Exception) -> ClaimRefuted:
    """Say that the claims are refuted, once every machine has vouched for itself, and return what to raise."""
    observed = of_error(problem)
    _doubted(claims, expected, observed, problem)
    _verdict(claims, expected, observed, Outcome.REFUTED)
    return _remembered(ClaimRefuted(_refuted(claims, expected, problem)))


def _refuted(claims: tuple[str, ...], expected: Message, problem: BaseException) -> Message:
    if not claims:
        return said("Expected: {expected}. {problem}", expected=expected, problem=problem)
    return said(
        "{claims:,} refuted. Expected: {expected}. {problem}", claims=claims, expected=expected, problem=problem
    )
