"""Run commands as root on one machine, with a timeout, and record them in the trace (the drill's event log)."""

import shlex
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.redaction import mask_values
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult, CommandTimeout, SshConnection

COMMAND_SECONDS = 60


class CommandFailed(LabBroken):
    """A required command exited with a non-zero status."""


@dataclass(frozen=True)
class Shell:
    name: str  # the machine's name
    remote: SshConnection
    clock: Clock  # scales every `timeout`, given in seconds, to the lab's speed

    def run(
        self,
        command: str,
        *,
        why: Message = NO_MESSAGE,
        check: bool = True,
        timeout: float = COMMAND_SECONDS,
        stdin: str = "",
    ) -> CommandResult:
        """Run a command line and record it in the trace. Pass secrets through `stdin`, which is not recorded.

        `timeout` is in seconds before scaling. With `check`, a non-zero exit status raises CommandFailed with a command
        that reproduces it. Raises LabBroken if the machine is unreachable.
        """
        record = partial(trace.emit_command_finished, self.name, command, why=why)
        started = time.monotonic()
        try:
            result = self.remote.run(command, timeout=self.clock.seconds(timeout), stdin=stdin)
        except LabBroken as problem:
            error = "timed out" if isinstance(problem, CommandTimeout) else str(problem)
            record(exit_status=None, stdout="", stderr=error, duration=time.monotonic() - started)
            raise
        record(exit_status=result.exit_status, stdout=result.stdout, stderr=result.stderr, duration=result.duration)
        if check and result.exit_status != 0:
            summary = message(
                "{name}: exit status {exit_status} from: {pasteable}\n{stderr}",
                name=self,
                exit_status=result.exit_status,
                pasteable=self.ssh_command_line(command),
                stderr=mask_values((result.stderr or result.stdout).strip()),
            )
            raise CommandFailed(summary)
        return result

    def wrap_in_timeout(self, command: str, seconds: float) -> str:
        """Wrap `command` in timeout(1), so that exceeding `seconds` (scaled) is an exit status and not an error."""
        return f"timeout {self.clock.seconds(seconds):g} {command}"

    def quietly(self, command: str, stdin: str = "", *, timeout: float = COMMAND_SECONDS) -> str:
        """Run a command line without recording it, and return its output. Raises the same errors as `run`."""
        result = self.remote.run(command, timeout=self.clock.seconds(timeout), stdin=stdin)
        return self._stdout_or_raise(command, result)

    def stream(self, command: str, *, timeout: float, stdin: str | Path = "", stdout: Path | None = None) -> None:
        """Run a command line without recording it, streaming its input from or its output to a file on this host."""
        result = self.remote.stream(command, timeout=self.clock.seconds(timeout), stdin=stdin, stdout=stdout)
        self._stdout_or_raise(command, result)

    def _stdout_or_raise(self, command: str, result: CommandResult) -> str:
        if result.exit_status != 0:
            problem = message(
                "{name}: exit status {exit_status} from: {pasteable}",
                name=self,
                exit_status=result.exit_status,
                pasteable=self.ssh_command_line(command),
            )
            raise CommandFailed(problem)
        return result.stdout

    def ssh_command_line(self, command: str) -> str:
        """Return an ssh command line that reproduces `command` from the checkout's directory."""
        return f"ssh -F {shlex.quote(str(self.remote.ssh_config))} {self.name} {shlex.quote(command)}"
