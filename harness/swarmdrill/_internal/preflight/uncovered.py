"""Find the stores (volumes and bind mounts) that `data:` in drill.yaml neither covers nor excludes, without a lab.

`data:` covers a store if it lists it for a file check, or has a query (a command that prints its data) for it.
The files of a queried store are compared too, unless the drill also excludes it.
"""

import os
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from swarmdrill._internal.base.documents.yaml_lines import format_list
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.exemptions import describe_exclusion, find_job_views, why_exempt
from swarmdrill._internal.judge.data import offer_exclusion
from swarmdrill._internal.preflight.procedure_checks import holds_database
from swarmdrill._internal.request.declared import DeclaredData, Mount, anonymous_volume_name
from swarmdrill._internal.request.disaster_traits import DataImpact, LostMachines, traits_of
from swarmdrill._internal.request.drill_file import DisasterName
from swarmdrill._internal.request.stacks import binds
from swarmdrill._internal.request.stacks.images import ImageSources
from swarmdrill._internal.request.stacks.placement import Nodes, eligible_nodes, required_node_count
from swarmdrill._internal.request.stacks.resolved import Model


@dataclass(frozen=True)
class UncoveredData:
    """The mounts that hold data, and that `data:` does not mention."""

    declared: DeclaredData
    mounts: Sequence[Mount]  # in the stack files; of a store that a service writes to, only the writable ones
    image_volumes: Sequence[Mount]  # many stay empty, such as MongoDB's /data/configdb, so the lab judges them
    nested_anonymous_volumes: Mapping[Mount, Mount]  # each with the listed volume or bind mount that it lies inside

    def find_destroyed(self, disasters: Collection[DisasterName], nodes: Nodes) -> list[Mount]:
        """Return the mounts that one of the `disasters` destroys, wherever their tasks may run."""
        drill, services = self.declared.drill.spec, _list_services(self.declared)
        destroyed = []
        for mount in self.mounts:
            service = services[mount.service]
            is_absent = mount.kind == "volume" and not required_node_count(service)  # Docker creates it for a task
            if mount.unsupported_reason or is_absent:
                continue
            holders = () if self.declared.shared_path_of(mount.name) else eligible_nodes(service, nodes) or nodes
            if any(_destroys(name, drill.victims.get(name, ""), holders) for name in disasters):
                destroyed.append(mount)
        return destroyed

    def describe_errors(self, mounts: Collection[Mount]) -> Iterator[Message]:
        """Yield the error for each kind of store among `mounts`, with its place in drill.yaml."""
        for text in self.describe(mounts):
            yield self.declared.drill.file.error_at(("data",), text).message

    def describe(self, mounts: Collection[Mount]) -> Iterator[Message]:
        """Say for each kind of store among `mounts` how to list it, and how to exclude it."""
        mounts_by_kind = defaultdict[tuple[str, bool, bool], list[Mount]](list)
        for mount in mounts:
            mounts_by_kind[mount.kind, mount.is_anonymous, bool(mount.unsupported_reason)].append(mount)
        for alike in mounts_by_kind.values():
            entries = sorted({self._entry_of(mount) for mount in alike})
            yield message(
                "The drill neither lists nor excludes {names:,}. {advice} {offer}",
                names=entries,
                advice=_advise(alike[0], entries),
                offer=offer_exclusion(describe_exclusion(entries, self.declared)),
            )

    def _entry_of(self, mount: Mount) -> str:
        directory = self.declared.drill.mount_directory
        return binds.path_to_entry(mount.name, directory) if mount.kind == "bind" else mount.name

    def warnings(self) -> Iterator[Message]:
        """Yield the gaps that no disaster reveals, or that only a lab can confirm."""
        nested_by_outer = defaultdict[Mount, list[Mount]](list)
        for inner, outer in self.nested_anonymous_volumes.items():
            nested_by_outer[outer].append(inner)
        for outer, (inner, *others) in nested_by_outer.items():
            if others:  # moving the mount to one of them would leave the rest
                yield message(
                    "{service} keeps {paths:,} in anonymous volumes, so a backup of {name} misses that data. "
                    "Mount a named volume at each of these paths.",
                    service=inner.service,
                    paths=[each.target for each in (inner, *others)],
                    name=outer.name,
                )
                continue
            yield message(
                "{service} keeps {path} in an anonymous volume, so a backup of {name} misses that data. "
                "Mount {name} at {path} instead of {parent}, or mount another volume there.",
                service=inner.service,
                path=inner.target,
                name=outer.name,
                parent=outer.target,
            )
        if self.declared.drill.is_generated:  # the remaining advice needs a drill file
            return
        if self.image_volumes:
            yield message(
                "These anonymous volumes start empty in every new task: {names:,}. "
                "Mount named volumes there, or add them to data.exclude.",
                names=sorted(mount.name for mount in self.image_volumes),
            )
        if remote_volumes := {mount.name for mount in self.mounts if mount.unsupported_reason}:
            yield message(
                "The drill does not check these volumes, which are not on the node's disk: {names:,}. "
                "Cover them with data.queries, or add them to data.exclude.",
                names=sorted(remote_volumes),
            )


def _advise(mount: Mount, entries: Sequence[str]) -> Message:
    if mount.unsupported_reason:
        return message("That data is not on the node's disk, so check it with data.queries.")
    if mount.is_anonymous:
        return message("An anonymous volume starts empty in every new task. Mount a named volume, and list that.")
    if mount.kind == "bind":
        return message(
            "List that data under data.binds, as in `{setting}`. Mount configuration read-only, and put a backup's "
            "destination in `keep`.",
            setting=f"data: {{binds: {format_list(entries)}}}",
        )
    return message("List that data under data.volumes, or a backup's destination in `keep`.")


