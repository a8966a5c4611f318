"""Confidence intervals and p-values against published values, and the summary tables of trials.

A trial has an outcome, and factors: named circumstances that may explain the outcome.
"""

import random

import pytest

from swarmdrill._internal.base.statistics import (
    MAX_FACTOR_VALUES,
    Trial,
    count_outcomes,
    exact_p_value,
    wilson_interval,
)

SCENARIO = "a"  # any name will do
NEWEST = Trial("newest state", {"first candidate": "manager1 (new log)", "terms": "2,2,4"})
OLD = Trial("old state", {"first candidate": "manager2 (old log)", "terms": "2,2,4"})


@pytest.mark.parametrize(
    ("successes", "trials", "confidence", "interval"),
    [
        # R. G. Newcombe, Two-sided confidence intervals for the single proportion, Statistics in Medicine 17 (1998),
        # table I, method 3.
        (81, 263, 0.95, (0.2553, 0.3662)),
        (15, 148, 0.95, (0.0624, 0.1605)),
        (0, 20, 0.95, (0.0, 0.1611)),
        (1, 29, 0.95, (0.0061, 0.1718)),
        # The mirror image of 0 of 20, and no trials at all.
        (20, 20, 0.95, (0.8389, 1.0)),
        (0, 0, 0.95, (0.0, 1.0)),
    ],
)
def test_wilson_matches_published_intervals(
    successes: int, trials: int, confidence: float, interval: tuple[float, float]
) -> None:
    assert wilson_interval(successes, trials, confidence) == pytest.approx(interval, abs=5e-5)


@pytest.mark.parametrize(
    ("successes", "trials", "share", "p"),
    [
        # R 4.2: binom.test(682, 925, p = 0.75), which is the example of its manual.
        (682, 925, 0.75, 0.3825),
        # Ten tosses of a fair coin: 2 of the 1024 sequences are as extreme as no heads, or all heads.
        (5, 10, 0.5, 1.0),
        (0, 10, 0.5, 2 / 1024),
        (10, 10, 0.5, 2 / 1024),
    ],
)
def test_exact_p_matches_binom_test(successes: int, trials: int, share: float, p: float) -> None:
    """`share` is the assumed probability of success in each trial, and `p` the two-sided p-value."""
    assert exact_p_value(successes, [share] * trials) == pytest.approx(p, abs=5e-5)


@pytest.mark.parametrize(
    ("successes", "trials", "share"),
    [(2, 1, 0.5), (-1, 1, 0.5), (1, 2, 0), (1, 2, 1)],
    ids=["more successes than trials", "negative successes", "share of 0", "share of 1"],
)
def test_exact_p_rejects_invalid_arguments(successes: int, trials: int, share: float) -> None:
    with pytest.raises(ValueError, match="cannot be tested"):
        exact_p_value(successes, [share] * trials)


def test_interval_ends_are_exact_if_none_or_all_succeed() -> None:
    for trials in range(1, 200):
        low_if_none_succeed, _ = wilson_interval(0, trials)
        _, high_if_all_succeed = wilson_interval(trials, trials)
        assert low_if_none_succeed == 0
        assert high_if_all_succeed == 1


def test_more_confidence_is_wider_and_more_trials_are_narrower() -> None:
    def width(successes: int, trials: int, confidence: float = 0.95) -> float:
        low, high = wilson_interval(successes, trials, confidence)
        return high - low

    assert width(5, 10, 0.99) > width(5, 10, 0.95) > width(5, 10, 0.5)
    assert width(5, 10) > width(50, 100)


def test_interval_coverage_is_close_to_the_confidence() -> None:
    rng = random.Random(1)
    for share in (0.05, 0.35, 0.5):
        # Simulate 1000 experiments of 20 trials each, and count the intervals that contain the true share.
        success_counts = [sum(rng.random() < share for _ in range(20)) for _ in range(1000)]
        intervals = [wilson_interval(successes, trials=20) for successes in success_counts]
        coverage = sum(low <= share <= high for low, high in intervals) / len(intervals)
        assert 0.9 < coverage <= 1


@pytest.mark.parametrize(("successes", "trials", "confidence"), [(-1, 2, 0.9), (3, 2, 0.9), (1, 2, 0), (1, 2, 1)])
def test_wilson_rejects_invalid_arguments(successes: int, trials: int, confidence: float) -> None:
    with pytest.raises(ValueError, match=r"is not a valid proportion|is not between"):
        wilson_interval(successes, trials, confidence)


def test_line_summarizes_outcomes_with_intervals() -> None:
    outcomes = count_outcomes(SCENARIO, [OLD] * 7 + [NEWEST] * 13)
    assert outcomes.summary_line() == "newest state 13 of 20 (65 %, 43-82 %), old state 7 of 20 (35 %, 18-57 %)"
    assert outcomes.trials == 20
    assert [share.count for share in outcomes.proportions] == [13, 7]


def test_table_counts_outcomes_per_factor_value() -> None:
    assert count_outcomes(SCENARIO, [OLD] * 2 + [NEWEST] * 13).table_lines() == [
        "first candidate       newest state  old state",
        "  manager1 (new log)            13          0",
        "  manager2 (old log)             0          2",
        "terms: always 2,2,4",
    ]


def test_table_is_empty_for_a_single_outcome() -> None:
    assert count_outcomes(SCENARIO, [OLD, OLD]).table_lines() == []


def test_distribution_without_trials_is_empty() -> None:
    empty = count_outcomes(SCENARIO, [])
    assert empty.trials == 0
    assert empty.summary_line() == ""
    assert empty.table_lines() == []


def test_missing_factor_gets_a_placeholder_value() -> None:
    table = count_outcomes(SCENARIO, [Trial("x", {"leader": "manager1"}), Trial("y", {}), Trial("y", {})]).table_lines()
    # The more frequent outcome, y, comes first.
    assert table == ["leader        y  x", "  (not said)  2  0", "  manager1    0  1"]


def test_factor_with_many_values_is_truncated() -> None:
    trials = [Trial("xy"[number % 2], {"index": f"{number:02}"}) for number in range(20)]
    table = count_outcomes(SCENARIO, trials).table_lines()
    assert len(table) == MAX_FACTOR_VALUES + 2  # with the heading and the final remark
    assert table[-1] == f"  and {20 - MAX_FACTOR_VALUES} other values"


def test_a_long_outcome_does_not_widen_the_table() -> None:
    long = Trial("every manager shows the newest state, and then another one", {"n": "1"})
    assert (
        count_outcomes(SCENARIO, [long, Trial("x", {"n": "2"})]).table_lines()[0] == "n    every manager shows the…  x"
    )


def test_the_order_of_the_trials_changes_nothing() -> None:
    trials = [OLD] * 3 + [NEWEST] * 3
    backwards = count_outcomes(SCENARIO, reversed(trials))
    assert backwards.summary_line() == count_outcomes(SCENARIO, trials).summary_line()
    assert sorted(backwards.table_lines()) == sorted(count_outcomes(SCENARIO, trials).table_lines())
