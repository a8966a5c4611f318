"""Fill a backup's destination, or make it unreachable or read-only. No real disk is filled.

A destination's kind is `sftp`, `s3` or `keep` (local paths). An injector returns a context manager that causes a fault.
"""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import PurePosixPath
from typing import NamedTuple, NoReturn

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.commands.certify.faults.container_mounts import share_mounts
from swarmdrill._internal.commands.certify.faults.destinations import DestinationKind, Destinations, StoredFile
from swarmdrill._internal.commands.certify.faults.injection import CannotInject, Injection, Injector, NotApplicable
from swarmdrill._internal.data.locations import to_node_path, with_server_paths
from swarmdrill._internal.lab.servers import s3, units
from swarmdrill._internal.lab.servers.shares import find_share
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.backup_transfer import COPY_TIMEOUT_SECONDS
from swarmdrill._internal.pipeline.context import DrillContext

_PAGE_BYTES = 4096
# Room for a lock file and a log, so that the backup gets as far as its data. A small backup gets no room at all.
_ROOM_BYTES = 2 * _PAGE_BYTES
_SMALL_BACKUP_BYTES = 16 * _PAGE_BYTES
# The scripts below act on the directory `$path`. To make it full, an overlay is mounted over it. The upper layer, which
# gets every write, is a tmpfs with `$room` free bytes; a filler page keeps its size above 0, which would be unlimited.
# The lower layer is a copy of the existing files on the node's disk, because Linux allows no further overlay on top of
# a container node's root. Deleting an old backup from an overlay frees no space.
_LOWER, _UPPER = "/var/lib/swarmdrill-engine/full", "/run/swarmdrill-full"
_MOUNT_FULL_OVERLAY = f"""set -e
mkdir -p {_LOWER} {_UPPER}
lower=$(mktemp -d -p {_LOWER}) upper=$(mktemp -d -p {_UPPER})
cp -a "$path/." "$lower"
mount -t tmpfs -o size=$((room + {_PAGE_BYTES})) tmpfs "$upper"
head -c {_PAGE_BYTES} /dev/zero > "$upper/filler"
mkdir "$upper/files" "$upper/work"
chown --reference="$path" "$upper/files"
chmod --reference="$path" "$upper/files"
layers=lowerdir=$lower,upperdir=$upper/files,workdir=$upper/work
mount -t overlay -o "$layers,metacopy=on,redirect_dir=on" full "$path" || mount -t overlay -o "$layers" full "$path"
"""
_UNMOUNT = 'umount --lazy "$path"'
_CLEAN_UP = f"umount --lazy {_UPPER}/* 2>/dev/null; rm -rf {_UPPER} {_LOWER}"
_MOUNT_READ_ONLY = 'mount --bind "$path" "$path" && mount -o remount,bind,ro "$path"'
_TRY_WRITE = (  # tries to write more than a full directory has room for, and prints dd's error
    f'LC_ALL=C dd if=/dev/zero of="$path/.swarmdrill-probe" bs={_ROOM_BYTES + _PAGE_BYTES} count=1 2>&1; '
    'rm -f "$path/.swarmdrill-probe" 2>/dev/null; true'
)
_Directories = Mapping[Machine, Sequence[str]]


class _MountTargets(NamedTuple):
    directories: _Directories  # the backup directories over which a fault can mount a file system
    skip_reasons: Sequence[Message]  # the reasons why it cannot do so for the others
    covers_all_destinations: bool  # the backup has nowhere else to write


def plan_full_destinations(
    context: DrillContext, destinations: Destinations, last_backup_files: Sequence[StoredFile]
) -> list[Injector]:
    """Return the injectors that fill each destination. Raises NotApplicable."""
    largest_file_bytes = max((each.size for each in last_backup_files), default=0)
    free_bytes = _ROOM_BYTES if largest_file_bytes > _SMALL_BACKUP_BYTES else 0
    injectors: list[Injector] = []
    for kind in _destination_kinds(destinations):
        if kind == "s3":
            injectors.append(partial(_fill_buckets, context, destinations))
            continue
        targets = _find_mount_targets(context, destinations, kind, with_overlay=True)
        if targets.directories:
            injectors.append(partial(_fill_directories, destinations, targets, free_bytes))
        injectors += (partial(_raise_not_applicable, reason) for reason in targets.skip_reasons)
    return injectors


def plan_unavailable_destinations(context: DrillContext, destinations: Destinations) -> list[Injector]:
    """Return the injectors that make each kind of destination unreachable or read-only. Raises NotApplicable."""
    injectors: list[Injector] = []
    for kind in _destination_kinds(destinations):
        if kind != "keep":  # a server
            injectors.append(partial(_block_server, context, destinations, kind))
            continue
        targets = _find_mount_targets(context, destinations, kind)
        if targets.directories:
            injectors.append(partial(_make_directories_read_only, targets))
        injectors += (partial(_raise_not_applicable, reason) for reason in targets.skip_reasons)
    return injectors


def _raise_not_applicable(reason: Message) -> NoReturn:  # with `reason` bound, an injector that only reports a skip
    raise CannotInject(reason)


def _destination_kinds(destinations: Destinations) -> list[DestinationKind]:
    if destinations.unknown_files_reason:
        raise NotApplicable(destinations.unknown_files_reason)
    return [*destinations.paths]


