"""Give the nodes the images of this host as a step comes to need them."""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.images.exports import export_image, list_host_images
from swarmdrill._internal.execution.images.loading import LOAD_PURPOSE, ImageArchive, load_archive
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import IMAGE_NAME, LoadedDrill
from swarmdrill._internal.request.stacks import images
from swarmdrill._internal.request.stacks.images import ImageSources, Source, canonical_image


class ImageSupply:
    """Supplies each image at most once, and none that `provision` loads for the `known` stacks.

    So an image that a disaster or a step has removed stays removed.
    """

    def __init__(self, drill: LoadedDrill, known: Mapping[str, ComposeFile], environment: Mapping[str, str]) -> None:
        deployment = drill.spec.deployment
        self.mentioned: list[str] = []  # those that were supplied for a command outside the stacks
        self.built = set(deployment.built_images if deployment else ())  # those that the steps bring themselves
        self._drill, self._environment = drill, environment
        self._supplied = set(list_host_images(known))
        self._sources: ImageSources | None = None

    def list_sources(self, lab: Lab) -> ImageSources:
        if self._sources is None:
            archived = [name for file in self._drill.image_archives for name in images.read_archived_images(file) or ()]
            self._sources = ImageSources(archived, registry.provider_of_lab(lab).host, lab.plan().registry)
        self._sources.built = self.built
        return self._sources

    def note_built(self, names: Iterable[str], roles: MachineRoles) -> None:
        """Note the images that a node has, although the lab has not put them there."""
        sources = self.list_sources(roles.cluster.lab)
        for name in {*map(canonical_image, names)} - self._supplied - self.built - {WORKLOAD_IMAGE}:
            is_archived = sources.source_of(name) is Source.ARCHIVE
            if not is_archived and any(_has_image(node, name) for node in roles.cluster.machines):
                self.built.add(name)

    def supply_mentioned(self, words: Iterable[str], roles: MachineRoles) -> None:
        """Supply the images of this host that a command names, as `docker run` does for a migration."""
        sources = replace(self.list_sources(roles.cluster.lab), allows_pulls=False)
        names = [word.removeprefix("--image=") for word in words]
        on_host = [name for name in names if IMAGE_NAME.fullmatch(name) and sources.source_of(name) is Source.HOST]
        self.note_built(on_host, roles)
        new = sorted({canonical_image(name) for name in on_host if "@" not in name} - self._supplied - self.built)
        self.supply(new, roles)
        self.mentioned += new

    def supply_named(self, roles: MachineRoles) -> None:
        """Supply the images that the drill lists by name."""
        sources = self.list_sources(roles.cluster.lab)
        names = [name for name in self._drill.image_names if sources.source_of(name) in (Source.HOST, Source.REGISTRY)]
        self.supply([*map(canonical_image, names)], roles)

    def supply(self, names: Collection[str], roles: MachineRoles) -> None:
        """Load images on every node, or push them to the lab's registry. Raises UsageProblem or LabBroken."""
        cluster, spec = roles.cluster, self._drill.spec
        sources = self.list_sources(cluster.lab)
        new = sorted(set(names) - self._supplied)
        absent = [name for name in new if not sources.is_on_host(name)]
        for image, why in images.pull(absent, sources.host, spec.logins, self._environment).items():
            raise UsageProblem(message("This host cannot pull {image}: {why}", image=image, why=why))
        lab_registry = servers.registry_of(spec, roles.client)
        for name in new:
            if file := export_image(name, cluster.lab):
                cluster.on_each(partial(load_archive, ImageArchive(file, name), lab=cluster.lab), cluster.machines)
            if lab_registry and spec.servers.hosts_image(name):
                lab_registry.push(cluster.machines[0])
        self._supplied.update(new)


def _has_image(node: Machine, name: str) -> bool:
    with suppress(LabBroken):
        return node.engine.docker("image", "inspect", "--format={{.Id}}", "--", name, why=LOAD_PURPOSE).succeeded
    return False
