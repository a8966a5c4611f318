"""Let the last manager lead for the time of a backup, and then the first one again.

Docker cannot hand the leadership to a chosen manager, and the winner of an election is random. So each leader is
deposed in turn until the right one wins. Only its swarm port is blocked meanwhile: stopping its engine would end its
tasks, and suspending it would also stop their DNS, health checks and gossip.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.certify.faults.injection import Injection, Injector
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, READY_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.views import read_manager_view
from swarmdrill._internal.pipeline.context import DrillContext

_ELECTIONS_PER_CANDIDATE = 10  # a given manager loses all of them in fewer than 1 of 20,000 drills
# A reset sends the nodes to another manager at once. The leader's own agent does not use the network.
_BLOCKING_RULES = [
    f"{chain} -p tcp --dport 2377 -j REJECT --reject-with tcp-reset" for chain in ("INPUT ! -i lo", "OUTPUT ! -o lo")
]


def plan_leader_change(context: DrillContext) -> list[Injector]:
    """Plan the change of leader. The lab must have at least three managers."""
    return [partial(_leader_changed, context)]


@contextmanager
def _leader_changed(context: DrillContext) -> Iterator[Injection]:
    first, *_, last = context.cluster.managers
    _elect(context, last)
    effect = message("{new} led the swarm instead of {old}", new=last, old=first)
    yield Injection(effect, leader=last.name, undo=partial(_elect, context, first))


def _elect(context: DrillContext, manager: Machine) -> None:
    """Hold elections until `manager` leads. Raises ConditionNotMet unless all nodes are ready, or LabBroken."""
    cluster = context.cluster
    with trace.phase("hold elections until {machine} leads", machine=manager), context.monitor.pause_writes():
        cluster.wait_ready()
        elections_left = _ELECTIONS_PER_CANDIDATE * (len(cluster.managers) - 1)
        while (leader := cluster.leader()) != manager:
            if not elections_left:
                raise LabBroken(message("{machine} has not won any election", machine=manager))
            elections_left -= 1
            _depose(cluster, leader)
    context.refresh_roles()


def _depose(cluster: Cluster, leader: Machine) -> None:
    why = message("cause an election")
    others = cluster.of_machines([each for each in cluster.managers if each != leader])
    leader.run(" && ".join(f"iptables -w -I {rule}" for rule in _BLOCKING_RULES), why=why)
    try:
        successor = wait_for_leader(others, ELECTION_SECONDS)
    finally:  # at once, because a new leader gives the nodes only about 30 s to report to it
        leader.run(" && ".join(f"iptables -w -D {rule}" for rule in _BLOCKING_RULES), why=why)
    what = message("every node has reported to the new leader")
    cluster.wait(what, partial(_poll_nodes_reported, successor), seconds=READY_SECONDS)
    cluster.wait_ready()


def _poll_nodes_reported(leader: Machine) -> Answer[None]:
    """Raises LabBroken if a node is down, because Swarm then moves its tasks and the procedure would be blamed."""
    view = read_manager_view(leader.engine)
    if down := [each.hostname for each in view.nodes if each.state == "down"]:
        raise LabBroken(message("Swarm marked {machines:,} as down during the lab's election", machines=down))
    return Done(None) if view.is_healthy() else NotYet(view.describe())
