"""A new manager that is sent a large snapshot: its swarm can change nothing until that has arrived."""

from functools import partial

from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import reached
from swarmdrill.members.conditions import replies
from swarmdrill.members.quorum import ask_change
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine

# On a busy host a transfer outlasts the election time-out. The leader steps down, is elected again, and may have to
# send the snapshot a second time (docs/findings.md).
TRANSFER_SECONDS = 180


def changes_in_the_end(cluster: Cluster, manager: Machine) -> tuple[bool, Message]:
    """Whether a change that a manager is asked for passes within 180 s (scaled), and what it replied last."""
    what = said("{machine} is an active manager", machine=manager)
    passes = partial(replies, partial(ask_change, manager), lambda reply: reply.done)
    return reached(lambda: cluster.wait(what, passes, seconds=TRANSFER_SECONDS).describe())
