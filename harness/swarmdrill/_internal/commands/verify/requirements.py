"""Predict which services cannot start in the lab, so that `verify` does not wait for them.

Source: SwarmKit manager/scheduler/filter.go, which has a filter for each requirement except bind paths.
"""

import ipaddress
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass

from swarmdrill._internal.backup.inspector.objects import StoredObject
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.report import RequirementKind, UnmetRequirement
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.request.stacks.constraints import LABEL_PREFIX, ROLE, Constraint

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}  # engines use uname(1)'s names, and images use Go's
_NANO_CPUS_PER_CPU = 10**9


@dataclass(frozen=True)
class ServiceNeeds:
    """A service's requirements of a node. They contain no secrets."""

    constraints: Sequence[str] = ()
    platforms: Sequence[str] = ()  # alternatives, such as `linux/amd64`; an empty part matches anything
    bind_paths: Sequence[str] = ()
    volume_drivers: Sequence[str] = ()
    networks: Sequence[str] = ()  # ids
    log_driver: str = ""
    generic_resources: Sequence[str] = ()  # their kinds, such as `gpu`; a service's only way to get devices
    cpus: int = 0  # reserved, in nano-CPUs
    memory: int = 0  # reserved, in bytes


def service_needs(service: Document) -> ServiceNeeds:
    task = service["Spec"]["TaskTemplate"]
    placement = task.get("Placement") or {}
    reserved = (task.get("Resources") or {}).get("Reservations") or {}
    mounts = (task.get("ContainerSpec") or {}).get("Mounts") or ()
    driver_configs = ((each.get("VolumeOptions") or {}).get("DriverConfig") or {} for each in mounts)
    drivers = [each["Name"] for each in driver_configs if each.get("Name")]
    return ServiceNeeds(
        constraints=placement.get("Constraints") or [],
        platforms=[f"{each.get('OS', '')}/{each.get('Architecture', '')}" for each in placement.get("Platforms") or ()],
        bind_paths=[each["Source"] for each in mounts if each.get("Type") == "bind"],
        volume_drivers=drivers + ["CSI" for each in mounts if each.get("Type") == "cluster"],
        networks=[each["Target"] for each in task.get("Networks") or service["Spec"].get("Networks") or ()],
        log_driver=(task.get("LogDriver") or {}).get("Name", ""),
        generic_resources=[spec["Kind"] for each in reserved.get("GenericResources") or () for spec in each.values()],
        cpus=reserved.get("NanoCPUs", 0),
        memory=reserved.get("MemoryBytes", 0),
    )


@dataclass(frozen=True)
class EngineTraits:
    os: str
    architecture: str
    labels: Mapping[str, str]


@dataclass(frozen=True)
class NodeResources:
    """The resources of every lab machine. `plugins` has names by kind, as in `docker info`: Volume, Network, Log."""

    engine: EngineTraits
    plugins: Mapping[str, Sequence[str] | None]
    bind_paths: Collection[str]
    cpus: int
    memory_bytes: int


@dataclass(frozen=True)
class BackedUpNodes:
    """The nodes in a backup. `engines` omits the restored ones, because they now report the lab's engine."""

    nodes: Sequence[StoredObject]
    restored_ids: Collection[str]  # the nodes that were restored in the lab
    engines: Mapping[str, EngineTraits]  # by node id


def unmet_requirements(
    needs: ServiceNeeds, lab: NodeResources, nodes: BackedUpNodes, network_drivers: Mapping[str, str]
) -> list[UnmetRequirement]:
    """List why no task of a service can start in the lab. `network_drivers` is keyed by network id."""
    unmet = [*_unmet_placement(needs, lab, nodes), *_unmet_plugins(needs, lab, network_drivers)]
    unmet += _unmet_resources(needs, lab)
    return [UnmetRequirement(kind, what) for kind, what in dict.fromkeys(unmet)]


