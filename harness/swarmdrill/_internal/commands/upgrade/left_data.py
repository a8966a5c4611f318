"""Notice services whose tasks move away from their local data during an upgrade, even if they return later."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data_model import DataBaseline, Store
from swarmdrill._internal.lab.workload.services import Placement


@dataclass
class LeftData:
    """A warning for the first time that each service was seen away from each copy of its data."""

    warnings: dict[tuple[str, str, str], Message] = field(default_factory=dict)  # by service, store and machine

    def observe(self, data: DataBaseline, placements: Mapping[str, Placement], when: Message) -> None:
        for store, service, homes in _list_local_data(data):
            placement = placements.get(service, {})
            if sum(placement.values()) < len(homes) and placement.keys() <= homes:
                continue  # a task is down, and none has moved
            for machine in sorted(homes - placement.keys()):
                warning = message(
                    "{service} left {store} behind on {machine} {when}, and ran without that data on {nodes:,}.",
                    service=service,
                    store=str(store),
                    machine=machine,
                    when=when,
                    nodes=sorted(placement),
                )
                self.warnings.setdefault((service, store.name, machine), warning)


def _list_local_data(data: DataBaseline) -> Iterator[tuple[Store, str, set[str]]]:
    """Yield each store on the nodes' own disks, with a service that uses it and the nodes on which it did.

    An anonymous volume is left out, because every restart loses it. So is a read-only bind mount.
    """
    for store in data.stores:
        if store.share or store.unsupported or store.is_anonymous or store.policy == "excluded":
            continue
        homes_by_service: dict[str, set[str]] = {}
        for copy in data.original_copies(store):
            for service in copy.services:
                if store.kind == "volume" or service not in copy.readers:
                    homes_by_service.setdefault(service, set()).add(copy.machine)
        yield from ((store, service, homes) for service, homes in homes_by_service.items())
