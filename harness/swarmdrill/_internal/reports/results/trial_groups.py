"""Group the trials (repeated runs) of each scenario, and summarize them for the end of a run.

A trial has a status (passed, failed, broken or skipped) and a verdict on each claim (such as held or refuted). If its
result may vary, it also has an outcome in free text ("old state") and factors, the conditions that may explain it.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from statistics import median

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, from_stored_text, message
from swarmdrill._internal.base.statistics import Distribution, Trial, count_outcomes
from swarmdrill._internal.base.text import collapse_whitespace
from swarmdrill._internal.reports.results.claims import outcome_word
from swarmdrill._internal.reports.results.precedence import trial_verdict, worst_status
from swarmdrill._internal.reports.results.records import ScenarioRecord, ScenarioStatus, Timing, Verdict

STATUS_WORDS: dict[ScenarioStatus, Message] = {
    "passed": message("passed"),
    "failed": message("failed"),
    "broken": message("broken"),
    "skipped": message("skipped"),
}


@dataclass(frozen=True)
class ScenarioTrials:
    """The records of one scenario, one per trial. There is at least one."""

    records: tuple[ScenarioRecord, ...]

    @property
    def name(self) -> str:
        return self.records[0].name

    @property
    def title(self) -> str:
        return self.records[0].title

    @property
    def is_repeated(self) -> bool:
        return self.records[0].trial is not None

    @property
    def status(self) -> ScenarioStatus:
        return worst_status(record.status for record in self.records)

    def skip_reason_lines(self) -> tuple[str, ...]:
        """Return the reason for skipping the scenario as one line, or no line if it ran."""
        reason = self.records[0].reason if self.status == "skipped" else ""
        return (_localized_line(reason),) if reason else ()

    @property
    def mean_seconds(self) -> float:
        """The mean duration of a trial, with set-up and tear-down. Skipped trials count only if all were skipped."""
        ran = [record for record in self.records if record.status != "skipped"] or self.records
        return sum(record.lasted for record in ran) / len(ran)

    @cached_property
    def outcome_distribution(self) -> Distribution:
        """The distribution of the reported outcomes, without trials that broke before they finished."""
        return count_outcomes(self.name, self._trial_outcomes)

    @property
    def _trial_outcomes(self) -> list[Trial]:
        usable = [each for each in self.records if each.status != "broken" or each.reached_all_verdicts]
        return [each.trial_outcome for each in usable if each.trial_outcome]

    def describe_trials(self) -> str:
        """Return a summary such as `20 trials, 61.2 s each`, with counts by status unless all passed."""
        text = message("1 trial, {seconds:.1f} s", seconds=self.mean_seconds)
        if len(self.records) > 1:
            text = message("{number} trials, {seconds:.1f} s each", number=len(self.records), seconds=self.mean_seconds)
        if all(record.status == "passed" for record in self.records):
            return localized(text)
        return localized(message("{what}: {why}", what=text, why=count_statuses(self.records)))

    def describe_outcomes(self) -> list[str]:
        """Describe the outcome and factors of a single run, or each outcome's share and interval across trials."""
        if not self.outcome_distribution.trials:
            return []
        if self.is_repeated:
            return [_localized_line(self.outcome_distribution.summary_line())]
        (trial,) = self._trial_outcomes  # not repeated, so there is exactly one
        factors = [
            message("{name}: {value}", name=from_stored_text(name), value=from_stored_text(value))
            for name, value in trial.factors.items()
        ]
        outcome = message("outcome: {outcome}", outcome=from_stored_text(trial.outcome))
        text = message("{trial} ({factors:;})", trial=outcome, factors=factors) if factors else outcome
        return [_localized_line(text)]

    def factor_table(self) -> list[str]:
        """Return a table of the factors that distinguish the trials' outcomes, if those differ."""
        return self.outcome_distribution.table_lines()

    def describe_timings(self) -> list[str]:
        """Describe each timing: by part for a single run, or as a median and range across trials."""
        timings = [timing for record in self.records for timing in record.times]
        if not self.is_repeated:
            return [_localized_line(_describe_timing(timing)) for timing in timings]
        return [
            _localized_line(_describe_timing_range(title, [each.seconds for each in timings if each.title == title]))
            for title in dict.fromkeys(timing.title for timing in timings)
        ]

    def describe_verdicts(self) -> list[str]:
        """Return one line per claim: the verdict of a single run, or the counts of verdicts across trials."""
        if not self.is_repeated:
            return [_localized_line(_describe_verdict(each)) for record in self.records for each in record.verdicts]
        claims = dict.fromkeys(verdict.claim for record in self.records for verdict in record.verdicts)
        return [_localized_line(_summarize_verdicts(claim, self.records)) for claim in claims]


