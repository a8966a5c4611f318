"""Notice services whose tasks move away from their local data during an upgrade, even if they return later."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data import offer_exclusion
from swarmdrill._internal.judge.data_model import DataBaseline, Store
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.lab.workload.services import Placement

RESTART_LOSS_ADVICE = message(
    "Every upgrade replaces a node's tasks, so this data must be in a named volume or a bind mount. Check that one "
    "is mounted exactly where the service writes, and that the service saves its data there. In production, "
    "back up the data from the running task first, because a change of the service replaces that task too."
)


@dataclass
class LeftData:
    """The first time that each service was seen away from each copy of its data."""

    failures: dict[str, Message] = field(default_factory=dict)  # by service, machine and store
    services: set[str] = field(default_factory=set)
    machines: set[str] = field(default_factory=set)  # those that hold the data
    exclusions: set[str] = field(default_factory=set)  # the settings that would exclude the unlisted ones

    def observe(
        self,
        data: DataBaseline,
        placements: Mapping[str, Placement],
        when: Message,
        replaced_on: Mapping[str, Collection[str]] | None = None,
    ) -> None:
        """`replaced_on` has, by service, the nodes on which a replacement task has run, even if it is gone again."""
        for store, service, homes in list_local_data(data):
            placement = placements.get(service, {})
            has_moved = sum(placement.values()) >= len(homes) or not placement.keys() <= homes  # else a task is down
            left, nodes = homes - placement.keys() if has_moved else set(), {*placement}
            if not left and (strange := {*(replaced_on or {}).get(service, ())} - homes):
                left, nodes = homes - placement.keys() or homes, strange
            for machine in sorted(left):
                text = message(
                    "{service} left {store} behind on {machine} {when}, and ran without that data on {nodes:,}.",
                    service=service,
                    store=str(store),
                    machine=machine,
                    when=when,
                    nodes=sorted(nodes),
                )
                self.services.add(service)
                self.machines.add(machine)
                self.failures.setdefault(f"{service} {machine} {store.name}", text)
                if not store.is_listed:
                    self.exclusions.add(store.exclusion)

    def advise(self) -> Message:
        """Say how to keep the services of the `failures` with their data."""
        advice = message(
            "Pin {services:,} to the node that holds the data: add `node.hostname == NODE` to "
            "deploy.placement.constraints. In production, `docker service ps` shows that node; in the lab, it was "
            "{machines:,}. A pinned service is down while its node is upgraded. Replicas with data of their own need "
            "one service each. If the storage is shared, list it under lab.shares instead.",
            services=sorted(self.services),
            machines=sorted(self.machines),
        )
        return _with_exclusions(advice, self.exclusions)


def advise_on_restart_loss(losses: Collection[Reason], data: DataBaseline) -> Message:
    subjects = {loss.subject for loss in losses}
    unlisted = [store for store in data.stores if str(store) in subjects and not store.is_listed]
    return _with_exclusions(RESTART_LOSS_ADVICE, {store.exclusion for store in unlisted})


def _with_exclusions(advice: Message, settings: Collection[str]) -> Message:
    for setting in sorted(settings):
        advice = message("{first} {second}", first=advice, second=offer_exclusion(setting))
    return advice


def list_local_data(data: DataBaseline) -> Iterator[tuple[Store, str, set[str]]]:
    """Yield each store on the nodes' own disks, with a service that uses it and the nodes on which it did.

    An anonymous volume is left out, because every restart loses it. So is a read-only bind mount.
    """
    for store in data.stores:
        if (
            store.share
            or store.unsupported
            or store.is_anonymous
            or store.policy == "excluded"
            or not store.must_survive
        ):
            continue
        homes_by_service: dict[str, set[str]] = {}
        for copy in data.original_copies(store):
            for service in copy.services:
                if store.kind == "volume" or service not in copy.readers:
                    homes_by_service.setdefault(service, set()).add(copy.machine)
        yield from ((store, service, homes) for service, homes in homes_by_service.items())
