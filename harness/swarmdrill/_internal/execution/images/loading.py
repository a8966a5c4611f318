"""Load image archives into a node's engine."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.images.exports import export_image, list_host_images
from swarmdrill._internal.execution.images.streams import sending_file
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.node_disks import image_load_error
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DockerCallFailed, Reply
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.lab.workload.image_names import without_alias
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks.images import canonical_image, pinned_tag
from swarmdrill._internal.request.stacks.substitutes import STAND_IN_IMAGE

LOAD_SECONDS = 300
LOAD_PURPOSE = message("load the stack's images")
_MIN_STREAMED_BYTES = 10_000_000  # a smaller archive is through the SSH tunnel before a receiver has started


@dataclass(frozen=True)
class ImageArchive:
    """A file for `docker load`."""

    file: Path
    image: str = ""  # empty for the user's own archives
    is_for_lab_registry: bool = False  # one node loads and pushes it, and the others pull it

    @property
    def name(self) -> str:
        return self.image or str(self.file)


def collect_archives(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], lab: Lab, skipped_names: Collection[str] = ()
) -> list[ImageArchive]:
    """Return the archives of the host's images, and then the user's own. Raises LabBroken if an export fails."""
    archives = []
    for image in list_host_images(stacks):
        if image not in skipped_names and (file := export_image(image, lab)):
            is_for_lab_registry = drill.spec.servers.hosts_image(image) and not _is_pinned_by_digest(image)
            archives.append(ImageArchive(file, image, is_for_lab_registry))
    own_files = dict.fromkeys(drill.image_archives)  # without duplicates
    return archives + [ImageArchive(file) for file in own_files if str(file) not in skipped_names]


def needs_built_in_copy(stacks: Mapping[str, ComposeFile], lab: Lab) -> bool:
    """Return whether the built-in image needs a second name, for stand-ins or because the user's takes its first."""
    return any(stack.adaptation.stand_ins for stack in stacks.values()) or replaces_built_in(stacks, lab)


def tag_built_in_copy(node: Machine) -> None:
    """Give the built-in image its second name, once. In a retry, the user's image may already have the first."""
    if not node.engine.docker("image", "inspect", "--format={{.Id}}", "--", STAND_IN_IMAGE, why=LOAD_PURPOSE).succeeded:
        node.engine.docker("tag", WORKLOAD_IMAGE, STAND_IN_IMAGE, why=LOAD_PURPOSE).or_raise()


def replaces_built_in(stacks: Mapping[str, ComposeFile], lab: Lab) -> bool:
    adaptations = (each.adaptation for each in stacks.values())
    services = (each.model["services"][key] for each in adaptations if each.model for key in each.supplied)
    names = (without_alias(each["image"]) for each in services)
    return WORKLOAD_IMAGE in map(canonical_image, names) and not lab.plan().registry


def load_archive(archive: ImageArchive, node: Machine, lab: Lab) -> None:
    """Load an archive on a node. Raises UsageProblem if Docker refuses it."""
    reply = _send_to_engine(archive.file, node, lab)
    if not reply.succeeded:
        raise image_load_error(archive.name, node.name, reply.text)
    if _is_pinned_by_digest(archive.image):  # `docker load` drops digests, so a tag has to stand for the digest
        image_id = reply.stdout.split()[-1]
        node.engine.docker("tag", image_id, pinned_tag(archive.image), why=LOAD_PURPOSE).or_raise()


def _is_pinned_by_digest(image: str) -> bool:
    return "@" in image


def _send_to_engine(file: Path, node: Machine, lab: Lab) -> Reply:
    """Run `docker load`. The SSH tunnel is slower, but needs neither a route to the node nor the node's own client."""
    with suppress(OSError, CommandFailed, DockerCallFailed):
        if file.stat().st_size >= _MIN_STREAMED_BYTES:
            with sending_file(file, node, lab.plan()) as pipe:
                reply = node.engine.typed(f"load --quiet < {pipe}", why=LOAD_PURPOSE, timeout=LOAD_SECONDS)
            if reply.succeeded:  # a refusal may be due to a broken stream, so it does not count against the archive
                return reply
    return node.engine.docker("load", "--quiet", "--input", str(file), why=LOAD_PURPOSE, timeout=LOAD_SECONDS)
