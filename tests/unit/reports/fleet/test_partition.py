"""Tests for assigning scenarios to shards deterministically and evenly."""

import random

import pytest
from hypothesis import given, strategies as st

from swarmdrill._internal.reports.fleet.grouping import ScenarioEstimate
from swarmdrill._internal.reports.fleet.partition import partition_digest, split_scenarios
from swarmdrill._internal.reports.results.names import trial_label
from swarmdrill._internal.reports.results.scenario_durations import shipped_durations

BOOT_SECONDS = 50.0
# Random scenarios as (name, lab shape, seconds). The shape is the set of machines needed, and "" the default one.
SCENARIOS = st.lists(
    st.tuples(st.sampled_from("abcde"), st.sampled_from(["", "managers=5", "workers=2"]), st.integers(0, 300)),
    min_size=1,
)


@given(SCENARIOS, st.integers(1, 16), st.randoms(use_true_random=False))
def test_each_scenario_is_in_one_shard_regardless_of_order(
    items: list[tuple[str, str, int]], shards: int, rng: random.Random
) -> None:
    """Scenarios with the same name get the same shape and duration, as trials do."""
    estimate_by_name = {name: (shape, seconds) for name, shape, seconds in reversed(items)}
    labels = [name for name, _, _ in items]

    def planned(names: list[str]) -> list[list[str]]:
        estimates = [ScenarioEstimate(*estimate_by_name[name]) for name in names]
        parts = split_scenarios(names, estimates, shards, BOOT_SECONDS)
        assert sorted(index for part in parts for index in part) == list(range(len(names)))
        assert all(parts) or len(names) < shards
        return [sorted(names[index] for index in part) for part in parts]

    shuffled = rng.sample(labels, len(labels))
    assert planned(labels) == planned(shuffled)
    assert partition_digest(planned(labels)) == partition_digest(planned(shuffled))


@pytest.mark.parametrize("shards", range(2, 17))
def test_longest_shard_is_within_10_percent_of_the_ideal_split(shards: int) -> None:
    """Uses the shipped durations, with every seventh scenario on a lab of five managers."""
    durations = sorted(shipped_durations("docker").items())
    assert len(durations) > 100
    shapes = ["managers=5" if number % 7 == 0 else "" for number in range(len(durations))]
    estimates = [ScenarioEstimate(shape, seconds) for shape, (_, seconds) in zip(shapes, durations, strict=True)]
    parts = split_scenarios([name for name, _ in durations], estimates, shards, BOOT_SECONDS)
    assert all(parts)

    def duration(part: list[int]) -> float:
        return sum(estimates[index].seconds for index in part) + BOOT_SECONDS * len({shapes[index] for index in part})

    # No split beats an even share of the work with one boot per shard, or the longest scenario with its boot.
    ideal = max(
        (sum(each.seconds for each in estimates) + BOOT_SECONDS * shards) / shards,
        max(s for _, s in durations) + BOOT_SECONDS,
    )
    assert max(map(duration, parts)) <= 1.1 * ideal


def test_scenarios_of_one_custom_shape_share_a_shard() -> None:
    shapes = ["managers=5"] * 3 + [""] * 21
    parts = split_scenarios(
        [f"s{number:02}" for number in range(24)], [ScenarioEstimate(shape, 60) for shape in shapes], 3, BOOT_SECONDS
    )
    assert sum(bool({0, 1, 2} & set(part)) for part in parts) == 1


def test_label_includes_the_trial_number() -> None:
    assert (trial_label("full-flow", None), trial_label("full-flow", 3)) == ("full-flow", "full-flow, trial 3")


def test_digest_depends_on_assignment_but_not_on_order_within_a_shard() -> None:
    assert partition_digest([["a", "b"], ["c"]]) == partition_digest([["b", "a"], ["c"]])
    assert (
        len({partition_digest(planned) for planned in ([["a", "b"], ["c"]], [["a"], ["b", "c"]], [["c"], ["a", "b"]])})
        == 3
    )
