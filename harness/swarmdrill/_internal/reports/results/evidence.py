"""Collect the evidence for one claim (a public statement about Swarm) from one scenario's stored trials (executions).
A run is a session of trials. A claim's share is the fraction of the trials in which it held.
"""

import shlex
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.settings import OPTIONS
from swarmdrill._internal.base.statistics import fisher_p_value, wilson_interval
from swarmdrill._internal.reports.results.precedence import find_workarounds_used, trial_verdict
from swarmdrill._internal.reports.results.records import RunRecord, ScenarioRecord

MAX_OBSERVATIONS_SHOWN = 3  # distinct ones per outcome, newest first; the rest are only counted
SIGNIFICANCE_LEVEL = 0.05  # for each of the two comparisons in `outcome_rate_differs`
# A fixed baseline, the "first campaign": all runs that started between these times, whatever they found.
REFERENCE_FROM, REFERENCE_UNTIL = "2026-12-25T18:00:00Z", "2026-12-27T00:00:00Z"
RunRecordPairs = Sequence[tuple[RunRecord, ScenarioRecord]]
_DEFAULTS = {option.name: option.default for option in OPTIONS}


@dataclass(frozen=True)
class TrialCounts:
    """The number of trials with each outcome for a claim."""

    held: int = 0
    refuted: int = 0
    varied: int = 0  # the claim's outcome varied within the one trial
    unknown: int = 0  # includes trials that failed before reaching the claim
    broken: int = 0  # no verdict, because the lab broke
    skipped: int = 0  # no verdict, because the lab or the procedure does not suit the scenario

    def __add__(self, other: TrialCounts) -> TrialCounts:
        return TrialCounts(*(getattr(self, field.name) + getattr(other, field.name) for field in fields(TrialCounts)))

    @property
    def evidence_count(self) -> int:
        return self.held + self.refuted + self.varied

    @property
    def is_unanimous(self) -> bool:
        return self.evidence_count > 0 and self.evidence_count in (self.held, self.refuted)

    @property
    def interval(self) -> tuple[float, float]:
        """The 95 % confidence interval of the share of trials in which the claim holds."""
        return wilson_interval(self.held, self.evidence_count)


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
    trial: int | None  # the trial's number in that run; None if the scenario was not repeated
    trial_count: int


@dataclass(frozen=True)
class ScenarioEvidence:
    """One scenario's evidence for one claim, on one engine version and provider."""

    name: str
    title: str
    counts: TrialCounts
    observations: tuple[DistinctObservation, ...]  # the newest few of each outcome
    unlisted_trials: int  # the number of trials that `observations` leaves out
    reason: str  # why no trial is evidence, if none is
    command: str  # reruns the scenario
    # For each known issue, the number of confirming trials that needed its workaround.
    workarounds: Mapping[str, int] = field(default_factory=dict)


def outcome_rate_differs(
    claim: str, current: RunRecordPairs, stored: RunRecordPairs, reference_ids: Sequence[str]
) -> bool | None:
    """Whether the claim's share in the `current` trials differs significantly from its share in earlier trials.

    `current` trials ran the scenario as it is now; `stored` has outdated ones too, and supplies two baselines. One is
    the runs that the expected outcome is based on (`reference_ids`). As those are often few, the other is all runs of
    a fixed period, the first campaign. Either difference counts. Returns None if both comparisons have too few trials.
    """
    reference_trials = [(run, record) for run, record in stored if run.id in reference_ids]
    non_reference_trials = [(run, record) for run, record in current if run.id not in reference_ids]
    campaign_trials = [(run, record) for run, record in stored if REFERENCE_FROM <= run.started < REFERENCE_UNTIL]
    after_campaign = [(run, record) for run, record in current if run.started >= REFERENCE_UNTIL]
    differs_from_reference = _compare_shares(claim, reference_trials, non_reference_trials)
    differs_from_campaign = _compare_shares(claim, campaign_trials, after_campaign)
    if differs_from_reference is None and differs_from_campaign is None:
        return None
    return bool(differs_from_reference or differs_from_campaign)


def _compare_shares(claim: str, earlier: RunRecordPairs, later: RunRecordPairs) -> bool | None:
    """Whether the claim's two shares differ by Fisher's exact test. None if the trials are too few to ever differ.

    Testing against the earlier confidence interval would not work: a single later trial has a share of 0 or 1, which
    is outside the interval of any claim whose outcome varies.
    """
    if not earlier or not later:
        return None
    before = _count_trials(earlier, _list_outcomes(claim, earlier))
    after = _count_trials(later, _list_outcomes(claim, later))
    if not before.evidence_count or not after.evidence_count:
        return None

    def is_significant(held: int) -> bool:
        return fisher_p_value(before.held, before.evidence_count, held, after.evidence_count) < SIGNIFICANCE_LEVEL

    # There are too few trials if even the extremes (the claim never or always held) would not be significant.
    has_enough_trials = is_significant(held=0) or is_significant(held=after.evidence_count)
    return is_significant(after.held) if has_enough_trials else None


