"""Test a swarm's networking: services' virtual IPs (VIPs), the ingress mesh and overlay traffic between machines."""

import json
import shlex
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, done_if, try_wait
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.listing import inspect_objects
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, DaemonSilent
from swarmdrill._internal.lab.workload import services

REACHABLE_SECONDS = 90
INGRESS_JOIN_SECONDS = 30
CURL = "curl --silent --show-error --fail --output /dev/null --max-time 5"


class ProbeTimeout(LabBroken):
    """A probe timed out without reaching even the task in which it ran, so it says nothing about the network."""

    def __init__(self, machine: str) -> None:
        super().__init__(message("the probe on {machine} timed out", machine=machine))
        self.machine = machine


@dataclass(frozen=True)
class PublishedService:
    """A global service with its own overlay network and a published ingress port."""

    name: str
    network: str
    port: int

    def create(self, cluster: Cluster, subnet: str) -> None:
        """Create the service and its network. `subnet` is in CIDR notation."""
        manager = cluster.managers[0]
        line = f"network create --driver overlay --subnet {subnet} {self.network}"
        manager.engine.typed(line, why=message("create the network of {name}", name=self)).or_raise()
        services.create(manager, self.name, is_global=True, networks=[self.network], port=self.port)

    def wait_reachable(self, cluster: Cluster) -> Message:
        """Wait until every probe succeeds, and return a summary. Raises ConditionNotMet after 90 s (scaled).

        Each machine requests the published port of every machine (ingress). From inside its task, it requests the
        service's name (VIP) and every task's address (overlay).
        """
        what = message("{name} is served through VIP, ingress and overlay", name=self)
        return cluster.wait(what, partial(self._poll_all_probes, cluster), seconds=REACHABLE_SECONDS)

    def _poll_all_probes(self, cluster: Cluster) -> Answer[Message]:
        by_machine = cluster.on_each(lambda machine: self._probe(machine, cluster), cluster.machines)
        results: dict[str, str] = {}  # each probe's error, or "" for a success
        for name, errors in by_machine.items():
            results |= {f"{name} {probe}": error for probe, error in errors.items()}
        failing = [message("{probe}: {error}", probe=probe, error=error) for probe, error in results.items() if error]
        # Each of the N machines probes N ingress ports, N task addresses and one VIP.
        expected = len(cluster.machines) * (2 * len(cluster.machines) + 1)
        if failing:
            return NotYet(join_messages(failing[:3]))
        if len(results) < expected:
            return NotYet(message("{number} of {wanted} probes could be sent", number=len(results), wanted=expected))
        return Done(message("{number} probes succeed", number=len(results)))

    def _probe(self, machine: Machine, cluster: Cluster) -> Mapping[str, str]:
        """Run the probes of one machine, and return each one's error, or "" for a success."""
        endpoints = " ".join(f"{other.address}:{self.port}" for other in cluster.machines)
        script = f'for url in {endpoints}; do echo "ingress $url=$({CURL} http://$url 2>&1)"; done'
        lines = machine.run(script, why=message("probe the ingress mesh"), check=False).stdout.splitlines()
        label_filter = {"label": f"com.docker.swarm.service.name={self.name}"}
        why = message("find a local task of {name}", name=self)
        with suppress(DaemonError):  # the missing probes are noticed by their count
            if tasks := machine.engine.listed(CONTAINERS, label_filter, why=why).rows():
                exec_line = f"exec {tasks[0]['ID']} sh -c {shlex.quote(self._task_probe_script())}"
                reply = machine.engine.typed(exec_line, why=message("probe the overlay network"))
                lines += reply.stdout.splitlines()
        return dict(line.split("=", 1) for line in lines if "=" in line)  # the scripts print PROBE=ERROR

    def _task_probe_script(self) -> str:
        """Return a script that requests the VIP and every task's address, and prints `PROBE=ERROR` for each."""
        return (
            f'echo "VIP {self.name}=$({CURL} http://{self.name} 2>&1)"\n'
            f"for address in $(getent ahostsv4 tasks.{self.name} | sed -n 's/ *STREAM.*//p'); do\n"
            f'    echo "overlay $address=$({CURL} http://$address 2>&1)"; done'
        )


def virtual_ips(cluster: Cluster) -> dict[tuple[str, str], str]:
    """Return every allocated VIP, such as `10.0.0.5/24`, by service name and network id."""
    vips = {}
    for service in inspect_objects(cluster.client, "service", why=message("list the virtual addresses in use")):
        for vip in service["Endpoint"].get("VirtualIPs") or []:
            vips[service["Spec"]["Name"], vip["NetworkID"]] = vip["Addr"]
    return vips


def wait_for_vip_count(cluster: Cluster, count: int) -> dict[tuple[str, str], str]:
    """Wait up to 30 s (scaled) for exactly `count` VIPs, and return `virtual_ips`. Raises ConditionNotMet.

    Swarm allocates a VIP some time after the service is created.
    """
    what = message("{number} virtual addresses", number=count)
    return cluster.wait(what, partial(_poll_vip_count, cluster, count), seconds=INGRESS_JOIN_SECONDS)


def _poll_vip_count(cluster: Cluster, count: int) -> Answer[dict[tuple[str, str], str]]:
    vips = virtual_ips(cluster)
    return Done(vips) if len(vips) == count else NotYet(message("{addresses:,}", addresses=vips.values()))


# The network namespace ("sandbox") through which an engine joins the ingress network (moby libnetwork;
# daemon/network.go). A manager lists the network even without having joined it.
INGRESS_SANDBOX = "ingress-sbox"


def read_ingress_network_id(machine: Machine) -> str:
    """Return the id of the machine's ingress network, or the engine's error if it has none."""
    why = message("read the id of the ingress network")
    return machine.engine.typed("network inspect ingress --format '{{.Id}}'", why=why).text


def poll_ingress_joined(machine: Machine, network_id: str) -> Answer[Message]:
    why = message("inspect the ingress network")
    try:
        reply = machine.engine.typed("network inspect ingress --format '{{json .}}'", why=why)
    except DaemonSilent as problem:
        return NotYet(problem.message)
    if not reply.succeeded:
        return NotYet(reply.describe())
    inspected = json.loads(reply.text)
    endpoints = inspected.get("Containers") or {}
    summary = message(
        "{machine}: network {network} ({joined}, {number} endpoints)",
        machine=machine,
        network=inspected["Id"][:12],
        joined=message("joined") if INGRESS_SANDBOX in endpoints else message("not joined"),
        number=len(endpoints),
    )
    is_joined = inspected["Id"] == network_id and INGRESS_SANDBOX in endpoints
    return done_if(summary, holds=is_joined)


def wait_for_ingress_join(cluster: Cluster, machine: Machine, network_id: str) -> tuple[bool, Message]:
    """Return whether the machine joins this ingress network within 30 s (scaled), and its engine's last answer."""
    what = message("{machine} has joined the ingress network", machine=machine)
    poll = partial(poll_ingress_joined, machine, network_id)
    return try_wait(lambda: cluster.wait(what, poll, seconds=INGRESS_JOIN_SECONDS))
