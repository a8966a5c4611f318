"""Put a real backup into a lab: as an overlay that keeps the lab's changes to itself, or else as a copy.

Only a helper container mounts the original, read-only, so no node can reach it.
"""

import csv
import io
import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass, field
from importlib.resources import files
from pathlib import Path, PurePosixPath

from swarmdrill._internal.backup.layout import WAL
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.drill.data import listed_mounts
from swarmdrill._internal.commands.verify.drill.disk_space import describe_shortage
from swarmdrill._internal.commands.verify.drill.layout import BackupPart, measure_backup
from swarmdrill._internal.commands.verify.drill.request import RealBackupRequest
from swarmdrill._internal.data.kept_volumes import keep_path
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.servers import s3
from swarmdrill._internal.lab.servers.shares import list_shares
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.declared import DeclaredData

COPY_SECONDS = 86400
_MOUNT_POINT, _CHANGES = "/source", "/changes"
# EBUSY and EXDEV, as glibc, musl and Go word them: a mount point cannot be moved or removed, and no link crosses it.
_MOUNT_ERRORS = re.compile("resource busy|cross-device link", re.IGNORECASE)


@dataclass
class SuppliedBackup:
    """A backup in the lab. `targets` has the path of each part that is not a bucket."""

    targets: dict[BackupPart, PurePosixPath] = field(default_factory=dict)
    has_mounts: bool = False

    def has_hindered(self, step_runs: Iterable[StepRun]) -> bool:
        """Return whether a step printed an error that a mount point causes, and a plain directory would not."""
        texts = (text for run in step_runs for text in (run.result.output_tail, *run.result.error_lines))
        return self.has_mounts and any(map(_MOUNT_ERRORS.search, texts))


def container_name(lab: Lab, machine_name: str) -> str:
    return f"swarmdrill-{lab.id}-{machine_name}"


def supply_backup(request: RealBackupRequest, roles: MachineRoles) -> SuppliedBackup:
    """Put the backup where the restore steps expect it. Raises LabBroken if that fails or the backup has changed."""
    supplied = SuppliedBackup()
    machines = {each.name: each for each in roles.all_machines}
    lab = roles.cluster.lab
    declared = DeclaredData(request.drill, request.stacks)
    sftp = request.drill.spec.servers.sftp  # the settings of the lab's SFTP server, if it has one
    with trace.phase("put the backup into the lab"):
        require_unchanged(request)
        for part in request.parts:  # each is a file or directory of the backup, with its destination
            if part.kind == "s3":
                _fill_bucket(lab, part)
                continue
            machine = machines[part.machine]
            owner = sftp.user if sftp and part.kind == "sftp" else ""  # empty: keep the files' owners
            path = keep_path(part.target, declared, roles.cluster.managers[0]) if part.kind == "keep" else part.target
            target = supplied.targets[part] = _prepare_target(machine, path, owner)
            if request.may_mount and _suits_mount(part, target, declared, roles) and _mount(lab, part, target):
                supplied.has_mounts = True
            else:
                _copy(lab, part, target)
            if owner:
                _hand_over(machine, target, owner)
    return supplied


def require_unchanged(request: RealBackupRequest) -> None:
    """Raise LabBroken if the backup on this host differs from the one that was measured at the start."""
    try:
        is_unchanged = measure_backup(*(each.source for each in request.parts)) == request.size
    except UsageProblem:  # a file has just been removed
        is_unchanged = False
    if not is_unchanged:
        raise LabBroken(message("The backup changed during the test. Verify it when no backup job is running."))


def _prepare_target(machine: Machine, path: str, owner: str) -> PurePosixPath:
    """Resolve a path, which may be relative to the owner's home, and create its parent."""
    resolve_command = f"cd ~{owner} && realpath --canonicalize-missing -- {shlex.quote(path)}"
    target = PurePosixPath(machine.shell.quietly(resolve_command).removesuffix("\n"))
    machine.run(f"mkdir -p {shlex.quote(str(target.parent))}")
    return target


