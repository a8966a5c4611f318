"""Run commands on a remote host with the user's own `ssh`, keys and configuration. It never prompts."""

import shlex
from collections.abc import Sequence
from pathlib import Path

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.programs import ProgramResult
from swarmdrill._internal.lab.remote.inventory import RemoteHost

# A host counts as gone after 60 s of silence: three unanswered keepalives, 15 s apart (ssh_config(5)).
OPTIONS = (
    *("-o", "BatchMode=yes"),
    *("-o", "ConnectTimeout=15"),
    # A shared connection may have been opened without these options.
    *("-o", "ControlPath=none"),
    *("-o", "ServerAliveInterval=15"),
    *("-o", "ServerAliveCountMax=3"),
)
CALL_SECONDS = 60
SSH_ERROR_STATUS = 255  # `ssh` itself failed, rather than the command (ssh(1), "Exit status")


def ssh_arguments(host: RemoteHost) -> Sequence[str]:
    return (*OPTIONS, *host.ssh)


def cd_command(host: RemoteHost) -> str:
    return f"cd -- {shlex.quote(host.directory)}"


def run(host: RemoteHost, script: str, *, timeout: float = CALL_SECONDS, stdin: Path | None = None) -> ProgramResult:
    """Run a shell script on the host and return its result. Raises LabBroken if the host is unreachable."""
    result = programs.run(_command(host, script), timeout=timeout, stdin=stdin)
    if result.exit_status is None:
        raise HostFailed(host, message("no answer within {seconds:.0f} s", seconds=timeout))
    if result.exit_status == SSH_ERROR_STATUS:
        raise HostFailed(host, last_output_line(result))
    return result


def check_output(host: RemoteHost, script: str, *, timeout: float = CALL_SECONDS, stdin: Path | None = None) -> str:
    """Run a shell script and return its stripped output. Raises HostFailed with the last line if it fails."""
    result = run(host, script, timeout=timeout, stdin=stdin)
    if not result.ok:
        raise HostFailed(host, last_output_line(result))
    return result.stdout.strip()


def download(host: RemoteHost, script: str, file: Path, *, timeout: float) -> None:
    """Run a shell script and write its output to a local file. Raises HostFailed."""
    # The local shell gets the file as $0 and the ssh command as $@.
    result = programs.run(["sh", "-c", 'exec "$@" > "$0"', str(file), *_command(host, script)], timeout=timeout)
    if not result.ok:
        raise HostFailed(host, last_output_line(result))


def _command(host: RemoteHost, script: str) -> list[str]:
    return ["ssh", *ssh_arguments(host), f"exec sh -c {shlex.quote(script)}"]


def require_quiet_login(host: RemoteHost) -> None:
    """Raise HostFailed if the login shell prints anything, which would be mistaken for a command's output."""
    if noise := check_output(host, "true"):
        problem = message(
            "its shell prints {words!r} at login; limit that output to interactive sessions", words=noise[:40]
        )
        raise HostFailed(host, problem)


def last_output_line(result: ProgramResult) -> Message:
    """Return the last line of a program's stderr, or of its stdout if stderr is empty."""
    lines = (result.stderr.strip() or result.stdout.strip()).splitlines()
    return quoted(lines[-1]) if lines else message("exit status {status}, no output", status=str(result.exit_status))


class HostFailed(LabBroken):
    def __init__(self, host: RemoteHost, reason: Message) -> None:
        super().__init__(message("host {host}: {words}", host=host.name, words=reason))
