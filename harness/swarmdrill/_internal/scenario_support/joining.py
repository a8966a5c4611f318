"""Check that a swarm works after a manager joins it, regardless of what `docker swarm join` reported."""

from functools import partial

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, done_if, try_wait
from swarmdrill._internal.lab.swarm.cluster import READY_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.views import describe_members, read_manager_view
from swarmdrill._internal.members import quorum
from swarmdrill._internal.members.conditions import list_members


def swarm_works_with(cluster: Cluster, manager: Machine, new_manager: Machine) -> tuple[bool, Message]:
    """Return whether `manager`'s swarm works with a newly joined manager, and what was observed.

    It works if it keeps a leader and lists the newcomer as reachable within 90 s (scaled). The list alone is not
    enough: a leader that gets no answers from the newcomer stays leader for a few seconds and lists it as reachable
    meanwhile. Raises DaemonSilent if the manager does not answer, which says nothing about the swarm.
    """
    is_leaderless, leader_report = try_wait(partial(quorum.verify_leaderless, cluster, [manager]))
    if is_leaderless:
        return False, leader_report
    what = message("{newcomer} is a reachable manager", newcomer=new_manager)
    poll = partial(_poll_listed_reachable, manager, new_manager)
    reachable, member_report = try_wait(lambda: cluster.wait(what, poll, seconds=READY_SECONDS))
    if not reachable:
        list_members(manager)  # raises DaemonSilent if the manager does not answer
    return reachable, join_messages([leader_report, member_report])


def _poll_listed_reachable(manager: Machine, new_manager: Machine) -> Answer[Message]:
    """Check that the newcomer is listed as a reachable manager. A stale entry may share its name (moby#30059)."""
    view = read_manager_view(manager.engine)
    entries = [node for node in view.nodes if node.hostname == new_manager.name]
    summary = view.describe() if view.error else describe_members(view.nodes)
    return done_if(summary, holds=any(node.reachability == "reachable" for node in entries))
