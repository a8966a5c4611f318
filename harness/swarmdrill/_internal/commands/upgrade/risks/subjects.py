"""Reduce services, networks, volumes and daemons to the attributes and fields that a risk rule can test.

An attribute of None is unknown: a rule that tests it reports a possible match. An empty attribute matches nothing.
"""

import posixpath
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import (
    Document,
    SwarmFacts,
    constraints,
    engine_version,
    lookup,
    subnets,
)
from swarmdrill._internal.commands.upgrade.risks.patterns import (
    FieldValue,
    as_text,
    image_registry,
    matches,
    split_image,
)
from swarmdrill._internal.host.tools import parse_version
from swarmdrill._internal.request.stacks.constraints import LABEL_PREFIX, Constraint

CONFIG_PREFIX = "config."
COMMON_ATTRIBUTES = (
    *("name", "current_version", "target_version", "direction", "min_api", "multi_node", "architecture", "config"),
)
# The attributes of each kind of subject, in addition to the common ones (README.md).
ATTRIBUTES = {
    "service": (
        *("image", "tag", "mode", "scaled_to_zero", "restart", "pinned", "publish_mode", "log_driver", "ulimits"),
        *("docker_socket", "api_too_old", "local_volume", "anonymous_volume", "writable_bind", "volume_type"),
        *("registry", "network_count", "pinned_by_label"),
    ),
    "network": ("driver", "subnet", "encrypted", "config_from", "used"),
    "volume": (),
    "daemon": ("storage_driver",),
    "swarm": ("state_mib",),
}
BOOLEAN_ATTRIBUTES = (
    *("multi_node", "scaled_to_zero", "pinned", "docker_socket", "api_too_old", "local_volume", "writable_bind"),
    *("anonymous_volume", "encrypted", "config_from", "used", "pinned_by_label"),
)
ATTRIBUTE_CHOICES = {
    "mode": ("replicated", "global", "replicated-job", "global-job"),
    "restart": ("any", "on-failure", "none"),
    "publish_mode": ("ingress", "host"),
    "direction": ("upgrade", "downgrade"),
}
_SHARED_FILESYSTEMS = ("nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs")
_SYSTEM_PATHS = ("/dev/", "/proc/", "/sys/", "/run/", "/var/run/", "/etc/localtime/", "/etc/timezone/")


@dataclass(frozen=True)
class Subject:
    """A service, network, volume, daemon or swarm that a rule tests. Only its name is ever printed."""

    kind: str
    name: str
    attributes: Mapping[str, FieldValue]
    digest: str = ""  # of a service's image; rules can test it only as a part of `image`
    # Engine API objects for field paths: `container.Mounts`, for example, is looked up in documents["container"].
    documents: Document = field(default_factory=dict, repr=False)
    services: Sequence[str] = ()  # the service itself, or those that use the network or volume


def swarm_subjects(facts: SwarmFacts, min_api: str) -> Iterator[Subject]:
    """Yield the swarm, its services, swarm-scoped networks and volumes. `min_api` is the target engine's minimum."""
    yield whole_swarm_subject(facts.state_bytes)
    yield from (_service_subject(each, facts, min_api) for each in facts.services)
    specs = [each["Spec"] for each in facts.services]
    for network in facts.networks:
        if network.get("Scope") != "local" and not network.get("External"):
            users = [spec["Name"] for spec in specs if network.get("Id") in _network_ids(spec)]
            attributes = {
                "driver": network.get("Driver") or "overlay",
                "subnet": subnets(network),
                "encrypted": "encrypted" in (network.get("Options") or ()),
                "config_from": bool(lookup(network, "ConfigFrom.Network")),
                "used": bool(users),
            }
            yield Subject("network", network["Name"], attributes, documents={"spec": network}, services=users)
    volumes = {each["Name"]: each for each in (*_mounted_volumes(facts), *facts.cluster_volumes)}  # one per name
    for name, volume in volumes.items():
        users = [spec["Name"] for spec in specs if name in _mount_sources(spec)]
        yield Subject("volume", name, {}, documents={"spec": volume}, services=users)


