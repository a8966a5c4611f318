"""Find the objects and paths that stacks expect to exist before they are deployed.

An object's key is its name within the Compose file. Its full name in Docker is STACK_KEY, unless it sets `name`.
"""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.request.stacks.resolved import OBJECT_KINDS, KeyPath, Model, ResolvedStack, section

_BUILT_IN_NETWORKS = ("host", "bridge", "none", "ingress")
_PATHS_ON_EVERY_LAB_NODE = re.compile(
    r"/(|(proc|sys)(/.*)?|dev|etc(/(hostname|hosts|passwd|group))?|home|opt|root|srv|tmp|usr|"
    r"(var/)?run(/docker\.sock)?|var(/log|/lib(/docker(/(volumes|containers|swarm))?)?)?|usr/bin/docker|"
    r"etc/ssh/swarmdrill/(key|ssh))"  # these come with the SFTP server, for `redirect`
)


@dataclass(frozen=True)
class Need:
    """Something that a stack uses but does not create. `kind` is its key below `external` in drill.yaml."""

    kind: str
    name: str
    stack: ResolvedStack
    key_path: KeyPath  # where the Compose file refers to it
    mount_target: str = ""


def referenced_keys(service: Model, kind: str) -> list[str]:
    """Return the keys of the top-level objects of one kind that a service uses."""
    if kind == "networks":
        return list(service.get(kind) or ["default"])
    # Secrets and configs have no "type". Among mounts, only those of type "volume" refer to an object.
    references = (each for each in service.get(kind) or () if each.get("type", "volume") == "volume")
    return [str(each["source"]) for each in references if each.get("source")]


def objects_created_by(stack_name: str, stack: ResolvedStack) -> set[tuple[str, str]]:
    """Return the kind and full name of each object that deploying the stack creates."""
    created = set()
    for kind in OBJECT_KINDS:
        objects = stack.objects(kind)
        # Docker creates every secret and config, but only the networks and volumes that a service uses.
        keys = objects if kind in ("secrets", "configs") else _used_keys(stack, kind)
        for key in keys:
            definition = objects.get(key, {})
            if not definition.get("external"):
                created.add((kind, str(definition.get("name") or f"{stack_name}_{key}")))
    return created


def _used_keys(stack: ResolvedStack, kind: str) -> set[str]:
    return {key for service in stack.services.values() for key in referenced_keys(service, kind)}


def find_needs(stacks: Mapping[str, ResolvedStack]) -> list[Need]:
    """Return each need once, leaving out what an earlier stack creates."""
    needs = []
    known = {("networks", name) for name in _BUILT_IN_NETWORKS}  # the kind and name of all that exists or is listed
    for name, stack in stacks.items():
        for need in _find_needs_of_stack(stack):
            if (need.kind, need.name) not in known:
                known.add((need.kind, need.name))
                needs.append(need)
        known |= objects_created_by(name, stack)
    return needs


def _find_needs_of_stack(stack: ResolvedStack) -> Iterator[Need]:
    for kind in OBJECT_KINDS:
        used_keys = _used_keys(stack, kind)
        for key, definition in stack.objects(kind).items():
            if definition.get("external"):
                if key in used_keys:
                    yield Need(kind, str(definition.get("name") or key), stack, key_path=(kind, key))
            elif definition.get("file") and not definition.get("driver") and not Path(definition["file"]).is_file():
                yield Need("files", os.path.normpath(definition["file"]), stack, key_path=(kind, key, "file"))
            elif key in used_keys and is_bound_volume(definition):
                yield Need("binds", os.path.normpath(definition["driver_opts"]["device"]), stack, key_path=(kind, key))
    for name, service in stack.services.items():
        for file in service.get("env_file") or ():
            if not Path(file).is_file():
                yield Need("files", os.path.normpath(file), stack, key_path=("services", name, "env_file"))
        for number, mount in enumerate(service.get("volumes") or ()):
            if mount["type"] == "bind" and not _PATHS_ON_EVERY_LAB_NODE.fullmatch(os.path.normpath(mount["source"])):
                key_path = ("services", name, "volumes", number)
                yield Need("binds", os.path.normpath(mount["source"]), stack, key_path, str(mount.get("target")))


def bind_sources(stack: ResolvedStack, service: Model) -> set[str]:
    """Return the paths on its node that a service mounts, directly or through a volume."""
    paths = [each["source"] for each in service.get("volumes") or () if each["type"] == "bind"]
    volumes = (section(stack.file.data, "volumes", key) for key in referenced_keys(service, "volumes"))
    paths += [each["driver_opts"]["device"] for each in volumes if is_bound_volume(each)]
    return {os.path.normpath(each) for each in paths}


def is_bound_volume(volume: Model) -> bool:
    """Return whether a named volume is a bind mount of a directory on the node."""
    options = volume.get("driver_opts")
    return isinstance(options, dict) and "bind" in str(options.get("o")) and str(options.get("device")).startswith("/")
