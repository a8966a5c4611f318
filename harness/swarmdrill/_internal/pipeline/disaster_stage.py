"""Cause one of a drill's disasters in its lab."""

from swarmdrill._internal.execution import servers
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.disasters import DisasterTarget, cause_disaster
from swarmdrill._internal.request.drill_file import Disaster, DisasterName


def run_disaster(context: DrillContext, disaster: DisasterName, state: ClusterState) -> None:
    """Cause the disaster in a swarm that has the objects in `state`. Raises LabBroken or UsageProblem."""
    context.probe_deployment.remove(context.cluster)  # while it can: the restore may revive the state that is left
    registry = servers.registry_of(context.spec, context.roles.client)
    stack_names = tuple(context.request.stacks)
    victim = context.spec.victims.get(disaster, "")
    target = DisasterTarget(context.roles, stack_names, state, context.data_tracker, registry, victim)
    context.assign_roles(cause_disaster(disaster, target))  # the disaster may have replaced machines
    context.journal.lost_machines.update(context.roles.lost_names)
    excuse_lost_containers(context, disaster)


def excuse_lost_containers(context: DrillContext, disaster: DisasterName) -> None:
    """Note the plain containers that the disaster has just destroyed, with their machines or with their images."""
    context.container_reader.excuse_machines(context.roles.lost_names)
    if disaster is Disaster.REGISTRY_LOST:
        context.container_reader.excuse_removed(context.cluster.machines)
