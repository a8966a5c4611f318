"""Compare the stored current trials with the profile, and plan sessions for the missing ones."""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from statistics import median

from campaign.profile import Column
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.settings import PROCEDURES
from swarmdrill._internal.reports.results.claims import Claim
from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry
from swarmdrill._internal.reports.results.precedence import trial_verdict
from swarmdrill._internal.reports.results.records import ScenarioRecord

# The statuses of the trials that count.
COUNTED_STATUSES = ("passed", "failed")
# A host's speed varies from day to day, so only the newest runs are used to estimate it.
RECENT_RUNS = 3
# In a run with fewer trials for each cluster, most of the time goes to the first boots and the last scenario.
TRIALS_PER_CLUSTER = 4


@dataclass(frozen=True)
class MissingTrials:
    """A scenario's result name, its number of missing trials, and the duration of one trial."""

    name: str
    trials: int
    seconds: float


def find_missing_trials(
    column: Column, scenarios: Mapping[str, float], stored: Iterable[LedgerEntry], claims: Mapping[str, Claim]
) -> tuple[MissingTrials, ...]:
    """Return the column's missing trials, starting with the scenario that is missing the most.

    Args:
        scenarios: the duration in seconds of each scenario that the column can run, by name.
        stored: all stored runs.
        claims: the claim registry, which marks the claims whose outcome is expected to vary.
    """
    entries = list(stored)
    current = [record for entry in entries for record in _current_trials(entry, column)]
    done = Counter(record.name for record in current)
    missing = {name: column.trials - done[name] for name in scenarios if column.has(name)}
    # Outdated runs count here too, because a scenario's claims rarely change.
    named = {record.name: record.claims for entry in entries for record in entry.stored.scenarios if record.claims}
    # A scenario that changes the engine version is stored under the version pair, not under this engine. Each pair is a
    # separate cell, which only that scenario fills.
    pairs = missing.keys() & {record.name for record in current if record.engine not in ("", column.engine)}
    missing |= {name: max(missing[name], (column.verdicts or 0) - done[name]) for name in pairs}
    here = missing.keys() - pairs
    for id_, claim in claims.items():
        if wanted := column.verdicts_on(claim):
            judges = [name for name in here if id_ in named.get(name, ()) and _can_decide(id_, name, current)]
            short = wanted - sum(_decides(record, id_, column.engine) for record in current)
            missing |= {name: max(missing[name], math.ceil(short / len(judges))) for name in judges}
    found = (MissingTrials(name, trials, scenarios[name]) for name, trials in missing.items())
    return tuple(sorted((each for each in found if each.trials > 0), key=lambda each: (-each.trials, each.name)))


def _can_decide(claim: str, scenario: str, current: Sequence[ScenarioRecord]) -> bool:
    """Whether more trials could decide the claim. They cannot if trials passed and none gave any verdict on it.

    Some claims are about behaviour that only some engines have, such as repairing a log.
    """
    passed = [record for record in current if record.name == scenario and record.status == "passed"]
    return not passed or any(verdict.claim == claim for record in passed for verdict in record.verdicts)


def _decides(record: ScenarioRecord, claim: str, engine: str) -> bool:
    """Whether the trial confirms or refutes the claim for this engine."""
    return record.engine in ("", engine) and trial_verdict(claim, record, engine) not in (None, Outcome.UNKNOWN)


def _current_trials(entry: LedgerEntry, column: Column) -> Sequence[ScenarioRecord]:
    """Return the run's current trials for the column, except skipped ones, broken ones and those of other procedures.

    A failed trial counts, with or without a verdict. Otherwise it would be repeated until it passes.
    """
    run = entry.stored.run
    if (run.provider, run.engine) != (column.provider, column.engine) or (column.alone and run.parallel > 1):
        return ()
    return [
        record
        for record in entry.filter_by_evidence(EvidenceStatus.TODAY).scenarios
        if record.status in COUNTED_STATUSES and record.procedure in ("", PROCEDURES[0])
    ]


@dataclass(frozen=True)
class SessionPlan:
    """One pytest session: the number of `trials` of each scenario, and their estimated serial duration."""

    trials: Mapping[str, int]
    seconds: float


def plan_session(lacks: Sequence[MissingTrials], seconds: float) -> SessionPlan:
    """Plan as many trials as fit into `seconds`, but at least one. Each scenario gets one before any gets a second."""
    trials: Counter[str] = Counter()
    planned = 0.0
    rounds = range(max(each.trials for each in lacks))
    for wanted in (each for done in rounds for each in lacks if each.trials > done):
        if trials and planned + wanted.seconds > seconds:
            break
        trials[wanted.name] += 1
        planned += wanted.seconds
    return SessionPlan(trials, planned)


def speedup(provider: str, parallel: int, scenarios: Mapping[str, float], stored: Iterable[LedgerEntry]) -> float:
    """Return how many estimated seconds of `scenarios` a session with `parallel` clusters completes per second.

    Clusters compete for CPU, so this is measured from the newest comparable runs. Without any, it is `parallel`.
    """
    rates = []
    for found in (entry.stored for entry in stored):
        # A trial that broke may have ended at once.
        done = [
            scenarios[each.name]
            for each in found.scenarios
            if each.name in scenarios and each.status in COUNTED_STATUSES
        ]
        is_alike = (found.run.provider, max(found.run.parallel, 1)) == (provider, parallel)
        if is_alike and len(done) >= TRIALS_PER_CLUSTER * parallel:
            rates.append(sum(done) / found.run.seconds)
    return median(rates[-RECENT_RUNS:] or [parallel])
