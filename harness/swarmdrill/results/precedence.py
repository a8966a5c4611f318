"""Which of several outcomes counts: of the verdicts of a trial, of its phases, of a scenario's trials."""

from collections.abc import Iterable

from swarmdrill.base.events import Outcome
from swarmdrill.results.claims import all_claims
from swarmdrill.results.records import ScenarioRecord, ScenarioStatus

# Of verdicts that do not contradict the registry, one that refutes outweighs all others, and one that is unknown those
# that are not.
_VERDICTS = (Outcome.REFUTED, Outcome.UNKNOWN, Outcome.VARIED, Outcome.HELD)
# What was found counts, whatever broke afterwards.
_STATUSES: tuple[ScenarioStatus, ...] = ("failed", "broken", "passed", "skipped")


def worst(statuses: Iterable[ScenarioStatus]) -> ScenarioStatus:
    """How several phases or trials ended together; at least one."""
    found = set(statuses)
    return next(status for status in _STATUSES if status in found)


def verdict_on(claim: str, record: ScenarioRecord, engine: str = "") -> Outcome | None:
    """What one trial says of the claim, None where it says nothing.

    `engine` is the run's, whose expectations count unless the record names another one.

    A verdict that contradicts the registry is never lost, whatever others say and whatever happened after it: every
    machine had vouched for itself by then. So is one that refutes a claim, and one that a known trouble is there.
    Otherwise a claim is held, and a trouble is not there, only where the scenario came to its end, and so to all its
    verdicts. One that failed before that leaves unknown what it is marked to check; one that broke says nothing.
    """
    if record.status == "skipped":
        return None
    outcomes = {verdict.outcome for verdict in record.verdicts if verdict.claim == claim}
    for outcome in _decisive(claim, record.engine or engine):
        if outcome in outcomes:
            return outcome
    if record.came_to_its_end:
        return next((outcome for outcome in _VERDICTS if outcome in outcomes), None)
    return Outcome.UNKNOWN if record.status == "failed" and (outcomes or claim in record.claims) else None


def mended_before(claim: str, record: ScenarioRecord) -> frozenset[str]:
    """The known troubles that one trial met and mended before its last verdict on the claim.

    Verdicts are stored in their order. A scenario gives the one on a trouble before those that the help made possible.
    """
    known = all_claims()
    last = max((index for index, verdict in enumerate(record.verdicts) if verdict.claim == claim), default=0)
    met = {verdict.claim for verdict in record.verdicts[:last] if verdict.outcome is Outcome.HELD}
    return frozenset(id_ for id_ in met - {claim} if id_ in known and known[id_].mended)


def _decisive(claim: str, engine: str) -> tuple[Outcome, ...]:
    """The verdicts of which one is enough, whatever follows: the first that was given counts.

    Where nobody knows the engine, what contradicts the registry on some engine is enough.
    """
    known = all_claims().get(claim)
    if known is None:
        return (Outcome.REFUTED,)
    expected = known.expectations(engine)
    if known.kind == "trouble":
        return (Outcome.REFUTED, Outcome.HELD) if Outcome.HELD in expected else (Outcome.HELD,)
    return (Outcome.HELD, Outcome.REFUTED) if Outcome.REFUTED in expected else (Outcome.REFUTED,)
