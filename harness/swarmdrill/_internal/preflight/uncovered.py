"""Find the stores (volumes and bind mounts) that `data:` in drill.yaml neither covers nor excludes, without a lab.

`data:` covers a store if it lists it for a file check, or has a query (a command that prints its data) for it.
"""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.declared import DeclaredData, Mount, anonymous_volume_name, why_bind_unsupported
from swarmdrill._internal.request.stacks import binds
from swarmdrill._internal.request.stacks.images import ImageSources
from swarmdrill._internal.request.stacks.needs import is_bound_volume
from swarmdrill._internal.request.stacks.resolved import Model, section

_SOCKET = re.compile(r".*\.sock(et)?")
# System paths that hold no data of a service, provided that it mounts them read-only.
_READ_ONLY_SYSTEM_PATH = re.compile(
    r"/(etc/(ca-certificates|machine-id|os-release|pki|shadow|ssl|ssl/certs)|"
    r"etc/ssl/certs/ca-[\w.-]+|(usr/(share|src|include)|var/log|var/lib/dbus)(/.*)?)"
)
# Temporary directories, which images declare as volumes so that they work with a read-only root file system.
_TEMPORARY_PATH = re.compile(r"/(var/)?(run|tmp)(/.*)?")


@dataclass(frozen=True)
class UncoveredData:
    """The mounts that `data:` does not mention, by kind. A drill cannot check the files of `remote_volumes`."""

    nested_anonymous_volumes: Mapping[Mount, Mount]  # each with the listed volume or bind mount that it lies inside
    anonymous_volumes: Collection[str]
    named_volumes: Collection[str]
    remote_volumes: Collection[str]
    binds: Collection[str]

    def warnings_without_drill_file(self) -> Iterator[Message]:
        if names := [*self.named_volumes, *self.anonymous_volumes, *self.remote_volumes, *self.binds]:
            yield message(
                "With --stack, the decision does not depend on the data in {names:,}. "
                "To check it, write a drill file with `swarmdrill init`, and pass that with --drill.",
                names=names,
            )

    def warnings(self) -> Iterator[Message]:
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
        if self.anonymous_volumes:
            yield message(
                "These anonymous volumes start empty in every new task: {names:,}. "
                "Mount named volumes there, or add them to data.exclude.",
                names=self.anonymous_volumes,
            )
        if self.named_volumes:
            yield message(
                "The drill does not check these volumes: {names:,}. Add them to data.volumes or data.exclude.",
                names=self.named_volumes,
            )
        if self.remote_volumes:
            yield message(
                "The drill does not check these volumes, which are not on the node's disk: {names:,}. "
                "Cover them with data.queries, or add them to data.exclude.",
                names=self.remote_volumes,
            )
        if self.binds:
            yield message(
                "The drill does not check these bind mounts: {names:,}. Add them to data.binds or data.exclude.",
                names=self.binds,
            )


def find_uncovered(declared: DeclaredData, images: ImageSources) -> UncoveredData:
    """Compare the stacks' mounts and their images' volumes with `data:`. System paths and sockets are left out."""
    mounts = [*declared.mounts, *_image_volumes(declared, images)]
    excluded = declared.excluded_stores
    covered = _covered_names(declared, mounts, excluded)
    handled = covered | excluded | _volumes_at_system_paths(declared)  # the names that need no warning
    handled |= declared.resolve_stores(*declared.drill.spec.keep)  # a destination is not data
    nested = _find_nested_anonymous_volumes(mounts, covered, excluded)  # these get a more specific warning
    uncovered = [each for each in mounts if not (each.name in handled or each in nested or _is_system_mount(each))]
    named = [each for each in uncovered if each.kind == "volume" and not _is_anonymous(each)]
    bind_paths = [each.name for each in uncovered if each.kind == "bind"]
    return UncoveredData(
        nested_anonymous_volumes=nested,
        anonymous_volumes=sorted({each.name for each in uncovered if _is_anonymous(each)}),
        named_volumes=sorted({each.name for each in named if not each.unsupported_reason}),
        remote_volumes=sorted({each.name for each in named if each.unsupported_reason}),  # not on the node's disk
        binds=sorted({binds.path_to_entry(path, declared.drill.directory) for path in bind_paths}),  # as in drill.yaml
    )


def _find_nested_anonymous_volumes(mounts: list[Mount], covered: set[str], excluded: set[str]) -> dict[Mount, Mount]:
    """Map each anonymous volume inside a covered mount to that mount, whose backup misses the volume's files."""
    # By service and path in its container. Of two mounts at one path, `reversed` lets the first win.
    mount_at = {(each.service, each.target): each for each in reversed(mounts)}
    nested = {}
    for mount in mounts:
        if _is_anonymous(mount) and mount.name not in excluded:
            outer = _innermost_enclosing_mount(mount, mount_at)
            if outer and outer.name in covered and not _is_anonymous(outer):
                nested[mount] = outer
    return nested


def _covered_names(declared: DeclaredData, mounts: Collection[Mount], excluded: Collection[str]) -> set[str]:
    """Return the names of the stores that `data:` lists or queries."""
    names = declared.resolve_stores(*declared.data.volumes, *declared.data.binds)
    for query in declared.data.queries:
        names |= declared.stores_for_query(query)
        if query.volume is None:  # it covers every mount of its service that is not excluded
            services = declared.resolve_services(query.service)
            names |= {each.name for each in mounts if each.service in services and each.name not in excluded}
    # Only a lab shows which mount holds a database. The coverage table has a row for each of the others.
    services = {name for each in declared.data.databases for name in declared.resolve_services(each.service)}
    return names | {each.name for each in mounts if each.service in services and not each.read_only} - {*excluded}


def _image_volumes(declared: DeclaredData, images: ImageSources) -> Iterator[Mount]:
    """Yield the anonymous volume that Docker adds for each VOLUME of an image at which the stack mounts nothing."""
    services: dict[str, Model] = {}
    for stack_name, stack in declared.stacks.items():
        services |= {f"{stack_name}_{key}": service for key, service in stack.services.items()}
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


def _volumes_at_system_paths(declared: DeclaredData) -> set[str]:
    """Return the named volumes that only bind one of the node's system directories (`o: bind` in `driver_opts`)."""
    names = []
    for stack_name, stack in declared.stacks.items():
        for key, volume in section(stack.file.data, "volumes").items():
            if volume and is_bound_volume(volume) and why_bind_unsupported(volume["driver_opts"]["device"]):
                names.append(f"{stack_name}_{key}")  # a bind is unsupported only if its path is a system path
    return declared.resolve_stores(*names)


def _is_anonymous(mount: Mount) -> bool:
    return mount.kind == "volume" and mount.name == anonymous_volume_name(mount.service, mount.target)


def _is_system_mount(mount: Mount) -> bool:
    """Return whether a mount holds no service data: it is a temporary directory, a system path or a socket."""
    if mount.kind != "bind":
        return _is_anonymous(mount) and bool(_TEMPORARY_PATH.fullmatch(mount.target))
    only_reads_system_files = mount.read_only and _READ_ONLY_SYSTEM_PATH.fullmatch(mount.name)
    is_part_of_node_system = bool(mount.unsupported_reason)  # the only reason why a bind mount can be unsupported
    return bool(is_part_of_node_system or only_reads_system_files or _SOCKET.fullmatch(mount.name))