def _unmet_placement(
    needs: ServiceNeeds, lab: NodeResources, backup: BackedUpNodes
) -> Iterator[tuple[RequirementKind, Message]]:
    """Yield why no restored node can take the service's tasks, and whether another node in the backup could."""
    constraints = needs.constraints
    restored = (node for node in backup.nodes if node.id in backup.restored_ids)
    restored_matches = [node for node in restored if meets_constraints(node, lab.engine, constraints)]
    if restored_matches:  # a lab node meets the constraints, so only its availability can block the tasks
        if all(node.details["availability"] != "active" for node in restored_matches):
            yield RequirementKind.AVAILABILITY, message("drained or paused: {nodes:,}", nodes=restored_matches)
        return
    results = [(node, meets_constraints(node, backup.engines.get(node.id), constraints)) for node in backup.nodes]
    if unrestored_matches := sorted(node.name for node, is_met in results if is_met):  # it may run in production
        what = message(
            "no lab node satisfies {wanted:,}; matching nodes in the backup: {nodes:,}",
            wanted=constraints,
            nodes=unrestored_matches,
        )
        yield RequirementKind.CONSTRAINT_HERE, what  # unmet only in the lab
    elif any(is_met is None for _, is_met in results):  # a restored manager's original engine is unknown
        what = message("no lab node satisfies {wanted:,}, but the original managers might", wanted=constraints)
        yield RequirementKind.CONSTRAINT_HERE, what
    else:
        what = message("no node in the backup satisfies {wanted:,}", wanted=constraints)
        yield RequirementKind.CONSTRAINT_IN_BACKUP, what  # unmet in production too


def meets_constraints(node: StoredObject, engine: EngineTraits | None, constraints: Sequence[str]) -> bool | None:
    """Whether the node meets all constraints; None if that depends on an `engine` that is unknown."""
    results = [_meets_constraint(node, engine, Constraint.parse(each)) for each in constraints]
    if False in results:
        return False
    return None if None in results else True


def _meets_constraint(node: StoredObject, engine: EngineTraits | None, constraint: Constraint) -> bool | None:
    if constraint.key == "node.ip":
        return _meets_ip_constraint(str(node.details["address"]), constraint)
    attributes = {"node.id": node.id, ROLE: str(node.details["role"])}
    attributes |= {LABEL_PREFIX + key: value for key, value in node.labels.items()}
    if engine:
        attributes |= {"node.platform.os": engine.os, "node.platform.arch": engine.architecture}
        attributes |= {f"engine.labels.{key}": value for key, value in engine.labels.items()}
    elif constraint.is_valid and constraint.key.startswith(("engine.", "node.platform.")):
        return None  # only the unknown engine could answer
    return constraint.is_satisfied_by(node.name, attributes)


def _meets_ip_constraint(address: str, constraint: Constraint) -> bool:
    try:
        network = ipaddress.ip_network(constraint.value, strict=False)
    except ValueError:  # a malformed network matches neither == nor !=
        return False
    try:
        is_inside = ipaddress.ip_address(address) in network
    except ValueError:
        is_inside = False
    return is_inside if constraint.operator == "==" else not is_inside


def _unmet_plugins(
    needs: ServiceNeeds, lab: NodeResources, network_drivers: Mapping[str, str]
) -> Iterator[tuple[RequirementKind, Message]]:
    def missing_plugins(kind: str, *names: str) -> list[str]:
        return [name for name in names if name and name not in (lab.plugins.get(kind) or ())]

    for name in missing_plugins("Volume", *needs.volume_drivers):
        yield RequirementKind.VOLUME_PLUGIN, message("the volume plugin {name} is not available in the lab", name=name)
    for name in missing_plugins("Network", *(network_drivers.get(each, "") for each in needs.networks)):
        what = message("the network plugin {name} is not available in the lab", name=name)
        yield RequirementKind.NETWORK_PLUGIN, what
    if needs.log_driver != "none" and missing_plugins("Log", needs.log_driver):
        what = message("the log driver {name} is not available in the lab", name=needs.log_driver)
        yield RequirementKind.LOG_DRIVER, what


def _unmet_resources(needs: ServiceNeeds, lab: NodeResources) -> Iterator[tuple[RequirementKind, Message]]:
    for path in needs.bind_paths:
        if path not in lab.bind_paths:
            yield RequirementKind.BIND_PATH, message("the bind path {path} does not exist in the lab", path=path)
    for name in needs.generic_resources:  # lab engines offer none
        what = message("the generic resource {name} is not available in the lab", name=name)
        yield RequirementKind.GENERIC_RESOURCE, what
    if needs.cpus > lab.cpus * _NANO_CPUS_PER_CPU or needs.memory > lab.memory_bytes:
        yield RequirementKind.RESOURCES, message("it reserves more CPU or memory than a lab node has")
    if needs.platforms and not any(_matches_platform(each, lab.engine) for each in needs.platforms):
        yield RequirementKind.PLATFORM, message("its image supports only {platforms:,}", platforms=needs.platforms)


def _matches_platform(platform: str, engine: EngineTraits) -> bool:
    system, _, architecture = platform.partition("/")
    image_arch, engine_arch = (_ARCHITECTURES.get(each, each) for each in (architecture, engine.architecture))
    return system in ("", engine.os) and image_arch in ("", engine_arch)
