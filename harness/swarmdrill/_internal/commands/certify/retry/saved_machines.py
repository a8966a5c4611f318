"""Save the state of a lab's machines, and undo what an attempt has since left on them."""

import glob
import json
import re
import shlex
from collections.abc import Collection, Sequence
from importlib.resources import files

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.certify.faults.destinations import S3_MIRROR, sync_s3_mirror
from swarmdrill._internal.lab.servers.shares import list_shares, mount_shares, require_own
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.backup_transfer import COPY_TIMEOUT_SECONDS
from swarmdrill._internal.pipeline.context import DrillContext

_PROGRAM = files("swarmdrill._internal.execution") / "on_machines" / "rewind-files"
_ROOTS = ("/", "/dev/shm", "/run/*lock*", S3_MIRROR)
# The running system, Docker and the lab own these.
_SYSTEM_PATHS = (
    *("/dev", "/proc", "/run", "/sys", "/var/log", "*/tmp/systemd-private-*", "/tmp/runc-*", "/var/lib/systemd"),
    *("/var/lib/containerd", "/var/lib/seaweedfs", "/var/lib/swarmdrill*", "/etc/swarmdrill-servers"),
)
# Docker's own entries in its data root. Procedures often keep copies beside them.
_ENGINE_ENTRIES = (
    *("buildkit", "containerd", "containers", "engine-id", "image", "network", "plugins", "runtimes", "swarm", "tmp*"),
    *("trust", "volumes", "btrfs", "fuse-overlayfs", "overlay2", "rootfs", "vfs", "zfs"),
)
_PACKAGED_DIRECTORIES = ("/boot", "/usr/bin", "/usr/include", "/usr/lib", "/usr/libexec", "/usr/sbin", "/usr/share")
_SYSTEM_UNIT = re.compile(r"(docker|containerd|dbus|ssh)[.@]|systemd-|user[-@]")
_LIST_UNITS = "systemctl list-units --type=service,timer,path --state=active,activating --plain --no-legend"
# A step's control group exists for as long as one of its background processes runs.
_LIST_STEP_GROUPS = "find /sys/fs/cgroup -type d -name 'swarmdrill-step@*' 2>/dev/null || true"
_LISTED_PATHS = 3


def docker_lines(machine: Machine, *arguments: str) -> list[str]:
    """Run a Docker command, and return its lines. Raises DaemonError."""
    reply = machine.engine.docker(*arguments, why=message("undo the last attempt"))
    reply.or_raise()
    return reply.stdout.splitlines()


class SavedMachine:
    """One machine's files, running units and images at the time of its creation. Raises LabBroken or DaemonError.

    Of Docker's own files, it covers only the `volumes`. It leaves the `excluded_paths` alone.
    Only the client covers the shares.
    """

    def __init__(
        self,
        name: str,
        machine: Machine,
        context: DrillContext,
        volumes: Collection[str] = (),
        excluded_paths: Sequence[str] = (),
    ) -> None:
        self.machine = machine
        self._is_node = machine != context.roles.client
        self._has_s3 = not self._is_node and context.spec.servers.s3 is not None
        self._data_root = machine.data_root()
        engine_paths = [f"{self._data_root}/{each}" for each in _ENGINE_ENTRIES]
        self._cluster, self._shares = context.cluster, list_shares(context.cluster.lab)
        share_roots = [each.path for each in self._shares if not self._is_node and each.path not in excluded_paths]
        share_views = [path for each in self._shares for path in each.mount_points(machine)]
        share_views += (
            f"{self._data_root}/volumes/{each}/_data" for each in filter(context.declared.shared_path_of, volumes)
        )
        self._request = {
            "directory": f"/var/lib/swarmdrill/saved-{name}",
            "roots": [
                *map(glob.escape, share_roots),
                *_ROOTS,
                *(f"{self._data_root}/volumes/{each}" for each in volumes),
            ],
            "excluded": [*_SYSTEM_PATHS, *engine_paths, *map(glob.escape, (*excluded_paths, *share_views))],
            "uncopied": _PACKAGED_DIRECTORIES,
        }
        self._units = self._list_units()
        self._step_groups = self._list_step_groups()
        self._images = self._list_images()
        if self._has_s3:
            sync_s3_mirror(machine, "pull")
        self._run_program("save")

    def end_new_processes(self) -> None:
        """Stop the units that have started since, and kill what later steps have left running."""
        if units := self._list_units() - self._units:
            self.machine.run(f"systemctl stop -- {shlex.join(sorted(units))}", check=False)  # one may just have ended
        for group in self._list_step_groups() - self._step_groups:
            processes = shlex.quote(f"{group}/cgroup.procs")
            self.machine.shell.quietly(f"while pids=$(grep -svx 0 {processes}); do kill -KILL $pids; sleep 0.1; done")

    def rewind_files(self, *, must_succeed: bool = True) -> None:
        """Delete the new files, and put back the changed ones. Raises LabBroken."""
        if self.machine.data_root() != self._data_root:
            raise LabBroken(message("a step has moved Docker's data root on {machine}", machine=self.machine))
        if not self._is_node:
            require_own(self._cluster, self._shares)
        failed = json.loads(self._run_program("rewind"))
        if failed and must_succeed:
            text = message(
                "{paths:,} on {machine} cannot be put back", paths=failed[:_LISTED_PATHS], machine=self.machine
            )
            raise LabBroken(text)
        if self._shares:  # a step may have unmounted one
            mount_shares(self._cluster, self.machine)
        self.machine.shell.quietly("systemctl daemon-reload")
        if self._has_s3:
            sync_s3_mirror(self.machine, "push")

    def remove_new_images(self) -> bool:
        """Remove the tags that are new or have moved. Return whether every saved image is still there."""
        images = self._list_images()
        if new_tags := sorted(each.split()[0] for each in images - self._images):
            docker_lines(self.machine, "rmi", "--force", *new_tags)
        return images >= self._images

    def _list_units(self) -> set[str]:
        names = (line.split()[0] for line in self.machine.shell.quietly(_LIST_UNITS).splitlines())
        return {each for each in names if not _SYSTEM_UNIT.match(each)}

    def _list_step_groups(self) -> set[str]:
        return set(self.machine.shell.quietly(_LIST_STEP_GROUPS).splitlines())

    def _list_images(self) -> set[str]:
        if not self._is_node:
            return set()
        lines = docker_lines(self.machine, "images", "--format={{.Repository}}:{{.Tag}} {{.ID}}")
        return {each for each in lines if "<none>" not in each}

    def _run_program(self, action: str) -> str:
        program = shlex.quote(_PROGRAM.read_text(encoding="utf-8"))
        request = json.dumps({**self._request, "action": action})
        timeout = self.machine.shell.clock.seconds(COPY_TIMEOUT_SECONDS)
        result = self.machine.remote.run(f"python3 -ISBc {program}", stdin=request, timeout=timeout)
        if result.exit_status:
            last_line = result.stderr.strip().rpartition("\n")[2]
            raise LabBroken(message("{name}: {why}", name=self.machine, why=last_line))
        return result.stdout
