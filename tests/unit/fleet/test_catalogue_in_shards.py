"""The real catalogue, with its real shapes of labs and the shipped seconds, splits evenly. `-s` prints the figures."""

import pytest

from pretended import ROOT
from swarmdrill.fleet.partition import split
from swarmdrill.fleet.units import Expected
from swarmdrill.pytestplugin.collecting.foresight import ask
from swarmdrill.pytestplugin.items import LAB_SECONDS
from swarmdrill.results.seconds import known_seconds


@pytest.mark.nightly
@pytest.mark.session
def test_no_shard_takes_a_tenth_longer_than_the_ideal_split() -> None:
    """The ideal split boots one lab for each shard, or one for each shape where those are more."""
    found, known = ask(["scenarios"], ROOT), known_seconds("docker")
    assert found
    expected = [Expected(each.shape, known.get(each.name, each.seconds) if each.seconds else 0) for each in found]

    def takes(part: list[Expected], labs: int = 1) -> float:
        return sum(each.seconds for each in part) + LAB_SECONDS * max(labs, len({each.shape for each in part}))

    over = {}
    for shards in range(2, 17):
        parts = split([each.name for each in found], expected, shards, LAB_SECONDS)
        ideal = max(takes(expected, shards) / shards, *(takes([each]) for each in expected))
        over[shards] = max(takes([expected[index] for index in part]) for part in parts) / ideal - 1
    print(len(found), {shards: f"{each:.1%}" for shards, each in over.items()})
    assert max(over.values()) <= 0.1
