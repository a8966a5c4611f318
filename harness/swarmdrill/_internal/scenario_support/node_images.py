"""Publish a private image in a registry on a node, for scenarios."""

from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.waiting import Answer, NotYet, done_if
from swarmdrill._internal.lab.servers import names
from swarmdrill._internal.lab.servers.registry import Registry
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.lab.workload.services import PLACEMENT_SECONDS
from swarmdrill._internal.lab.workload.stuck_networks import read_task_errors

_REGISTRY_NAME = "registry.lab.test"
PRIVATE_IMAGE = f"{_REGISTRY_NAME}/web:1"


def start_registry(cluster: Cluster, node: Machine) -> Registry:
    """Start a registry that this node trusts. Raises UsageProblem if the host has no Debian mirror."""
    cluster.lab.mark_not_reusable()  # a reset does not remove the registry
    if not cluster.has_workload_image:  # the nodes do not come with the built-in image
        node.run("load-workload")
    names.issue_certificate(node, [_REGISTRY_NAME])
    names.configure_name_and_trust(host=node, machine=node, addresses={_REGISTRY_NAME: node.address})
    registry = Registry(node, _REGISTRY_NAME)
    registry.start(cluster.lab, node.address)
    registry.trust_on_node(node)
    names.wait_until_engine_sees_names(node)
    return registry


def publish(registry: Registry) -> None:
    """Push the built-in image as `PRIVATE_IMAGE`. Raises DaemonError."""
    registry.host.engine.docker("tag", WORKLOAD_IMAGE, PRIVATE_IMAGE).or_raise()
    registry.push(registry.host)


def wait_for_missing_image_error(cluster: Cluster, manager: Machine, service: str) -> Message:
    """Wait until the service's task on `manager` fails for lack of `PRIVATE_IMAGE`. Raises ConditionNotMet."""

    def poll_rejected() -> Answer[Message]:
        try:
            error = read_task_errors(manager, service).get(manager.name, "")
        except DaemonError as problem:
            return NotYet(problem.message)
        return done_if(quoted(error), holds=PRIVATE_IMAGE in error)

    return cluster.wait(message("{service} has no image", service=service), poll_rejected, seconds=PLACEMENT_SECONDS)
