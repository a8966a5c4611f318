"""Legacy API: fault and workload helpers that swarmdrill itself does not use."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.faults.interface import Fault
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine, WhalesClient
from swarmdrill._internal.lab.swarm.machine import Machine


def remove_objects(engine: Engine, *, service: str, secret: str, config: str, network: str) -> None:
    """Remove one object of each kind. The service goes first, because it uses the others."""

    def remove(client: WhalesClient) -> None:
        client.service.remove(service)
        client.secret.remove(secret)
        client.config.remove(config)
        client.network.remove(network)

    engine.ask(remove, why=message("remove the manually created objects"))


@dataclass(frozen=True)
class CombinedFault:
    """Several faults injected in sequence. It is available only if all of them are."""

    faults: tuple[Fault, ...]

    @property
    def name(self) -> str:
        return "+".join(fault.name for fault in self.faults)

    def available(self, cluster: Cluster) -> Message | None:
        """Return the reasons why the faults cannot be injected, or None if all of them can."""
        reasons = [reason for fault in self.faults if (reason := fault.available(cluster)) is not None]
        return message("{reasons:;}", reasons=reasons) if reasons else None

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        for fault in self.faults:
            fault.inject(cluster, victims)
