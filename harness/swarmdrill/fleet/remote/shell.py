"""Commands on another host, by the user's own `ssh` with the user's keys and configuration. It never asks anything."""

import shlex
from collections.abc import Sequence
from pathlib import Path

from swarmdrill.base import programs
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import Message, quoted, said
from swarmdrill.base.programs import Ended
from swarmdrill.fleet.remote.listed import RemoteHost

# A host that says nothing for 60 s is gone: three unanswered questions, 15 s apart (ssh_config(5)).
OPTIONS = (
    *("-o", "BatchMode=yes"),
    *("-o", "ConnectTimeout=15"),
    # One that is shared may have been opened without these.
    *("-o", "ControlPath=none"),
    *("-o", "ServerAliveInterval=15"),
    *("-o", "ServerAliveCountMax=3"),
)
CALL_SECONDS = 60
# What `ssh` ends with where it is not the command that failed (ssh(1), "Exit status").
NOT_REACHED = 255


def words(host: RemoteHost) -> Sequence[str]:
    """What `ssh` is told before a command."""
    return (*OPTIONS, *host.ssh)


def within(host: RemoteHost) -> str:
    """The command with which a script goes to swarmdrill's directory there."""
    return f"cd -- {shlex.quote(host.directory)}"


def run(host: RemoteHost, script: str, *, timeout: float = CALL_SECONDS, stdin: Path | None = None) -> Ended:
    """Run a script of sh there and return how it ended. Raises LabBroken where the host cannot be reached."""
    ended = programs.run(_command(host, script), timeout=timeout, stdin=stdin)
    if ended.status is None:
        raise HostFailed(host, said("no answer within {seconds:.0f} s", seconds=timeout))
    if ended.status == NOT_REACHED:
        raise HostFailed(host, last_words(ended))
    return ended


def call(host: RemoteHost, script: str, *, timeout: float = CALL_SECONDS, stdin: Path | None = None) -> str:
    """What the script prints, stripped. Raises HostFailed with its last words where it fails."""
    ended = run(host, script, timeout=timeout, stdin=stdin)
    if not ended.ok:
        raise HostFailed(host, last_words(ended))
    return ended.stdout.strip()


def download(host: RemoteHost, script: str, file: Path, *, timeout: float) -> None:
    """Write what the script prints into a file here. Raises HostFailed."""
    ended = programs.run(["sh", "-c", 'exec "$@" > "$0"', str(file), *_command(host, script)], timeout=timeout)
    if not ended.ok:
        raise HostFailed(host, last_words(ended))


def _command(host: RemoteHost, script: str) -> list[str]:
    return ["ssh", *words(host), f"exec sh -c {shlex.quote(script)}"]


def require_silence(host: RemoteHost) -> None:
    """Raise HostFailed where its login prints something, which would be taken for a command's answer."""
    if noise := call(host, "true"):
        words = said("its shell prints {words!r} at login; limit that output to interactive sessions", words=noise[:40])
        raise HostFailed(host, words)


def last_words(ended: Ended) -> Message:
    """The last line of what a program said, in its errors where there are any."""
    lines = (ended.stderr.strip() or ended.stdout.strip()).splitlines()
    return quoted(lines[-1]) if lines else said("exit status {status}, no output", status=str(ended.status))


class HostFailed(LabBroken):
    """Another host cannot be reached, or does not do what it is told."""

    def __init__(self, host: RemoteHost, words: Message) -> None:
        super().__init__(said("host {host}: {words}", host=host.name, words=words))
