"""Copy a real backup into a lab. A helper container mounts it read-only, so no node can reach the original."""

import csv
import io
import shlex
from dataclasses import replace
from importlib.resources import files
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.drill.layout import BackupPart, measure_backup
from swarmdrill._internal.commands.verify.drill.request import RealBackupRequest
from swarmdrill._internal.data.kept_volumes import keep_path
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.servers import s3
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.declared import DeclaredData

COPY_SECONDS = 86400
_MOUNT_POINT = "/source"


def container_name(lab: Lab, machine_name: str) -> str:
    return f"swarmdrill-{lab.id}-{machine_name}"


def copy_backup(request: RealBackupRequest, roles: MachineRoles) -> dict[BackupPart, PurePosixPath]:
    """Copy the backup to where the restore steps expect it, and return the path of each part that is not a bucket.

    Raises LabBroken if that fails or the backup changes.
    """
    targets = {}
    machines = {each.name: each for each in roles.all_machines}
    lab = roles.cluster.lab
    declared = DeclaredData(request.drill, request.stacks)
    sftp = request.drill.spec.servers.sftp  # the settings of the lab's SFTP server, if it has one
    with trace.phase("copy the backup into the lab"):
        for part in request.parts:  # each is a file or directory of the backup, with its destination
            if part.kind == "s3":
                script = files("swarmdrill._internal.execution") / "on_machines/fill-bucket"
                program = script.read_text(encoding="utf-8")
                command = ("python3", "-Ic", program, _MOUNT_POINT, f"{s3.FILER_URL}/buckets/{part.target}/")
                _run_helper(lab, part, command, network=f"container:{container_name(lab, part.machine)}")
            else:
                owner = sftp.user if sftp and part.kind == "sftp" else ""  # empty: keep the files' owners
                target = (
                    keep_path(part.target, declared, roles.cluster.managers[0]) if part.kind == "keep" else part.target
                )
                targets[part] = _copy_files(lab, replace(part, target=target), machines[part.machine], owner)
    try:
        is_unchanged = measure_backup(*(each.source for each in request.parts)) == request.size
    except UsageProblem:  # a file has just been removed
        is_unchanged = False
    if not is_unchanged:
        raise LabBroken(message("The backup changed while it was copied. Verify it when no backup job is running."))
    return targets


def _copy_files(lab: Lab, part: BackupPart, machine: Machine, owner: str) -> PurePosixPath:
    """Copy a part through the node's /proc/1/root, which is as fast as `cp` on the host, unlike SSH."""
    resolve_command = f"cd ~{owner} && realpath --canonicalize-missing -- {shlex.quote(part.target)}"
    target = PurePosixPath(machine.shell.quietly(resolve_command).removesuffix("\n"))
    machine.run(f"mkdir -p {shlex.quote(str(target.parent))}")
    copy_command = ("cp", "--archive", "--no-target-directory", _MOUNT_POINT, f"/proc/1/root{target}")
    _run_helper(lab, part, copy_command, network="none")
    if owner:
        # The user's copy may be read-only, but tools such as restic write a lock file.
        path = shlex.quote(str(target))
        machine.run(f"chown --recursive {owner} {path} && chmod --recursive u+rwX {path}", timeout=COPY_SECONDS)
    return target


def _run_helper(lab: Lab, part: BackupPart, command: tuple[str, ...], *, network: str) -> None:
    """Run a command with the part at /source. The helper shares the node's processes, so it ends with the node."""
    options = (
        *("--rm", "--log-driver=none", f"--network={network}", f"--pid=container:{container_name(lab, part.machine)}"),
        *("--cap-add=SYS_PTRACE", "--security-opt=apparmor=unconfined", "--security-opt=label=disable"),
        f"--mount={_read_only_mount(part.source)}",
    )
    image = str(lab.plan().machine["image"])
    registry.provider_of_lab(lab).host.docker("run", *options, image, *command, timeout=COPY_SECONDS)


def _read_only_mount(source: Path) -> str:
    """Return the value for `docker run --mount`, which Docker parses as CSV."""
    line = io.StringIO()
    csv.writer(line).writerow(("type=bind", f"source={source.resolve()}", f"target={_MOUNT_POINT}", "readonly"))
    return line.getvalue().removesuffix("\r\n")
