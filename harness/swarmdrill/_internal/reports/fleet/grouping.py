"""Group scenarios into units of work for one worker or shard, by lab shape (the machines that they need)."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

# A unit may fill at most this fraction of one worker's time, because sharing an overlong one costs a lab boot.
# The rest goes to scenarios of the default shape, which any worker can run, and which absorb errors in the estimates.
MAX_UNIT_SHARE = 0.75


@dataclass(frozen=True)
class ScenarioEstimate:
    """A scenario's lab shape ("" for the run's default) and its expected seconds, excluding the lab's boot."""

    shape: str = ""
    seconds: float = 0.0


@dataclass
class WorkUnit:
    """Scenarios for one worker: their indices by lab shape, and their total seconds including lab boots."""

    seconds: float = 0.0
    indices_by_shape: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))

    def seconds_with(self, estimate: ScenarioEstimate, boot_seconds: float) -> float:
        """Return the unit's duration in seconds with one more scenario added."""
        return self.seconds + estimate.seconds + (0 if estimate.shape in self.indices_by_shape else boot_seconds)


def group_into_units(estimates: Sequence[ScenarioEstimate], workers: int, boot_seconds: float) -> list[list[int]]:
    """Group the indices of `estimates` into units, in the order in which the workers should start them.

    Units with custom lab shapes come first, then one unit per scenario of the default shape, each group longest first.
    There are as few custom units as possible. A unit takes at most `MAX_UNIT_SHARE` of a worker's share of the time, or
    the longest scenario plus `boot_seconds` if that is more. Several shapes share a unit if they fit, because a worker
    boots a default lab after its unit anyway.
    """
    default_shaped = [index for index, each in enumerate(estimates) if not each.shape]
    custom_shaped = [index for index, each in enumerate(estimates) if each.shape]
    seconds_by_shape: defaultdict[str, float] = defaultdict(float)
    for index in custom_shaped:
        seconds_by_shape[estimates[index].shape] += estimates[index].seconds
    seconds = [each.seconds for each in estimates]
    share_limit = MAX_UNIT_SHARE * sum(seconds) / max(workers, 1)
    limit = max(share_limit, max(seconds, default=0) + boot_seconds)
    units: list[WorkUnit] = []
    # Place the shapes with the most work first, and within a shape the longest scenarios.
    custom_shaped.sort(key=lambda i: (-seconds_by_shape[estimates[i].shape], estimates[i].shape, -estimates[i].seconds))
    for index in custom_shaped:
        estimate = estimates[index]
        fitting = [unit for unit in units if unit.seconds_with(estimate, boot_seconds) <= limit]
        if not fitting:
            fitting = [WorkUnit()]
            units += fitting
        # Prefer a unit that already boots this shape.
        unit = next((unit for unit in fitting if estimate.shape in unit.indices_by_shape), fitting[0])
        unit.seconds = unit.seconds_with(estimate, boot_seconds)
        unit.indices_by_shape[estimate.shape].append(index)
    units.sort(key=lambda unit: -unit.seconds)
    custom_units = [[index for indices in unit.indices_by_shape.values() for index in indices] for unit in units]
    default_shaped.sort(key=lambda i: -estimates[i].seconds)
    return custom_units + [[index] for index in default_shaped]
