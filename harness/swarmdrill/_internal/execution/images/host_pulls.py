"""Pull a scenario's images on this host and load them on the nodes, for `--registry` in an isolated lab."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.execution.images.exports import export_image
from swarmdrill._internal.execution.images.loading import LOAD_PURPOSE, LOAD_SECONDS, ImageArchive, load_archive
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DockerCallFailed
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.stacks import images


class HostPulls:
    """Implements `ImageSupplier`. Only a pull keeps an image's digest, so pinned images are left to the nodes."""

    def __init__(self, cluster: Cluster, environment: Mapping[str, str]) -> None:
        self._cluster, self._environment = cluster, environment

    def supply_stack(self, compose_file: Path) -> None:
        """Supply a stack's images. Raises UsageProblem if one is available neither to this host nor in the lab."""
        stack = read_compose(compose_file, self._environment)
        names = {stack.expand_variables(service.get("image") or "") for service in stack.services.values()}
        for name in sorted(filter(None, names)):
            if error := self._supply(images.canonical_image(name)):
                raise UsageProblem(error)

    def supply_service(self, image: str) -> None:
        """Supply a service's image, except the default one. A scenario may leave an image missing on purpose."""
        name = images.canonical_image(image)
        if name != WORKLOAD_IMAGE and (error := self._supply(name)):
            trace.observe(message("an image is missing"), error)

    def _supply(self, image: str) -> Message:
        """Load the image on the nodes that lack it. Return the error if it is nowhere to be had."""
        has_image = self._find_on_nodes(image)
        lacking = [node for node, is_there in has_image.items() if not is_there]
        if "@" in image or not lacking:
            return NO_MESSAGE
        if any(has_image.values()) and not self._is_on_host(image):  # the scenario has built it on some nodes
            return NO_MESSAGE
        if not self._is_on_host(image):
            # A registry in the lab comes first: its name may mean production's registry on this host.
            if lacking[0].engine.docker("pull", "--quiet", "--", image, timeout=LOAD_SECONDS).succeeded:
                return NO_MESSAGE
            host = registry.provider_of_lab(self._cluster.lab).host
            if errors := images.pull([image], host, (), {}):
                return message("This host cannot pull {image}: {why}", image=image, why=errors[image])
        lab = self._cluster.lab
        if file := export_image(image, lab):
            self._cluster.on_each(lambda node: load_archive(ImageArchive(file, image), node, lab), lacking)
        return NO_MESSAGE

    def _is_on_host(self, image: str) -> bool:
        return images.ImageSources((), registry.provider_of_lab(self._cluster.lab).host).is_on_host(image)

    def _find_on_nodes(self, image: str) -> dict[Machine, bool]:
        """Return whether each node with a running engine has the image. The lab's own nginx does not count."""
        has_image = {}
        for node in self._cluster.machines:
            with suppress(DockerCallFailed):
                reply = node.engine.docker("image", "inspect", "--format={{.Id}}", "--", image, why=LOAD_PURPOSE)
                has_image[node] = reply.succeeded and image != WORKLOAD_IMAGE
        return has_image
