"""`wait_for_snapshot_count` accepts the number of Raft snapshot files only once that number is stable."""

from collections.abc import Iterator

import pytest

from fakes.clock import install_fake_clock
from fakes.cluster import cluster, machine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.scenario_support.state_directory import wait_for_snapshot_count

# The tests' `counts` are the numbers of snapshot files that successive polls find.
EXPECTED_COUNT = 4


def next_snapshot_listing(counts: Iterator[int]) -> CommandResult:
    """Return a directory listing with as many snapshot files as the next of `counts` says."""
    listing = "\n".join(f"{number}.snap" for number in range(next(counts)))
    return CommandResult(exit_status=0, stdout=listing, stderr="", duration=0.0)


def repeat_last(*counts: int) -> Iterator[int]:
    """Yield each count once, then the last one forever."""
    yield from counts
    while True:
        yield counts[-1]


@pytest.mark.parametrize("counts", [(4,), (7, 4), (0, 4)], ids=["at once", "after a decrease", "after an increase"])
def test_stable_count_is_accepted(counts: tuple[int, ...], monkeypatch: pytest.MonkeyPatch) -> None:
    install_fake_clock(monkeypatch)
    remaining_counts = repeat_last(*counts)
    manager = machine("manager1", run=lambda _: next_snapshot_listing(remaining_counts))
    assert "4 snapshots" in wait_for_snapshot_count(cluster(manager, clock=Clock()), manager, EXPECTED_COUNT)


@pytest.mark.parametrize("counts", [(3, 4, 5), (6, 4, 4, 3), (5,)], ids=["right once", "right twice", "never right"])
def test_transient_or_wrong_count_is_rejected(counts: tuple[int, ...], monkeypatch: pytest.MonkeyPatch) -> None:
    install_fake_clock(monkeypatch)
    remaining_counts = repeat_last(*counts)
    manager = machine("manager1", run=lambda _: next_snapshot_listing(remaining_counts))
    with pytest.raises(ConditionNotMet, match=f"{counts[-1]} snapshots"):
        wait_for_snapshot_count(cluster(manager, clock=Clock()), manager, EXPECTED_COUNT)
