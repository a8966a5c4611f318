"""Give machines temporary additional IP addresses, to simulate a move to new addresses."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from ipaddress import IPv4Address

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine


def offset_addresses(cluster: Cluster, machines: Sequence[Machine], offset: int) -> AbstractContextManager[Cluster]:
    """Temporarily give each machine a second address, its own plus `offset`; yield the cluster at those addresses.

    The machines use the lowest of the network's 256 addresses. Raises CommandFailed if an address cannot be added.
    """
    return extra_addresses(cluster, {machine.name: str(IPv4Address(machine.address) + offset) for machine in machines})


@contextmanager
def extra_addresses(cluster: Cluster, addresses: Mapping[str, str]) -> Iterator[Cluster]:
    """Temporarily add an address to each named machine; yield the cluster at those addresses.

    An address that another machine has given up may be reused. Raises CommandFailed if one cannot be added.
    """
    machines = [cluster.machine(name) for name in addresses]

    # `set --` splits ip's output into words, so that "$2" is the name of the interface.
    def add_address(machine: Machine) -> None:
        machine.run(
            f"set -- $(ip -4 -oneline address show to {machine.address}) && "
            f'ip address add {addresses[machine.name]}/24 dev "$2"',
            why=message("add an IP address"),
        )

    def remove_address(machine: Machine) -> None:
        machine.run(
            f"set -- $(ip -4 -oneline address show to {addresses[machine.name]}); "
            f'[ -z "$2" ] || ip address delete {addresses[machine.name]}/24 dev "$2"',
            why=message("remove the IP address if present"),
        )

    labels = [f"{name} {address}" for name, address in addresses.items()]
    try:
        with trace.step("addresses: {addresses:,}", addresses=labels):
            cluster.on_each(add_address, machines)
        yield cluster.with_addresses(addresses)
    finally:
        with trace.step("remove the addresses {addresses:,}", addresses=addresses.values()):
            cluster.on_each(remove_address, machines)


def use_source_addresses(cluster: Cluster) -> None:
    """Make the machines use their addresses in `cluster` as source addresses, until those are removed.

    Linux sends from an interface's first address, but overlay networks drop packets that do not come from the
    advertised one (docs/docker-behaviour.md). Raises CommandFailed if a route cannot be set.
    """

    def set_routes(machine: Machine) -> None:
        peers = " ".join(each.address for each in cluster.machines if each != machine)
        machine.run(
            f"set -- $(ip -4 -oneline address show to {machine.address}) && "
            f'for peer in {peers}; do ip route replace "$peer" dev "$2" src {machine.address} || exit; done',
            why=message("send from the advertised address"),
        )

    cluster.on_each(set_routes, cluster.machines)
