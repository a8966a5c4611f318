"""Read the nodes, services and networks of a lab's swarm for the preflight checks."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import Document, SwarmFacts, lookup
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.lab.swarm.api.lists import CLUSTER_VOLUMES, NETWORKS, NODES, SERVICES
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.stacks.resolved import section


def read_lab(cluster: Cluster) -> SwarmFacts:
    leader = wait_for_leader(cluster)
    why = message("collect data for the preflight checks")
    nodes, services, networks = (
        leader.engine.listed(kind.full_documents, why=why).documents() for kind in (NODES, SERVICES, NETWORKS)
    )
    return SwarmFacts(nodes, services, networks, cluster_volume_names=list_cluster_volume_names(leader))


def with_declared_replicas(facts: SwarmFacts, stacks: Mapping[str, ComposeFile]) -> SwarmFacts:
    """Undo the lab's reductions of replicas, since the checks advise on production."""
    declared = {}
    for name, stack in stacks.items():
        for key, adapted in (lookup(stack.adaptation.model, "services") or {}).items():
            replicas = lookup(stack.services.get(key), "deploy.replicas")
            if replicas and replicas != lookup(adapted, "deploy.replicas"):
                declared[f"{name}_{key}"] = replicas

    def as_declared(service: Document) -> Document:
        spec = service["Spec"]
        if spec["Name"] not in declared:
            return service
        return {**service, "Spec": {**spec, "Mode": {"Replicated": {"Replicas": declared[spec["Name"]]}}}}

    return replace(facts, services=[*map(as_declared, facts.services)])


def with_shared_storage(facts: SwarmFacts, declared: DeclaredData) -> SwarmFacts:
    """Give the volumes on a share production's file system type, and leave out the other mounts of a share."""
    options = {
        each.name: section(declared.stacks[each.stack].file.data, "volumes", each.key, "driver_opts")
        for each in declared.share_plan.volumes
    }
    services = deepcopy(facts.services)
    for service in services:
        mounts = lookup(service, "Spec.TaskTemplate.ContainerSpec.Mounts") or []
        for mount in [each for each in mounts if declared.shared_path_of(each.get("Source", ""))]:
            if kind := options.get(mount["Source"], {}).get("type"):
                mount["VolumeOptions"] = {"DriverConfig": {"Options": {"type": kind}}}
            else:
                mounts.remove(mount)
    return replace(facts, services=services)


def list_cluster_volume_names(manager: Machine) -> list[str]:
    """Return the names of the cluster volumes. Engines before 23 list none."""
    return [each["Name"] for each in manager.engine.listed(CLUSTER_VOLUMES, why=message("list volumes")).rows()]