def collect_evidence(claim: str, records: RunRecordPairs) -> ScenarioEvidence:
    """Combine one scenario's records into evidence for `claim`. `records` must be non-empty and oldest first."""
    observations: dict[tuple[Outcome, tuple[Comparison, ...]], DistinctObservation] = {}
    no_verdict_reasons: list[str] = []
    workarounds = Counter[str]()
    outcomes = _list_outcomes(claim, records)
    counts = _count_trials(records, outcomes)
    for (run, record), outcome in zip(records, outcomes, strict=True):
        if outcome is Outcome.HELD:
            workarounds.update(find_workarounds_used(claim, record))
        if outcome is None or outcome is Outcome.UNKNOWN:
            no_verdict_reasons.append(_reason_without_verdict(claim, record))
        if outcome is not None:
            comparisons = _deciding_comparisons(claim, record, outcome)
            # Pop and reinsert, to keep the dict ordered by most recent occurrence.
            previous = observations.pop((outcome, comparisons), None)
            count = previous.trial_count + 1 if previous else 1
            observations[outcome, comparisons] = DistinctObservation(outcome, comparisons, run, record.trial, count)
    shown = _newest_per_outcome(observations.values())
    newest_run, newest_record = records[-1]
    newest_reason = next(filter(None, reversed(no_verdict_reasons)), "")
    return ScenarioEvidence(
        name=newest_record.name,
        title=newest_record.title,
        counts=counts,
        observations=shown,
        unlisted_trials=sum(each.trial_count for each in observations.values() if each not in shown),
        reason="" if counts.evidence_count else newest_reason,
        command=rerun_command(newest_run, newest_record.name, newest_record.procedure),
        workarounds=dict(sorted(workarounds.items())),
    )


def _deciding_comparisons(claim: str, record: ScenarioRecord, outcome: Outcome) -> tuple[Comparison, ...]:
    verdicts = [each for each in record.verdicts if each.claim == claim and each.outcome is outcome]
    if not verdicts:
        return (Comparison("a verdict", f"the scenario failed before this check: {record.reason}"),)
    return tuple(Comparison(each.expected, each.observed) for each in verdicts)


def _list_outcomes(claim: str, records: RunRecordPairs) -> list[Outcome | None]:
    """Return each trial's verdict, or None if it says nothing about the claim."""
    return [trial_verdict(claim, record, run.engine) for run, record in records]


def _count_trials(records: RunRecordPairs, outcomes: Sequence[Outcome | None]) -> TrialCounts:
    counts = Counter[str]()  # by the name of the field
    for (_, record), outcome in zip(records, outcomes, strict=True):
        if outcome is not None:
            counts[outcome.value] += 1
        elif record.status in ("broken", "skipped"):
            counts[record.status] += 1
    return TrialCounts(**counts)


def _reason_without_verdict(claim: str, record: ScenarioRecord) -> str:
    if record.reason or record.status == "broken":
        return record.reason
    unknown = [each for each in record.verdicts if each.claim == claim and each.outcome is Outcome.UNKNOWN]
    return unknown[0].observed if unknown else ""


def _newest_per_outcome(observations: Iterable[DistinctObservation]) -> tuple[DistinctObservation, ...]:
    """Return the newest `MAX_OBSERVATIONS_SHOWN` observations of each outcome, refutations first."""
    by_outcome: Mapping[Outcome, list[DistinctObservation]] = defaultdict(list)
    for observation in observations:
        by_outcome[observation.outcome].append(observation)
    order = (Outcome.REFUTED, Outcome.VARIED, Outcome.HELD, Outcome.UNKNOWN)
    return tuple(each for outcome in order for each in reversed(by_outcome[outcome][-MAX_OBSERVATIONS_SHOWN:]))


def rerun_command(run: RunRecord, name: str, procedure: str = "") -> str:
    """Return the shell command that reruns this scenario on the run's lab setup. In a checkout, it uses pytest."""
    setup = {"provider": run.provider, "managers": str(run.managers), "workers": str(run.workers)}
    setup |= {"procedure": procedure or _DEFAULTS["procedure"]}
    options = [f"--engine={run.engine}"]
    options += [f"--{option}={value}" for option, value in setup.items() if value != _DEFAULTS[option]]
    if run.daemon_json:
        options.append("--daemon-json=daemon.json")  # a placeholder: runs store the content, not the path
    program = ["swarmdrill", "scenarios"] if locations.CHECKOUT is None else [".venv/bin/pytest", "scenarios"]
    return shlex.join([*program, f"--scenario={name}", *options])
