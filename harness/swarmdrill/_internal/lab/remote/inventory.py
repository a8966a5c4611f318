"""Read the list of remote hosts from a hosts file and from addresses on the command line."""

import re
import shlex
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.serialization import FORBID_UNKNOWN_FIELDS, read_toml

# Relative to the remote home directory. It holds the installation, and the files of running drills.
DEFAULT_REMOTE_DIRECTORY = "swarmdrill-host"
MAX_CLUSTERS = 100
HOST_NAME_PATTERN = r"^[A-Za-z0-9][\w.-]*$"
WORKER_NAME_PATTERN = r"gw\d+"  # pytest-xdist's workers


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class _HostEntry:
    ssh: Annotated[str, Field(min_length=1)]  # arguments for `ssh`: the destination and any options, but no command
    # No spaces, because execnet splits paths at them.
    directory: Annotated[str, Field(pattern=r"^[\w./-]+$")] = DEFAULT_REMOTE_DIRECTORY
    clusters: Annotated[int, Field(ge=1, le=MAX_CLUSTERS)] | None = None


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class _HostsFile:
    hosts: Annotated[Mapping[Annotated[str, Field(pattern=HOST_NAME_PATTERN)], _HostEntry], Field(min_length=1)]


@dataclass(frozen=True)
class RemoteHost:
    """A named remote host, and the `ssh` arguments that reach it.

    `directory` is swarmdrill's directory there, relative to the home directory. `clusters` is the number of parallel
    labs, or None for as many as the host can run.
    """

    name: str
    ssh: tuple[str, ...]
    directory: str = DEFAULT_REMOTE_DIRECTORY
    clusters: int | None = None


_FILE_ADAPTER = TypeAdapter(_HostsFile)


def load_remote_hosts(file: Path | None, addresses: Iterable[str]) -> tuple[RemoteHost, ...]:
    """Return the hosts in `file` and `addresses` (`user@host`). Raises UsageProblem for a bad or duplicate name."""
    hosts = [] if file is None else _read_hosts(file)
    hosts += [RemoteHost(_host_name(address), (address,)) for address in addresses]
    if workers := [host.name for host in hosts if re.fullmatch(WORKER_NAME_PATTERN, host.name)]:
        text = message("host name {name} is reserved for pytest workers: rename it in a --hosts file", name=workers[0])
        raise UsageProblem(text)
    if duplicates := [name for name, number in Counter(host.name for host in hosts).items() if number > 1]:
        problem = message("duplicate host {name}: give each a unique name in a --hosts file", name=duplicates[0])
        raise UsageProblem(problem)
    return tuple(hosts)


def _read_hosts(file: Path) -> list[RemoteHost]:
    if not file.is_file():
        raise UsageProblem(message("{path}: there is no such file", path=file))
    return [_parse_host(name, entry) for name, entry in read_toml(file, _FILE_ADAPTER).hosts.items()]


def _parse_host(name: str, entry: _HostEntry) -> RemoteHost:
    try:
        arguments = shlex.split(entry.ssh)
    except ValueError as problem:
        summary = message("host {name}: invalid ssh arguments: {problem}", name=name, problem=problem)
        raise UsageProblem(summary) from None
    # execnet, which starts the workers, splits the arguments at spaces again.
    if any(re.search(r"\s", argument) for argument in arguments):
        summary = message("host {name}: an ssh argument contains a space; move that option to ~/.ssh/config", name=name)
        raise UsageProblem(summary)
    return RemoteHost(name, tuple(arguments), entry.directory, entry.clusters)


def _host_name(address: str) -> str:
    """Return the part of `user@host.domain` after the `@`. Raises UsageProblem if it is not a valid name."""
    name = address.rpartition("@")[2]
    if not re.search(HOST_NAME_PATTERN, name):
        raise UsageProblem(message("invalid host '{address}'; expected user@host", address=address))
    return name
