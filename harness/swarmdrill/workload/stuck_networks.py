"""Engines that cannot make their networks again after a restart or an unlock: which they are, and the way out."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import Answer, Done, NotYet, reached
from swarmdrill.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill.swarm.listing import rows, running
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineRefused
from swarmdrill.workload import services
from swarmdrill.workload.network import Published
from swarmdrill.workload.objects import without_leader

# libnetwork#1765: a VXLAN interface of the same id is left in a namespace that the engine has lost.
LEFT_OVER = "error creating vxlan interface: file exists"
# moby#34864: an unlock tells libnetwork to leave the swarm and to join it, and the leave can come last
# (moby v26.1.5: UnlockSwarm in daemon/cluster/swarm.go, agentClose in libnetwork/agent.go).
DETACHED = "cannot create a swarm scoped network when swarm is not active"
# With docker stopped nothing of it is in use. An interface goes with its namespace, which a mount holds.
FORGET = """
for name in /run/docker/netns/*; do [ ! -e "$name" ] || { umount --lazy "$name"; rm "$name"; }; done
for link in $(ip -oneline link show type vxlan | awk -F '[:@ ]+' '{ print $2 }'); do ip link delete "$link"; done
"""


def free(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Do what a reboot would: stop docker, remove what is left of its overlay networks, start it.

    Raises ConditionNotMet where docker does not start.
    """
    with trace.step("remove stale overlay interfaces on {machines:,}", machines=machines):
        cluster.stop_docker(machines)
        cluster.on_each(lambda each: each.run(FORGET, why=said("remove stale overlay interfaces")), machines)
        cluster.start_docker(machines)


def without_network(cluster: Cluster, published: Sequence[Published]) -> tuple[Machine, ...]:
    """Wait until all `published` are served; where they are not, the machines whose engines cannot make their networks.

    Raises ConditionNotMet, with the probes that fail after 90 s (scaled), where there is another reason (`rejecting`).
    """
    try:
        for service in published:
            service.wait_served(cluster)
    except ConditionNotMet:
        if not (found := rejecting(cluster, cluster.managers[0], [service.name for service in published])):
            raise
        return found
    return ()


@dataclass(frozen=True)
class Placed:
    """Whether a service's tasks run where they should, and the machines whose engines had to be freed before."""

    holds: bool
    freed: tuple[Machine, ...]
    answer: Message

    def describe(self) -> Message:
        """Where they run, or what was seen instead; and on which machines something had to be removed."""
        return with_freed(self.answer, self.freed)


def with_freed(answer: Message, freed: Sequence[Machine]) -> Message:
    """An answer, and the machines that had to be freed before it was given."""
    if not freed:
        return answer
    return said(
        "{answer}; stale overlay interfaces had to be removed on {freed} (libnetwork#1765)",
        answer=answer,
        freed=[machine.name for machine in freed],
    )


def with_detached(answer: Message, detached: Sequence[Machine]) -> Message:
    """An answer, and the machines that had to be restarted after an unlock before it was given."""
    if not detached:
        return answer
    return said(
        "{answer}; Docker had to be restarted on {machines:,} after the unlock (moby#34864)",
        answer=answer,
        machines=detached,
    )


def runs_once_freed(
    cluster: Cluster, through: Machine, name: str, what: Message, holds: Callable[[services.Placement], bool]
) -> Placed:
    """Wait until a service's tasks run where they should; where engines cannot make its network, free them first.

    The arguments are those of `services.wait_placed`. What does not come true within its time is an answer too. Raises
    EngineError where the manager `through` does not say why tasks do not run.
    """

    def run() -> tuple[bool, Message]:
        return reached(lambda: services.wait_placed(cluster, through, name, what, holds))

    placed, answer = run()
    stuck = () if placed else rejecting(cluster, through, [name])
    if stuck:
        free(cluster, stuck)
        placed, answer = run()
    return Placed(placed, stuck, answer)


def rejecting(cluster: Cluster, through: Machine, names: Sequence[str], error: str = LEFT_OVER) -> tuple[Machine, ...]:
    """The machines whose engines reject tasks of these services with that `error`, as a manager lists them.

    Raises EngineError where the manager does not answer, and ConditionNotMet where nobody leads for 120 s (scaled).
    """
    asked = partial(_lists_tasks, through, names)
    tasks = cluster.wait(said("{machine} answers", machine=through), asked, seconds=ELECTION_SECONDS)
    rejected = {
        task["Node"] for task in tasks if task["CurrentState"].startswith("Rejected") and error in task["Error"]
    }
    return tuple(machine for machine in cluster.machines if machine.name in rejected)


def _lists_tasks(through: Machine, names: Sequence[str]) -> Answer[Sequence[Mapping[str, str]]]:
    """The manager has a leader, and lists the tasks of these services."""
    why = said("read the task errors")
    try:
        return Done(rows(through.engine, "service", "ps", "--no-trunc", *names, why=why))
    except EngineRefused as problem:
        return NotYet(without_leader(through, problem))


def task_errors(through: Machine, name: str) -> Mapping[str, str]:
    """The newest error of a service's tasks on each machine that runs none, by machine name, as a manager lists them.

    Raises EngineError where the manager does not answer.
    """
    tasks = rows(through.engine, "service", "ps", "--no-trunc", name, why=said("read the task errors"))
    well = {task["Node"] for task in running(tasks)}
    failed = [task for task in tasks if task["Error"] and task["Node"] not in well]
    # The newest of a machine is listed first.
    newest = {task["Node"]: task["Error"].strip('"') for task in reversed(failed)}
    return dict(sorted(newest.items()))
