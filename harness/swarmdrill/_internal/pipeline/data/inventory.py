"""List the stores (volumes and bind mounts) and images that a running swarm needs besides its Raft state.
A store's policy says how `data:` in drill.yaml checks it: by `files`, by `query`, `excluded` or `unlisted`.
"""

import os
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.data_model import DataBaseline, Store
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pipeline.data.containers import VOLUMES, RunningContainer, running_containers
from swarmdrill._internal.pipeline.data.declared import (
    DeclaredData,
    anonymous_volume_name,
    matches_template,
    why_bind_unsupported,
    why_volume_unsupported,
)
from swarmdrill._internal.pipeline.request.drill_file import Query
from swarmdrill._internal.pipeline.stacks.images import canonical_image
from swarmdrill._internal.pipeline.stacks.resolved import Model, section

# The name that Docker gives an anonymous volume.
_GENERATED_NAME = re.compile("[0-9a-f]{64}")


def take_inventory(state: ClusterState, declared: DeclaredData, cluster: Cluster) -> DataBaseline:
    """Return the images, and the stores that containers mount or that services without a task would mount."""
    specs = {
        s.name: section(s.fields, "Spec", "TaskTemplate", "ContainerSpec")
        for s in state.objects_with_prefix("service/")
    }
    running = [each for on_node in cluster.on_each(running_containers, cluster.machines).values() for each in on_node]
    mounts = [each for spec in specs.values() for each in spec.get("Mounts") or () if each.get("Source")]
    mounts = [each for each in mounts if each["Type"] in ("bind", "volume", "cluster")]
    stores = _with_policies(_find_stores(mounts, running, cluster), running, declared)
    images: dict[str, tuple[str, ...]] = {}  # the names of the services that run each image
    for service, spec in specs.items():
        # A stand-in service runs a stub. List the image from its Compose file, but not the service as running it.
        is_real = service not in declared.stand_in_services
        image = spec.get("Image", "").partition("@")[0] if is_real else declared.images[service]
        if image and is_real:
            images[image] = (*images.get(image, ()), service)
        elif image:
            images.setdefault(image, ())
    excluded = {canonical_image(each) for each in declared.data.exclude if not declared.resolve_stores(each)}
    return DataBaseline(
        tuple(sorted(stores, key=lambda each: (each.kind != "volume", each.name))),
        images=dict(sorted(images.items())),
        excluded_images=tuple(each for each in images if canonical_image(each) in excluded),
    )


def _find_stores(spec_mounts: Sequence[Model], running: Sequence[RunningContainer], cluster: Cluster) -> set[Store]:
    """Return the stores of the running containers, and those that the service specs name."""
    mounted = {(mount.kind, mount.source) for container in running for mount in container.mounts}
    spec_sources = {("bind" if each["Type"] == "bind" else "volume", each["Source"]) for each in spec_mounts}
    volumes: dict[str, Document] = {}
    if any(kind == "volume" for kind, _ in mounted | spec_sources):
        for machine in cluster.machines:
            documents = machine.engine.listed(VOLUMES, why=message("read the data")).documents()
            volumes |= {each["Name"]: each for each in documents}
    anonymous = {name for _, name in mounted - spec_sources if _GENERATED_NAME.fullmatch(name)}
    # List a source such as `data-{{.Task.Slot}}` itself only if no container mounts an expansion of it.
    unmounted = {
        (kind, each) for kind, each in spec_sources if not any(matches_template(name, each) for _, name in mounted)
    }
    # Mounts are listed by their source, except for the anonymous volumes of tasks, which follow below.
    mounted_in_tasks = {mount.source for each in running if each.service for mount in each.mounts}
    listed_by_source = {(kind, name) for kind, name in mounted if name not in anonymous & mounted_in_tasks} | unmounted
    stores = {store for kind, source in listed_by_source for store in _stores_of_source(kind, source, volumes)}
    slot_counts = Counter(service for service, _ in {(each.service, each.slot) for each in running})
    # A task's anonymous volume gets a new name with each task, so identify it by service, slot and target.
    for container in (each for each in running if each.service):
        owner = f"{container.service}.{container.slot}" if slot_counts[container.service] > 1 else container.service
        for mount in (each for each in container.mounts if each.source in anonymous):
            (volume,) = _stores_of_source("volume", mount.source, volumes)
            store = Store("volume", anonymous_volume_name(owner, mount.target), path="", unsupported=volume.unsupported)
            stores.add(replace(store, service=container.service, slot=container.slot, target=mount.target))
    return stores


