"""List the volumes, bind mounts and images that a state backup refers to but does not contain."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base.messages import Message, message

_KIND_ORDER = ("volume", "bind", "image")


@dataclass(frozen=True)
class Dependency:
    """A `volume`, writable `bind` mount or `image` that needs its own backup. `nodes` are where its tasks run."""

    kind: str
    name: str
    services: tuple[str, ...]
    nodes: tuple[str, ...] = ()

    def describe(self) -> Message:
        what = f"{self.kind} {self.name}"
        if self.nodes:
            return message(
                "{what} on {nodes:,}, used by {services:,}", what=what, nodes=self.nodes, services=self.services
            )
        return message("{what}, used by {services:,}", what=what, services=self.services)


def list_dependencies(objects: Sequence[StoredObject]) -> tuple[Dependency, ...]:
    """List what the services among these objects need: volumes, then bind mounts, then images."""
    node_names = {each.id: each.name or each.id for each in objects if each.kind is ObjectKind.NODE}
    tasks_by_service = defaultdict[object, list[StoredObject]](list)
    for task in (each for each in objects if each.kind is ObjectKind.TASK and each.details["node"]):
        tasks_by_service[task.details["service"]].append(task)
    # Both are keyed by the dependency's kind and name.
    services_by_dependency = defaultdict[tuple[str, str], set[str]](set)
    nodes_by_dependency = defaultdict[tuple[str, str], set[str]](set)
    for service in (each for each in objects if each.kind is ObjectKind.SERVICE):
        for kind, name in (*service.mounts, ("image", str(service.details["image"]))):
            services_by_dependency[kind, name].add(service.name)
            if kind != "image":
                node_ids = _find_replica_nodes(tasks_by_service[service.id])
                nodes_by_dependency[kind, name].update(node_names.get(node_id, node_id) for node_id in node_ids)
    dependencies = [
        Dependency(kind, name, services=tuple(sorted(services)), nodes=tuple(sorted(nodes_by_dependency[kind, name])))
        for (kind, name), services in services_by_dependency.items()
        if kind in _KIND_ORDER and name
    ]
    return tuple(sorted(dependencies, key=lambda each: (_KIND_ORDER.index(each.kind), each.name)))


def _find_replica_nodes(tasks: Iterable[StoredObject]) -> Iterable[str]:
    """Return the node of each replica's running task, or else of its newest ended task, or else of its newest task."""

    def rank(task: StoredObject) -> tuple[bool, bool, float]:
        state = task.details["state"]
        has_ended = state in ("complete", "shutdown", "failed", "orphaned")  # a cold backup may have unstarted tasks
        created_at = task.created.timestamp() if task.created else 0
        return state == "running", has_ended, created_at

    # All tasks of one replica have the same name, so the highest-ranking one overwrites the others.
    return {task.name: str(task.details["node"]) for task in sorted(tasks, key=rank)}.values()