def _find_mount_targets(
    context: DrillContext, destinations: Destinations, kind: DestinationKind, *, with_overlay: bool = False
) -> _MountTargets:
    """Find the existing directories of one kind. A `keep` path that is a file stands for its parent."""
    directories: dict[Machine, list[str]] = {}
    skip_reasons: list[Message] = []
    shares = destinations.shares
    for machine in context.roles.all_machines:
        node_paths = [to_node_path(each, shares) for each in destinations.paths_on(machine, kind)]
        paths = shlex.join(with_server_paths(node_paths, shares))
        test = 'if [ -d "$path" ]; then printf "%s\\0" "$path"; elif [ -e "$path" ]; then dirname -z "$path"; fi'
        output = machine.shell.quietly(f"for path in {paths}; do {test}; done")
        for path in sorted(set(output.split("\0")[:-1])):  # each directory ends with NUL
            if reason := _reason_not_to_mount(machine, PurePosixPath(path)):
                skip_reasons.append(reason)
            elif with_overlay and (share := find_share(to_node_path(path, shares), shares)):
                # Each machine's overlay would hide its writes from the others.
                skip_reasons.append(message("The lab cannot fill the share {share}", share=share.name))
            else:
                directories.setdefault(machine, []).append(path)
    if not (directories or skip_reasons):
        skip_reasons.append(message("No keep path exists on any machine"))
    covers_all_destinations = len(destinations.paths) == 1 and not skip_reasons  # `paths` has one entry per kind
    return _MountTargets(directories, list(dict.fromkeys(skip_reasons)), covers_all_destinations)


def _reason_not_to_mount(machine: Machine, path: PurePosixPath) -> Message:
    """Return why a fault must not mount anything over `path`; empty if it may."""
    data_root = machine.data_root()
    if any(PurePosixPath(each).is_relative_to(path) for each in (f"{data_root}/swarm", "/run", "/etc", "/root/.ssh")):
        return message("The backup shares {path} with Docker or the system", path=path)
    return NO_MESSAGE


def _run_on_path(machine: Machine, path: str, script: str) -> str:
    with trace.polling():
        result = machine.run(f"path={shlex.quote(path)}\n{script}", check=False, timeout=COPY_TIMEOUT_SECONDS)
    if result.exit_status:
        why = " ".join(result.stderr.split())
        raise LabBroken(message("{path} on {machine} could not be mounted: {why}", path=path, machine=machine, why=why))
    return result.stdout


@contextmanager
def _mount_over(directories: _Directories, mount: str, expected_error: str) -> Iterator[list[Message]]:
    """Run the `mount` script on each directory, and confirm that writes fail. Yield a description of each place."""
    containers: dict[str, set[str]] = {}  # the services and containers that may write to each path
    with ExitStack() as mounts:
        for machine, paths in directories.items():
            mounts.callback(machine.shell.quietly, _CLEAN_UP)
            mounts.callback(share_mounts, machine, "uncover", paths)  # also for containers that started meanwhile
            for path in paths:
                _run_on_path(machine, path, mount)
                mounts.callback(_run_on_path, machine, path, _UNMOUNT)
                if expected_error not in _run_on_path(machine, path, _TRY_WRITE):
                    raise LabBroken(message("{path} on {machine} still accepts writes", path=path, machine=machine))
                containers.setdefault(path, set()).update(share_mounts(machine, "cover", [path]))
        places = []
        for path in sorted({path for paths in directories.values() for path in paths}):
            machines = [machine for machine, paths in directories.items() if path in paths]
            place = message("{path} on {machines:,}", path=path, machines=machines)
            if names := sorted(containers[path]):
                place = message("{place} (mounted in {names:,})", place=place, names=names)
            places.append(place)
        yield places


@contextmanager
def _fill_directories(destinations: Destinations, targets: _MountTargets, free_bytes: int) -> Iterator[Injection]:
    files_before = destinations.list_files()
    mount_script = f"room={free_bytes}\n{_MOUNT_FULL_OVERLAY}"
    with _mount_over(targets.directories, mount_script, expected_error="No space left on device") as places:
        effect = message("A test write to {places:;} failed: no space left on device", places=places)
        yield Injection(effect, blocks_every_write=targets.covers_all_destinations)
        files_after = destinations.list_files()  # the backup has run, and the overlay is still mounted
        saved_files = destinations.save(files_after) if files_after != files_before else None
    if saved_files:  # unmounting discarded what the backup wrote, which a real disk would keep
        destinations.put_back(saved_files)
        saved_files.delete_archives()


@contextmanager
def _make_directories_read_only(targets: _MountTargets) -> Iterator[Injection]:
    with _mount_over(targets.directories, _MOUNT_READ_ONLY, expected_error="Read-only file system") as places:
        effect = message("A test write to {places:;} failed: read-only file system", places=places)
        yield Injection(effect, blocks_every_write=targets.covers_all_destinations)


@contextmanager
def _fill_buckets(context: DrillContext, destinations: Destinations) -> Iterator[Injection]:
    server = context.spec.servers.s3
    assert server, "the drill has this kind of destination"
    with s3.rejecting_uploads(context.roles.client, server.endpoint):
        effect = message("A test upload to {server} was rejected, as it is over a quota", server=server.endpoint)
        yield Injection(effect, blocks_every_write=len(destinations.paths) == 1)  # if no other kind is used


@contextmanager
def _block_server(context: DrillContext, destinations: Destinations, kind: DestinationKind) -> Iterator[Injection]:
    name, port = context.spec.servers.endpoints[kind]
    with units.refusing_connections(context.roles.client, name, port):
        effect = message("A test connection to {server} was refused", server=f"{name}:{port}")
        yield Injection(effect, blocks_every_write=len(destinations.paths) == 1)  # if no other kind is used
