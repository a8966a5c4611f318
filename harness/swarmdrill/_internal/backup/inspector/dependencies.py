"""List the volumes, bind mounts and images that a state backup refers to but does not contain."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base.messages import Message, message


@dataclass(frozen=True)
class Dependency:
    """A `volume`, writable `bind` mount or `image` that needs its own backup. `nodes` are where its tasks run."""

    kind: str
    name: str
    services: tuple[str, ...]
    nodes: tuple[str, ...] = ()

    def describe(self) -> Message:
        """Return a message that names the dependency, its nodes and the services that use it."""
        what = f"{self.kind} {self.name}"
        if self.nodes:
            return message(
                "{what} on {nodes:,}, used by {services:,}", what=what, nodes=self.nodes, services=self.services
            )
        return message("{what}, used by {services:,}", what=what, services=self.services)


def list_dependencies(objects: Sequence[StoredObject]) -> tuple[Dependency, ...]:
    """List what the services among these objects need: volumes, then bind mounts, then images."""
    node_names = {each.id: each.name or each.id for each in objects if each.kind is ObjectKind.NODE}
    tasks_by_service: dict[object, list[StoredObject]] = {}
    for task in (each for each in objects if each.kind is ObjectKind.TASK and each.details["node"]):
        tasks_by_service.setdefault(task.details["service"], []).append(task)
    # (kind, name) of a dependency -> the names of the services that use it, and of their nodes
    users_by_dependency: dict[tuple[str, str], tuple[set[str], set[str]]] = {}
    for service in (each for each in objects if each.kind is ObjectKind.SERVICE):
        for kind, name in (*service.mounts, ("image", str(service.details["image"]))):
            services, nodes = users_by_dependency.setdefault((kind, name), (set(), set()))
            services.add(service.name)
            if kind != "image":
                node_ids = _nodes_of_last_started_tasks(tasks_by_service.get(service.id, ()))
                nodes.update(node_names.get(each, each) for each in node_ids)
    return tuple(
        Dependency(kind, name, tuple(sorted(services)), tuple(sorted(nodes)))
        for listed_kind in ("volume", "bind", "image")
        for (kind, name), (services, nodes) in sorted(users_by_dependency.items())
        if kind == listed_kind and name
    )


def _nodes_of_last_started_tasks(tasks: Iterable[StoredObject]) -> Iterator[str]:
    """Yield the node on which each replica last ran. A stopped engine's backup can also hold tasks that never ran."""

    def rank(task: StoredObject) -> tuple[bool, bool, float]:
        state = task.details["state"]
        has_ended = state in ("complete", "shutdown", "failed", "orphaned")
        return state == "running", has_ended, task.created.timestamp() if task.created else 0

    # All tasks of one replica have the same name, so the highest-ranking one overwrites the others.
    yield from {task.name: str(task.details["node"]) for task in sorted(tasks, key=rank)}.values()
