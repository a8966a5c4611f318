"""Find what would stop a stack from running in a lab, and yield error messages with the file, line and fix.

A stand-in is a built-in image that replaces a service's own. A `Need` is an object or path that a stack uses but does
not create; `external` in drill.yaml can provide it. `stack.with_location` adds a YAML key's file and line to a text.
"""

import os
import re
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.host import resources
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks import binds, file_servers, placement
from swarmdrill._internal.request.stacks.constraints import Constraint
from swarmdrill._internal.request.stacks.images import ImageSources, Source
from swarmdrill._internal.request.stacks.loading import interpolated_externals
from swarmdrill._internal.request.stacks.needs import Need, bind_sources, find_needs, referenced_keys
from swarmdrill._internal.request.stacks.resolved import OBJECT_KINDS, KeyPath, Model, ResolvedStack, section
from swarmdrill._internal.request.stacks.substitutes import LabTraits, needs_remote_storage
from swarmdrill._internal.request.value_kinds import MAX_NAME_LENGTHS

_ALLOWED_VALUES = {
    ("deploy", "mode"): ("replicated", "global", "replicated-job", "global-job"),
    ("deploy", "restart_policy", "condition"): ("any", "on-failure", "none"),
}
_MIN_MEMORY_BYTES = 4 << 20
_MAX_SERVICE_NAME_LENGTH = 63
_MAX_SIZE_KIB = {"secrets": 500, "configs": 1000}
_LOCAL_LOG_DRIVERS = ("json-file", "local", "none", "journald", "syslog")
_REMOTE_LOG_DRIVERS = ("awslogs", "fluentd", "gcplogs", "gelf", "logentries", "splunk")


def find_deploy_errors(name: str, stack: ResolvedStack) -> Iterator[Message]:
    """Yield an error for each setting that `docker stack deploy` rejects on any swarm."""
    yield from stack.errors
    defined = {kind: stack.objects(kind) for kind in OBJECT_KINDS}
    defined["networks"].setdefault("default", {})  # every stack has this network
    for key, service in stack.services.items():
        key_path = ("services", key)
        for setting_path, text in rejected_settings(key, service):
            yield stack.with_location((*key_path, *setting_path), text)
        if not service.get("image"):
            text = message("service {name} has no image. Add one: Swarm does not build images.", name=key)
            yield stack.with_location(key_path, text)
        full_name = f"{name}_{key}"
        if len(full_name) > _MAX_SERVICE_NAME_LENGTH:
            yield stack.with_location(key_path, _name_too_long_error(full_name, _MAX_SERVICE_NAME_LENGTH))
        references = [(kind, used) for kind in OBJECT_KINDS for used in referenced_keys(service, kind)]
        for kind, used in references:
            if used not in defined[kind]:
                text = message("{name} is not defined. Add it to the top-level {key}.", name=used, key=kind)
                yield stack.with_location((*key_path, kind), text)
            elif kind == "networks" and defined[kind][used].get("driver") == "bridge":
                text = message("Services cannot use the bridge network {name}. Set its driver to overlay.", name=used)
                yield stack.with_location((kind, used, "driver"), text)
    yield from _long_name_errors(name, stack)
    yield from _file_size_errors(stack)


def _file_size_errors(stack: ResolvedStack) -> Iterator[Message]:
    for kind, limit_kib in _MAX_SIZE_KIB.items():
        for key, definition in stack.objects(kind).items():
            file = Path(definition.get("file", ""))
            if file.is_file() and file.stat().st_size == 0:
                text = message("{file} is empty, which Swarm rejects. Give it content.", file=file)
                yield stack.with_location((kind, key), text)
            elif file.is_file() and file.stat().st_size >= limit_kib * 1024:
                text = message("{file} must be smaller than {limit} KiB.", file=file, limit=limit_kib)
                yield stack.with_location((kind, key), text)


def _long_name_errors(stack_name: str, stack: ResolvedStack) -> Iterator[Message]:
    for kind, limit in MAX_NAME_LENGTHS.items():
        objects = stack.objects(kind)
        used = {key for service in stack.services.values() for key in referenced_keys(service, kind)}
        # Docker creates every secret and config, but only the networks and volumes that a service uses.
        created = {key for key, each in objects.items() if kind in ("secrets", "configs") and not each.get("external")}
        for key in sorted(used | created):
            definition = objects.get(key, {})
            default_name = key if definition.get("external") else f"{stack_name}_{key}"
            full_name = str(definition.get("name") or default_name)
            if len(full_name) > limit:
                yield stack.with_location((kind, key, "name"), _name_too_long_error(full_name, limit))


def _name_too_long_error(name: str, limit: int) -> Message:
    return message("{name} is longer than {limit} characters. Shorten it.", name=name, limit=limit)


