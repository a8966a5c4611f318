"""The QEMU guest. Its only connection is SSH, from this host's loopback."""

import shlex
import socket
import subprocess
from dataclasses import dataclass
from pathlib import Path

from stock_host.disk import ENVIRONMENT, VENV
from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import acceleration
from swarmdrill._internal.host.setup.daemon import Daemon

_BOOT_SECONDS = 900
# Under emulation on a slow host, `upgrade` takes more than an hour.
_COMMAND_SECONDS = 3 * 3600
_CLEANUP_SECONDS = 600
_EMULATED_SCALE = 10
_TIMED_OUT = 124  # not TIMEOUT_STATUSES: without --kill-after, 137 is no timeout
_SSH_FAILED = 255
# The last three only make emulation faster.
_KERNEL_OPTIONS = "console=ttyS0 net.ifnames=0 no_timer_check mitigations=off tsc=reliable init_on_alloc=0"


@dataclass(frozen=True)
class Guest:
    """A guest whose disk, key and console log are in `directory`."""

    directory: Path

    @property
    def is_running(self) -> bool:
        return self._qemu().pid() is not None

    @property
    def ssh(self) -> list[str]:
        """The command that logs in as root."""
        port = (self.directory / "port").read_text(encoding="ascii")
        options = ("BatchMode=yes", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=ERROR")
        key = str(self.directory / "key")
        return ["ssh", "-F/dev/null", "-i", key, f"-p{port}", *(f"-o{each}" for each in options), "root@127.0.0.1"]

    def boot(self) -> None:
        """Start it and wait until systemd has finished. Raises StepFailed with the end of the console log."""
        key = self.directory / "key"
        if not key.exists():
            programs.check_output("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key))
        public = key.with_suffix(".pub").read_text(encoding="ascii").split()[1]
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        (self.directory / "port").write_text(str(port), encoding="ascii")
        accelerator = "tcg" if _is_emulated() else "kvm"
        disk = str(self.directory / "disk").replace(",", ",,")
        self._qemu(
            *("-nodefaults", "-no-user-config", "-no-reboot", "-display", "none", "-serial", "stdio"),
            *("-accel", accelerator, "-cpu", acceleration.CPU_MODELS[accelerator], "-smp", "2", "-m", "4096"),
            *("-kernel", str(self.directory / "vmlinuz"), "-initrd", str(self.directory / "initrd")),
            *("-append", f"{_KERNEL_OPTIONS} swarmdrill.ssh-ed25519={public}"),
            *("-drive", f"file={disk},format=raw,if=virtio,cache=unsafe", "-device", "virtio-rng-pci"),
            *("-netdev", f"user,id=ssh,restrict=on,hostfwd=tcp:127.0.0.1:{port}-:22"),
            *("-device", "virtio-net-pci,netdev=ssh,romfile="),
        ).start(self._has_booted, timeout=_BOOT_SECONDS)

    def remove(self) -> None:
        """Stop it if it runs, and delete its disk."""
        self._qemu().stop(timeout=programs.CALL_TIMEOUT_SECONDS)
        (self.directory / "disk").unlink(missing_ok=True)

    def run(self, script: str, log: Path) -> tuple[int, str]:
        """Run a script as the user with sudo. Return its status and output, which also goes to `log` as it comes."""
        scale = _EMULATED_SCALE if _is_emulated() else 1
        variables = f"PATH={VENV}/bin:/usr/bin {shlex.join(ENVIRONMENT)} SWARMDRILL_TIMEOUT_SCALE={scale}"
        # The guest enforces the limit: if only ssh ended, the script and its lab would disturb the next step.
        shell = f"timeout {_COMMAND_SECONDS} bash -eo pipefail -c {shlex.quote(script)}"
        command = [*self.ssh, f"cd ~user && runuser -u user -- env {variables} {shell}"]
        seconds = _COMMAND_SECONDS + _CLEANUP_SECONDS
        with log.open("ab", buffering=0) as file:
            file.write(f"$ {script}\n".encode())
            start = file.tell()
            try:
                status = subprocess.call(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file, timeout=seconds)
            except subprocess.TimeoutExpired:
                status = _TIMED_OUT
        if status == _TIMED_OUT:
            raise LabBroken(message("A command in the guest timed out"))
        if status == _SSH_FAILED:
            raise LabBroken(message("The connection to the guest was lost"))
        return status, log.read_bytes()[start:].decode(errors="replace")

    def fetch(self, directory: str, target: Path) -> None:
        """Copy the content of a directory in the user's home, if it exists."""
        command = f"cd ~user/{shlex.quote(directory)} && tar -c ."
        packed = subprocess.run([*self.ssh, command], capture_output=True, timeout=_COMMAND_SECONDS)
        if packed.stdout:
            subprocess.run(["tar", "--no-same-owner", "-xC", str(target)], input=packed.stdout, check=True)

    def _has_booted(self) -> bool:
        state = programs.run([*self.ssh, "systemctl is-system-running --wait"], timeout=programs.CALL_TIMEOUT_SECONDS)
        return state.stdout.strip() in ("running", "degraded")

    def _qemu(self, *arguments: str) -> Daemon:
        return Daemon(acceleration.QEMU, self.directory, arguments)


def _is_emulated() -> bool:
    return acceleration.detect_acceleration().driver == "qemu"
