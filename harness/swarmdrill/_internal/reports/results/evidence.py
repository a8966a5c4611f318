"""Collect the evidence for one claim (a public statement about Swarm) from one scenario's stored trials (runs): counts,
observations and a rerun command. A claim's share is the fraction of the trials in which it held.
"""

import shlex
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.settings import OPTIONS
from swarmdrill._internal.base.statistics import fisher_p_value, wilson_interval
from swarmdrill._internal.reports.results.precedence import verdict_on, workarounds_before
from swarmdrill._internal.reports.results.records import RunRecord, ScenarioRecord

# The number of distinct observations shown per outcome, newest first. The rest are only counted.
MAX_OBSERVATIONS_SHOWN = 3
# The significance level for comparing two shares. A cell has up to two comparisons.
SIGNIFICANCE_LEVEL = 0.05
# A fixed reference set, the "first campaign": all runs that started between these times, whatever they found.
REFERENCE_FROM, REFERENCE_UNTIL = "2026-12-25T18:00:00Z", "2026-12-27T00:00:00Z"
Records = Sequence[tuple[RunRecord, ScenarioRecord]]
_DEFAULTS = {option.name: option.default for option in OPTIONS}


@dataclass(frozen=True)
class TrialCounts:
    """The number of trials with each outcome for a claim.

    `unknown` includes trials that failed before reaching the claim. `broken` and `skipped` trials give no verdict: the
    lab broke, or the machines lack a required capability.
    """

    held: int = 0
    refuted: int = 0
    varied: int = 0
    unknown: int = 0
    broken: int = 0
    skipped: int = 0

    def __add__(self, other: "TrialCounts") -> "TrialCounts":
        return TrialCounts(*(getattr(self, field.name) + getattr(other, field.name) for field in fields(TrialCounts)))

    @property
    def seen(self) -> int:
        """The number of trials that count as evidence."""
        return self.held + self.refuted + self.varied

    @property
    def is_unanimous(self) -> bool:
        """Whether there is evidence, and it is either all "held" or all "refuted"."""
        return self.seen > 0 and self.seen in (self.held, self.refuted)

    @property
    def interval(self) -> tuple[float, float]:
        """The 95 % confidence interval of the share of trials in which the claim holds."""
        return wilson_interval(self.held, self.seen)


@dataclass(frozen=True)
class Comparison:
    expected: str
    observed: str


@dataclass(frozen=True)
class DistinctObservation:
    """A result that `trial_count` trials share: its outcome, the comparisons that decided it, and its newest run."""

    outcome: Outcome
    comparisons: tuple[Comparison, ...]
    run: RunRecord
    trial: int | None
    trial_count: int


@dataclass(frozen=True)
class ScenarioEvidence:
    """One scenario's evidence for one claim, on one engine version and provider.

    `observations` are the newest few observations of each outcome, and `unlisted_trials` counts the remaining trials.
    `reason` explains why no trial is evidence, if none is. `workarounds` counts, for each known issue, the confirming
    trials that needed its workaround.
    """

    name: str
    title: str
    counts: TrialCounts
    observations: tuple[DistinctObservation, ...]
    unlisted_trials: int
    reason: str
    command: str
    workarounds: Mapping[str, int] = field(default_factory=dict)


def share_differs(claim: str, current: Records, stored: Records, reference_ids: Sequence[str]) -> bool | None:
    """Whether the share of trials in which the claim holds differs significantly between the current trials and the
    reference runs. The reference runs (`reference_ids`) are those on which the claim's expected outcome is based.

    Uses Fisher's exact test. Comparing the current share with the stored interval would not work: the share of a single
    trial is 0 or 1, outside the interval of any claim that varies. Returns None if there are so few verdicts that the
    test would accept any share.

    `stored` has the outdated records as well as the `current` ones. Many expectations are based on few trials, so
    trials after the first campaign (see `REFERENCE_FROM`) are also compared with that campaign.
    """
    reference = [(run, record) for run, record in stored if run.id in reference_ids]
    others = [(run, record) for run, record in current if run.id not in reference_ids]
    campaign = [(run, record) for run, record in stored if REFERENCE_FROM <= run.started < REFERENCE_UNTIL]
    later = [(run, record) for run, record in current if run.started >= REFERENCE_UNTIL]
    results = {_compare_shares(claim, reference, others), _compare_shares(claim, campaign, later)} - {None}
    return any(results) if results else None


