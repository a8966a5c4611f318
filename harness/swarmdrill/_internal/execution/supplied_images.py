"""Make sure that the images from the user's archives, host or CI job are the ones that run.

Swarm pulls a task's tag even if the node has it. If that would bring another image, the supplied one is deployed under
an alias. Otherwise it keeps its name, on which the procedure may rely.
"""

import hashlib
import json
import shlex
from collections.abc import Iterator, Mapping
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, replace
from typing import Any

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import run_shell_line
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.image_names import LOCAL_REGISTRY, alias_of, without_alias
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks.images import TRANSFER_TIMEOUT_SECONDS

_WHY = message("list the tasks' images")
# Only Docker's classic image store reports these parts of a configuration. They describe the build.
_BUILD_FIELDS = ("Hostname", "Image")


@dataclass(frozen=True)
class SuppliedImage:
    name: str
    digests: frozenset[str]  # of its content; there are several if a setup step has built it on each node


def content_digest(inspected: Mapping[str, Any]) -> str:
    """Return a digest of an image's configuration and layers. Unlike its id, it is the same in both image stores."""
    config = {key: value for key, value in (inspected["Config"] or {}).items() if value and key not in _BUILD_FIELDS}
    content = json.dumps([config, inspected["RootFS"].get("Layers") or []], sort_keys=True)
    return hashlib.sha256(content.encode()).hexdigest()


def may_reach_registry(drill: Drill) -> bool:
    """Whether any registry can answer the nodes before the stacks are deployed."""
    has_route_out = not drill.lab.is_isolated or drill.lab.allow
    may_run_registry = drill.servers.registry or drill.has_setup_steps or drill.lab.packages or drill.client.packages
    return bool(has_route_out or may_run_registry)


def protect_from_pulls(
    stacks: Mapping[str, ComposeFile], roles: MachineRoles, *, can_pull: bool = True
) -> dict[str, SuppliedImage]:
    """Put an alias into the stacks for each image that a pull would replace. Return the supplied images by service.

    Call it after the setup steps, which may start a registry or replace an image on purpose.
    """
    names = {service: without_alias(image) for service, image in _deployed_images(stacks).items()}
    images = {}
    for name in sorted(set(names.values())):
        digests = {node: digest for node in roles.cluster.machines if (digest := _read_digest(node, name))}
        if digests:  # no node has an image that was moved to the lab's own registry
            images[name] = SuppliedImage(name, frozenset(digests.values()))
            if can_pull and _is_replaced_by_pull(images[name], next(iter(digests)), roles.client):
                _use_alias(stacks, name)
    roles.cluster.on_each(lambda node: tag_aliases(stacks, node), roles.cluster.machines)
    return {service: images[name] for service, name in names.items() if name in images}


def tag_aliases(stacks: Mapping[str, ComposeFile], node: Machine) -> None:
    """Give the images that a node has the aliases under which the stacks use them."""
    for name, alias in list_aliases(stacks).items():
        if _read_digest(node, name):
            node.engine.docker("tag", name, alias, why=_WHY).or_raise()


def describe_aliases(stacks: Mapping[str, ComposeFile]) -> Iterator[Message]:
    for name, alias in list_aliases(stacks).items():
        yield message(
            "the registry has another image under {image}, so the supplied one runs as {alias}", image=name, alias=alias
        )


def find_replaced_images(supplied: Mapping[str, SuppliedImage], cluster: Cluster) -> list[Message]:
    """Report each service that runs another image than its supplied one. Other checks report unreadable nodes."""
    lines_by_service = {}
    for node in cluster.machines if supplied else ():
        with suppress(LabBroken):
            for task in (each for each in list_task_containers(node) if each.service in supplied):
                image = supplied[task.service]
                reply = node.engine.docker("inspect", "--format={{.Image}}", task.container_id, why=_WHY)
                image_id = reply.stdout.strip()  # empty if the task has just ended
                digest = _read_digest(node, image_id) if image_id else ""
                if digest and digest not in image.digests:
                    lines_by_service[task.service] = message(
                        "{service} runs another image than the supplied {image}", service=task.service, image=image.name
                    )
    return list(lines_by_service.values())


def _deployed_images(stacks: Mapping[str, ComposeFile]) -> dict[str, str]:
    """Return the names under which the supplied images are deployed, by service."""
    return {
        f"{name}_{key}": stack.adaptation.model["services"][key]["image"]
        for name, stack in stacks.items()
        for key in stack.adaptation.supplied
        if stack.adaptation.model
    }


def list_aliases(stacks: Mapping[str, ComposeFile]) -> dict[str, str]:
    """Return the aliases that `protect_from_pulls` has put into the stacks, by the image's own name."""
    images = sorted(_deployed_images(stacks).values())
    return {without_alias(each): each for each in images if without_alias(each) != each}


def _use_alias(stacks: Mapping[str, ComposeFile], name: str) -> None:
    for stack in stacks.values():
        if model := deepcopy(stack.adaptation.model):
            for service in model["services"].values():
                if service.get("image") == name:
                    service["image"] = alias_of(name)
            stack.adaptation = replace(stack.adaptation, model=model)


def _read_digest(node: Machine, image: str) -> str:
    """Return the content digest of an image on a node; empty if the node lacks it."""
    reply = node.engine.docker("image", "inspect", "--", image, why=_WHY)
    return content_digest(json.loads(reply.stdout)[0]) if reply.succeeded else ""


def _is_replaced_by_pull(image: SuppliedImage, node: Machine, client: Machine) -> bool:
    """Pull the tag as Swarm would, with the client's logins, and then put the supplied image back."""
    if image.name.startswith((f"{LOCAL_REGISTRY}/", "sha256:")):
        return False
    spare_tag = f"{LOCAL_REGISTRY}/spare"
    node.engine.docker("tag", image.name, spare_tag, why=_WHY).or_raise()
    pull = f"docker pull --quiet {shlex.quote(image.name)} || true"  # usually no registry is reachable
    run_shell_line(client, pull, {"DOCKER_HOST": f"ssh://{node.name}"}, timeout=TRANSFER_TIMEOUT_SECONDS)
    is_replaced = _read_digest(node, image.name) not in image.digests
    node.engine.docker("tag", spare_tag, image.name, why=_WHY).or_raise()
    node.engine.docker("rmi", spare_tag, why=_WHY).or_raise()
    return is_replaced
