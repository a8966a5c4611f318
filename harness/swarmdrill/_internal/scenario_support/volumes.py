"""Create and use local volumes, to test that a backup of the swarm does not include them."""

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.machine import Machine, engine_of
from swarmdrill._internal.lab.workload.services import PLACEMENT_SECONDS
from swarmdrill._internal.lab.workload.tasks import exec_in_service


def create_volume(engine: Engine | Machine, name: str) -> None:
    """Create a local volume on one node. Raises EngineRefused."""
    engine_of(engine).docker("volume", "create", name, why=message("create a volume")).or_raise()


def remove_volume(engine: Engine | Machine, name: str) -> None:
    """Remove a volume from one node. Raises EngineRefused if it is in use."""
    engine_of(engine).ask(lambda client: client.volume.remove(name), why=message("remove the volume"))


def remove_volume_when_unused(cluster: Cluster, machine: Machine, name: str) -> None:
    """Remove a volume once its containers are gone. Raises ConditionNotMet."""

    def try_remove() -> Answer[Message]:
        reply = machine.engine.docker("volume", "rm", name)
        return done_if(reply.describe(), holds=reply.succeeded)

    cluster.wait(message("remove the volume"), try_remove, seconds=PLACEMENT_SECONDS)


def write_file(cluster: Cluster, service: str, name: str) -> None:
    """Create the file `name` in the volume that the service's task mounts at /data. Raises ConditionNotMet."""
    exec_in_service(cluster, service, f"touch /data/{name}")


def list_files(cluster: Cluster, service: str) -> list[str]:
    """List the files that the service's task sees in its volume. Raises ConditionNotMet."""
    return exec_in_service(cluster, service, "ls /data").split()


def volumes(engine: Engine | Machine) -> tuple[str, ...]:
    """Return the names of one node's volumes."""
    return tuple(engine_of(engine).docker("volume", "ls", "--quiet", why=message("list volumes")).or_raise().split())
