"""Summarize repeated runs (trials) of a scenario: outcome frequencies, confidence intervals and tables by factor.

A factor is a condition of a trial that may have decided its outcome, such as which manager campaigned first.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from math import comb, sqrt
from statistics import NormalDist

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, from_stored_text, message
from swarmdrill._internal.base.text import display_width, pad_to_width, truncate_to_width

# Longer column headings are truncated. The line above the table shows them in full.
MAX_HEADING_WIDTH = 24
# Further values of a factor are omitted: so many would list the trials rather than group them.
MAX_FACTOR_VALUES = 8
MISSING_FACTOR = "(not said)"


def wilson_interval(successes: int, trials: int, confidence: float = 0.95) -> tuple[float, float]:
    """Return the Wilson score interval of a proportion, which stays within 0 and 1 and is valid for few trials.

    Without trials it is (0, 1). Raises ValueError unless 0 <= successes <= trials and 0 < confidence < 1.
    Source: E. B. Wilson, Probable Inference, the Law of Succession, and Statistical Inference, JASA 22 (1927).
    """
    if not 0 <= successes <= trials:
        raise ValueError(f"{successes} of {trials} is not a valid proportion")
    if not 0 < confidence < 1:
        raise ValueError(f"confidence {confidence} is not between 0 and 1")
    if trials == 0:
        return 0.0, 1.0
    z = NormalDist().inv_cdf(0.5 + confidence / 2)
    share = successes / trials
    scale = 1 + z * z / trials
    centre = (share + z * z / (2 * trials)) / scale
    margin = z * sqrt(share * (1 - share) / trials + z * z / (4 * trials * trials)) / scale
    # Return exactly 0 or 1 if none or all succeeded; rounding would leave something like 1e-17.
    low = centre - margin if successes else 0.0
    high = centre + margin if successes < trials else 1.0
    return low, high


def fisher_p_value(successes: int, trials: int, other_successes: int, other_trials: int) -> float:
    """Return the p-value of Fisher's exact test for equal proportions, two-sided as in R's fisher.test."""
    total = successes + other_successes
    # weights[k] is proportional to the probability that k of all successes fall into the first group.
    weights = [comb(trials, k) * comb(other_trials, total - k) for k in range(total + 1)]
    return sum(weight for weight in weights if weight <= weights[successes]) / sum(weights)  # splits at least as rare


def exact_p_value(successes: int, shares: Sequence[float]) -> float:
    """Return the two-sided p-value of `successes`, given each trial's probability of success in `shares`.

    With equal probabilities this is a binomial test. It uses the method of small p-values, like R's binom.test.
    Raises ValueError if the count is out of range, or a probability is not strictly between 0 and 1.
    """
    if not (0 <= successes <= len(shares) and all(0 < share < 1 for share in shares)):
        raise ValueError(f"{successes} of {len(shares)} cannot be tested against these shares")
    # probabilities[k] is the probability of k successes in the trials so far.
    probabilities = [1.0]
    for share in shares:
        if_success = [0.0, *(each * share for each in probabilities)]  # a success moves k up by one
        if_failure = [*(each * (1 - share) for each in probabilities), 0.0]
        probabilities = [success + failure for success, failure in zip(if_success, if_failure, strict=True)]
    # The tolerance keeps equal probabilities equal despite rounding.
    return min(1.0, sum(each for each in probabilities if each <= probabilities[successes] * (1 + 1e-7)))


@dataclass(frozen=True)
class Trial:
    """The outcome of one run of a nondeterministic scenario, with the named `factors` that may have decided it.

    `details` is free text for later analysis. It may differ in every trial, so no report groups by it.
    """

    outcome: str
    factors: Mapping[str, str]
    details: str = ""


@dataclass(frozen=True)
class Proportion:
    """The number of trials with one outcome, out of all trials."""

    outcome: str
    count: int
    trials: int

    @property
    def confidence_interval(self) -> tuple[float, float]:
        return wilson_interval(self.count, self.trials)  # at 95 % confidence

    def __str__(self) -> str:
        return str(self.describe())

    def describe(self) -> Message:
        low, high = (round(100 * end) for end in self.confidence_interval)
        return message(
            "{outcome} {count} of {trials} ({share:.0f} %, {low}-{high} %)",
            outcome=from_stored_text(self.outcome),
            count=self.count,
            trials=self.trials,
            share=100 * self.count / self.trials,
            low=low,
            high=high,
        )


@dataclass(frozen=True)
class Distribution:
    """The outcomes of all trials of `scenario`."""

    scenario: str
    counts: Mapping[str, int]  # by outcome, most frequent first
    tables: Mapping[str, Mapping[str, Mapping[str, int]]]  # `tables[factor][value][outcome]` is a count

    @property
    def trials(self) -> int:
        return sum(self.counts.values())

    @property
    def proportions(self) -> tuple[Proportion, ...]:
        return tuple(Proportion(outcome, count, self.trials) for outcome, count in self.counts.items())

    def summary_line(self) -> str:
        """Summarize with 95 % intervals: `newest state 13 of 20 (65 %, 43-82 %), old state 7 of 20 (35 %, 18-57 %)`."""
        return message("{each:,}", each=[each.describe() for each in self.proportions]) if self.counts else ""

    def table_lines(self) -> list[str]:
        """Return the lines of a table of factor values against outcomes; none if there is only one outcome."""
        if len(self.counts) < 2:
            return []
        headings = [_truncate_heading(_display_text(outcome)) for outcome in self.counts]
        label_width = max((display_width(name) for name in self._row_labels()), default=0)
        lines = []
        for factor, table in self.tables.items():
            if len(table) == 1:  # the factor had the same value in every trial, so one line replaces its table
                name, only_value = from_stored_text(factor), from_stored_text(next(iter(table)))
                lines.append(localized(message("{factor}: always {value}", factor=name, value=only_value)))
                continue
            lines.append(f"{pad_to_width(_display_text(factor), label_width)}  {'  '.join(headings)}")
            for value, counts in list(table.items())[:MAX_FACTOR_VALUES]:
                cells = (
                    str(counts.get(outcome, 0)).rjust(display_width(heading))
                    for outcome, heading in zip(self.counts, headings, strict=True)
                )
                lines.append(f"  {pad_to_width(_display_text(value), label_width - 2)}  {'  '.join(cells)}")
            if len(table) > MAX_FACTOR_VALUES:
                lines.append(localized(message("  and {number} other values", number=len(table) - MAX_FACTOR_VALUES)))
        return lines

    def _row_labels(self) -> list[str]:
        varying_tables = (table for table in self.tables.values() if len(table) > 1)
        values = [f"  {_display_text(value)}" for table in varying_tables for value in list(table)[:MAX_FACTOR_VALUES]]
        return [*map(_display_text, self.tables), *values]


def count_outcomes(scenario: str, trials: Iterable[Trial]) -> Distribution:
    """Count the outcomes of a scenario's trials. A factor that a trial omits gets the value "(not said)"."""
    all_trials = list(trials)
    factors = dict.fromkeys(factor for trial in all_trials for factor in trial.factors)
    counts = _sort_by_frequency(Counter(trial.outcome for trial in all_trials))
    return Distribution(scenario, counts, {factor: _cross_tabulate(factor, all_trials) for factor in factors})


def _cross_tabulate(factor: str, trials: list[Trial]) -> Mapping[str, Mapping[str, int]]:
    """Count the outcomes for each value of `factor`, most frequent value first."""
    values = [trial.factors.get(factor, MISSING_FACTOR) for trial in trials]
    table = {value: Counter[str]() for value in _sort_by_frequency(Counter(values))}
    for value, trial in zip(values, trials, strict=True):
        table[value][trial.outcome] += 1
    return table


def _sort_by_frequency(counts: Counter[str]) -> dict[str, int]:
    """Sort by descending count and then by name, so that the order of trials does not matter."""
    return dict(sorted(counts.items(), key=lambda pair: (-pair[1], pair[0])))


def _display_text(text: str) -> str:
    return localized(from_stored_text(text))


def _truncate_heading(text: str) -> str:
    if display_width(text) <= MAX_HEADING_WIDTH:
        return text
    return localized(truncate_to_width(text, MAX_HEADING_WIDTH - 1) + "…")
