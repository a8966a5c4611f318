"""Define a lab's network isolation. The provider enforces it outside the nodes, where their root cannot undo it."""

import re
import socket
from collections.abc import Sequence
from dataclasses import dataclass, field
from ipaddress import IPv4Network
from pathlib import Path
from typing import ClassVar, Protocol, runtime_checkable

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.plan import Plan

LAB_HOST_ENTRY = "host"  # the allow-list entry for the lab's host, at its address on the lab's network
_MAX_RECORDED_TIMES = 100  # MAX_REPEATS in lab-firewall
_DESTINATION_PATTERN = r"(?P<host>[0-9./]+|(?:[\w-]{1,63}\.)*[\w-]{1,63})(?::(?P<port>[0-9]{1,5}))?"


@dataclass(frozen=True)
class Destination:
    """An allow-list entry: a host name, IPv4 address or CIDR block. Without a port, all traffic to it is allowed."""

    host: str
    port: int | None = None

    @classmethod
    def parse(cls, text: str) -> Destination:
        """Parse `LAB_HOST_ENTRY` or `HOST[:PORT]`. Raises ValueError."""
        match = re.fullmatch(_DESTINATION_PATTERN, text, re.ASCII)
        port = int(match["port"]) if match and match["port"] else None
        if not match or (port is not None and not 1 <= port <= 65535):
            raise ValueError("expected a host name, IPv4 address or CIDR block, with an optional :PORT")
        destination = cls(match["host"], port)
        if not destination.is_hostname:
            IPv4Network(destination.host)  # raises ValueError for an invalid address
        return destination

    @property
    def is_hostname(self) -> bool:
        return bool(self.host.strip("0123456789./"))

    def resolve(self, gateway: str) -> list[str]:
        """Resolve the entry's addresses on this host. Return `gateway` for `LAB_HOST_ENTRY`. Raises UsageProblem."""
        if self.host == LAB_HOST_ENTRY:
            return [gateway]
        if not self.is_hostname:
            return [self.host]
        try:
            _name, _aliases, addresses = socket.gethostbyname_ex(self.host)
            return addresses
        except OSError as error:
            raise UsageProblem(message("lab.allow: cannot resolve {name}: {why}", name=self.host, why=error)) from None


@dataclass(frozen=True)
class BlockedAttempt:
    """Blocked traffic from the address `source` to `target`: an address and port, or a name if `protocol` is `dns`."""

    source: str
    protocol: str
    target: str
    times: Sequence[float] = field(default=(), compare=False)  # Unix times, at most one a second

    @property
    def is_frequent(self) -> bool:
        """Whether it was made so often that the firewall records no more of its times."""
        return len(self.times) >= _MAX_RECORDED_TIMES


@runtime_checkable
class IsolatingProvider(Protocol):
    """A provider that can block a lab's outbound traffic."""

    # Whether it also protects the host, applies an allow-list and records what it blocks.
    has_firewall: ClassVar[bool]

    def isolate(self, plan: Plan, directory: Path, allowed: Sequence[Destination]) -> None:
        """Block outbound traffic, replacing any earlier rules. `allowed` is already resolved. Raises LabBroken."""

    def blocked(self, plan: Plan) -> Sequence[BlockedAttempt]:
        """Return the distinct outbound attempts blocked so far. Raises LabBroken if isolation cannot be confirmed."""


def gateway_address(plan: Plan) -> str:
    return str(IPv4Network(plan.subnet)[1])  # the subnet's first host address
