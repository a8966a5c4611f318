"""Loss of managers: for a while or for good, and what the ones that are left can still do."""

from collections.abc import Callable, Sequence
from functools import partial

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import reached
from swarmdrill.members.conditions import are_leaderless, elections, list_members, none_leads_apart, replies
from swarmdrill.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import LEADERLESS, Reply
from swarmdrill.workload import services

NOTICED_SECONDS = 60
# SwarmKit draws an election time-out of at most 20 s: in this time every manager asks for votes twice, or is asked.
LEADERLESS_SECONDS = 40
APART_SECONDS = 60
CAUGHT_UP_SECONDS = 30


def wait_leaderless(cluster: Cluster, machine: Machine) -> Reply:
    """Wait until a manager refuses management since it has no leader; return the refusal, with how long it took.

    Raises ConditionNotMet with what it last said after 60 s (scaled).
    """
    return wait_refused(cluster, machine, list_members)


def wait_refused(cluster: Cluster, machine: Machine, ask: Callable[[Machine], Reply]) -> Reply:
    """Wait until what a manager is asked is refused since it has no leader; return the refusal.

    Raises ConditionNotMet with what it last said after 60 s (scaled).
    """
    return cluster.wait(
        said("{machine} notices that the quorum is lost", machine=machine),
        partial(replies, partial(ask, machine), lambda reply: reply.refused(*LEADERLESS)),
        seconds=NOTICED_SECONDS,
    )


def stays_leaderless(cluster: Cluster, machines: Sequence[Machine]) -> Message:
    """Make sure that `machines` get no leader by themselves; return what they say, and how often they tried.

    One refusal may be of a moment between two leaders, or of a slow one. So once each of them has refused to manage,
    all are asked for 40 s (scaled), in which two elections fail.

    Raises:
        ConditionNotMet: one of them manages, or has won an election.
        LabBroken: none of them stood for one: there may be a leader that is too slow to answer.
    """
    mark = cluster.mark(machines)
    cluster.on_each(partial(wait_leaderless, cluster), machines)
    what = said("{machines:,} have no leader", machines=machines)
    seen = cluster.stays(what, partial(are_leaderless, cluster, machines), seconds=LEADERLESS_SECONDS)
    stood = elections(mark)
    if stood.wins:
        raise ConditionNotMet(stood.describe())
    if not stood.candidacies:
        raise LabBroken(said("cannot determine whether there is a leader: {stood}", stood=stood.describe()))
    return said("{seen}; {stood}", seen=seen, stood=stood.describe())


def stay_without_own_leader(cluster: Cluster, leader: Machine, machines: Sequence[Machine]) -> Message:
    """Watch for 60 s (scaled) that none of `machines` names another leader than `leader`; return what they said last.

    That is the time of three elections. Raises ConditionNotMet at once where one of them does.
    """
    what = said("{machines:,} report no leader other than {leader}", machines=machines, leader=leader)
    return cluster.stays(what, partial(none_leads_apart, cluster, leader, machines), seconds=APART_SECONDS)


def ask_management(machine: Machine, name: str) -> tuple[Reply, ...]:
    """Ask a manager for a call of each kind: to list members and services, to tell a token, and to make things.

    What it makes is named `name`. Raises EngineSilent where its engine does not answer.
    """
    lines = (
        "node ls --quiet",
        "service ls --quiet",
        "swarm join-token --quiet worker",
        f"service create --detach --no-resolve-image --name {name} nginx",
        f"network create --driver overlay {name}",
    )
    return tuple(machine.engine.typed(line, why=said("check that the node is an active manager")) for line in lines)


def still_running(machine: Machine, service: str) -> tuple[str, ...]:
    """Ids of the service's containers that run on the machine, as its own engine says."""
    return tuple(found.container for found in services.containers(machine) if found.service == service)


def ask_change(machine: Machine) -> Reply:
    """Ask a manager for a change, which a majority has to acknowledge. Changes nothing: a default is set again."""
    return machine.engine.typed("swarm update --task-history-limit 5", why=said("attempt a write"))


def manages(cluster: Cluster, machine: Machine) -> tuple[bool, Message]:
    """Whether a manager manages within 30 s (scaled), and what it replied last."""
    return reached(lambda: _wait_managed(cluster, machine, CAUGHT_UP_SECONDS).describe())


def changes(cluster: Cluster, machine: Machine) -> tuple[bool, Message]:
    """Whether a change that a manager is asked for passes within 30 s (scaled), and what it replied last."""
    return reached(lambda: _wait_managed(cluster, machine, CAUGHT_UP_SECONDS, ask_change).describe())


def wait_managed(cluster: Cluster, machine: Machine) -> Reply:
    """Wait until a manager manages again, with a leader that it can reach; return its reply.

    Raises ConditionNotMet with what it last said after 120 s (scaled), the time of several elections.
    """
    return _wait_managed(cluster, machine, ELECTION_SECONDS)


def _wait_managed(
    cluster: Cluster, machine: Machine, seconds: float, ask: Callable[[Machine], Reply] = list_members
) -> Reply:
    return cluster.wait(
        said("{machine} is an active manager", machine=machine),
        partial(replies, partial(ask, machine), lambda reply: reply.done),
        seconds=seconds,
    )
