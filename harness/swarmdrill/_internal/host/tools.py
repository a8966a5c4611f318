"""Find programs on this host and check their versions."""

import os
import re
import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ProgramResult

Version = tuple[int, ...]

# dockerd and iptables are here, and not every user has these directories in PATH.
ADMIN_DIRECTORIES = ("/usr/local/sbin", "/usr/sbin", "/sbin")
# From the package debian-archive-keyring. mmdebstrap verifies Debian's packages with it.
DEBIAN_KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
_COMMAND_TIMEOUT_SECONDS = round(20 * programs.HOST_TIMEOUT_SCALE)


@dataclass(frozen=True)
class ToolStatus:
    """The result of checking a requirement: the `version` found, if any, and a `problem` that is empty if it is met."""

    version: str = ""
    problem: str = ""

    @property
    def ok(self) -> bool:
        return not self.problem


def find_program(program: str) -> str | None:
    path = os.pathsep.join((os.environ.get("PATH", os.defpath), *ADMIN_DIRECTORIES))
    return shutil.which(program, path=path)


def extract_version(text: str) -> str | None:
    match = re.search(r"\d+(?:\.\d+)+", text)
    return match.group() if match else None


def parse_version(version: str) -> Version:
    """Parse `"20.10.24"` into `(20, 10, 24)`, ignoring any suffix."""
    match = re.match(r"\d+(?:\.\d+)*", version)
    return tuple(int(part) for part in match.group().split(".")) if match else ()


def format_version(version: Version) -> str:
    return ".".join(map(str, version))


def check_program(program: str, version_flag: str = "--version", minimum: Version = ()) -> ToolStatus:
    path = find_program(program)
    if path is None:
        return ToolStatus(problem=message("{program} is missing", program=program))
    try:
        result = _run([path, version_flag])
    except OSError as problem:
        return ToolStatus(problem=message("{path} does not work: {problem}", path=path, problem=problem))
    if result.exit_status is None:
        reason = message(
            "{path} does not work: {flag} timed out after {answer_seconds} s",
            path=path,
            flag=version_flag,
            answer_seconds=_COMMAND_TIMEOUT_SECONDS,
        )
        return ToolStatus(problem=reason)
    version = extract_version(result.stdout)
    if not result.ok or version is None:
        first_line = (result.stdout.strip().splitlines() or ["nothing"])[0]
        reason = message(
            "{path} {flag} exited with status {status}: {printed}",
            path=path,
            flag=version_flag,
            status=result.exit_status,
            printed=first_line,
        )
        return ToolStatus(problem=reason)
    if parse_version(version) < minimum:
        needed = format_version(minimum)
        reason = message(
            "{path} is version {version}, but {minimum} or later is needed", path=path, version=version, minimum=needed
        )
        return ToolStatus(version, reason)
    return ToolStatus(version)


def command_output(command: Sequence[str]) -> str:
    """Return the command's combined stdout and stderr, or an empty string if it fails."""
    try:
        result = _run(command)
    except OSError:
        return ""
    return result.stdout if result.ok else ""


def _run(command: Sequence[str]) -> ProgramResult:
    return programs.run(command, timeout=_COMMAND_TIMEOUT_SECONDS, merged=True)


def read_version(program: str) -> str:
    """Return the version that a program prints; empty if it does not run."""
    return extract_version(command_output([program, "--version"])) or ""
