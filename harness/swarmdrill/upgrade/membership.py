"""Who is a member, and who takes part in the ingress network: looked at after every step of an upgrade.

No probe tells of either: a port in host mode needs no ingress network, and tasks run under any id.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from swarmdrill.base.messages import said
from swarmdrill.base.waiting import Done
from swarmdrill.drill.stage.cast import members, through
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload import network


@dataclass(frozen=True)
class Membership:
    """As it was before the upgrade: each member's name by its id, the ingress network's id, and who had joined that."""

    cluster: Cluster
    names: Mapping[str, str]
    ingress: str
    joined: Sequence[Machine]

    @classmethod
    def now(cls, cluster: Cluster) -> "Membership":
        """Raises ConditionNotMet where nobody lists the members."""
        names, ingress = {each.id: each.hostname for each in members(cluster)}, network.network_id(through(cluster))
        joined = [each for each in cluster.machines if isinstance(network.has_joined(each, ingress), Done)]
        return cls(cluster, names, ingress, joined)

    def misnamed(self) -> str:
        """Which ids are not listed with their names any more (moby#46167); empty where all are.

        Raises ConditionNotMet where nobody lists the members.
        """
        listed = members(self.cluster)
        wrong = []
        for id_, name in self.names.items():
            now = [each.hostname for each in listed if each.id == id_]
            if not now:
                wrong.append(said("{machine} is no member of the swarm", machine=name))
            elif now != [name]:
                wrong.append(said("the id of {machine} is listed for {others:,}", machine=name, others=now))
        return said("{problems:;}", problems=wrong) if wrong else ""

    def without_ingress(self, machines: Sequence[Machine]) -> str | None:
        """Which of these do not join the ingress network again (moby#35941); empty where all do.

        None where none of them had joined it before.
        """
        answers = [network.joined(self.cluster, each, self.ingress) for each in machines if each in self.joined]
        return "; ".join(str(words) for there, words in answers if not there) if answers else None