def _suits_mount(part: BackupPart, target: PurePosixPath, declared: DeclaredData, roles: MachineRoles) -> bool:
    """Return whether a mount can stand in for a copy, as far as this host can tell. `mount-backup` checks the rest."""
    if not part.source.is_dir() or any(part.source.glob(WAL)):  # one file, or one state that may be moved into place
        return False
    # Other nodes would not see a mount on a share, and a listed store is measured as one file system.
    taken = [path for share in list_shares(roles.cluster.lab) for path in (share.path, share.client_path) if path]
    for mount in listed_mounts(declared):
        volume = f"{roles.cluster.managers[0].data_root()}/volumes/{mount.name}/_data"
        taken.append(mount.name if mount.kind == "bind" else mount.bound_path or volume)
    return not any(target.is_relative_to(path) or PurePosixPath(path).is_relative_to(target) for path in taken)


def _mount(lab: Lab, part: BackupPart, target: PurePosixPath) -> bool:
    """Mount a part, and return whether that was possible. Its changes go to the node's volume, and end with it."""
    options = (
        *("--network=none", "--cap-add=SYS_ADMIN", "--cap-add=DAC_READ_SEARCH", "--security-opt=seccomp=unconfined"),
        f"--mount=type=volume,source={container_name(lab, part.machine)},target={_CHANGES},volume-nocopy",
    )
    command = _python("mount-backup", _MOUNT_POINT, _CHANGES, str(target))
    answer = _run_helper(lab, part, options, command)
    if answer == "whiteouts":
        _require_room(lab, part)
        answer = _run_helper(lab, part, options, (*command, "--copy"))
    trace.observe(message("mount the backup"), answer, machine=part.machine)
    return answer == "mounted"


def _copy(lab: Lab, part: BackupPart, target: PurePosixPath) -> None:
    """Copy a part through the node's /proc/1/root, which is as fast as `cp` on the host, unlike SSH."""
    _require_room(lab, part)
    command = ("cp", "--archive", "--no-target-directory", _MOUNT_POINT, f"/proc/1/root{target}")
    _run_helper(lab, part, ("--network=none",), command)


def _fill_bucket(lab: Lab, part: BackupPart) -> None:
    _require_room(lab, part)
    command = _python("fill-bucket", _MOUNT_POINT, f"{s3.FILER_URL}/buckets/{part.target}/")
    _run_helper(lab, part, (f"--network=container:{container_name(lab, part.machine)}",), command)


def _hand_over(machine: Machine, target: PurePosixPath, owner: str) -> None:
    """Let the owner write. The user's copy may be read-only, but tools such as restic write a lock file."""
    path = shlex.quote(str(target))
    machine.run(f"chown --recursive {owner} {path} && chmod --recursive u+rwX {path}", timeout=COPY_SECONDS)


def _require_room(lab: Lab, part: BackupPart) -> None:
    storage = Containers(registry.provider_of_lab(lab).host).storage_directories()
    if shortage := describe_shortage(storage, measure_backup(part.source).bytes):
        raise LabBroken(shortage)


def _python(script: str, *arguments: str) -> tuple[str, ...]:
    program = (files("swarmdrill._internal.execution") / "on_machines" / script).read_text(encoding="utf-8")
    return ("python3", "-Ic", program, *arguments)


def _run_helper(lab: Lab, part: BackupPart, more_options: tuple[str, ...], command: tuple[str, ...]) -> str:
    """Run a command with the part at /source. The helper shares the node's processes, so it ends with the node."""
    options = (
        *("--rm", "--log-driver=none", f"--pid=container:{container_name(lab, part.machine)}"),
        *("--cap-add=SYS_PTRACE", "--security-opt=apparmor=unconfined", "--security-opt=label=disable"),
        f"--mount={_read_only_mount(part.source)}",
        *more_options,
    )
    image = str(lab.plan().machine["image"])
    return registry.provider_of_lab(lab).host.docker("run", *options, image, *command, timeout=COPY_SECONDS)


def _read_only_mount(source: Path) -> str:
    """Return the value for `docker run --mount`, which Docker parses as CSV."""
    line = io.StringIO()
    csv.writer(line).writerow(("type=bind", f"source={source.resolve()}", f"target={_MOUNT_POINT}", "readonly"))
    return line.getvalue().removesuffix("\r\n")
