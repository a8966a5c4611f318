"""List, save and put back the files in a procedure's destinations, the places where it stores backups.

These are the paths under `keep` in drill.yaml, and the lab's SFTP and S3 servers, which run on the client machine.
The client is a lab machine outside the swarm. A machine's `shell.quietly` returns a command's output.
"""

import json
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from importlib.resources import files
from itertools import count
from pathlib import PurePosixPath
from typing import Literal, NamedTuple

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.commands.certify.faults.container_mounts import share_mounts
from swarmdrill._internal.data.locations import paths_held_by, to_node_path
from swarmdrill._internal.lab.servers import s3
from swarmdrill._internal.lab.servers.shares import list_shares, require_own
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline import backup_transfer
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.request.drill_file import Drill

DestinationKind = Literal["keep", "sftp", "s3"]
# A copy of the S3 server's objects on the client, so that they can be handled like files.
S3_MIRROR = "/var/lib/swarmdrill/s3"
_FILES_SCRIPT_PATH = "/run/swarmdrill-backup-files"
_PATHS_PER_COMMAND = 200


class StoredFile(NamedTuple):
    """A file or directory in a destination. `machine` is the name that its machine had before any disaster."""

    machine: str
    path: str
    size: int
    digest: str
    modified: int  # in seconds since the epoch
    access: str  # owner:group:mode


Listing = frozenset[StoredFile]


@dataclass(frozen=True)
class SavedFiles:
    """A copy of the backup destinations at one moment, stored as archives on this host."""

    listing: Listing
    keep: Mapping[str, backup_transfer.MachineBackup]  # the paths under `keep:` in drill.yaml, by machine
    servers: Mapping[str, backup_transfer.MachineBackup]  # the files of the lab's servers, by machine

    def delete_archives(self) -> None:
        """Free this host's disk. The files can no longer be put back."""
        for copy in (*self.keep.values(), *self.servers.values()):
            if copy.archive:
                copy.archive.unlink()


def find_new_files(listing: Listing, earlier: Listing) -> list[StoredFile]:
    """Return the non-empty files that were written since the `earlier` listing. A renamed file is not new."""
    known = {(each.machine, each.digest, each.modified) for each in earlier}
    return sorted(each for each in listing if each.size and (each.machine, each.digest, each.modified) not in known)


def _resolve_paths(machine: Machine, paths: Sequence[str]) -> list[str]:
    """Return the paths without symbolic links, and without those that lie inside another."""
    if not paths:
        return []
    output = machine.shell.quietly(f"readlink -mz -- {shlex.join(paths)}")
    resolved = set(output.split("\0")[:-1])  # each path ends with a NUL
    return sorted(path for path in resolved if resolved.isdisjoint(map(str, PurePosixPath(path).parents)))