def whole_swarm_subject(state_bytes: int | None = None) -> Subject:
    state_mib = None if state_bytes is None else str(state_bytes // 2**20)
    return Subject("swarm", message("all nodes"), {"state_mib": state_mib})


def current_versions(nodes: Sequence[Document], previous_version: str) -> list[str]:
    """Return the Docker versions before the upgrade: `previous_version` if given, or else those of the nodes."""
    return [previous_version] if previous_version else sorted({*map(engine_version, nodes)})


def node_attributes(nodes: Sequence[Document], target_version: str, previous_version: str) -> dict[str, FieldValue]:
    """Return the attributes that depend on the nodes. `previous_version`, if given, overrides what they run."""
    versions = current_versions(nodes, previous_version)
    target = parse_version(target_version)
    node_versions = [parse_version(each)[: len(target)] for each in versions if each]  # cut to the target's precision
    architectures = [lookup(each, "Description.Platform.Architecture") for each in nodes]
    return {
        "current_version": versions or None,
        "target_version": target_version,
        # Without nodes, `direction` and `architecture` are empty rather than unknown.
        "direction": ["upgrade" if each < target else "downgrade" for each in node_versions if each != target],
        "architecture": [each for each in architectures if each],
        "multi_node": len(nodes) > 1 if nodes else None,
    }


def config_attributes(config: Document, prefix: str = CONFIG_PREFIX) -> dict[str, FieldValue]:
    """Flatten daemon.json into `config.KEY` attributes. The value of an object is the list of its keys."""
    attributes: dict[str, FieldValue] = {}
    for key, value in config.items():
        attributes[prefix + key] = [*map(as_text, value)] if isinstance(value, dict | list) else as_text(value)
        if isinstance(value, dict):
            attributes |= config_attributes(value, f"{prefix}{key}.")
        elif isinstance(value, list):
            # In a list of objects, collect each key's values: [{"base": "a"}, {"base": "b"}] gives base = [a, b].
            objects = [each for each in value if isinstance(each, dict)]
            names = [name for each in objects for name in each]
            values_by_name = {name: [each[name] for each in objects if name in each] for name in names}
            attributes |= config_attributes(values_by_name, f"{prefix}{key}.")
    return attributes


def _service_subject(service: Document, facts: SwarmFacts, min_api: str) -> Subject:
    spec = service["Spec"]
    container = lookup(spec, "TaskTemplate.ContainerSpec") or {}
    networks = [_attached_network(each, facts) for each in _network_ids(spec)]
    attributes = {**_service_attributes(spec, min_api), "pinned": facts.is_pinned(service)}
    attributes["pinned_by_label"] = not facts.nodes and _is_single_task_on_label(service)
    _, _, digest = split_image(container.get("Image") or "")
    documents = {"spec": spec, "container": container, "network": networks}
    return Subject("service", spec["Name"], attributes, digest, documents, services=[spec["Name"]])


def _is_single_task_on_label(service: Document) -> bool:
    """Whether it has one replica that needs a node label, which is the usual way to keep a database on its node."""
    parsed = map(Constraint.parse, constraints(service))
    needs_label = any(each.operator == "==" and each.key.startswith(LABEL_PREFIX) for each in parsed)
    return needs_label and lookup(service, "Spec.Mode.Replicated.Replicas") == 1


def _mount_sources(spec: Document) -> list[str]:
    return [each.get("Source", "") for each in lookup(spec, "TaskTemplate.ContainerSpec.Mounts") or ()]


def _network_ids(spec: Document) -> list[str]:
    return [each["Target"] for each in lookup(spec, "TaskTemplate.Networks") or spec.get("Networks") or ()]


def _attached_network(network_id: str, facts: SwarmFacts) -> Document:
    # An id that the API does not list belongs to a predefined network, which is nearly always `host`.
    network = next((each for each in facts.networks if each.get("Id") == network_id), {"Name": "host"})
    # A Compose file has only the name of an external network. Most are overlays.
    return {"Driver": network["Name"] if network["Name"] in ("host", "bridge") else "overlay", **network}


def _mounted_volumes(facts: SwarmFacts) -> Iterator[Document]:
    """Yield the named volumes that services mount, as `docker volume inspect` would show them on a node."""
    for service in facts.services:
        for mount in lookup(service, "Spec.TaskTemplate.ContainerSpec.Mounts") or ():
            if mount.get("Type") == "volume" and mount.get("Source"):
                yield {
                    "Name": mount["Source"],
                    "Driver": lookup(mount, "VolumeOptions.DriverConfig.Name") or "local",
                    "Options": lookup(mount, "VolumeOptions.DriverConfig.Options"),
                    "Labels": lookup(mount, "VolumeOptions.Labels"),
                }


def _service_attributes(spec: Document, min_api: str) -> dict[str, FieldValue]:
    container = lookup(spec, "TaskTemplate.ContainerSpec") or {}
    repository, tag, _ = split_image(container.get("Image", ""))
    env_entries = (each.partition("=") for each in container.get("Env") or ())
    api_version = {name: value for name, _, value in env_entries}.get("DOCKER_API_VERSION")
    mounts_with_source = [each for each in container.get("Mounts") or () if each.get("Source")]
    binds = [each for each in mounts_with_source if each.get("Type") == "bind"]
    volumes = [each for each in mounts_with_source if each.get("Type") == "volume"]
    anonymous_mounts = [each for each in container.get("Mounts") or () if not each.get("Source")]
    return {
        "image": repository,
        "registry": image_registry(repository),
        "network_count": str(len(_network_ids(spec))),
        "tag": tag or "latest",
        "mode": next(iter(spec["Mode"])).replace("Job", "-job").lower(),  # GlobalJob becomes global-job
        "scaled_to_zero": lookup(spec, "Mode.Replicated.Replicas") == 0,
        "restart": lookup(spec, "TaskTemplate.RestartPolicy.Condition") or "any",
        "publish_mode": [each.get("PublishMode") or "ingress" for each in lookup(spec, "EndpointSpec.Ports") or ()],
        "log_driver": lookup(spec, "TaskTemplate.LogDriver.Name") or (),
        "ulimits": [each["Name"] for each in container.get("Ulimits") or ()],
        "docker_socket": any(map(_exposes_docker_socket, binds)),
        "api_too_old": matches(api_version or (), [f"<{min_api}"]),  # its Docker client is fixed to an old API
        "local_volume": any(map(_is_local, volumes)),
        "anonymous_volume": any(each.get("Type") == "volume" and _is_local(each) for each in anonymous_mounts),
        "writable_bind": any(not each.get("ReadOnly") and not _is_system_path(each["Source"]) for each in binds),
        "volume_type": [*filter(None, map(_filesystem_type, volumes))],
    }


def _exposes_docker_socket(bind: Document) -> bool:
    source: str = posixpath.normpath(bind["Source"])
    return source.endswith("/docker.sock") or source in ("/run", "/var/run")


def _is_system_path(path: str) -> bool:
    return f"{path}/".startswith(_SYSTEM_PATHS)


def _filesystem_type(volume: Document) -> str:
    return lookup(volume, "VolumeOptions.DriverConfig.Options.type") or ""


def _is_local(volume: Document) -> bool:
    driver = lookup(volume, "VolumeOptions.DriverConfig.Name") or "local"
    return driver == "local" and _filesystem_type(volume) not in (*_SHARED_FILESYSTEMS, "tmpfs")
