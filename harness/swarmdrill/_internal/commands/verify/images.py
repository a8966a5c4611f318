"""Provide the images of a backup's services: the supplied ones, and for the rest a stand-in (the lab's own image)."""

import re
import shlex
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.backup.inspector.objects import StoredObject
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.lab.machines.node_disks import image_load_error
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

LOAD_SECONDS = 300
# Update all tasks at once, and do not roll back to the digest if a stand-in fails.
UPDATE_OPTIONS = ("--update-parallelism=0", "--update-failure-action=continue")


@dataclass(frozen=True)
class LabImages:
    matched_by_digest: Collection[str] = ()  # images that are loaded exactly as the services refer to them
    stand_ins: Collection[str] = ()  # missing, so the lab's own image was tagged with their names
    absent: Collection[str] = ()  # missing, and not usable as tags: image ids, for example


def image_name(service: StoredObject) -> str:
    """Return a service's image without its digest; empty for a service that runs a plugin."""
    return str(service.details["image"]).partition("@")[0]


def load_archives(machine: Machine, archives: Sequence[Path]) -> None:
    """Load `docker save` archives. Raises UsageProblem for one that Docker rejects."""
    why = message("load a service image")
    for archive in archives:
        reply = machine.engine.docker("load", "--quiet", "--input", str(archive), why=why, timeout=LOAD_SECONDS)
        if not reply.succeeded:
            raise image_load_error(archive, machine.name, reply.text)


def load_images(cluster: Cluster, services: Sequence[StoredObject], archives: Sequence[Path]) -> LabImages:
    """Load the archives, and tag a stand-in for each image that is missing. Raises UsageProblem for a bad archive."""
    why = message("load a service image")
    references = sorted({str(each.details["image"]) for each in services} - {""})
    exact_matches, stand_ins, absent = set[str](), set[str](), set[str]()

    def provide_images(machine: Machine) -> None:
        def has_image(image: str) -> bool:
            return machine.engine.docker("image", "inspect", "--format={{.Id}}", "--", image, why=why).succeeded

        load_archives(machine, archives)
        present = set(filter(has_image, references))
        exact_matches.update(present)
        names_without_digest = sorted({each.partition("@")[0] for each in references if each not in present})
        # Check all names before tagging any, because `shop` and `shop:latest` are one image.
        missing = [name for name in names_without_digest if not has_image(name)]
        for name in missing:
            if not _is_image_id(name) and machine.engine.docker("tag", "--", WORKLOAD_IMAGE, name, why=why).succeeded:
                stand_ins.add(name)
            else:
                absent.add(name)

    with trace.phase("load the services' images on the nodes"):
        cluster.on_each(provide_images, cluster.managers)
    return LabImages(exact_matches, stand_ins, absent)


def _is_image_id(name: str) -> bool:
    return name.startswith("sha256:") or bool(re.fullmatch("[0-9a-f]{64}", name))


def unpin_image_digest(manager: Machine, service: StoredObject, images: LabImages) -> Message:
    """Remove the digest from a service's image, unless a local image has it. Return a note about it, if any.

    On most engines `docker load` does not restore repository digests, so a pinned image would not be found.
    """
    name = image_name(service)
    if service.details["image"] == name or service.details["image"] in images.matched_by_digest:
        return NO_MESSAGE
    argv = ("service", "update", "--detach", "--no-resolve-image", *UPDATE_OPTIONS, f"--image={name}", service.id)
    # A new leader writes to services too. `typed` repeats an update that loses this race.
    reply = manager.engine.typed(shlex.join(argv), why=message("remove the digest from the service's image"))
    if not reply.succeeded:
        return message(
            "{service} is still pinned to a digest that no image in the lab has: {why}", service=service, why=reply.text
        )
    if name in images.stand_ins:
        return message("{service} is tested with the stand-in image instead of its pinned digest", service=service)
    return message(
        "{service} is tested without its pinned digest: the lab's {name} may be a different build",
        service=service,
        name=name,
    )
