"""Legacy API: restore simulations and helpers from `backup` and `base` that swarmdrill itself does not use."""

import random
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.backup.inspector.archives import has_archive_name
from swarmdrill._internal.backup.raft.model import StartOutcome
from swarmdrill._internal.backup.raft.simulated_cluster import DEFAULT_TIMING, SimulationTiming
from swarmdrill._internal.backup.raft.simulation import RestoreCase, SimulatedRun, simulate_restart


def simulate(
    managers: int,
    restored: int,
    rng: random.Random,
    *,
    elections: int = 1,
    wasted: int = 0,
    uneven: int = 0,
    conditions: SimulationTiming = DEFAULT_TIMING,
) -> SimulatedRun:
    """Simulate one restart after `restored` of the `managers` were restored.

    `elections` leaders were elected between backup and restore, after `wasted` failed elections. Each backup is
    `uneven` entries longer than the previous one.
    """
    case = RestoreCase(managers, restored, elections, failed_elections=wasted, backup_length_step=uneven)
    return simulate_restart(case.newest_entries(), case.log_positions(), rng, conditions)


def count_outcomes(
    managers: int,
    restored: int,
    trials: int,
    seed: int,
    *,
    elections: int = 1,
    wasted: int = 0,
    uneven: int = 0,
    ahead: float = 0.0,
    conditions: SimulationTiming = DEFAULT_TIMING,
) -> Counter[StartOutcome]:
    """Simulate `trials` restarts after a restore and count their outcomes. The same `seed` gives the same counts.

    The other managers start `ahead` seconds before the restored ones. The other arguments are those of `simulate`.
    """
    case = RestoreCase(managers, restored, elections, wasted, backup_length_step=uneven, head_start_seconds=ahead)
    entries, logs = case.newest_entries(), case.log_positions()
    conditions = replace(conditions, start_delays=case.start_delays())
    return Counter(
        simulate_restart(entries, logs, random.Random(f"{seed} {trial}"), conditions).outcome for trial in range(trials)
    )


def is_archive(path: Path) -> bool:
    return has_archive_name(path) and path.is_file()


def join_with_and(names: Iterable[str]) -> str:
    """Join names as in `manager1, manager2 and manager3`."""
    *most, last = names
    return f"{', '.join(most)} and {last}" if most else last
