"""Whether a change of the members has failed, where the command that asked for it may have ended in a time-out."""

from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import Reply
from swarmdrill.swarm.views import view_of


def has_failed(reply: Reply, through: Machine, *, works: bool) -> bool | None:
    """Judge a promotion or a join by the swarm after it.

    Args:
        reply: what the command said.
        through: a manager from before the change.
        works: whether the swarm works with the new members.

    Returns:
        False where it works. True where it does not, and the command was accepted or the swarm has lost its leader.
        Otherwise None: Docker may never have carried out a command that it did not accept.
    """
    if works:
        return False
    return True if reply.done or view_of(through.engine).leader is None else None
