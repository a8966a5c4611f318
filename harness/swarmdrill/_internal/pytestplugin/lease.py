"""Lease a lab to this process: hold the lab's lock and cluster from boot until removal."""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import network_policy, removal
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm import boot as swarm_boot
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.reset import reset
from swarmdrill._internal.observe import diagnostics


@dataclass(frozen=True)
class Lease:
    """A lab that this process holds until it calls `release` or `leave_running`."""

    lab: Lab
    lab_settings: Settings  # the settings that the lab was booted or borrowed for
    cluster: Cluster
    is_borrowed: bool  # the lab existed before (`--reuse`), and is never removed
    _clock: Clock
    _lock: ExitStack

    def reset(self) -> None:
        """Reset the cluster to an empty swarm. Raises LabBroken if a machine cannot be reset."""
        reset(self.cluster)

    def release(self) -> None:
        with self._lock:
            self.cluster.close()
            if not self.is_borrowed:
                removal.destroy_and_remove(self.lab, self._clock)

    def leave_running(self) -> None:
        with self._lock:
            self.lab.keep()
            how_to = message(
                "{directory}: ssh -F {config} manager1; remove it with `swarmdrill down`",
                directory=self.lab.directory,
                config=self.lab.ssh_config,
            )
            trace.observe(message("lab kept"), how_to)
            self.cluster.close()


def boot(
    lab: Lab, settings: Settings, clock: Clock, during_boot: Callable[[Lab], None], *, needs_isolation: bool
) -> Lease:
    """Boot a lab, and remove it again if the boot fails. Raises UsageProblem or LabBroken."""
    lock = ExitStack()
    lock.enter_context(lab.lock())
    try:
        cluster = swarm_boot.boot(lab, settings, clock, during_boot, needs_isolation=needs_isolation)
    except BaseException as problem:
        with lock:
            if isinstance(problem, LabBroken):
                diagnostics.record_boot_log(lab)
            removal.destroy_and_remove(lab, clock)
        raise
    return Lease(lab, settings, cluster, is_borrowed=False, _clock=clock, _lock=lock)


def borrow(lab: Lab, settings: Settings, clock: Clock) -> Lease:
    """Lease an existing lab and reset its swarm. Raises UsageProblem or LabBroken, without removing the lab."""
    with ExitStack() as lock:
        lock.enter_context(lab.lock())
        cluster = Cluster.of(lab, clock)
        try:
            if lab.plan().is_isolated:  # its firewall may have stopped, or have an earlier drill's allow-list
                network_policy.isolate_if_possible(lab)
            reset(cluster)
        except BaseException:
            cluster.close()
            raise
        return Lease(lab, settings, cluster, is_borrowed=True, _clock=clock, _lock=lock.pop_all())
