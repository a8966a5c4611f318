"""Group scenarios into units of work for one worker or shard, by lab shape (the machines that they need)."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

# A unit fills at most this fraction of one worker's time, because a worker that helps with it must first boot a lab.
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
        """Return the unit's duration with one more scenario, which costs a boot if its shape is new to the unit."""
        return self.seconds + estimate.seconds + (0 if estimate.shape in self.indices_by_shape else boot_seconds)


def group_into_units(estimates: Sequence[ScenarioEstimate], workers: int, boot_seconds: float) -> list[list[int]]:
    """Group the indices of `estimates` into units, in the order in which the workers should start them.

    Custom lab shapes come first, in as few units as possible. Several shapes may share a unit, because a worker boots a
    default lab after its unit anyway. Then each scenario of the default shape is a unit. Both groups are longest first.
    """
    default_shaped = [index for index, each in enumerate(estimates) if not each.shape]
    custom_shaped = [index for index, each in enumerate(estimates) if each.shape]
    seconds_by_shape: defaultdict[str, float] = defaultdict(float)
    for index in custom_shaped:
        seconds_by_shape[estimates[index].shape] += estimates[index].seconds
    seconds = [each.seconds for each in estimates]
    worker_share_limit = MAX_UNIT_SHARE * sum(seconds) / max(workers, 1)
    unit_limit = max(worker_share_limit, max(seconds, default=0) + boot_seconds)  # the longest scenario must still fit
    units: list[WorkUnit] = []
    # Place the shapes with the most work first, and within a shape the longest scenarios.
    custom_shaped.sort(key=lambda i: (-seconds_by_shape[estimates[i].shape], estimates[i].shape, -estimates[i].seconds))
    for index in custom_shaped:
        estimate = estimates[index]
        units_with_room = [unit for unit in units if unit.seconds_with(estimate, boot_seconds) <= unit_limit]
        if not units_with_room:
            units_with_room = [WorkUnit()]
            units += units_with_room
        # Prefer a unit that already boots this shape.
        unit = next((unit for unit in units_with_room if estimate.shape in unit.indices_by_shape), units_with_room[0])
        unit.seconds = unit.seconds_with(estimate, boot_seconds)
        unit.indices_by_shape[estimate.shape].append(index)
    units.sort(key=lambda unit: -unit.seconds)
    custom_units = [[index for indices in unit.indices_by_shape.values() for index in indices] for unit in units]
    default_shaped.sort(key=lambda i: -estimates[i].seconds)
    return custom_units + [[index] for index in default_shaped]