def _stores_of_source(kind: str, source: str, volumes: Mapping[str, Document]) -> Iterator[Store]:
    """Yield the stores for a mount's `source`: a bind's path, or a volume's name, which may be a template."""
    if kind == "bind":
        path = os.path.normpath(source)
        why = message("No node has it") if "{{" in path else why_bind_unsupported(path)
        yield Store("bind", name=path, path=path, unsupported=why)
        return
    matches = [each for name, each in volumes.items() if matches_template(name, source)]
    if not matches:
        yield Store("volume", name=source, path="", unsupported=message("No node has it"))
    for each in matches:
        options = each.get("Options") or {}
        why = why_volume_unsupported({"driver": each["Driver"], "driver_opts": options})
        path = "" if why else (options.get("device") or each["Mountpoint"])
        yield Store("volume", name=each["Name"], path=path, unsupported=why)


def require_listed_stores(stores: Collection[Store], declared: DeclaredData) -> None:
    """Raise UsageProblem if `data` lists a store that does not exist, or whose files cannot be read."""
    for store in stores:
        if store.policy == "files" and (why := store.unsupported):
            raise UsageProblem(message("The files of {name} cannot be checked: {why}", name=store.name, why=why))
    data = declared.data
    listed = declared.resolve_stores(*data.volumes).union(*map(declared.stores_for_query, data.queries))
    # The names that no stack mounts are `service:/path`. Only a running task shows whether a volume is there.
    for name in sorted(listed - {each.name for each in declared.mounts}):
        is_stand_in = name.partition(":")[0] in declared.stand_in_services
        if not is_stand_in and not any(matches_any_name(each, [name]) for each in stores):
            raise UsageProblem(message("data names {name}, but no running task has a volume at that path", name=name))


def matches_any_name(store: Store, names: Collection[str]) -> bool:
    """Whether a store matches one of the `names`, which come from `DeclaredData.resolve_stores`."""
    name = anonymous_volume_name(store.service, store.target) if store.is_anonymous else store.name
    return any(matches_template(name, each) for each in names)


def queried_stores(
    query: Query, task: RunningContainer, stores: Collection[Store], declared: DeclaredData
) -> list[Store]:
    """Return the stores that a task mounts and that can hold a query's data."""
    mounts = {store: mount for store in stores if (mount := task.mount_of(store))}
    if query.volume is not None:
        return [each for each in mounts if matches_any_name(each, declared.stores_for_query(query))]
    excluded = declared.resolve_stores(*declared.data.exclude)
    included = (each for each in mounts if not matches_any_name(each, excluded))
    valid = (each for each in included if not (each.kind == "bind" and each.unsupported))
    targets = {each: PurePosixPath(mounts[each].target) for each in valid if mounts[each].writable}
    # An anonymous volume inside another of these mounts counts as part of that mount.
    mount_points = set(targets.values())
    nested = {each for each in targets if each.is_anonymous and mount_points.intersection(targets[each].parents)}
    return sorted(targets.keys() - nested, key=str)


def _with_policies(
    stores: Collection[Store], running: Sequence[RunningContainer], declared: DeclaredData
) -> list[Store]:
    """Return the stores, each with the policy that `data:` gives it."""
    data = declared.data
    by_files, excluded = declared.resolve_stores(*data.volumes, *data.binds), declared.resolve_stores(*data.exclude)
    by_query = {name for query in data.queries for name in declared.stores_for_query(query)}
    # A query also covers a store that it does not name, if that is its task's only candidate.
    implied = set()
    for query in data.queries:
        tasks = (each for each in running if each.service in declared.resolve_services(query.service))
        for task in tasks:
            candidates = queried_stores(query, task, stores, declared)
            if len(candidates) == 1:
                implied.add(candidates[0])

    def with_policy(store: Store) -> Store:
        if matches_any_name(store, by_files):
            return replace(store, policy="files")
        if store in implied or matches_any_name(store, by_query):
            return replace(store, policy="query")
        return replace(store, policy="excluded") if matches_any_name(store, excluded) else store

    result = [*map(with_policy, stores)]
    return [_with_inherited_policy(each, result, running) for each in result]


def _with_inherited_policy(store: Store, stores: Sequence[Store], running: Sequence[RunningContainer]) -> Store:
    """Give an unlisted anonymous volume the policy of the nearest enclosing store, if `data` lists that store."""
    if not store.is_anonymous or store.policy != "unlisted":
        return store
    task = next(each for each in running if each.mount_of(store))
    mounts = {mount.target: each for each in stores if (mount := task.mount_of(each)) and not each.is_anonymous}
    outer = next((mounts[str(each)] for each in PurePosixPath(store.target).parents if str(each) in mounts), None)
    if outer is None or not outer.is_listed or store.unsupported:
        return store
    return replace(store, policy=outer.policy, inside=outer.name)


def find_objects_only_in_state(state: ClusterState | None, stacks: Collection[str]) -> Iterator[str]:
    """Yield the objects and node labels that deploying the Compose files again would not bring back."""
    for each in state.objects if state else ():
        labels = section(each.fields, "Spec", "Labels") or section(each.fields, "Labels")
        if each.kind == "node":
            if labels:
                yield message("the labels of {node}", node=str(each))
        elif each.name and not each.fields.get("Ingress") and labels.get("com.docker.stack.namespace") not in stacks:
            yield str(each)
