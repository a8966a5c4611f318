"""Combine the verdicts of a trial (one run of a scenario), or several statuses, into one result.

The registry (claims.toml) has each claim's expected outcome. A `trouble` in it is a known issue, which is `mended` if
scenarios work around it.
"""

from collections.abc import Iterable

from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.results.records import ScenarioRecord, ScenarioStatus

# The precedence of verdicts that do not contradict the registry, highest first.
_VERDICT_PRECEDENCE = (Outcome.REFUTED, Outcome.UNKNOWN, Outcome.VARIED, Outcome.HELD)
# A failure counts even if the lab broke afterwards.
_STATUS_PRECEDENCE: tuple[ScenarioStatus, ...] = ("failed", "broken", "passed", "skipped")


def worst_status(statuses: Iterable[ScenarioStatus]) -> ScenarioStatus:
    present = set(statuses)
    return next(status for status in _STATUS_PRECEDENCE if status in present)


def trial_verdict(claim: str, record: ScenarioRecord, engine: str = "") -> Outcome | None:
    """Return one trial's verdict on `claim`, or None. `engine` is the run's version, which the record may override.

    Three kinds of verdict count even if the trial failed or broke later, because every machine was healthy when they
    were given: one that contradicts the registry, one that refutes a claim, and one that reproduces a known issue.
    Other verdicts count only if the scenario finished. If it failed earlier, its declared claims are unknown; if it
    broke, it gives no verdict.
    """
    if record.status == "skipped":
        return None
    outcomes = {verdict.outcome for verdict in record.verdicts if verdict.claim == claim}
    for outcome in _decisive_outcomes(claim, record.engine or engine):  # the three kinds above
        if outcome in outcomes:
            return outcome
    if record.reached_all_verdicts:
        return next((outcome for outcome in _VERDICT_PRECEDENCE if outcome in outcomes), None)
    checks_claim = bool(outcomes) or claim in record.claims
    return Outcome.UNKNOWN if record.status == "failed" and checks_claim else None


def find_workarounds_used(claim: str, record: ScenarioRecord) -> frozenset[str]:
    """Return the known issues that a trial worked around before its last verdict on `claim`.

    Verdicts are stored in order, and a scenario reports a known issue before the verdicts that its workaround enabled.
    """
    registry = all_claims()
    last_index = max((index for index, verdict in enumerate(record.verdicts) if verdict.claim == claim), default=0)
    reproduced = {verdict.claim for verdict in record.verdicts[:last_index] if verdict.outcome is Outcome.HELD}
    return frozenset(id_ for id_ in reproduced - {claim} if id_ in registry and registry[id_].mended)


def _decisive_outcomes(claim: str, engine: str) -> tuple[Outcome, ...]:
    """Return the outcomes that decide a trial's verdict on their own, highest precedence first."""
    registered = all_claims().get(claim)
    if registered is None:
        return (Outcome.REFUTED,)
    expected = registered.expected_outcomes(engine)  # those of all versions if the engine is unknown
    is_known_issue = registered.kind == "trouble"  # for a known issue, HELD means reproduced
    bad_outcome, good_outcome = (Outcome.HELD, Outcome.REFUTED) if is_known_issue else (Outcome.REFUTED, Outcome.HELD)
    # The bad outcome always decides. If it is expected, the good one contradicts the registry, and so outranks it.
    return (good_outcome, bad_outcome) if bad_outcome in expected else (bad_outcome,)
