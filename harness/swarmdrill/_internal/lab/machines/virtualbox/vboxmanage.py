"""Run VBoxManage, VirtualBox's command-line client, and parse its output."""

import re
import shutil
import time
from dataclasses import dataclass

from swarmdrill._internal.base.programs import CALL_TIMEOUT_SECONDS, ClientFailed
from swarmdrill._internal.host.host import Host

PROGRAM = "VBoxManage"
SLOW_COMMAND_SECONDS = 300
# A machine's process keeps it locked for a moment after it is powered off.
UNLOCK_SECONDS = 30
UNLOCK_POLL_SECONDS = 0.5
LOCKED_ERROR = re.compile("already locked|while it is locked")


@dataclass(frozen=True)
class VBoxManage:
    host: Host

    def __call__(self, *arguments: str, timeout: float = CALL_TIMEOUT_SECONDS) -> str:
        """Run VBoxManage and return its output. `timeout` is in seconds. Raises ClientFailed."""
        return self.host.call(PROGRAM, *arguments, timeout=timeout)

    def run_when_unlocked(self, *arguments: str, timeout: float = CALL_TIMEOUT_SECONDS) -> str:
        """Run VBoxManage, retrying for up to 30 s while the machine is locked."""
        deadline = time.monotonic() + UNLOCK_SECONDS
        while True:
            try:
                return self(*arguments, timeout=timeout)
            except ClientFailed as problem:
                if not LOCKED_ERROR.search(problem.stderr) or time.monotonic() > deadline:
                    raise
            time.sleep(UNLOCK_POLL_SECONDS)

    def version(self) -> str:
        """Return the output of `--version`, with any driver warning; empty if the client is missing or broken."""
        try:
            return self("--version") if shutil.which(PROGRAM) else ""
        except ClientFailed:
            return ""

    def list_machines(self) -> list[str]:
        """Return the names of the user's machines, except those whose files are missing."""
        return re.findall(r'^"(.+)" \{[0-9a-f-]+\}$', self("list", "vms"), re.MULTILINE)

    def state(self, machine: str) -> str:
        """Return VirtualBox's name for the machine's state, such as running, paused, saved, poweroff or aborted."""
        return _first_capture(r'^VMState="(.*)"$', self("showvminfo", machine, "--machinereadable"))

    def list_snapshots(self, machine: str) -> list[str]:
        info = self("showvminfo", machine, "--machinereadable")
        return re.findall(r'^SnapshotName[-0-9]*="(.*)"$', info, re.MULTILINE)

    def extra_data(self, machine: str, key: str) -> str:
        """Return the value of `key` in the machine's extra data, VirtualBox's store for custom metadata."""
        return _first_capture(r"^Value: (.*)$", self("getextradata", machine, key))

    def machine_folder(self) -> str:
        return _first_capture(r"^Default machine folder: +(.*)$", self("list", "systemproperties"))


def _first_capture(pattern: str, text: str) -> str:
    match = re.search(pattern, text, re.MULTILINE)
    return match.group(1).strip() if match else ""
