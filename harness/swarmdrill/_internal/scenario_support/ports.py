"""Read the ports that a machine uses for the swarm."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.machine import Machine

# Docker's default for cluster management.
MANAGEMENT_PORT = 2377


def listening_ports(machine: Machine) -> frozenset[int]:
    result = machine.run("ss --listening --tcp --numeric --no-header", why=message("list the listening ports"))
    addresses = (line.split()[3] for line in result.stdout.splitlines())  # as in `LISTEN 0 4096 *:2377 *:*` (ss(8))
    return frozenset(int(address.split(":")[-1]) for address in addresses)


def data_path_port(machine: Machine) -> int:
    """Return the port of overlay traffic. Raises EngineRefused if the engine does not report it."""
    return int(listing.cluster_info(machine.engine, why=message("read the port"))["DataPathPort"])
