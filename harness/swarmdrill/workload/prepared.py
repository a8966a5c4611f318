"""Tasks that are prepared: the container is created, and waits for its start."""

from functools import partial

from swarmdrill.base.messages import said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.swarm.api.lists import CONTAINERS
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload import services


def running(machine: Machine, service: str) -> tuple[str, ...]:
    """Ids of the service's containers that the machine runs. Raises EngineSilent without an engine."""
    return tuple(each.container for each in services.containers(machine) if each.service == service)


def prepare_successor(cluster: Cluster, machine: Machine, service: str) -> str:
    """Kill the service's container on the machine, and return the id of the one that is created in its place.

    That one starts when the service's restart delay is over. Raises EngineRefused, or ConditionNotMet where none is
    created in 90 s (scaled).
    """
    line = f"kill {' '.join(running(machine, service))}"
    machine.engine.typed(line, why=said("kill the container of {service}", service=service)).or_raise()
    what = said("the next container of {service} is created", service=service)
    return cluster.wait(what, partial(_created, machine, service), seconds=services.PLACED_SECONDS)


def _created(machine: Machine, service: str) -> Answer[str]:
    found = machine.engine.listed(CONTAINERS, {"status": "created"}, why=said("list the node's containers")).rows()
    own = [each["ID"] for each in found if each["Service"] == service]
    return Done(own[0]) if own else NotYet(said("no container has been created"))
