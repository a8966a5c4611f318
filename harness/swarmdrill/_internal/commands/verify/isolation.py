"""Give machines the backup's host names and addresses, and block all traffic out of the lab.

These rules apply even on a host that cannot isolate the lab from outside.
The addresses exist only inside the machines. Outbound packets are routed to an unconnected bridge and logged.
"""

import json
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.plan import BackedUpManager
from swarmdrill._internal.execution.background import install_units, read_watcher_log, start_watcher
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

BLACKHOLE_BRIDGE = "nowhere"


@dataclass(frozen=True)
class OutboundTraffic:
    """The external addresses that each machine `attempted` to reach, and those to which packets got out (`leaked`)."""

    attempted: Mapping[str, Sequence[str]]
    leaked: Mapping[str, Sequence[str]]


def isolate(cluster: Cluster, members: Mapping[Machine, BackedUpManager]) -> None:
    """Give each machine its backup's host name and address, and block outbound traffic. Raises CommandFailed."""
    lab_addresses = [machine.address for machine in cluster.machines]
    backup_addresses = [address for each in members.values() for address in (each.address, *each.local_addresses)]
    allowed = [*lab_addresses, *backup_addresses]

    def prepare(machine: Machine) -> None:
        member = members[machine]
        gateway = f"{machine.address.rpartition('.')[0]}.1"
        others = [(other, each.address) for other, each in members.items() if other != machine]
        lines = [
            "set -e",
            f"device=$(ip -oneline -4 address | awk '$4 ~ \"^{machine.address}/\" {{ print $2 }}')",
            # Allow only traffic to lab machines and replies to swarmdrill's SSH. This also applies to containers.
            *(f'iptables -t mangle -A POSTROUTING -o "$device" -d {address} -j ACCEPT' for address in allowed),
            f'iptables -t mangle -A POSTROUTING -o "$device" -d {gateway} -p tcp --sport 22 -j ACCEPT',
            'iptables -t mangle -A POSTROUTING -o "$device" -j DROP',
            f"ip link add {BLACKHOLE_BRIDGE} type bridge",
            f"ip link set {BLACKHOLE_BRIDGE} up",
            f"ip route replace default dev {BLACKHOLE_BRIDGE}",
            "for file in /proc/sys/net/ipv6/conf/*/disable_ipv6; do echo 1 > $file; done 2>/dev/null || true",
            f"hostname {shlex.quote(member.name)}",
            f'ip address add {member.address}/32 dev "$device"',
            *member.listener.setup_commands(member.address),
            *(f"ip route replace {address}/32 via {other.address}" for other, address in others),
            'echo "$device"',
        ]
        why = message("set the backup's hostname and address, and block outgoing traffic")
        device = machine.run("\n".join(lines), why=why).stdout.strip()
        install_units(machine)
        settings = {"known": allowed, "gateway": gateway, "nowhere": BLACKHOLE_BRIDGE, "device": device}
        start_watcher(machine, "watch-packets", json.dumps(settings))

    with trace.phase("isolate {machines:,}", machines=list(members)):
        cluster.on_each(prepare, list(members))


def read_outbound_traffic(cluster: Cluster) -> OutboundTraffic:
    """Return the outbound traffic since isolation. Raises LabBroken if a machine was not monitored."""

    def read_packet_log(machine: Machine) -> list[str]:
        lines = read_watcher_log(machine, "watch-packets")
        is_watching = machine.run("systemctl is-active swarmdrill-watch@watch-packets", check=False).exit_status == 0
        if not is_watching or not lines:
            raise LabBroken(message("{machine}: its outgoing traffic was not monitored", machine=machine))
        return lines[1:]  # the first line is `ready`; the others have a time, `tried` or `passed`, and an address

    logs = cluster.on_each(read_packet_log, cluster.machines)

    def addresses_with(status: str) -> dict[str, list[str]]:
        by_machine: dict[str, list[str]] = {}
        for name, lines in logs.items():
            for _time, line_status, *addresses in map(str.split, lines):
                if line_status == status:
                    by_machine.setdefault(name, []).extend(addresses)
        return by_machine

    return OutboundTraffic(attempted=addresses_with("tried"), leaked=addresses_with("passed"))
