"""Makes the restored managers reachable at their original addresses, inside the lab only."""

from collections.abc import Mapping, Sequence

from swarmdrill.swarm.machine import Machine
from swarmdrill.verify.plan import MANAGEMENT_PORT

_SCRIPT = "/usr/local/sbin/backup-addresses"
_DROP_IN = "/etc/systemd/system/docker.service.d/backup-addresses.conf"


def route_addresses(machine: Machine, everybody: Sequence[Machine], originals: Mapping[Machine, str]) -> None:
    """Configure one machine, now and before each start of Docker. `originals` has the managers' IPv4 addresses."""
    source = originals.get(machine, machine.address)
    lines = [f"device=$(ip -oneline -4 address | awk '$4 ~ \"^{machine.address}/\" {{ print $2 }}')"]
    if machine in originals:
        # The manager may listen on its original address only.
        rule = f"PREROUTING -d {machine.address} -p tcp --dport {MANAGEMENT_PORT} -j DNAT --to-destination {source}"
        lines += [
            f'ip address replace {source}/32 dev "$device"',
            f"iptables -w -t nat -C {rule} 2>/dev/null || iptables -w -t nat -I {rule}",
        ]
    # Raft and encrypted overlays identify a peer by its source address.
    for other in (each for each in everybody if each != machine):
        lines.append(f'ip route replace {other.address}/32 dev "$device" src {source}')
        if other in originals:
            lines.append(f"ip route replace {originals[other]}/32 via {other.address} src {source}")
    machine.shell.quietly(f"cat > {_SCRIPT} && sh -e {_SCRIPT}", "\n".join(lines))
    unit = f"[Service]\nExecStartPre=/bin/sh -e {_SCRIPT}\n"
    machine.shell.quietly(f"cat > {_DROP_IN} && systemctl daemon-reload", unit)
