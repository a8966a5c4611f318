"""Tests for assigning scenarios to shards (a run's parallel CI jobs) deterministically and evenly.

`split_scenarios` returns, for each shard, the indexes of its scenarios. A trial is one run of a repeated scenario.
"""

import random

import pytest
from hypothesis import given, strategies as st

from swarmdrill._internal.reports.results.names import trial_label
from swarmdrill._internal.reports.results.scenario_durations import shipped_durations
from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate
from swarmdrill._internal.reports.shards.partition import partition_digest, split_scenarios

BOOT_SECONDS = 50.0
# Random scenarios as (name, lab shape, seconds). The shape is the set of machines needed, and "" the default one.
SCENARIOS = st.lists(
    st.tuples(st.sampled_from("abcde"), st.sampled_from(["", "managers=5", "workers=2"]), st.integers(0, 300)),
    min_size=1,
)


@given(SCENARIOS, st.integers(1, 16), st.randoms(use_true_random=False))
def test_each_scenario_is_in_one_shard_regardless_of_order(
    scenarios: list[tuple[str, str, int]], shard_count: int, rng: random.Random
) -> None:
    """Entries with the same name are trials of one scenario, so all get the shape and duration of the first."""
    estimate_by_name: dict[str, ScenarioEstimate] = {}
    for name, shape, seconds in scenarios:
        estimate_by_name.setdefault(name, ScenarioEstimate(shape, seconds))
    original_order = [name for name, _, _ in scenarios]

    def names_by_shard(names: list[str]) -> list[list[str]]:
        estimates = [estimate_by_name[name] for name in names]
        shards = split_scenarios(names, estimates, shard_count, BOOT_SECONDS)
        assert sorted(index for shard in shards for index in shard) == list(range(len(names)))
        assert all(shards) or len(names) < shard_count, "a shard is empty only if there are too few scenarios"
        return [sorted(names[index] for index in shard) for shard in shards]

    shuffled = rng.sample(original_order, len(original_order))
    assert names_by_shard(original_order) == names_by_shard(shuffled)
    assert partition_digest(names_by_shard(original_order)) == partition_digest(names_by_shard(shuffled))


@pytest.mark.parametrize("shard_count", range(2, 17))
def test_longest_shard_is_within_10_percent_of_the_ideal_split(shard_count: int) -> None:
    """Uses the shipped durations, with every seventh scenario on a lab of five managers."""
    durations = sorted(shipped_durations("docker").items())
    assert len(durations) > 100
    shapes = ["managers=5" if number % 7 == 0 else "" for number in range(len(durations))]
    estimates = [ScenarioEstimate(shape, seconds) for shape, (_, seconds) in zip(shapes, durations, strict=True)]
    shards = split_scenarios([name for name, _ in durations], estimates, shard_count, BOOT_SECONDS)
    assert all(shards)

    def duration(shard: list[int]) -> float:
        """Return a shard's seconds: those of its scenarios, plus one boot for each lab shape."""
        boot_count = len({shapes[index] for index in shard})
        return sum(estimates[index].seconds for index in shard) + BOOT_SECONDS * boot_count

    # No split beats an even share of the work with one boot per shard, or the longest scenario with its boot.
    even_share = (sum(each.seconds for each in estimates) + BOOT_SECONDS * shard_count) / shard_count
    longest_scenario = max(each.seconds for each in estimates) + BOOT_SECONDS
    assert max(map(duration, shards)) <= 1.1 * max(even_share, longest_scenario)


def test_scenarios_of_one_custom_shape_share_a_shard() -> None:
    """Each shard boots a lab for each of its shapes, so spreading the three scenarios would cost extra boots."""
    shapes = ["managers=5"] * 3 + [""] * 21
    names = [f"s{number:02}" for number in range(len(shapes))]
    estimates = [ScenarioEstimate(shape, seconds=60) for shape in shapes]
    shard_count = 3
    shards = split_scenarios(names, estimates, shard_count, BOOT_SECONDS)
    shards_with_custom_shape = [shard for shard in shards if any(shapes[index] == "managers=5" for index in shard)]
    assert len(shards_with_custom_shape) == 1


def test_label_includes_the_trial_number() -> None:
    assert trial_label("full-flow", None) == "full-flow"
    assert trial_label("full-flow", 3) == "full-flow, trial 3"


def test_digest_depends_on_assignment_but_not_on_order_within_a_shard() -> None:
    assert partition_digest([["a", "b"], ["c"]]) == partition_digest([["b", "a"], ["c"]])
    assignments = ([["a", "b"], ["c"]], [["a"], ["b", "c"]], [["c"], ["a", "b"]])
    assert len({partition_digest(each) for each in assignments}) == len(assignments)