def find_missing_images(
    stack: ResolvedStack, images: ImageSources, services: Collection[str] | None = None
) -> Iterator[Message]:
    """Yield an error for each of the `services` (by default all) whose image is not available."""
    for name, service in stack.services.items():
        image = str(service.get("image") or "")
        if image and (services is None or name in services) and images.source_of(image) is Source.MISSING:
            text = message(
                "The image {image} is not available. Pull it, list an archive under images, "
                "or set lab.registry or lab.stand_in (--registry, --stand-in).",
                image=image,
            )
            if "@" in image and images.archived_names:
                text = message(
                    "No archive names {image}, because `docker save` drops digests. Run `docker tag {image} {tag}` "
                    "and save that tag, or pull the image on this host.",
                    image=image,
                    tag=image.partition("@")[0],
                )
            yield stack.with_location(("services", name, "image"), text)


def find_scheduling_errors(stack: ResolvedStack, lab: LabTraits) -> Iterator[Message]:
    """Yield an error for each service that lacks eligible nodes, a plugin or its storage in this lab."""
    for name, service in stack.services.items():
        needed = placement.required_node_count(service)
        eligible = len(placement.eligible_nodes(service, lab.nodes))
        # A constraint on node.ip cannot be checked yet, because addresses are assigned when the lab boots.
        is_checkable = all(each.is_valid and each.key != "node.ip" for each in placement.constraints_of(service))
        if eligible < needed and is_checkable and not placement.is_global(service):
            text = message(
                "{name} needs {needed} eligible nodes, but the lab has only {count} (constraints: {constraints}). "
                "Add labels or host names under lab.nodes, or raise lab.workers.",
                count=eligible,
                needed=needed,
                name=name,
                constraints=section(service, "deploy", "placement").get("constraints") or (),
            )
            yield stack.with_location(("services", name, "deploy", "placement"), text)
        if lab.image_sources.use_stand_ins or placement.never_runs(service, lab.nodes):
            continue  # a stand-in, or a service without tasks, needs no plugin or remote storage
        driver = section(service, "logging").get("driver")
        if driver and driver not in (*_LOCAL_LOG_DRIVERS, *_REMOTE_LOG_DRIVERS):
            yield stack.with_location(("services", name, "logging"), _missing_plugin_error(driver))
        for key in referenced_keys(service, "volumes"):
            volume = section(stack.adaptation.model or stack.file.data, "volumes", key)
            driver = volume.get("driver") or "local"
            if driver != "local":
                text = message(
                    "Lab nodes lack the plugin {name}, and must not use production's storage. "
                    "If all nodes can mount the volume, add `volume: {volume}` to lab.shares in a drill file.",
                    volume=key,
                    name=str(driver),
                )
                yield stack.with_location(("volumes", key), text)
            elif lab.is_sealed and needs_remote_storage(volume):  # a sealed lab reaches no outside host
                yield stack.with_location(("volumes", key), file_servers.describe_unreachable(key))


def find_oversized_reservations(stack: ResolvedStack, idle_services: Collection[str] = ()) -> Iterator[Message]:
    """Yield an error for each resource reservation that exceeds this host. `idle_services` get no task, and pass."""
    for name, service in section(stack.adaptation.model or {}, "services").items():  # the stack as the lab deploys it
        for key, value in section(service, "deploy", "resources", "reservations").items():
            if name not in idle_services and placement.required_node_count(service) and _exceeds_host(key, value):
                text = message(
                    "{name} reserves more {key} than a lab node has. Lower it in an override file, or use --stand-in.",
                    name=name,
                    key=key,
                )
                yield stack.with_location(("services", name, "deploy", "resources", "reservations", key), text)


def _exceeds_host(resource: str, amount: object) -> bool:
    """Return whether this host lacks the reserved memory (in bytes), CPUs or generic resources."""
    if not re.fullmatch(r"\d*\.?\d+", str(amount)):  # not a number, such as a list of generic resources (GPUs)
        return resource == "generic_resources" and bool(amount)
    available = resources.read_meminfo("MemTotal") if resource == "memory" else (os.cpu_count() or 1)
    return float(str(amount)) > available


def _missing_plugin_error(driver: object) -> Message:
    return message("Lab nodes lack the plugin {name}. Use --stand-in, or install it under provision.", name=str(driver))


def find_port_conflicts(stacks: Mapping[str, ResolvedStack]) -> Iterator[Message]:
    """Yield an error for each ingress port that a second service publishes."""
    owners: dict[tuple[int, bool], str] = {}  # service names by (port, is UDP)
    for name, stack in stacks.items():
        for port in (each for each in stack.ports() if each.uses_routing_mesh):
            service = f"{name}_{port.service}"
            owner = owners.setdefault((port.first, port.udp), service)
            if owner == service:
                continue
            text = message("{service} already publishes port {port}. Choose another.", service=owner, port=port.first)
            yield stack.with_location(("services", port.service, "ports"), text)


def find_unmet_needs(
    drill: LoadedDrill, stacks: Mapping[str, ResolvedStack], nodes: placement.Nodes | None = None
) -> Iterator[Message]:
    """Yield an error for each external object or path that the drill lacks. `nodes` defaults to the largest lab."""
    nodes = nodes or placement.lab_nodes(placement.MAX_MANAGERS, placement.MAX_WORKERS, {})
    yield from (text for severity, text in _check_needs(drill, stacks, nodes) if severity == "error")


