"""Suspend a restore's `cp` halfway, so that a power cut can hit an unfinished copy."""

from dataclasses import dataclass

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.machine import Machine

COPY_START_TIMEOUT_SECONDS = 20


@dataclass(frozen=True)
class SuspendedCopy:
    machine: Machine
    pid: int  # of the `cp` process

    def require_alive(self) -> None:
        why = message("check that the copy is still running before the power cut")
        self.machine.run(f"ps -o args= -p {self.pid}", why=why)


def start_suspended_copy(machine: Machine, backup: Backup) -> SuspendedCopy:
    """Start restoring the backup, and suspend `cp` as soon as the target directory exists.

    `cp` runs in its own session; otherwise the kernel would resume it when the shell exits (setpgid(2): orphaned
    groups). Raises CommandFailed if the copy finished before it could be suspended.
    """
    target = machine.swarm_dir()
    # Start `cp`, stop it once the target exists, and wait until its state is T (stopped).
    result = machine.run(
        f"setsid cp -r {backup.directory} {target} </dev/null >/dev/null 2>&1 & copy=$!; "
        f"until [ -e {target} ] || ! kill -0 $copy; do :; done; kill -STOP $copy; "
        "while state=$(ps -o state= -p $copy) && [ $state != T ]; do :; done; "
        "echo $copy; [ $state = T ]",
        why=message("interrupt the copy halfway"),
        timeout=COPY_START_TIMEOUT_SECONDS,
    )
    return SuspendedCopy(machine, int(result.stdout))
