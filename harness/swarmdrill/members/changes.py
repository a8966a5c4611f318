"""Whether a change of the members has failed, where the command that asked for it may have ended in a time-out."""

from functools import partial

from swarmdrill.base.waiting import reached
from swarmdrill.members.quorum import stays_leaderless
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import Reply


def has_failed(cluster: Cluster, reply: Reply, through: Machine, *, works: bool) -> bool | None:
    """Judge a promotion or a join by the swarm after it.

    Args:
        cluster: the lab's machines.
        reply: what the command said.
        through: a manager from before the change.
        works: whether the swarm works with the new members.

    Returns:
        False where it works. True where it does not, and the command was accepted or the swarm stays without a leader.
        Otherwise None: Docker may never have carried out a command that it did not accept.

    Raises:
        LabBroken: nobody knows whether there is a leader.
    """
    if works:
        return False
    return True if reply.done or reached(partial(stays_leaderless, cluster, [through]))[0] else None
