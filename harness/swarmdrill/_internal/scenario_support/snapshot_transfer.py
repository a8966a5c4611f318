"""Wait while a new manager receives a large Raft snapshot. The swarm accepts no writes until it has arrived."""

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.members.quorum import accepts_writes

# On a busy host a transfer outlasts the election time-out. The leader steps down, is elected again, and may have to
# send the snapshot a second time (docs/docker-behaviour.md).
TRANSFER_SECONDS = 180


def eventually_accepts_writes(cluster: Cluster, manager: Machine) -> tuple[bool, Message]:
    """Return whether the manager accepts a write within 180 s (scaled), and its last reply."""
    return accepts_writes(cluster, manager, TRANSFER_SECONDS)
