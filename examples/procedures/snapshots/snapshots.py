"""A procedure as a class, since no shell line on a machine reaches its hypervisor."""

from swarmdrill.machines.capabilities import SNAPSHOTS
from swarmdrill.swarm import clock
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.snapshots import roll_back, snapshot

NAME = "nightly"


class Snapshots:
    """Every manager is paused before the first is saved, and put back before the first runs on."""

    needs = (SNAPSHOTS,)

    def backup(self, cluster: Cluster) -> str:
        """Replace the last snapshot of each manager; `restore` gets its name."""
        snapshot(cluster, NAME, cluster.managers)
        # Their clocks stood still meanwhile.
        cluster.on_each(clock.set_right, cluster.managers)
        return NAME

    def restore(self, cluster: Cluster, backup: str) -> None:
        """Put every manager back. Raises FileNotFoundError where one has no snapshot, as after the loss of its disk."""
        if not cluster.hypervisor.has(backup, [each.name for each in cluster.managers]):
            raise FileNotFoundError(f"not every manager has the snapshot {backup}")
        roll_back(cluster, backup, cluster.managers)
