"""Represent a stack's Compose file: its services, published ports and referenced files, and the lab's changes to it."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import cycle
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.documents.yaml_file import YamlFile, read_yaml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.variables import interpolate

# [ADDRESS:]FIRST[-LAST]:TARGET[-LAST][/PROTOCOL]. The groups are the published range, the target and the protocol.
_SHORT_PORT = re.compile(r"(?:[\d.]+:|\[.*\]:)?(\d+)(?:-(\d+))?:(\d+)(?:-\d+)?(?:/(\w+))?")
_MAX_PORT = 65535


@dataclass(frozen=True)
class PublishedPort:
    """A service's port range, `first` to `last`. With `uses_routing_mesh`, every node listens on it."""

    service: str
    first: int
    last: int
    uses_routing_mesh: bool
    udp: bool = False


@dataclass(frozen=True)
class Adaptation:
    """The changes that let a stack run in a lab."""

    model: Mapping[str, Any] | None = None  # the changed stack, or None if it was not adapted
    substitutions: tuple[Message, ...] = ()  # the changes, described for the user
    stand_ins: frozenset[str] = frozenset()  # the services whose image a stub server replaces
    host_images: frozenset[str] = frozenset()  # the images that the nodes get from the host's Docker
    supplied: frozenset[str] = frozenset()  # the services whose image comes from the user instead of a registry
    silenced: frozenset[str] = frozenset()  # the backup services whose processes the lab will stop


class ComposeFile:
    def __init__(self, file: YamlFile, variables: Mapping[str, str]) -> None:
        self.file, self.variables = file, variables
        self.sources: tuple[YamlFile, ...] = (file,)  # the YAML files that the document came from
        self.adaptation = Adaptation()  # the changes with which a lab deploys it

    @property
    def services(self) -> Mapping[str, Any]:
        services: Mapping[str, Any] = self.file.data.get("services") or {}
        return services

    def ports(self) -> tuple[PublishedPort, ...]:
        """The published ports. Malformed entries are left for Docker to report."""
        ports = []
        for name, service in self.services.items():
            ports += [self._parse_port(name, entry) for entry in (service or {}).get("ports") or ()]
        return tuple(port for port in ports if port is not None)

    @cached_property
    def tcp_ports_by_number(self) -> Mapping[int, PublishedPort]:
        """The first entry that publishes each TCP port."""
        ports = (each for each in reversed(self.ports()) if not each.udp)  # reversed, so that the first entry wins
        return {number: each for each in ports for number in range(each.first, min(each.last, _MAX_PORT) + 1)}

    def _parse_port(self, service: str, port: object) -> PublishedPort | None:
        if isinstance(port, Mapping):  # the long syntax
            published = self.expand_variables(port.get("published", ""))
            first, _, last = published.partition("-")
            if not (first.isdecimal() and (last or first).isdecimal()):
                return None
            mesh = port.get("mode", "ingress") != "host"
            is_udp = port.get("protocol") == "udp"
            return PublishedPort(service, int(first), int(last or first), uses_routing_mesh=mesh, udp=is_udp)
        match = _SHORT_PORT.fullmatch(self.expand_variables(port))
        if not match:
            return None
        first, last, _target, protocol = match.groups(default="")
        is_udp = protocol.lower() == "udp"
        return PublishedPort(service, int(first), int(last or first), uses_routing_mesh=True, udp=is_udp)

    def expand_variables(self, value: object) -> str:
        return interpolate(str(value), self.variables)

    def referenced_files(self) -> Iterator[Path]:
        """The files needed for deployment: the Compose file, configs, secrets and env files."""
        yield from (each.path for each in self.sources)
        yield from (self.file.path.parent / path for path in self._referenced_paths())

    def absolute_files(self) -> Iterator[Path]:
        """Yield the files that the Compose file references by an absolute path."""
        yield from (path for path in self._referenced_paths() if path.is_absolute())

    def private_files(self) -> Iterator[Path]:
        """Yield the secret and env files, which may hold passwords."""
        yield from (self.file.path.parent / path for path in self._referenced_paths(("secrets",)))

    def _referenced_paths(self, kinds: Sequence[str] = ("configs", "secrets")) -> Iterator[Path]:
        data = self.file.data
        for kind in kinds:
            for each in (data.get(kind) or {}).values():
                if isinstance(each, Mapping) and each.get("file"):
                    yield Path(self.expand_variables(each["file"]))
        for service in self.services.values():
            env_files = (service or {}).get("env_file") or ()
            for each in [env_files] if isinstance(env_files, str) else env_files:
                yield Path(self.expand_variables(each["path"] if isinstance(each, Mapping) else each))

    def to_host_mode_yaml(self) -> str:
        """Return the file as YAML, with every port published in host mode."""
        changes: dict[tuple[str | int, ...], object] = {}
        for name, service in self.services.items():
            if ports := (service or {}).get("ports"):
                changes["services", str(name), "ports"] = [new for old in ports for new in self._port_in_host_mode(old)]
        return self.file.render_with_changes(changes)

    def _port_in_host_mode(self, port: object) -> Iterator[object]:
        try:
            entries = expand_port_entry(port if isinstance(port, Mapping) else self.expand_variables(port))
            yield from [{**each, "mode": "host"} for each in entries]
        except ValueError:  # malformed, which Docker will report
            yield port


def expand_port_entry(port: object) -> list[dict[str, Any]]:
    """Convert an entry of `ports` to the long syntax, with one item per port. Raises ValueError if it is malformed."""
    if isinstance(port, Mapping):
        return [dict(port)]

    def parse_port_range(text: str) -> range:
        first, _, last = text.partition("-")
        if not 0 <= int(first) <= int(last or first) <= _MAX_PORT:
            raise ValueError(f"invalid port {text}")
        return range(int(first), int(last or first) + 1)

    mapping, _, protocol = str(port).partition("/")
    # The colon in front makes `published` empty for a lone target port. Any host address is dropped.
    *_, published, target = f":{mapping}".split(":")
    targets = [{"target": each, "protocol": protocol.lower() or "tcp"} for each in parse_port_range(target)]
    if not published:
        return targets
    return [{"published": number, **each} for number, each in zip(parse_port_range(published), cycle(targets))]


def read_compose_yaml(path: Path) -> YamlFile:
    """Parse a whole Compose file. Raises UsageProblem if it is not YAML, or `services` is missing or malformed."""
    file = read_yaml(path)
    if not isinstance(file.data, dict) or not isinstance(file.data.get("services"), dict) or not file.data["services"]:
        raise file.error_at(("services",), message("a Compose file must define services"))
    for name, service in file.data["services"].items():
        if not isinstance(service, dict):
            raise file.error_at(("services", name), message("service {name} is not a mapping", name=name))
        if not isinstance(service.get("ports") or [], list):
            problem = message("{field}: expected a list, such as [a, b] or []", field="ports")
            raise file.error_at(("services", name, "ports"), problem)
    return file


def read_compose(path: Path, variables: Mapping[str, str]) -> ComposeFile:
    """Load a `ComposeFile`. Raises UsageProblem if it is invalid, or references a file that does not exist."""
    file = read_compose_yaml(path)
    compose = ComposeFile(file, variables)
    try:
        missing = next((each for each in compose.referenced_files() if not each.is_file()), None)
    except AttributeError, KeyError, TypeError:
        raise file.error_at((), message("its configs, secrets or env_file are invalid")) from None
    if missing:
        raise UsageProblem(message("{file} refers to {missing}, which does not exist", file=path, missing=missing))
    return compose