def find_bind_warnings(
    drill: LoadedDrill, stacks: Mapping[str, ResolvedStack], nodes: placement.Nodes
) -> Iterator[Message]:
    yield from (text for severity, text in _check_needs(drill, stacks, nodes) if severity == "warning")


def _check_needs(
    drill: LoadedDrill, stacks: Mapping[str, ResolvedStack], nodes: placement.Nodes
) -> Iterator[tuple[str, Message]]:
    """Yield a severity and a message for each unmet need: "warning" for a bind that may be harmless, else "error"."""
    mounted_paths = _mounted_paths(stacks, nodes)
    for need, entry in _missing_externals(drill, stacks):
        is_bind = need.kind == "binds"
        if is_bind and binds.may_exist_on_nodes(entry):  # in a system directory that every node has, such as /etc
            continue
        severity = "warning"
        if is_bind and binds.may_exist_on_some_nodes(entry):  # only some providers or packages create it
            text = message("{name} may not exist in the lab. To be sure, add it to external.binds.", name=entry)
        elif is_bind and need.name not in mounted_paths:
            text = message(
                "{name} does not exist in the lab, but no task mounts it. "
                "If a step starts one, add it to external.binds.",
                name=entry,
            )
        else:
            severity = "error"
            text = message(
                "{name} does not exist in the lab. Add it to external.{key} in the drill.", name=entry, key=need.kind
            )
        yield severity, need.stack.with_location(need.key_path, text)


def _mounted_paths(stacks: Mapping[str, ResolvedStack], nodes: placement.Nodes) -> set[str]:
    services = ((stack, service) for stack in stacks.values() for service in stack.services.values())
    running = ((stack, service) for stack, service in services if not placement.never_runs(service, nodes))
    return {path for stack, service in running for path in bind_sources(stack, service)}


def _missing_externals(drill: LoadedDrill, stacks: Mapping[str, ResolvedStack]) -> Iterator[tuple[Need, str]]:
    """Yield each object or path that the stacks need and `external` lacks, with the entry that would provide it."""
    project = drill.directory
    provided = interpolated_externals(drill.spec, stacks).model_dump()
    for kind in ("binds", "files"):  # needs name absolute paths, but entries may be relative to the project
        provided[kind] = [str(binds.entry_to_path(each, project)) for each in provided[kind]]
    provided = {kind: set(names) for kind, names in provided.items()}
    for need in find_needs(stacks):
        if need.name in provided[need.kind] or need.kind == "volumes":  # Docker creates a missing volume by itself
            continue
        if need.kind == "files":  # a file on this host, which no setup step can create
            yield need, binds.path_to_entry(need.name, project)
        elif not drill.spec.has_setup_steps:  # with setup steps, assume that they create it
            entry = binds.bind_entry(need.name, need.mount_target, project) if need.kind == "binds" else need.name
            yield need, entry


def rejected_settings(name: str, service: Model) -> Iterator[tuple[KeyPath, Message]]:
    """Yield the path and fix of each setting that `docker stack config` accepts but a deployment rejects."""
    if not re.fullmatch(r"[\w-]*[A-Za-z0-9]", name):
        yield (), message("Rename {name}: a service name may contain only letters, digits, - and _.", name=name)
    for key_path, choices in _ALLOWED_VALUES.items():
        value = section(service, *key_path[:-1]).get(key_path[-1])
        if value and value not in choices:
            yield key_path, message("Swarm rejects {value}. Use one of {choices:,}.", value=str(value), choices=choices)
    if placement.is_global(service) and "replicas" in service["deploy"]:
        yield ("deploy", "replicas"), message("A global service has no replicas. Remove that key.")
    # Check only the last path component without its tag or digest: hosts and tags may have capitals.
    last_component = str(service.get("image", "")).split("/")[-1]
    if re.match("[^:@]*[A-Z]", last_component):
        yield ("image",), message("An image's repository name must be lowercase.")
    for number, mount in enumerate(service.get("volumes") or ()):
        target = str(mount.get("target"))
        if re.match("[A-Za-z]:/", target):  # `a:/data` was not split into a volume and a target
            yield ("volumes", number), message("Docker reads a one-letter volume name as a Windows drive. Rename it.")
        elif not target.startswith("/"):
            yield ("volumes", number), message("A mount's target must be an absolute path.")
    for kind in ("limits", "reservations"):
        memory = str(section(service, "deploy", "resources", kind).get("memory"))
        if memory.isdecimal() and 0 < int(memory) < _MIN_MEMORY_BYTES:
            yield ("deploy", "resources", kind), message("Memory must be at least 4 MiB. Add a unit, as in 512M.")
    for number, text in enumerate(section(service, "deploy", "placement").get("constraints") or ()):
        if not Constraint.parse(text).is_valid:
            fix = message("No node can match `{text}`. Use == or != with a key such as node.labels.NAME.", text=text)
            yield ("deploy", "placement", "constraints", number), fix
