"""Find the images that a node loses when its Docker version changes, then load them again so the drill can go on."""

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, UsageProblem
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.commands.upgrade.outcome import MissingImage
from swarmdrill._internal.commands.verify.images import load_archives
from swarmdrill._internal.execution.prerequisites import LOAD_SECONDS, load_images_and_volumes
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.lab.swarm.engine import SOCKET
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.stacks.images import canonical_image, is_lab_registry, registry_of

_API_GET = f"curl --silent --fail --max-time 30 --unix-socket {SOCKET} http://docker"
# Prints JSON [images, info, reloads, time]; nothing if the engine hangs or is stopped (a request would start it).
# swarmdrill-workload.service loads the lab's built-in image at every boot and `systemctl restart docker`, so a listing
# never shows its loss. Wait for that service, and count its "Loaded image" lines: it logs one only for a missing image.
_LIST_IMAGES_SCRIPT = f"""systemctl is-active --quiet docker || exit 0
for _ in $(seq 600); do systemctl list-jobs swarmdrill-workload.service | grep -q workload || break; sleep 0.1; done
images=$({_API_GET}/images/json) && info=$({_API_GET}/info) || exit 0
loads=$(journalctl --quiet --identifier=load-workload --since="@$since" | grep -c 'Loaded image')
printf '[%s, %s, %s, "%s"]' "$images" "$info" "$loads" "$(date +%s.%6N)"
"""
_LIST_TIMEOUT_SECONDS = 150


@dataclass(frozen=True)
class NodeImages:
    version: str  # of the engine that listed the images
    image_store: str  # `containerd`, or the name of the storage driver
    data_root: str
    names: frozenset[str]  # the tags, and the digests of images without a tag
    digests: frozenset[str] = frozenset()  # all repository digests
    builtin_image_reloaded: bool = False  # whether the lab has loaded its built-in image since the previous listing
    read_at: str = "0"  # the node's time, in seconds since the epoch

    @property
    def location(self) -> tuple[str, str]:
        """Identify where the images are kept. An engine sees only the images of one location."""
        return self.image_store, self.data_root


def read_images(machine: Machine, since: str = "0") -> NodeImages | None:
    """List a node's images; None if its engine does not answer. `since` is the previous `read_at`."""
    output = machine.shell.quietly(f"since={since}\n{_LIST_IMAGES_SCRIPT}", timeout=_LIST_TIMEOUT_SECONDS)
    if not output:
        return None
    images, info, reload_count, node_time = json.loads(output)
    names, all_digests = set[str](), set[str]()
    for image in images:
        tags = {each for each in image.get("RepoTags") or () if "<none>" not in each}
        digests = {each for each in image.get("RepoDigests") or () if "<none>" not in each}
        names |= tags or digests
        all_digests |= digests
    store = info["Driver"]  # the storage driver or, with the containerd image store, the snapshotter
    if ["driver-type", "io.containerd.snapshotter.v1"] in (info.get("DriverStatus") or ()):
        store = "containerd" if store == "overlayfs" else f"containerd/{store}"
    version, _, _build = info["ServerVersion"].partition("+")
    was_reloaded = reload_count > 0
    data_root = info["DockerRootDir"]
    return NodeImages(version, store, data_root, frozenset(names), frozenset(all_digests), was_reloaded, node_time)


