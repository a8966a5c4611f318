"""Tests for grouping scenarios into work units (lists of scenario indices) by shape, the lab layout they need.

Each scenario of the default shape, "", is a unit of its own. These units come last. The other scenarios are packed into
as few units as possible, and a unit needs one boot for each shape in it. A unit's duration, with its boots, may not
exceed "the limit", which is the larger of:

- three quarters of a worker's share: 0.75 * the sum of all scenarios' seconds / workers
- the longest scenario plus one boot

The `workers` argument counts pytest workers. In a shape, "workers=1" is a lab with one Swarm worker.
"""

from itertools import groupby

import pytest

from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate, group_into_units

BOOT_SECONDS = 100.0


def five_manager_scenarios(*seconds: float) -> list[ScenarioEstimate]:
    """Return one scenario for each duration, all of which need a lab with five managers."""
    return [ScenarioEstimate("managers=5", each) for each in seconds]


def default_shape_scenarios(*seconds: float) -> list[ScenarioEstimate]:
    """Return one scenario for each duration, all of which run on the default lab."""
    return [ScenarioEstimate("", each) for each in seconds]


def test_custom_shape_is_grouped_and_default_scenarios_follow_longest_first() -> None:
    """The limit is 400 s, so scenarios 3 to 5 (180 s and one boot) fit into one unit, also longest first."""
    estimates = [*default_shape_scenarios(20, 300, 50), *five_manager_scenarios(30, 90, 60)]
    assert group_into_units(estimates, workers=2, boot_seconds=BOOT_SECONDS) == [[4, 5, 3], [1], [2], [0]]


def test_unit_with_boot_is_limited_to_three_quarters_of_a_workers_share() -> None:
    """The total is 1,650 s, so the limit is 619 s for two workers and 413 s for three.

    After a boot, that leaves room for three and for two scenarios of 130 s.
    """
    estimates = [*five_manager_scenarios(*[130] * 5), *default_shape_scenarios(*[100] * 10)]
    # The units of the five-manager scenarios come first.
    units_for_two = group_into_units(estimates, workers=2, boot_seconds=BOOT_SECONDS)
    assert [len(unit) for unit in units_for_two[:2]] == [3, 2]
    units_for_three = group_into_units(estimates, workers=3, boot_seconds=BOOT_SECONDS)
    assert [len(unit) for unit in units_for_three[:3]] == [2, 2, 1]


def test_unit_may_be_as_long_as_the_longest_scenario() -> None:
    """The run lasts 600 s plus a boot anyway, so a unit of 300 s and a boot is not split for the idle workers."""
    estimates = [*five_manager_scenarios(100, 100, 100), *default_shape_scenarios(600)]
    assert group_into_units(estimates, workers=10, boot_seconds=BOOT_SECONDS)[0] == [0, 1, 2]


def test_shapes_share_a_unit_if_both_boots_fit() -> None:
    """The limit is 500 s, and 150 + 50 s with two boots fit."""
    estimates = [*five_manager_scenarios(150), ScenarioEstimate("workers=1", 50), *default_shape_scenarios(400, 400)]
    assert group_into_units(estimates, workers=3, boot_seconds=BOOT_SECONDS)[0] == [0, 1]


def test_shapes_get_separate_units_if_both_boots_do_not_fit() -> None:
    """The limit is 400 s, and 250 + 50 s with two boots exceed it."""
    estimates = [*five_manager_scenarios(250), ScenarioEstimate("workers=1", 50), *default_shape_scenarios(300, 300)]
    assert group_into_units(estimates, workers=3, boot_seconds=BOOT_SECONDS)[:2] == [[0], [1]]


def test_scenario_joins_its_shape_even_if_an_earlier_unit_has_room() -> None:
    """The limit is 600 s. Scenario 0 and its boot take 360 s, so scenario 1 (200 s and a boot) needs a new unit.

    Scenario 2 (50 s and a boot) would fit into the first unit, but joins scenario 1, where it needs no boot.
    """
    one_worker_scenarios = [ScenarioEstimate("workers=1", 200), ScenarioEstimate("workers=1", 50)]
    estimates = [*five_manager_scenarios(260), *one_worker_scenarios, *default_shape_scenarios(500, 500)]
    assert group_into_units(estimates, workers=2, boot_seconds=BOOT_SECONDS)[:2] == [[0], [1, 2]]


def test_scenarios_of_one_shape_are_adjacent_within_a_unit() -> None:
    estimates = [
        *five_manager_scenarios(200, 30, 200),
        ScenarioEstimate("workers=1", 20),
        *default_shape_scenarios(200),
    ]
    for unit in group_into_units(estimates, workers=2, boot_seconds=10):
        shapes = [estimates[index].shape for index in unit]
        booted_shapes = [shape for shape, _ in groupby(shapes)]  # each change of shape needs a boot
        assert len(booted_shapes) == len(set(shapes))


def test_longest_unit_comes_first() -> None:
    """The limit is 300 s. With their boots, the units take 300 s, 300 s and 200 s."""
    estimates = [*five_manager_scenarios(100, 100, 100), ScenarioEstimate("workers=1", 200)]
    assert group_into_units(estimates, workers=9, boot_seconds=BOOT_SECONDS) == [[0, 1], [3], [2]]


def test_repeated_trials_are_spread_over_all_workers() -> None:
    units = group_into_units(five_manager_scenarios(*[148.7] * 20), workers=10, boot_seconds=BOOT_SECONDS)
    assert len(units) >= 10
    assert max(len(unit) for unit in units) <= 2


@pytest.mark.parametrize("workers", [1, 2, 9])
@pytest.mark.parametrize(
    "estimates",
    [
        [],
        default_shape_scenarios(0, 0),
        five_manager_scenarios(0),
        [*default_shape_scenarios(7, 8), *five_manager_scenarios(1, 2, 3), ScenarioEstimate("x", 4)],
    ],
    ids=["no scenarios", "default shape of 0 s", "custom shape of 0 s", "three shapes"],
)
def test_every_scenario_is_in_exactly_one_unit(workers: int, estimates: list[ScenarioEstimate]) -> None:
    units = group_into_units(estimates, workers, BOOT_SECONDS)
    assert sorted(index for unit in units for index in unit) == [*range(len(estimates))]


def test_equal_scenarios_keep_their_order() -> None:
    estimates = default_shape_scenarios(*[5] * 8)
    assert group_into_units(estimates, workers=2, boot_seconds=BOOT_SECONDS) == [[index] for index in range(8)]