class Destinations:
    """A drill's destinations. If backups cannot be found, `paths` is empty and `unknown_files_reason` says why."""

    def __init__(self, context: DrillContext) -> None:
        self._context = context
        self.shares = list_shares(context.cluster.lab)
        self._save_numbers = count(1)  # each `save` gets its own directory
        self._resolved_paths_cache: dict[tuple[str, tuple[str, ...]], list[str]] = {}  # by machine name and paths
        self.unknown_files_reason = _why_files_are_unknown(context)
        drill = context.spec
        paths: dict[DestinationKind, Sequence[str]] = {}
        if drill.keep:
            paths["keep"] = drill.keep
        if sftp := drill.servers.sftp:
            home = context.roles.client.shell.quietly(f"echo ~{sftp.user}").strip()
            directories = [str(PurePosixPath(home, each)) for each in sftp.directories]
            # Leave out root's home if possible: it also holds the keys and caches of the steps that run on the client.
            paths["sftp"] = directories if directories and sftp.user == "root" else [home, *directories]
        if drill.servers.s3:
            paths["s3"] = [S3_MIRROR]
        self.paths: Mapping[DestinationKind, Sequence[str]] = {} if self.unknown_files_reason else paths

    def paths_on(self, machine: Machine, kind: DestinationKind | None = None) -> list[str]:
        """Return a machine's resolved destination paths, of one `kind` or of all. They need not exist."""
        is_client = machine == self._context.roles.client
        kinds_on_machine = [each for each in self.paths if is_client or each == "keep"]  # servers run on the client
        selected_kinds = [each for each in kinds_on_machine if kind is None or each == kind]
        paths = tuple(path for each in selected_kinds for path in self.paths[each])
        if (machine.name, paths) not in self._resolved_paths_cache:
            self._resolved_paths_cache[machine.name, paths] = _resolve_paths(machine, paths)
        return self._resolved_paths_cache[machine.name, paths]

    def _held_paths(self, machine: Machine) -> list[str]:
        return paths_held_by(machine, self.paths_on(machine), self.shares)

    def list_files(self) -> Listing:
        roles = self._context.roles
        if "s3" in self.paths:
            sync_s3_mirror(roles.client, "pull")

        def list_machine(machine: Machine) -> list[StoredFile]:
            paths = self._held_paths(machine)
            rows = json.loads(_run_files_script(machine, "list", *paths)) if paths else []
            return [StoredFile(self._name_before_disaster(machine), *row) for row in rows]

        return frozenset().union(*roles.cluster.on_each(list_machine, roles.all_machines).values())

    def save(self, listing: Listing) -> SavedFiles:
        """Download the files to this host. `listing` must be fresh from `list_files`, which updates the S3 mirror."""
        roles = self._context.roles
        keep_paths = self._context.spec.keep
        directory = roles.cluster.lab.directory / "kept" / f"fault-{next(self._save_numbers)}"
        server_paths = [path for kind, paths in self.paths.items() if kind != "keep" for path in paths]
        download = partial(backup_transfer.download, preexisting_files={}, shares=self.shares)
        return SavedFiles(
            listing,
            keep=download(roles.all_machines, keep_paths, directory) if keep_paths else {},
            servers=download([roles.client], server_paths, directory / "servers") if server_paths else {},
        )

    def put_back(self, saved: SavedFiles) -> None:
        """Make the destinations hold exactly the `saved` files."""
        roles = self._context.roles
        require_own(roles.cluster, self.shares)
        changed_machine_names = {file.machine for file in self.list_files().symmetric_difference(saved.listing)}

        def put_back_on(machine: Machine) -> None:
            # Clear each path: delete a file (-mindepth 0), but only empty a directory, which a container may mount.
            clear = '[ ! -e "$path" ] || find "$path" -mindepth "$([ -d "$path" ] && echo 1 || echo 0)" -delete'
            machine.shell.quietly(f"for path in {shlex.join(self._held_paths(machine))}; do {clear}; done")
            for copy_by_machine in (saved.keep, saved.servers):
                if copy := copy_by_machine.get(self._name_before_disaster(machine)):
                    backup_transfer.upload(
                        machine, copy, paths=()
                    )  # no `paths` for `upload` to clear: that was done above
            share_mounts(machine, "uncover", self.paths_on(machine, "keep"))  # a container may mount a subdirectory

        machines = [each for each in roles.all_machines if self._name_before_disaster(each) in changed_machine_names]
        roles.cluster.on_each(put_back_on, machines)
        if roles.client.name in changed_machine_names:
            self._push_s3_mirror()
            if self.shares:
                self.refresh_mounts()

    def refresh_mounts(self) -> None:
        """Give the running containers the current `keep` directories, after the lab has replaced those."""
        cluster = self._context.cluster
        cluster.on_each(lambda each: share_mounts(each, "uncover", self.paths_on(each, "keep")), cluster.machines)

    def truncate(self, stored_files: Sequence[StoredFile]) -> list[int]:
        """Cut off half of each file's content, and return their new sizes. Raises LabBroken."""
        require_own(self._context.cluster, self.shares)
        for machine in self._context.roles.all_machines:
            paths = [each.path for each in stored_files if each.machine == self._name_before_disaster(machine)]
            for start in range(0, len(paths), _PATHS_PER_COMMAND):
                _run_files_script(machine, "truncate", *paths[start : start + _PATHS_PER_COMMAND])
        self._push_s3_mirror()
        new_sizes = {(each.machine, each.path): each.size for each in self.list_files()}
        for file in stored_files:
            if new_sizes.get((file.machine, file.path), file.size) >= file.size:  # it is not smaller, or is gone
                raise LabBroken(message("{path} could not be truncated", path=file.path))
        return [new_sizes[each.machine, each.path] for each in stored_files]

    def _push_s3_mirror(self) -> None:
        if "s3" in self.paths:
            sync_s3_mirror(self._context.roles.client, "push")

    def _name_before_disaster(self, machine: Machine) -> str:
        old_names = {new_name: old_name for new_name, (old_name, _address) in self._context.roles.predecessors.items()}
        return old_names.get(machine.name, machine.name)  # a machine that replaced no other keeps its name


def sync_s3_mirror(client: Machine, direction: Literal["pull", "push"]) -> None:
    """Make `S3_MIRROR` match the S3 server's objects (pull), or those match the mirror (push)."""
    _run_files_script(client, direction, s3.FILER_URL, S3_MIRROR)


def has_destination(drill: Drill) -> bool:
    return bool(drill.keep or drill.servers.sftp or drill.servers.s3)


def _why_files_are_unknown(context: DrillContext) -> Message:
    drill = context.spec
    if not has_destination(drill):
        return message("The drill has no keep path, SFTP server or S3 server")
    for live_path in map(PurePosixPath, context.data_tracker.listed_paths()):  # the applications' own data
        for path in (to_node_path(each, list_shares(context.cluster.lab)) for each in drill.keep):
            if live_path.is_relative_to(path) or PurePosixPath(path).is_relative_to(live_path):
                return message("The keep path {path} holds live data, so it cannot be told from the backup", path=path)
    return NO_MESSAGE


def _run_files_script(machine: Machine, *arguments: str) -> str:
    """Send the `backup-files` script to a machine on stdin, run it there with `arguments`, and return its output."""
    script = (files("swarmdrill._internal.execution") / "on_machines" / "backup-files").read_text(encoding="utf-8")
    command = f"cat > {_FILES_SCRIPT_PATH} && python3 -IS {_FILES_SCRIPT_PATH} {shlex.join(arguments)}"
    return machine.shell.quietly(command, script, timeout=backup_transfer.COPY_TIMEOUT_SECONDS)
