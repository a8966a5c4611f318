"""Find the pinned Docker client: the one that setup chose, which every call uses regardless of PATH.

A host can have several clients (Docker's and Debian's), and their order in PATH differs between a shell, cron and sudo.
Setup creates a symbolic link to the first suitable one. The link is alone in its directory, so that Vagrant, which
searches PATH, can be given the same client. To use another client, change the link.
"""

import os
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import tools
from swarmdrill._internal.host.tools import ToolStatus, Version

PROGRAM = "docker"
# `api_versions` checks whether a client fits a particular engine.
MINIMUM_VERSION: Version = (20, 10)


@dataclass(frozen=True)
class DockerClient:
    """A Docker client's path and version. The version is empty if the client reports none."""

    path: str
    version: str


def pin_path() -> Path:
    """Return the path of the symbolic link that pins the client."""
    return locations.tool_path(f"bin/{PROGRAM}")


def client_path() -> str:
    """Return the pinned client, else the first in PATH, else the bare name `docker`."""
    if os.access(pin_path(), os.X_OK):
        return str(pin_path().readlink())  # not the link, because a client may check the name that it was called by
    return tools.find_program(PROGRAM) or PROGRAM


def probe_client(program: str) -> DockerClient:
    return DockerClient(program, tools.read_version(program))


def find_clients() -> list[DockerClient]:
    """Return every working client in PATH order, followed by those in the sbin directories."""
    directories = (*os.environ.get("PATH", os.defpath).split(os.pathsep), *tools.ADMIN_DIRECTORIES)
    programs: dict[Path, Path] = {}  # keyed by real path: /bin is /usr/bin on most systems
    for directory in filter(None, directories):
        program = Path(directory, PROGRAM)
        if program.parent != pin_path().parent and os.access(program, os.X_OK) and program.is_file():
            programs.setdefault(program.resolve(), program)
    clients = (probe_client(str(program)) for program in programs.values())
    return [each for each in clients if each.version]


def find_suitable_clients() -> list[DockerClient]:
    return [each for each in find_clients() if tools.parse_version(each.version) >= MINIMUM_VERSION]


def check_any_client() -> ToolStatus:
    clients = find_suitable_clients()
    return ToolStatus(clients[0].version) if clients else tools.check_program(PROGRAM, minimum=MINIMUM_VERSION)


def check_pinned_client() -> ToolStatus:
    if not os.access(pin_path(), os.X_OK):
        return ToolStatus(problem=message("no client selected"))
    status = tools.check_program(str(pin_path().readlink()), minimum=MINIMUM_VERSION)
    return ToolStatus(f"{status.version} ({pin_path().readlink()})" if status.version else "", status.problem)


def docker_environment(engine_address: str) -> dict[str, str]:
    """Return the environment for a program that finds `docker` in PATH and the engine in DOCKER_HOST."""
    variables = {name: value for name, value in os.environ.items() if name != "DOCKER_CONTEXT"}
    return {**with_client_in_path(variables), "DOCKER_HOST": engine_address}


def with_client_in_path(environment: Mapping[str, str]) -> dict[str, str]:
    """Return `environment` with the pinned client's directory first in PATH, if there is one."""
    paths = [environment.get("PATH", os.defpath)]
    if os.access(pin_path(), os.X_OK):
        paths.insert(0, str(pin_path().parent))
    return {**environment, "PATH": os.pathsep.join(paths)}
