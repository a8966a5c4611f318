"""How the machines of a swarm met in the gossip cluster, which tells them each other's tasks: by the engines' logs.

Managers that are all stopped leave it. Started again, they look for each other only, and a worker looks for managers
once a minute: libnetwork/networkdb, `rejoinClusterBootStrap` every `rejoinClusterInterval` (libnetwork pull request
2134). Two nodes that have just met do not know each other's tasks yet: tables are exchanged every 30 s
(`bulkSyncTables`, by memberlist's `PushPullInterval`).
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from swarmdrill.base.messages import Message, said
from swarmdrill.swarm.cluster import Cluster

_JOINED = re.compile(
    r'time="(?P<time>[^"]+)" .*msg="Node (?P<node>[0-9a-f]+)/(?P<address>[0-9a-fA-F.:]+), joined gossip cluster"'
)


@dataclass(frozen=True)
class Meeting:
    """The engine of `machine` took `other` into its gossip cluster, at `time` by its own clock, since the epoch."""

    time: float
    machine: str
    other: str

    def after(self, began: float) -> Message:
        """One line, with the seconds since `began`."""
        return said(
            "{seconds:6.1f} s {machine} meets {other}",
            seconds=self.time - began,
            machine=self.machine,
            other=self.other,
        )


def meetings(cluster: Cluster, logs: Mapping[str, str]) -> tuple[Meeting, ...]:
    """The meetings between machines, earliest first, read from each machine's engine log."""
    names = {machine.address: machine.name for machine in cluster.machines}
    found = [
        Meeting(datetime.fromisoformat(line["time"]).timestamp(), name, names.get(line["address"], line["address"]))
        for name, text in logs.items()
        for line in _JOINED.finditer(text)
    ]
    return tuple(sorted((each for each in found if each.machine != each.other), key=lambda each: each.time))