@dataclass
class ImageTracker:
    """Finds lost images by comparing each node's images with its previous listing."""

    context: DrillContext
    # Every image that a node would have to pull, because it lost the image or is a new replacement node.
    missing: list[MissingImage] = field(default_factory=list)
    archives: Sequence[Path] = ()  # `docker save` files that `reload_lost_images` loads besides the drill's own images
    _last_listing: dict[str, NodeImages] = field(default_factory=dict)
    # By (node, `location`), the images last seen there. They reappear if the engine switches back to that location.
    _images_by_location: dict[tuple[str, tuple[str, str]], frozenset[str]] = field(default_factory=dict)
    _nodes_with_new_engine: set[str] = field(default_factory=set)  # changed since the node's last listing
    _nodes_to_reload: set[str] = field(default_factory=set)  # they lost images, and wait for `reload_lost_images`

    def refresh(self, machines: Sequence[Machine]) -> None:
        """List the nodes' images. Missing ones count as lost only after an engine change, as steps may prune images."""

        def read(machine: Machine) -> NodeImages | None:
            last = self._last_listing.get(machine.name)
            return read_images(machine, last.read_at if last else "0")

        with trace.step("list the images on {machines:,}", machines=machines):
            listings = self.context.cluster.on_each(read, machines)
        for name, current in listings.items():
            if current is None:  # the engine did not answer
                continue
            previous = self._last_listing.get(name)
            if previous and (lost := self._find_lost_images(name, previous, current)):
                self._record_missing(name, lost, _describe_cause(previous, current), lost=True)
                self._nodes_to_reload.add(name)
            self._last_listing[name] = current
            self._images_by_location[name, current.location] = current.names
            self._nodes_with_new_engine.discard(name)

    def note_engine_change(self, machines: Sequence[Machine]) -> None:
        """Note that the nodes' engines changed, and record lost images. A stopped engine is compared when next read."""
        self._nodes_with_new_engine |= {each.name for each in machines}
        self.refresh(machines)

    def note_replacement(self, machine: Machine) -> None:
        """Record that a replacement node would have to pull its images. The lab reuses the machine, which has them."""
        self.refresh([machine])
        if last := self._last_listing.get(machine.name):
            cause = message("A replacement node starts without images.")
            self._record_missing(machine.name, last.names, cause, lost=False)

    def select_nodes_to_reload(self, machines: Sequence[Machine]) -> list[Machine]:
        return [each for each in machines if each.name in self._nodes_to_reload]

    def reload_lost_images(self, machines: Sequence[Machine]) -> None:
        """Load the drill's images on the nodes that lost any, as a pull would. Raises ConditionNotMet."""
        nodes = self.select_nodes_to_reload(machines)
        if not nodes:
            return
        request, cluster = self.context.request, self.context.cluster

        def load(node: Machine) -> None:
            if cluster.has_workload_image:  # the nodes have the lab's built-in image
                node.run("load-workload", check=False, timeout=LOAD_SECONDS)
            load_archives(node, self.archives)

        with trace.phase("load the lost images again on {machines:,}", machines=nodes):
            try:
                cluster.on_each(load, nodes)
                load_images_and_volumes(request.drill, request.stacks, cluster, nodes)
            except UsageProblem as problem:  # the previous engine accepted the same archives
                text = message("the lost images cannot be loaded again: {why}", why=summarize_error(problem))
                raise ConditionNotMet(text) from None
        listings_before = dict(self._last_listing)
        self._nodes_to_reload -= {each.name for each in nodes}
        self.refresh(nodes)
        for node in nodes:
            # A step has stopped the engine meanwhile. No listing has the loaded images, so none could show their loss.
            if self._last_listing.get(node.name) is listings_before.get(node.name):
                self._nodes_to_reload.add(node.name)

    def _find_lost_images(self, node_name: str, previous: NodeImages, current: NodeImages) -> frozenset[str]:
        """Return the images that a node lost between two listings, including those that have already come back."""
        # The lab's built-in image is never absent from a listing, but a reload shows that it was lost.
        lost = (previous.names & {WORKLOAD_IMAGE}) if current.builtin_image_reloaded else frozenset()
        has_changed_location = current.location != previous.location
        if has_changed_location or node_name in self._nodes_with_new_engine:
            lost |= previous.names - current.names - current.digests  # listed neither by tag nor by digest any more
        if has_changed_location:
            # An image that the new location lacked before is lost even if it is listed, if Swarm can have pulled it.
            previously_there = self._images_by_location.get((node_name, current.location), frozenset())
            lost |= {image for image in previous.names - previously_there if self._can_pull(image)}
        return lost

    def _can_pull(self, image: str) -> bool:
        # The plan's `registry` flag means that the lab may pull from outside registries.
        return is_lab_registry(registry_of(image)) or self.context.cluster.lab.plan().registry

    def _record_missing(self, node_name: str, images: frozenset[str], cause: Message, *, lost: bool) -> None:
        originals = _original_image_names(self.context.request.stacks)
        original_names = {name for image in images for name in originals.get(image, [image])}
        entries = (MissingImage(node_name, name, lost, cause) for name in sorted(original_names))
        self.missing += [each for each in entries if each not in self.missing]


def _describe_cause(old: NodeImages, new: NodeImages) -> Message:
    if old.version == new.version:
        when = message("Images were lost in a restart of Docker {version}.", version=new.version)
    else:
        when = message("Images were lost in the change from Docker {old} to {new}.", old=old.version, new=new.version)
    if old.image_store != new.image_store:
        old_store, new_store = old.image_store, new.image_store
        why = message("Likely cause: the image store changed from {old} to {new}.", old=old_store, new=new_store)
    elif old.data_root != new.data_root:
        why = message("Likely cause: the data root changed from {old} to {new}.", old=old.data_root, new=new.data_root)
    else:
        why = message("Likely cause: they were deleted, or this version cannot read them.")
    return message("{when} {why}", when=when, why=why)


def _original_image_names(stacks: Mapping[str, ComposeFile]) -> Mapping[str, set[str]]:
    """Map each image that the lab runs to the stack files' images that it replaces, as a stub or under a local tag."""
    originals = defaultdict[str, set[str]](set)
    for stack in stacks.values():
        for key, service in (stack.adaptation.model or {}).get("services", {}).items():  # as the lab deploys them
            if original := stack.services[key].get("image"):
                originals[canonical_image(service["image"])].add(canonical_image(original))
    return originals


def describe_image_assumptions(missing: Sequence[MissingImage]) -> Iterator[Message]:
    """Yield the report's lines that say which nodes must be able to pull which images. Equal cases share a line."""
    images_by_node_and_cause = defaultdict[tuple[str, str], list[str]](list)
    for each in missing:
        images_by_node_and_cause[each.machine, each.cause].append(each.image)
    nodes_by_cause_and_images = defaultdict[tuple[str, tuple[str, ...]], list[str]](list)
    for (node, cause), names in images_by_node_and_cause.items():
        nodes_by_cause_and_images[cause, tuple(sorted(names))].append(node)
    for (cause, images), nodes in nodes_by_cause_and_images.items():
        nodes.sort()
        yield message(
            "assumes that {machines} can pull {images} again. {cause}", machines=nodes, images=images, cause=cause
        )
