"""Which hosts drill: those of a file, or those whose addresses are named."""

import re
import shlex
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.stored import CLOSED, read_toml

# Below the remote home directory. It holds the files of set-up, and those of drills until they end.
DIRECTORY = "swarmdrill-host"
MOST_CLUSTERS = 100
NAME = r"^[A-Za-z0-9][\w.-]*$"
# What pytest-xdist calls its workers.
WORKER = r"gw\d+"


@dataclass(frozen=True, config=CLOSED)
class _Entry:
    """A host as the file has it."""

    # The words that `ssh` takes: options too, but no command.
    ssh: Annotated[str, Field(min_length=1)]
    # execnet separates the words of a program's path at blanks.
    directory: Annotated[str, Field(pattern=r"^[\w./-]+$")] = DIRECTORY
    clusters: Annotated[int, Field(ge=1, le=MOST_CLUSTERS)] | None = None


@dataclass(frozen=True, config=CLOSED)
class _File:
    """The file of hosts."""

    hosts: Annotated[Mapping[Annotated[str, Field(pattern=NAME)], _Entry], Field(min_length=1)]


@dataclass(frozen=True)
class RemoteHost:
    """A host by its name; `ssh` are the words after which `ssh` knows it.

    `directory` is where swarmdrill is there, from the home on. `clusters` is how many it drills side by side, None for
    as many as it carries.
    """

    name: str
    ssh: tuple[str, ...]
    directory: str = DIRECTORY
    clusters: int | None = None


_FORM = TypeAdapter(_File)


def listed(file: Path | None, addresses: Iterable[str]) -> tuple[RemoteHost, ...]:
    """The hosts of the file, and those of the addresses (`user@host`). Raises UsageProblem where a name will not do."""
    found = [] if file is None else [_of(name, entry) for name, entry in _read(file).hosts.items()]
    found += [RemoteHost(_name(address), (address,)) for address in addresses]
    if workers := [host.name for host in found if re.fullmatch(WORKER, host.name)]:
        raise UsageProblem(
            said("host name {name} is reserved for pytest workers: rename it in a --hosts file", name=workers[0])
        )
    if twice := [name for name, number in Counter(host.name for host in found).items() if number > 1]:
        raise UsageProblem(said("duplicate host {name}: give each a unique name in a --hosts file", name=twice[0]))
    return tuple(found)


def _read(file: Path) -> _File:
    if not file.is_file():
        raise UsageProblem(said("{path}: there is no such file", path=file))
    return read_toml(file, _FORM)


def _of(name: str, entry: _Entry) -> RemoteHost:
    try:
        arguments = shlex.split(entry.ssh)
    except ValueError as problem:
        raise UsageProblem(said("host {name}: invalid ssh arguments: {problem}", name=name, problem=problem)) from None
    # execnet, which starts the workers, splits the arguments at spaces again.
    if any(re.search(r"\s", argument) for argument in arguments):
        raise UsageProblem(
            said("host {name}: an ssh argument contains a space; move that option to ~/.ssh/config", name=name)
        )
    return RemoteHost(name, tuple(arguments), entry.directory, entry.clusters)


def _name(address: str) -> str:
    """The host's own name in `user@host.domain`. Raises UsageProblem where it is none."""
    name = address.rpartition("@")[2]
    if not re.search(NAME, name):
        raise UsageProblem(said("invalid host '{address}'; expected user@host", address=address))
    return name
