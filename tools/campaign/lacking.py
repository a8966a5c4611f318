"""What the stored runs lack: trials of scenarios that today's sources gave, against those that are wanted."""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from statistics import median

from campaign.profile import Column
from swarmdrill.base.events import Outcome
from swarmdrill.base.settings import PROCEDURES
from swarmdrill.results.claims import Claim
from swarmdrill.results.ledger import LedgerEntry, Standing
from swarmdrill.results.precedence import verdict_on
from swarmdrill.results.records import ScenarioRecord

# How a trial that counts has ended.
TRIALS = ("passed", "failed")
# A computer's speed changes from day to day, so only the newest runs tell it.
RECENT_RUNS = 3
# In a run with fewer trials for each cluster, most of the time goes to the first boots and the last scenario.
TRIALS_PER_CLUSTER = 4


@dataclass(frozen=True)
class Lacking:
    """A scenario by the name that its results have, how many trials it lacks, and how long one takes."""

    name: str
    trials: int
    seconds: float


def lacking(
    column: Column, scenarios: Mapping[str, float], stored: Iterable[LedgerEntry], claims: Mapping[str, Claim]
) -> tuple[Lacking, ...]:
    """What a column lacks, what lacks most first.

    Args:
        scenarios: how many seconds each scenario takes that can be drilled there, by name.
        stored: every run that is kept.
        claims: the registry, which says whose outcome is expected to vary.
    """
    entries = list(stored)
    today = [record for entry in entries for record in _of_today(entry, column)]
    done = Counter(record.name for record in today)
    lacks = {name: column.trials - done[name] for name in scenarios if column.has(name)}
    # Also of runs of other sources: which claims a scenario judges hardly ever changes.
    named = {record.name: record.claims for entry in entries for record in entry.found.scenarios if record.claims}
    # A scenario that exchanges engines is filed under the pair, so no trial of it counts in this engine's cells.
    # Each pair is a cell of its own, which that scenario alone fills.
    pairs = lacks.keys() & {record.name for record in today if record.engine not in ("", column.engine)}
    lacks |= {name: max(lacks[name], (column.verdicts or 0) - done[name]) for name in pairs}
    here = lacks.keys() - pairs
    for id_, claim in claims.items():
        if wanted := column.verdicts_on(claim):
            judges = [name for name in here if id_ in named.get(name, ()) and _comes_to(id_, name, today)]
            short = wanted - sum(_decides(record, id_, column.engine) for record in today)
            lacks |= {name: max(lacks[name], math.ceil(short / len(judges))) for name in judges}
    found = (Lacking(name, trials, scenarios[name]) for name, trials in lacks.items())
    return tuple(sorted((each for each in found if each.trials > 0), key=lambda each: (-each.trials, each.name)))


def _comes_to(claim: str, scenario: str, today: Sequence[ScenarioRecord]) -> bool:
    """Whether more trials can bring a verdict on the claim: not where those that passed had none, whichever.

    A claim can be about something that only some engines do, such as mending a log.
    """
    passed = [record for record in today if record.name == scenario and record.status == "passed"]
    return not passed or any(verdict.claim == claim for record in passed for verdict in record.verdicts)


def _decides(record: ScenarioRecord, claim: str, engine: str) -> bool:
    """Whether a trial counts in the cell of that claim and engine, either way."""
    return record.engine in ("", engine) and verdict_on(claim, record, engine) not in (None, Outcome.UNKNOWN)


def _of_today(entry: LedgerEntry, column: Column) -> Sequence[ScenarioRecord]:
    """The trials of a run that count: not what was skipped or broke, and not of another procedure.

    A trial that failed counts, with or without a verdict. Otherwise it would be repeated until it passes.
    """
    run = entry.found.run
    if (run.provider, run.engine) != (column.provider, column.engine) or (column.alone and run.parallel > 1):
        return ()
    return [
        record
        for record in entry.only(Standing.TODAY).scenarios
        if record.status in TRIALS and record.procedure in ("", PROCEDURES[0])
    ]


@dataclass(frozen=True)
class Session:
    """What is drilled in one go: so many `trials` of each scenario, by estimate in `seconds` one after another."""

    trials: Mapping[str, int]
    seconds: float


def session(lacks: Sequence[Lacking], seconds: float) -> Session:
    """As many trials as fit into so many seconds, one at the least. Each scenario gets one before any gets another."""
    trials: Counter[str] = Counter()
    planned = 0.0
    rounds = range(max(each.trials for each in lacks))
    for wanted in (each for done in rounds for each in lacks if each.trials > done):
        if trials and planned + wanted.seconds > seconds:
            break
        trials[wanted.name] += 1
        planned += wanted.seconds
    return Session(trials, planned)


def speedup(provider: str, parallel: int, scenarios: Mapping[str, float], stored: Iterable[LedgerEntry]) -> float:
    """How many estimated seconds of `scenarios` a session with `parallel` clusters gets through in one second.

    Clusters wait for the processors, so this is measured in the newest such runs. Without one it is `parallel`.
    """
    rates = []
    for found in (entry.found for entry in stored):
        # A trial that broke may have ended at once.
        done = [scenarios[each.name] for each in found.scenarios if each.name in scenarios and each.status in TRIALS]
        is_alike = (found.run.provider, max(found.run.parallel, 1)) == (provider, parallel)
        if is_alike and len(done) >= TRIALS_PER_CLUSTER * parallel:
            rates.append(sum(done) / found.run.seconds)
    return median(rates[-RECENT_RUNS:] or [parallel])
