"""The built-in scenarios split evenly into shards (parallel CI jobs). `-s` prints the figures.

A shard takes the seconds of its scenarios, plus LAB_REPLACEMENT_SECONDS for each lab shape (set of machines) that it
has to boot.
"""

import pytest

from fakes import ROOT
from swarmdrill._internal.pytestplugin.collecting.precollection import collect_in_subprocess
from swarmdrill._internal.pytestplugin.items import LAB_REPLACEMENT_SECONDS
from swarmdrill._internal.reports.results.scenario_durations import shipped_durations
from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate
from swarmdrill._internal.reports.shards.partition import split_scenarios


@pytest.mark.nightly
@pytest.mark.session
def test_longest_shard_is_within_10_percent_of_the_ideal_split() -> None:
    """The ideal split boots one lab per shard, or one per shape if there are more shapes."""
    scenarios = collect_in_subprocess(["scenarios"], ROOT)
    durations = shipped_durations("docker")
    assert scenarios
    estimates = [
        # Prefer the measured duration to the scenario's own estimate, which is 0 if it is skipped.
        ScenarioEstimate(each.shape, durations.get(each.name, each.seconds) if each.seconds else 0)
        for each in scenarios
    ]

    def total_seconds(part: list[ScenarioEstimate], min_labs: int = 1) -> float:
        lab_count = max(min_labs, len({estimate.shape for estimate in part}))
        return sum(estimate.seconds for estimate in part) + LAB_REPLACEMENT_SECONDS * lab_count

    longest_scenario = max(total_seconds([estimate]) for estimate in estimates)
    excess_by_shard_count = {}
    for shard_count in range(2, 17):
        shards = split_scenarios([each.name for each in scenarios], estimates, shard_count, LAB_REPLACEMENT_SECONDS)
        longest_shard = max(total_seconds([estimates[index] for index in indices]) for indices in shards)
        even_share = total_seconds(estimates, min_labs=shard_count) / shard_count
        ideal = max(even_share, longest_scenario)
        excess_by_shard_count[shard_count] = longest_shard / ideal - 1
    print(len(scenarios), {shards: f"{each:.1%}" for shards, each in excess_by_shard_count.items()})
    assert max(excess_by_shard_count.values()) <= 0.1
