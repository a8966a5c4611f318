"""List a node's running containers with their mounts."""

import os
import re
import shlex
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, Document, ListEndpoint
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.observe.engine_state import dockerd_pids

VOLUMES = ListEndpoint("volume ls", "/volumes", {}, list_key="Volumes")
_LABEL_PREFIX = "com.docker.swarm."
# Temporary files that programs write wherever they run.
_TEMPORARY_FILE = re.compile(
    r"/(dev|etc|proc|run|sys|tmp|var/(cache|lock|log|run|tmp))/.*|.*(/\.cache/.*|\.(lock|log|pid|pyc))"
)
_MAX_PATHS = 500


@dataclass(frozen=True)
class ContainerMount:
    """A mount of a running container. `source` is a volume's name or a bind's path."""

    kind: str
    source: str
    target: str
    writable: bool


@dataclass(frozen=True)
class RunningContainer:
    """A running container. `service` and `slot` are empty outside Swarm. `slot` is also empty for a global service."""

    id: str
    machine: str
    service: str
    slot: str
    created_at: int
    mounts: tuple[ContainerMount, ...]

    def mount_of(self, store: Store) -> ContainerMount | None:
        """Return the container's mount of `store` (a volume or bind mount), or None if it does not mount it."""
        if not store.is_anonymous:
            return next((each for each in self.mounts if each.source == store.name), None)
        if (self.service, self.slot) != (store.service, store.slot):  # an anonymous volume belongs to one replica
            return None
        return next((each for each in self.mounts if each.target == store.target and each.kind == "volume"), None)


def running_containers(machine: Machine) -> list[RunningContainer]:
    """Return a machine's containers, newest first; none if its engine is stopped. Raises DaemonError or LabBroken."""
    try:
        with trace.hiding_command_output():  # a container's command may hold a password
            documents = machine.engine.listed(CONTAINERS.full_documents, why=message("read the data")).documents()
    except DaemonError:
        if dockerd_pids(machine):
            raise
        return []
    return [_parse_container(machine.name, each) for each in documents]


def all_containers(cluster: Cluster) -> list[RunningContainer]:
    containers = []
    for machine in cluster.machines:
        with suppress(DaemonError):  # a separate check, `check_engines`, reports a failed engine
            containers += running_containers(machine)
    return containers


def _parse_container(machine: str, document: Document) -> RunningContainer:
    labels = document["Labels"] or {}
    found = (_parse_mount(each) for each in document.get("Mounts") or () if each["Type"] in ("bind", "volume"))
    mounts = tuple(sorted(found, key=lambda each: each.target))  # Docker's order changes between listings
    service = labels.get(f"{_LABEL_PREFIX}service.name", "")
    slot = slot_of(labels.get(f"{_LABEL_PREFIX}task.name", ""))
    return RunningContainer(document["Id"], machine, service, slot, document.get("Created", 0), mounts)


def slot_of(task_name: str) -> str:
    """Return a task's slot. It is named SERVICE.SLOT.ID or, in a global service, SERVICE.NODE.ID."""
    slot_or_node = f".{task_name}".split(".")[-2]
    return slot_or_node if slot_or_node.isdigit() else ""


def _parse_mount(mount: Document) -> ContainerMount:
    source = mount.get("Name") or os.path.normpath(mount["Source"])
    return ContainerMount(mount["Type"], source, os.path.normpath(mount["Destination"]), mount.get("RW", True))


def data_directory_in_layer(machine: Machine, container: str, pid: int) -> str:
    """Return the directory in a container's writable layer with the most new, non-empty files, or an empty string."""
    changes = machine.engine.docker("diff", container, why=message("read the data")).stdout.splitlines()
    mount_points = machine.shell.quietly(f"cut -d' ' -f5 /proc/{pid}/mountinfo 2>/dev/null || true").splitlines()
    added_paths = (line.removeprefix("A ") for line in changes if line.startswith("A "))
    candidates = [each for each in added_paths if not _TEMPORARY_FILE.fullmatch(each) and each not in mount_points]
    paths = candidates[:_MAX_PATHS]
    if not paths:
        return ""
    echo_if_nonempty = f'[ ! -f "/proc/{pid}/root$path" ] || [ ! -s "/proc/{pid}/root$path" ] || echo "$path"'
    files = machine.shell.quietly(f"for path in {shlex.join(paths)}; do {echo_if_nonempty}; done").splitlines()
    # Keep only three path components, because deeper names may reveal the user's data.
    file_counts = Counter("/".join(os.path.dirname(each).split("/")[:4]) for each in files)  # noqa: PTH120
    return max(file_counts, key=file_counts.__getitem__, default="")
