"""Put a task in the prepared state: its container is created but has not started."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import services


def list_running_containers(machine: Machine, service: str) -> tuple[str, ...]:
    """Return the ids of the service's running containers on the machine. Raises DaemonSilent if Docker is down."""
    return tuple(each.container_id for each in services.list_task_containers(machine) if each.service == service)


def prepare_replacement_task(cluster: Cluster, machine: Machine, service: str) -> str:
    """Kill the service's container on the machine, and return the id of its created but unstarted replacement.

    The replacement starts after the service's restart delay. Raises EngineRefused, or ConditionNotMet if none is
    created within 90 s (scaled).
    """
    kill_command = f"kill {' '.join(list_running_containers(machine, service))}"
    machine.engine.typed(kill_command, why=message("kill the container of {service}", service=service)).or_raise()

    def poll_created() -> Answer[str]:
        reply = machine.engine.listed(CONTAINERS, {"status": "created"}, why=message("list the node's containers"))
        ids = [each["ID"] for each in reply.rows() if each["Service"] == service]
        return Done(ids[0]) if ids else NotYet(message("no container has been created"))

    what = message("the next container of {service} is created", service=service)
    return cluster.wait(what, poll_created, seconds=services.PLACEMENT_SECONDS)