def _compare_shares(claim: str, before: Records, others: Records) -> bool | None:
    """Whether the claim's share differs significantly between `before` and `others`. Return None if there are so few
    trials that not even a share of 0 % or 100 % would be a significant difference.
    """
    if not before or not others:
        return None
    then, now = collect_evidence(claim, before).counts, collect_evidence(claim, others).counts
    if not then.seen or not now.seen:
        return None

    def differs(held: int) -> bool:
        return fisher_p_value(then.held, then.seen, held, now.seen) < SIGNIFICANCE_LEVEL

    return differs(now.held) if differs(0) or differs(now.seen) else None


def collect_evidence(claim: str, records: Records) -> ScenarioEvidence:
    """Combine one scenario's records into evidence for `claim`. `records` must be non-empty and oldest first."""
    counts = TrialCounts()
    observations: dict[tuple[Outcome, tuple[Comparison, ...]], DistinctObservation] = {}
    reasons: list[str] = []
    workarounds = Counter[str]()
    for run, record in records:
        outcome = verdict_on(claim, record, run.engine)
        counts += _count_one_trial(record, outcome)
        if outcome is Outcome.HELD:
            workarounds.update(workarounds_before(claim, record))
        if outcome is None or outcome is Outcome.UNKNOWN:
            reasons.append(_reason_without_verdict(claim, record))
        if outcome is not None:
            comparisons = tuple(
                Comparison(verdict.expected, verdict.observed)
                for verdict in record.verdicts
                if verdict.claim == claim and verdict.outcome is outcome
            ) or (Comparison("a verdict", f"the scenario failed before this check: {record.reason}"),)
            # Pop and reinsert, to keep the dict ordered by most recent occurrence.
            previous = observations.pop((outcome, comparisons), None)
            times = previous.trial_count + 1 if previous else 1
            observations[outcome, comparisons] = DistinctObservation(outcome, comparisons, run, record.trial, times)
    shown = _newest_per_outcome(observations.values())
    run, record = records[-1]
    return ScenarioEvidence(
        name=record.name,
        title=record.title,
        counts=counts,
        observations=shown,
        unlisted_trials=sum(each.trial_count for each in observations.values() if each not in shown),
        reason="" if counts.seen else next((reason for reason in reversed(reasons) if reason), ""),
        command=rerun_command(run, record.name, record.procedure),
        workarounds=dict(sorted(workarounds.items())),
    )


def _count_one_trial(record: ScenarioRecord, outcome: Outcome | None) -> TrialCounts:
    if outcome is not None:
        return TrialCounts(**{outcome.value: 1})
    return TrialCounts(broken=int(record.status == "broken"), skipped=int(record.status == "skipped"))


def _reason_without_verdict(claim: str, record: ScenarioRecord) -> str:
    unknown = [
        verdict.observed
        for verdict in record.verdicts
        if verdict.claim == claim and verdict.outcome is Outcome.UNKNOWN and record.status != "broken"
    ]
    return record.reason or next(iter(unknown), "")


def _newest_per_outcome(observations: Iterable[DistinctObservation]) -> tuple[DistinctObservation, ...]:
    """Return the newest `MAX_OBSERVATIONS_SHOWN` observations of each outcome, refutations first."""
    by_outcome: Mapping[Outcome, list[DistinctObservation]] = defaultdict(list)
    for observation in observations:
        by_outcome[observation.outcome].append(observation)
    order = (Outcome.REFUTED, Outcome.VARIED, Outcome.HELD, Outcome.UNKNOWN)
    return tuple(each for outcome in order for each in reversed(by_outcome[outcome][-MAX_OBSERVATIONS_SHOWN:]))


def rerun_command(run: RunRecord, name: str, procedure: str = "") -> str:
    """Return the shell command that reruns exactly this scenario on the run's lab setup.

    The command suits the current installation: pytest in a checkout, otherwise `swarmdrill drill`.
    """
    setup = {"provider": run.provider, "managers": str(run.managers), "workers": str(run.workers)}
    setup |= {"procedure": procedure or _DEFAULTS["procedure"]}
    options = [f"--engine={run.engine}"]
    options += [f"--{option}={value}" for option, value in setup.items() if value != _DEFAULTS[option]]
    options += ["--daemon-json=daemon.json"] if run.daemon_json else []
    drill = ["swarmdrill", "drill"] if locations.CHECKOUT is None else [".venv/bin/pytest", "scenarios"]
    return shlex.join([*drill, f"--scenario={name}", *options])
