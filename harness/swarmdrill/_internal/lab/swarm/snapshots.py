"""Save and restore snapshots of whole machines, if the provider supports them."""

from collections.abc import Sequence

from swarmdrill._internal.base import trace
from swarmdrill._internal.lab.swarm import clock
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

GOLDEN_SNAPSHOT = "golden"  # taken after boot, and restored by `reset.reset` between scenarios


def save_golden_snapshot(cluster: Cluster) -> None:
    """Save the golden snapshot (the state after boot), if the provider has snapshots and it does not exist yet."""
    names = [machine.name for machine in cluster.machines]
    if cluster.hypervisor.is_available and not cluster.hypervisor.has_snapshot(GOLDEN_SNAPSHOT, names):
        with trace.phase("save the golden snapshot"):
            snapshot(cluster, GOLDEN_SNAPSHOT)


def snapshot(cluster: Cluster, name: str, machines: Sequence[Machine] | None = None) -> None:
    """Snapshot `machines` (default: all) at one point in time, including their memory."""
    targets = cluster.machines if machines is None else machines
    names = [machine.name for machine in targets]
    with trace.step("snapshot {name!r} of {names}", name=name, names=", ".join(names)):
        cluster.hypervisor.save(name, names)


def roll_back(cluster: Cluster, name: str, machines: Sequence[Machine] | None = None) -> None:
    """Restore the snapshot `name` on `machines` (default: all), reconnect to them and correct their clocks."""
    targets = cluster.machines if machines is None else machines
    names = [machine.name for machine in targets]
    with trace.step("roll {names} back to {name!r}", names=", ".join(names), name=name):
        cluster.disconnect(targets)
        cluster.hypervisor.restore(name, names)
        cluster.on_each(clock.sync_with_host, targets)
