"""Run standalone containers, and list a machine's own networks."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, NETWORKS
from swarmdrill._internal.lab.swarm.machine import Machine

LOCAL_SCOPE = "local"  # the scope of a network that exists only on one machine


def start(machine: Machine, name: str, *, network: str) -> None:
    """Run a standalone nginx container on `network`. Raises EngineRefused."""
    line = f"run --detach --name {name} --network {network} nginx"
    machine.engine.typed(line, why=message("run a standalone container")).or_raise()


def is_container_running(machine: Machine, name: str) -> bool:
    rows = machine.engine.listed(CONTAINERS, why=message("list the node's containers")).rows()
    return any(row["Names"] == name for row in rows)


def network_scopes(machine: Machine, network: str) -> tuple[str, ...]:
    """Return the scope, `swarm` or `LOCAL_SCOPE`, of each of the machine's networks with this name."""
    rows = machine.engine.listed(NETWORKS, why=message("list the networks")).rows()
    return tuple(row["Scope"] for row in rows if row["Name"] == network)
