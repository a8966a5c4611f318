"""Unlock the managers of a swarm with autolock each time a procedure starts them."""

from swarmdrill._internal.base import trace
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.members.autolock import unlock, wait_locked
from swarmdrill._internal.procedures.steps import Steps, StepsAround


class UnlockingSteps(StepsAround):
    """Unlock every manager with `key` (`SWMKEY-1-...`) after each start."""

    def __init__(self, inner: Steps, key: str) -> None:
        super().__init__(inner)
        self._key = key

    def start(self, cluster: Cluster) -> None:
        """Start all managers, wait until they are locked, and unlock them. Raises EngineRefused for a wrong key."""
        self.inner.start(cluster)
        with trace.step("unlock every manager"):
            wait_locked(cluster, cluster.managers)
            cluster.on_each(lambda machine: unlock(machine, self._key).or_raise(), cluster.managers)
