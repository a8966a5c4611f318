"""Legacy functions and classes, which are kept only for compatibility, return correct results."""

import random
from types import SimpleNamespace

from swarmdrill._internal.backup.raft.simulated_cluster import DEFAULT_TIMING
from swarmdrill._internal.backup.raft.simulation import NEWEST, RestoreCase, newest_win_rate
from swarmdrill.compat.retired_backup import count_outcomes, is_archive, join_with_and, simulate
from swarmdrill.compat.retired_swarm import CombinedFault


def fault(name, unavailable_reason=None):
    """Return a fake fault. In place of a cluster it takes a list, in which it logs each injection."""
    return SimpleNamespace(
        name=name, available=lambda _: unavailable_reason, inject=lambda log, victims: log.append((name, victims))
    )


def test_combined_faults_are_injected_in_order_into_every_victim():
    combined = CombinedFault((fault("disk-full"), fault("unplugged")))
    log = []
    assert combined.name == "disk-full+unplugged"
    assert combined.available(log) is None  # None means that nothing prevents it
    combined.inject(log, ["manager1", "manager2"])
    assert log == [("disk-full", ["manager1", "manager2"]), ("unplugged", ["manager1", "manager2"])]


def test_combined_fault_is_unavailable_if_any_part_is():
    assert CombinedFault((fault("disk-full"), fault("power-cut", "no power switch"))).available([]) == "no power switch"


def test_count_outcomes_agrees_with_the_current_simulation():
    trials, seed = 30, 1
    counts = count_outcomes(managers=3, restored=2, trials=trials, seed=seed)
    newest_state_wins = sum(count for outcome, count in counts.items() if outcome.history == NEWEST)
    assert newest_state_wins > 0
    current_rate = newest_win_rate(RestoreCase(managers=3, restored=2), trials, seed, DEFAULT_TIMING)
    assert newest_state_wins / trials == current_rate


def test_simulate_keeps_the_newest_state_with_one_manager_restored():
    assert simulate(managers=3, restored=1, rng=random.Random(1)).outcome.history == NEWEST


def test_is_archive_needs_an_existing_file(tmp_path):
    (tmp_path / "backup.tar").touch()
    assert is_archive(tmp_path / "backup.tar")
    assert not is_archive(tmp_path / "missing.tar")


def test_join_with_and_separates_the_last_item_with_and():
    assert join_with_and(["a", "b", "c"]) == "a, b and c"
