"""Detect and work around engines that cannot recreate their overlay networks after a restart or an unlock.

An engine may fail on overlay interfaces left from its previous run (libnetwork#1765), or reject overlay tasks after an
unlock (moby#34864). The workaround for both is `after_repair`, which also restarts Docker.
A "scaled" timeout is longer on a slow host.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message, message_from_error
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm import catch_up
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.listing import filter_running_tasks, list_rows
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.network import PublishedService
from swarmdrill._internal.lab.workload.objects import try_with_leader

# libnetwork#1765: a VXLAN interface of the same id is left in a namespace that the engine has lost.
STALE_INTERFACE_ERROR = "error creating vxlan interface: file exists"
# moby#34864: an unlock tells libnetwork to leave the swarm and to join it, and the leave can come last
# (moby v26.1.5: UnlockSwarm in daemon/cluster/swarm.go, agentClose in libnetwork/agent.go).
SWARM_INACTIVE_ERROR = "cannot create a swarm scoped network when swarm is not active"
# Removes leftover namespaces and VXLAN interfaces, none of which is in use while Docker is stopped. Unmounting a
# namespace also removes the interfaces in it. From Docker 29.10 on, the overlays' namespaces are in a subdirectory.
CLEANUP_SCRIPT = """
for name in /run/docker/netns/* /run/docker/netns/overlay/*; do
  [ ! -f "$name" ] || { umount --lazy "$name"; rm "$name"; }
done
for link in $(ip -oneline link show type vxlan | awk -F '[:@ ]+' '{ print $2 }'); do ip link delete "$link"; done
"""
# A leader that cannot commit for 30 s tries to hand over, and drops writes meanwhile. If the handover fails, nothing
# repeats them, so a task can stay in state New. The second line alone may come from a handover that succeeded.
_LOST_WRITES = ("data store lock held too long", "raft proposal dropped")


@contextmanager
def after_repair(cluster: Cluster, machines: Sequence[Machine]) -> Iterator[None]:
    """Remove the machines' stale interfaces, and then run the block, which waits for the swarm to recover.

    Its ConditionNotMet becomes LabBroken if the repair stalled the leader.
    """
    mark = cluster.mark_logs([each for each in cluster.machines if InjectedFault.POWER not in each.taken])
    remove_stale_interfaces(cluster, machines)
    try:
        yield
    except ConditionNotMet:
        _raise_if_writes_were_lost(mark.read_all())
        raise


def _raise_if_writes_were_lost(logs: Mapping[str, str]) -> None:
    """Raise LabBroken if the engines' logs since the lab's own restart show that it cost the leader its writes."""
    for name, log in logs.items():
        if all(line in log for line in _LOST_WRITES):
            raise LabBroken(
                message(
                    "The lab restarted Docker to repair its overlay networks, and {machine} then dropped task updates "
                    "because the other managers answered too slowly. This says nothing about the procedure. Run it "
                    "again with a free core for each node.",
                    machine=name,
                )
            )


def remove_stale_interfaces(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Stop Docker, remove its leftover overlay interfaces as a reboot would, and start it.

    The other managers first get time to catch up. Call it through `after_repair`, which notices if that was not enough.
    """
    with trace.step("remove stale overlay interfaces on {machines:,}", machines=machines):
        try:
            catch_up.wait_for_other_managers(cluster, machines)
        except ConditionNotMet as problem:
            # A restore can leave a manager behind for good. The scenario must judge that, so the lab is not broken.
            trace.observe(message("not all managers hold the same log"), message_from_error(problem))
        cluster.stop_docker(machines)
        cluster.on_each(lambda each: each.run(CLEANUP_SCRIPT, why=message("remove stale overlay interfaces")), machines)
        cluster.start_docker(machines)


def find_machines_with_stale_interfaces(
    cluster: Cluster, published_services: Sequence[PublishedService]
) -> tuple[Machine, ...]:
    """Wait until all `published_services` answer. If they do not, return the machines with leftover interfaces.

    Raises ConditionNotMet with the failing probes after 90 s (scaled) if no machine has leftover interfaces.
    """
    try:
        for service in published_services:
            service.wait_reachable(cluster)
    except ConditionNotMet:
        names = [service.name for service in published_services]
        stuck_machines = machines_rejecting_tasks(cluster, cluster.managers[0], names)
        if stuck_machines:
            return stuck_machines
        raise
    return ()


@dataclass(frozen=True)
class PlacementResult:
    """Whether the tasks are placed as expected, the machines that first needed a cleanup, and what was observed."""

    is_placed: bool
    cleaned_machines: tuple[Machine, ...]
    evidence: Message

    def describe(self) -> Message:
        return append_cleanup_note(self.evidence, self.cleaned_machines)


def append_cleanup_note(evidence: Message, cleaned_machines: Sequence[Machine]) -> Message:
    if not cleaned_machines:
        return evidence
    return message(
        "{answer}; stale overlay interfaces had to be removed on {freed} (libnetwork#1765)",
        answer=evidence,
        freed=[machine.name for machine in cleaned_machines],
    )


def append_restart_note(evidence: Message, restarted_machines: Sequence[Machine]) -> Message:
    if not restarted_machines:
        return evidence
    return message(
        "{answer}; Docker had to be restarted on {machines:,} after the unlock (moby#34864)",
        answer=evidence,
        machines=restarted_machines,
    )


def wait_placed_with_cleanup(
    cluster: Cluster,
    via_manager: Machine,
    name: str,
    description: Message,
    predicate: Callable[[services.Placement], bool],
) -> PlacementResult:
    """Wait until `predicate` accepts the service's container count by machine. `description` names that condition.

    After a timeout, remove any stale interfaces and wait once more. A timeout is a result, not an error. Raises
    DaemonError if the manager cannot list the task errors, and LabBroken if the repair stalled the leader.
    """

    def wait_placed() -> Message:
        return services.wait_for_placement(cluster, via_manager, name, description, predicate)

    def repair_and_wait() -> Message:
        with after_repair(cluster, stuck_machines):
            return wait_placed()

    is_placed, evidence = try_wait(wait_placed)
    stuck_machines = () if is_placed else machines_rejecting_tasks(cluster, via_manager, [name])
    if stuck_machines:
        is_placed, evidence = try_wait(repair_and_wait)
    return PlacementResult(is_placed, cleaned_machines=stuck_machines, evidence=evidence)


def machines_rejecting_tasks(
    cluster: Cluster, via_manager: Machine, names: Sequence[str], error: str = STALE_INTERFACE_ERROR
) -> tuple[Machine, ...]:
    """Return the machines whose engines rejected tasks of these services with `error`, according to a manager.

    Raises DaemonError if the manager does not answer, and ConditionNotMet if it has no leader for 120 s (scaled).
    """
    why = message("read the task errors")
    list_tasks = partial(list_rows, via_manager.engine, "service", "ps", "--no-trunc", *names, why=why)
    poll_tasks = partial(try_with_leader, via_manager, list_tasks)
    tasks = cluster.wait(message("{machine} answers", machine=via_manager), poll_tasks, seconds=ELECTION_SECONDS)
    rejected = (task for task in tasks if task["CurrentState"].startswith("Rejected"))
    hostnames = {task["Node"] for task in rejected if error in task["Error"]}
    return tuple(machine for machine in cluster.machines if machine.name in hostnames)


def read_task_errors(via_manager: Machine, name: str) -> Mapping[str, str]:
    """For each machine that runs no task of the service, return the newest task error. Raises DaemonError."""
    tasks = list_rows(via_manager.engine, "service", "ps", "--no-trunc", name, why=message("read the task errors"))
    nodes_with_task = {task["Node"] for task in filter_running_tasks(tasks)}
    failed = [task for task in tasks if task["Error"] and task["Node"] not in nodes_with_task]
    # A machine's newest task is listed first, so in reverse order its error overwrites the older ones.
    newest_errors = {task["Node"]: task["Error"].strip('"') for task in reversed(failed)}
    return dict(sorted(newest_errors.items()))
