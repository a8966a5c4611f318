"""A backup procedure written in Python, because shell commands on a node cannot reach its hypervisor."""

from swarmdrill.api import SNAPSHOTS, Cluster, roll_back, snapshot, sync_clock

NAME = "nightly"


class Snapshots:
    """Back up with VM snapshots. All managers are paused before any is saved, and restored before any resumes."""

    needs = (SNAPSHOTS,)

    def backup(self, cluster: Cluster) -> str:
        """Replace each manager's previous snapshot. Return the snapshot's name, which is passed to `restore`."""
        snapshot(cluster, NAME, cluster.managers)
        # The clocks stopped while the machines were paused.
        cluster.on_each(sync_clock, cluster.managers)
        return NAME

    def restore(self, cluster: Cluster, backup: str) -> None:
        """Roll every manager back.

        Raises FileNotFoundError if one has no snapshot, for example after losing its disk.
        """
        if not cluster.hypervisor.has_snapshot(backup, [each.name for each in cluster.managers]):
            raise FileNotFoundError(f"not every manager has the snapshot {backup}")
        roll_back(cluster, backup, cluster.managers)
