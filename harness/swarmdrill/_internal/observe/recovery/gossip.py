"""Read from the engine logs when nodes joined the gossip cluster, which spreads task addresses between them.

When all managers stop, they leave the gossip cluster. After a restart they look only for each other, and a worker looks
for managers once a minute (libnetwork/networkdb, `rejoinClusterBootStrap` every `rejoinClusterInterval`; libnetwork
pull request 2134). Nodes that have just joined do not know each other's tasks yet: tables are exchanged every 30 s
(`bulkSyncTables`, by memberlist's `PushPullInterval`).

So the recovery time depends on where the workers' timer stands. A trial (one run of a scenario) can wait a random time
first, so that repeated trials cover the whole minute.
"""

import random
import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Done, require_stable
from swarmdrill._internal.lab.swarm.cluster import Cluster

REJOIN_SECONDS = 60  # libnetwork's `rejoinClusterInterval`; the same on a slow machine, so it is not scaled
RANGE_SECONDS = 10  # a delay is stored as a range of this width, so that reports can group similar trials
RANDOM_SOURCE = random.SystemRandom()

_JOINED = re.compile(
    r'time="(?P<time>[^"]+)" .*msg="Node (?P<node>[0-9a-f]+)/(?P<address>[0-9a-fA-F.:]+), joined gossip cluster"'
)


@dataclass(frozen=True)
class GossipJoin:
    """The engine of `machine` saw `peer` join its gossip cluster at `time`, in Unix time by its own clock."""

    time: float
    machine: str
    peer: str

    def describe(self, since: float) -> Message:
        elapsed = self.time - since
        machine, peer = self.machine, self.peer
        return message("{seconds:6.1f} s {machine} discovers {other}", seconds=elapsed, machine=machine, other=peer)


def parse_gossip_joins(cluster: Cluster, logs: Mapping[str, str]) -> tuple[GossipJoin, ...]:
    """Return the gossip joins in the machines' engine logs, earliest first."""
    names_by_address = {machine.address: machine.name for machine in cluster.machines}
    joins = []
    for name, text in logs.items():
        for line in _JOINED.finditer(text):
            peer = names_by_address.get(line["address"], line["address"])
            joins.append(GossipJoin(time=datetime.fromisoformat(line["time"]).timestamp(), machine=name, peer=peer))
    joins_of_others = (each for each in joins if each.machine != each.peer)
    return tuple(sorted(joins_of_others, key=lambda each: each.time))


def wait_random_part_of_rejoin_interval(cluster: Cluster) -> Message:
    """Wait 0 to 60 s, so that trials restart the managers at different points of the workers' gossip rejoin timer.

    Returns the delay as a range, such as "20 to 30 s". Does not wait if there are no workers.
    """
    if not cluster.workers:
        return message("{seconds:.0f} s", seconds=0)
    seconds = RANDOM_SOURCE.random() * REJOIN_SECONDS
    low = int(seconds) // RANGE_SECONDS * RANGE_SECONDS
    delay = message("{low} to {high} s", low=low, high=low + RANGE_SECONDS)
    what = message("wait a random time, so that trials are not synchronised with the workers' rejoin timer")
    require_stable(what, lambda: Done(delay), seconds=seconds)  # always true, so this is a sleep that the trace shows
    return delay
