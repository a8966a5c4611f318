"""Make the restored services' images available while the restore steps run, because a step may wait for a service."""

import shlex
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import repeating
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.images import UPDATE_OPTIONS
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, Document
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, EngineRefused
from swarmdrill._internal.request.stacks.images import is_lab_registry, pinned_tag, registry_of

_POLL_SECONDS = 3


class ImageSupplier:
    """Makes each restored service's image available in the lab, as soon as the restored swarm lists the service.

    A missing image is replaced by a stand-in: the lab's built-in image, tagged with its name. Digests are removed from
    services, because `docker load` does not restore them. Images that `is_in_backup` accepts are left to the restore.
    """

    def __init__(self, cluster: Cluster, services: Collection[str], is_in_backup: Callable[[str], bool]) -> None:
        self._cluster = cluster
        self._is_in_backup = is_in_backup
        self._pending_services = set(services)
        self._stand_in_images: set[str] = set()
        self.stand_ins: dict[str, str] = {}  # the replaced images' names, by service
        self.unpinned: dict[str, str] = {}  # the names of the images whose digest was removed, by service

    @contextmanager
    def running(self) -> Iterator[None]:
        """Call `supply` repeatedly in a background thread, until the block ends."""
        with repeating(self.supply, _POLL_SECONDS):
            yield

    def supply(self) -> None:
        """Try once to supply the remaining services. Errors are ignored: engines stop and start during a restore."""
        if not self._pending_services:
            return
        with trace.polling(), trace.hiding_command_output():
            for manager in self._cluster.managers:
                with suppress(DaemonError, LabBroken, ConditionNotMet):
                    self._supply_through(manager)
                    return  # the first manager that answers is enough

    def _supply_through(self, manager: Machine) -> None:
        reply = manager.engine.listed(SERVICES.full_documents, why=message("list the services"), timeout=5)
        for service in reply.documents():
            if service["Spec"]["Name"] in self._pending_services:
                with suppress(EngineRefused):  # an image id cannot be a stand-in's tag, for example
                    self._supply_service(manager, service)
                    self._pending_services.remove(service["Spec"]["Name"])

    def _supply_service(self, manager: Machine, service: Document) -> None:
        name = service["Spec"]["Name"]
        image = (service["Spec"]["TaskTemplate"].get("ContainerSpec") or {}).get("Image")
        if not image or self._is_in_backup(image) or is_lab_registry(registry_of(image)):
            return
        tag = image.partition("@")[0]
        # An image with a digest may have been loaded under `pinned_tag`, or under its plain tag.
        candidates = [image, pinned_tag(image), tag] if "@" in image else [image]
        local_image = next((each for each in candidates if self._is_on_any_node(each)), "")
        if not local_image or local_image in self._stand_in_images:  # missing, or replaced for an earlier service
            local_image = tag
            self._stand_in_images.add(tag)
            self.stand_ins[name] = tag
            for node in self._cluster.machines:
                node.engine.docker("tag", "--", WORKLOAD_IMAGE, tag, why=message("load a service image")).or_raise()
        if local_image != image:
            options = ("--detach", "--no-resolve-image", *UPDATE_OPTIONS, f"--image={local_image}")
            line = shlex.join(["service", "update", *options, name])
            manager.engine.typed(line, why=message("remove the digest from the service's image")).or_raise()
            self.unpinned[name] = tag

    def _is_on_any_node(self, image: str) -> bool:
        argv = ("image", "inspect", "--format={{.Id}}", "--", image)
        return any(
            node.engine.docker(*argv, why=message("load a service image")).succeeded for node in self._cluster.machines
        )
