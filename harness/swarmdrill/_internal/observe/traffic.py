"""Send real traffic between tasks over each overlay network, and to services' virtual IPs (VIPs) and ingress ports."""

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from importlib.resources import files
from itertools import product
from typing import NamedTuple

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.observation import OWN_PREFIX, NetworkPath
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.health import DISCARD_PORT
from swarmdrill._internal.observe.listening_ports import read_listening_ports
from swarmdrill._internal.observe.tasks import Container

_REPLY_SECONDS = 1
_HOST_NAMESPACE_PID = 1  # the init process, which is in the machine's own network namespace


class _PlannedPath(NamedTuple):
    path: NetworkPath  # its `works` is a placeholder until the path is tested
    source_pid: int  # the traffic starts in this process's network namespace
    address: str
    port: int


def send_traffic(
    cluster: Cluster, containers: Sequence[Container], networks: Mapping[str, str], vip_services: Sequence[Document]
) -> tuple[NetworkPath, ...]:
    """Test every path between running `containers`. Raises LabBroken if one could not be tested.

    `networks` has the overlay networks' names by id. `vip_services` are the services whose load balancers to test.
    """
    program = shlex.quote((files("swarmdrill._internal.observe") / "send-traffic").read_text(encoding="utf-8"))
    containers = _add_listening_ports(cluster, containers, vip_services)

    def send(machine: Machine) -> list[NetworkPath]:
        plan = [*_overlay_paths(machine.name, containers, networks, vip_services)]
        plan += _ingress_paths(cluster, machine.name, containers, vip_services)
        if not plan:
            return []
        request = json.dumps([(each.source_pid, each.path.kind, each.address, each.port) for each in plan])
        command = f"python3 -ISc {program} {cluster.clock.seconds(_REPLY_SECONDS)}"  # the argument is the timeout
        results = json.loads(machine.shell.quietly(command, stdin=request))
        if None in results:  # one result per path: whether it works, or None if it could not be tested
            problem = message("A container's network namespace on {machine} could not be entered", machine=machine)
            raise LabBroken(problem)
        return [replace(planned.path, works=works) for planned, works in zip(plan, results, strict=True)]

    return tuple(path for paths in cluster.on_each(send, cluster.machines).values() for path in paths)


def _add_listening_ports(
    cluster: Cluster, containers: Sequence[Container], vip_services: Sequence[Document]
) -> list[Container]:
    """Give each service that has a VIP but declares no port the lowest port on which all its tasks listen."""
    found = {}
    for service in (each for each in vip_services if each["Endpoint"].get("VirtualIPs")):
        name = service["Spec"]["Name"]
        tasks = [each for each in containers if each.service == name]
        if tasks and not name.startswith(OWN_PREFIX) and not _ports_to_test(service, tasks):
            ports = (read_listening_ports(cluster.machine(each.machine), each.pid) for each in tasks)
            found[name] = tuple(sorted(set.intersection(*ports))[:1])
    return [replace(each, ports=found.get(each.service, each.ports)) for each in containers]


def _overlay_paths(
    source_machine: str, containers: Sequence[Container], networks: Mapping[str, str], vip_services: Sequence[Document]
) -> Iterator[_PlannedPath]:
    """Yield, for each network, the paths from one container on `source_machine` to all others and to the VIPs.

    A `full-size` path is a ping as large as the MTU. A `tcp` path works even if the connection is refused.
    """
    for network_id, network in networks.items():
        attached = sorted((each for each in containers if network_id in each.addresses), key=lambda each: each.service)
        source = next((each for each in attached if each.machine == source_machine), None)
        if source is None:
            continue
        for target in (each for each in attached if each != source):
            for kind in ("ping", "full-size", "tcp"):
                path = NetworkPath(network, kind, source_machine, target.machine, target.service, works=False)
                yield _PlannedPath(path, source.pid, target.addresses[network_id], DISCARD_PORT)
        for service in vip_services:
            name = service["Spec"]["Name"]
            ports = _ports_to_test(service, [each for each in attached if each.service == name])
            vips = [each for each in service["Endpoint"].get("VirtualIPs") or () if each["NetworkID"] == network_id]
            for vip, port in product(vips, ports):
                address, _, _prefix_length = vip["Addr"].partition("/")
                path = NetworkPath(network, "vip", source_machine, f"{name}:{port}", name, works=False)
                yield _PlannedPath(path, source.pid, address, port)


def _ports_to_test(service: Document, containers: Sequence[Container]) -> list[int]:
    """Return the ports that a service's containers declare or that it publishes; none if it has no container."""
    declared = {port for each in containers for port in each.ports}  # an image need not declare a published port
    return sorted(declared | {each["TargetPort"] for each in _tcp_ports(service)}) if containers else []


def _tcp_ports(service: Document) -> list[Document]:
    return [each for each in service["Endpoint"].get("Ports") or () if each["Protocol"] == "tcp"]


def _ingress_paths(
    cluster: Cluster, source_machine: str, containers: Sequence[Container], vip_services: Sequence[Document]
) -> Iterator[_PlannedPath]:
    """Yield the paths from `source_machine` to each running service's ingress ports on every machine."""
    running_services = {each.service for each in containers}
    for service in (each for each in vip_services if each["Spec"]["Name"] in running_services):
        for port in _tcp_ports(service):
            if port.get("PublishMode") == "ingress":
                name = f"{service['Spec']['Name']}:{port['TargetPort']}"
                for target in cluster.machines:
                    path = NetworkPath(
                        "ingress",
                        "ingress",
                        source_machine,
                        target.name,
                        name,
                        works=False,
                        published_port=port["PublishedPort"],
                    )
                    yield _PlannedPath(path, _HOST_NAMESPACE_PID, target.address, port["PublishedPort"])
