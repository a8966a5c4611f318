"""The built-in scenarios split evenly into shards (parallel CI jobs). `-s` prints the figures.

A shard takes the seconds of its scenarios, plus LAB_SECONDS for each lab shape (set of machines) that it has to boot.
"""

import pytest

from fakes import ROOT
from swarmdrill._internal.pytestplugin.collecting.precollection import collect_in_subprocess
from swarmdrill._internal.pytestplugin.items import LAB_SECONDS
from swarmdrill._internal.reports.fleet.grouping import ScenarioEstimate
from swarmdrill._internal.reports.fleet.partition import split_scenarios
from swarmdrill._internal.reports.results.scenario_durations import shipped_durations


@pytest.mark.nightly
@pytest.mark.session
def test_longest_shard_is_within_10_percent_of_the_ideal_split() -> None:
    """The ideal split boots one lab per shard, or one per shape if there are more shapes."""
    scenarios, durations = collect_in_subprocess(["scenarios"], ROOT), shipped_durations("docker")
    assert scenarios
    estimates = [
        # Prefer the measured duration to the scenario's own estimate, which is 0 if it is skipped.
        ScenarioEstimate(each.shape, durations.get(each.name, each.seconds) if each.seconds else 0)
        for each in scenarios
    ]

    def duration(part: list[ScenarioEstimate], labs: int = 1) -> float:
        return sum(each.seconds for each in part) + LAB_SECONDS * max(labs, len({each.shape for each in part}))

    excess_by_shard_count = {}
    for shards in range(2, 17):
        parts = split_scenarios([each.name for each in scenarios], estimates, shards, LAB_SECONDS)
        ideal = max(duration(estimates, shards) / shards, *(duration([each]) for each in estimates))
        excess_by_shard_count[shards] = (
            max(duration([estimates[index] for index in part]) for part in parts) / ideal - 1
        )
    print(len(scenarios), {shards: f"{each:.1%}" for shards, each in excess_by_shard_count.items()})
    assert max(excess_by_shard_count.values()) <= 0.1