def group_by_scenario(records: Sequence[ScenarioRecord]) -> list[ScenarioTrials]:
    groups: dict[tuple[str, bool], list[ScenarioRecord]] = {}
    for record in records:
        is_single_run = record.trial is None  # without `--repeat`; kept apart from the scenario's numbered trials
        groups.setdefault((record.name, is_single_run), []).append(record)
    return [ScenarioTrials(tuple(sorted(each, key=lambda record: record.trial or 0))) for each in groups.values()]


def count_statuses(records: Sequence[ScenarioRecord]) -> Message:
    """Count the records by status: "2 passed, 1 broken"."""
    counts = Counter(record.status for record in records)
    parts = [
        message("{number} {status}", number=counts[status], status=word)
        for status, word in STATUS_WORDS.items()
        if counts[status]
    ]
    return message("{each:,}", each=parts)


def translatable_title(title: str, name: str) -> Message:
    """Return a scenario's title as a translatable message, even if it was stored as text with its case appended."""
    case = name.partition("[")[2].removesuffix("]")  # "leader" in `restore-one[leader]`
    if isinstance(title, Message) or not title.endswith(f": {case}"):
        return from_stored_text(title or name)
    return message("{title}: {case}", title=from_stored_text(title.removesuffix(f": {case}")), case=case)


def _localized_line(text: str) -> str:
    return collapse_whitespace(localized(text))


def _describe_timing(timing: Timing) -> str:
    """Return e.g. `recovery after the restore: 61.2 s (stop 2.5 s, ..., served 0.8 s)`."""
    parts = [message("{what} {seconds:.1f} s", what=what, seconds=seconds) for what, seconds in timing.parts.items()]
    return message("{title}: {seconds:.1f} s ({parts:,})", title=timing.title, seconds=timing.seconds, parts=parts)


def _describe_timing_range(title: str, seconds: Sequence[float]) -> str:
    return message(
        "{title}: median {median:.1f} s, {min:.1f} to {max:.1f} s (n={number})",
        title=title,
        median=median(seconds),
        min=min(seconds),
        max=max(seconds),
        number=len(seconds),
    )


def _describe_verdict(verdict: Verdict) -> str:
    word = outcome_word(verdict.claim, verdict.outcome)
    return message("{claim} {word}: {observed}", claim=verdict.claim, word=word, observed=verdict.observed)


def _summarize_verdicts(claim: str, records: Sequence[ScenarioRecord]) -> str:
    """Return `D6 varies: held 13 of 20, refuted 7 of 20`, or `D6 held in 20 of 20: ...` and the last observation."""
    results = [(trial_verdict(claim, record), record) for record in records]
    judged = [(outcome, record) for outcome, record in results if outcome is not None]
    if not judged:
        return message("{claim} unknown: the lab broke in every trial that checked it", claim=claim)
    counts = Counter(outcome for outcome, _ in judged)
    total = len(judged)  # the trials with a verdict; the translation keys call this number `spoke`
    if len(counts) == 1:
        outcome, last = judged[-1]  # the last trial with a verdict
        observed = next((each.observed for each in last.verdicts if (each.claim, each.outcome) == (claim, outcome)), "")
        why = observed or message("the scenario did not finish: {reason}", reason=last.reason)
        word = outcome_word(claim, outcome)
        return message(
            "{claim} {outcome_word} in {spoke} of {spoke}: {why}", claim=claim, outcome_word=word, spoke=total, why=why
        )
    shares = (
        message("{outcome_word} {number} of {spoke}", outcome_word=outcome_word(claim, each), number=count, spoke=total)
        for each, count in counts.most_common()
    )
    return message("{claim} varies: {shares:,}", claim=claim, shares=shares)
