"""Decide whether a promotion or a join has failed, given that its command may have timed out."""

from functools import partial

from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import Reply
from swarmdrill._internal.members.quorum import verify_leaderless


def has_change_failed(cluster: Cluster, reply: Reply, via_manager: Machine, *, swarm_works: bool) -> bool | None:
    """Return whether a promotion or a join broke the swarm. `reply` is the reply to that command.

    Return False if the swarm works afterwards. Otherwise return True if the command succeeded or the swarm has no
    leader, and None (unknown) if neither holds, because Docker may never have executed the command.

    `via_manager` is a manager from before the change. Raises LabBroken if it is unknown whether there is a leader.
    """
    if swarm_works:
        return False
    if reply.succeeded:
        return True
    is_leaderless, _ = try_wait(partial(verify_leaderless, cluster, [via_manager]))
    return True if is_leaderless else None