def _destroys(disaster: DisasterName, victim: str, holders: Collection[str]) -> bool:
    """Return whether a built-in disaster can destroy a store on one of the `holders`. A share has none."""
    traits = traits_of(disaster)
    if traits.data is DataImpact.ALL_LOST or traits.machines is LostMachines.NONE:
        return traits.data is DataImpact.ALL_LOST
    role = "worker" if traits.machines is LostMachines.ONE_WORKER else "manager"
    return victim in holders if victim else any(name.startswith(role) for name in holders)


def find_uncovered(declared: DeclaredData, images: ImageSources | None = None) -> UncoveredData:
    """Compare the stacks' mounts with `data:`, and also the volumes that their `images` declare."""
    image_volumes = [*_image_volumes(declared, images)] if images else []
    mounts_by_store = defaultdict[str, list[Mount]](list)
    for mount in (*declared.mounts, *image_volumes):
        mounts_by_store[mount.name].append(mount)
    excluded = declared.excluded_stores
    with_data = []
    for name, mounts in mounts_by_store.items():
        if name not in excluded and not why_exempt(mounts, declared):
            with_data += [mount for mount in mounts if not mount.read_only] or mounts
    covered = _covered_names(declared, with_data)
    nested = _find_nested_anonymous_volumes([*declared.mounts, *image_volumes], covered, excluded)
    covered |= find_job_views(with_data, covered, declared)
    uncovered = [mount for mount in with_data if mount.name not in covered and mount not in nested]
    return UncoveredData(
        declared,
        mounts=[mount for mount in uncovered if mount not in image_volumes],
        image_volumes=[mount for mount in uncovered if mount in image_volumes],
        nested_anonymous_volumes=nested,
    )


def _find_nested_anonymous_volumes(mounts: list[Mount], covered: set[str], excluded: set[str]) -> dict[Mount, Mount]:
    """Map each anonymous volume inside a covered mount to that mount, whose backup misses the volume's files."""
    # By service and path in its container. Of two mounts at one path, `reversed` lets the first win.
    mount_at = {(each.service, each.target): each for each in reversed(mounts)}
    nested = {}
    for mount in mounts:
        if mount.is_anonymous and mount.name not in excluded:
            outer = _innermost_enclosing_mount(mount, mount_at)
            if outer and outer.name in covered and not outer.is_anonymous:
                nested[mount] = outer
    return nested


def _covered_names(declared: DeclaredData, mounts: Collection[Mount]) -> set[str]:
    """Return the names of the stores that `data:` lists or queries. `mounts` are those with data."""
    names = declared.resolve_stores(*declared.data.volumes, *declared.data.binds)
    listed_paths = [mount.node_path for mount in declared.mounts if mount.name in names and mount.node_path]
    for mount in mounts:
        if any(map(PurePosixPath(mount.node_path).is_relative_to, listed_paths)):
            names.add(mount.name)
    writable = [mount for mount in mounts if not mount.read_only]
    for query in declared.data.queries:
        names |= declared.stores_for_query(query)
        own = [mount for mount in writable if mount.service in declared.resolve_services(query.service)]
        named = {mount.name for mount in own if not mount.is_anonymous}
        if query.volume is None and len(named) <= 1:  # otherwise it is unclear which one it reads
            names |= {mount.name for mount in own}
    for database in declared.data.databases:
        own = [mount for mount in writable if mount.service in declared.resolve_services(database.service)]
        holders = {mount.name for mount in own if holds_database(mount, database, declared)}
        stores = {mount.name for mount in own}
        names |= stores if len(stores) == 1 and not database.sqlite else holders
    return names


def _list_services(declared: DeclaredData) -> dict[str, Model]:
    services: dict[str, Model] = {}
    for stack_name, stack in declared.stacks.items():
        services |= {f"{stack_name}_{key}": service for key, service in stack.services.items()}
    return services


def _image_volumes(declared: DeclaredData, images: ImageSources) -> Iterator[Mount]:
    """Yield the anonymous volume that Docker adds for each VOLUME of an image at which the stack mounts nothing."""
    services = _list_services(declared)
    paths_by_image = images.volume_paths({str(each["image"]) for each in services.values() if each.get("image")})
    for name, service in services.items():
        volume_paths = {_normalize_path(each) for each in paths_by_image.get(str(service.get("image")), ())}
        for path in sorted(volume_paths - _mount_targets(service)):
            yield Mount(kind="volume", name=anonymous_volume_name(name, path), service=name, target=path)


def _mount_targets(service: Model) -> set[str]:
    """Return the container paths of the service's `volumes`. The separate `tmpfs` key is omitted: Swarm ignores it."""
    return {_normalize_path(str(each.get("target"))) for each in service.get("volumes") or () if isinstance(each, dict)}


def _normalize_path(path: str) -> str:
    return os.path.normpath("/" + path.lstrip("/"))


def _innermost_enclosing_mount(mount: Mount, mount_at: Mapping[tuple[str, str], Mount]) -> Mount | None:
    places = ((mount.service, str(parent)) for parent in PurePosixPath(mount.target).parents)  # innermost first
    return next((mount_at[place] for place in places if place in mount_at), None)
