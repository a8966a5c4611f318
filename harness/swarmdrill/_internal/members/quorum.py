"""Detect the loss and return of quorum, and test the remaining managers. A "scaled" time is longer on a slow host."""

from collections.abc import Callable, Sequence
from functools import partial

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS, Reply
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.members import conditions

QUORUM_LOSS_SECONDS = 60
# SwarmKit's random election timeout is at most 20 s, so in 40 s every manager sends or receives two vote requests.
LEADERLESS_SECONDS = 40
NO_OTHER_LEADER_SECONDS = 60
CATCH_UP_SECONDS = 30


def wait_leaderless(cluster: Cluster, machine: Machine) -> Reply:
    """Wait until listing nodes fails for lack of a leader, and return that reply. Raises ConditionNotMet."""
    return wait_for_no_leader_error(cluster, machine, conditions.list_members)


def wait_for_no_leader_error(cluster: Cluster, machine: Machine, call: Callable[[Machine], Reply]) -> Reply:
    """Return the reply of `call` once it fails for lack of a leader. Raises ConditionNotMet after 60 s (scaled)."""
    what = message("{machine} notices that the quorum is lost", machine=machine)
    poll = partial(conditions.poll_reply, partial(call, machine), lambda reply: reply.refused(*LEADERLESS_ERRORS))
    return cluster.wait(what, poll, seconds=QUORUM_LOSS_SECONDS)


def verify_leaderless(cluster: Cluster, machines: Sequence[Machine]) -> Message:
    """Verify that `machines` cannot elect a leader; return their replies and the number of elections they tried.

    A single refusal could come from a gap between two leaders, or from a slow leader. So after each machine has refused
    once, all are polled for 40 s (scaled), long enough for two elections to fail. Raises ConditionNotMet if one accepts
    a command or wins, and LabBroken if none started an election: a leader may be too slow to answer.
    """
    log_mark = cluster.mark_logs(machines)  # the current end of each engine's log
    cluster.on_each(partial(wait_leaderless, cluster), machines)
    what = message("{machines:,} have no leader", machines=machines)
    refusals = cluster.require_stable(
        what, partial(conditions.poll_leaderless, cluster, machines), seconds=LEADERLESS_SECONDS
    )
    elections = conditions.count_elections(log_mark)
    if elections.won:
        raise ConditionNotMet(elections.describe())
    if not elections.started:
        raise LabBroken(message("cannot determine whether there is a leader: {stood}", stood=elections.describe()))
    return message("{seen}; {stood}", seen=refusals, stood=elections.describe())


def verify_no_other_leader(cluster: Cluster, leader: Machine, machines: Sequence[Machine]) -> Message:
    """Verify for three elections (60 s, scaled) that `machines` report no other leader. Raises ConditionNotMet."""
    what = message("{machines:,} report no leader other than {leader}", machines=machines, leader=leader)
    poll = partial(conditions.poll_no_other_leader, cluster, leader, machines)
    return cluster.require_stable(what, poll, seconds=NO_OTHER_LEADER_SECONDS)


def try_management_calls(machine: Machine, name: str) -> tuple[Reply, ...]:
    """Try one command of each kind on a manager: list nodes and services, read a token, create objects.

    The service and the network that it creates are called `name`. Raises DaemonSilent if Docker does not answer.
    """
    lines = (
        "node ls --quiet",
        "service ls --quiet",
        "swarm join-token --quiet worker",
        f"service create --detach --no-resolve-image --name {name} nginx",
        f"network create --driver overlay {name}",
    )
    return tuple(machine.engine.typed(line, why=message("check that the node is an active manager")) for line in lines)


def running_containers(machine: Machine, service: str) -> tuple[str, ...]:
    """Return the ids of the service's running containers on the machine, according to its own engine."""
    return tuple(each.container_id for each in services.list_task_containers(machine) if each.service == service)


def attempt_write(machine: Machine) -> Reply:
    """Attempt a write, which needs a majority. It only sets a default value again, so nothing changes."""
    return machine.engine.typed("swarm update --task-history-limit 5", why=message("attempt a write"))


def can_manage(cluster: Cluster, machine: Machine) -> tuple[bool, Message]:
    """Return whether the manager can list nodes within 30 s (scaled), and its last reply."""
    return try_wait(lambda: _wait_until_accepted(cluster, machine, CATCH_UP_SECONDS).describe())


def accepts_writes(cluster: Cluster, machine: Machine, seconds: float = CATCH_UP_SECONDS) -> tuple[bool, Message]:
    """Return whether the manager accepts a write within `seconds` (scaled), and its last reply."""
    return try_wait(lambda: _wait_until_accepted(cluster, machine, seconds, attempt_write).describe())


def wait_can_manage(cluster: Cluster, machine: Machine) -> Reply:
    """Wait up to 120 s (scaled; several elections) until the manager can list nodes again. Raises ConditionNotMet."""
    return _wait_until_accepted(cluster, machine, ELECTION_SECONDS)


def _wait_until_accepted(
    cluster: Cluster, machine: Machine, seconds: float, call: Callable[[Machine], Reply] = conditions.list_members
) -> Reply:
    what = message("{machine} is an active manager", machine=machine)
    poll = partial(conditions.poll_reply, partial(call, machine), lambda reply: reply.succeeded)
    return cluster.wait(what, poll, seconds=seconds)
