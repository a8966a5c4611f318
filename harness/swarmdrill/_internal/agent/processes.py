"""Read processes and their listening sockets from /proc."""

from __future__ import annotations

import os
import re
import socket
import struct
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

_TCP_ESTABLISHED, _TCP_LISTEN = "01", "0A"
_UNIX_LISTEN = "00010000"


@dataclass(frozen=True)
class Endpoint:
    """An address and a port or, with port 0, the path of a Unix socket."""

    host: str
    port: int = 0

    @property
    def local(self) -> bool:
        return not self.port or self.host.startswith("127.") or self.host == "::1"


@dataclass(frozen=True)
class Process:
    """A process or thread. Once it has ended, its files and links read as empty."""

    pid: int

    def read(self, name: str) -> str:
        try:
            return os.fsdecode(Path(f"/proc/{self.pid}/{name}").read_bytes())
        except OSError:
            return ""

    def link(self, name: str) -> str:
        try:
            return str(Path(f"/proc/{self.pid}/{name}").readlink())
        except OSError:
            return ""

    def status(self, key: str) -> int:
        """Return the first number of a line such as Uid, Gid or Tgid."""
        found = re.search(rf"^{key}:\s+(\d+)", self.read("status"), re.MULTILINE)
        if not found:
            raise ProcessLookupError("the process has ended")
        return int(found[1])

    @property
    def groups(self) -> list[int]:
        line = self.read("status").partition("\nGroups:")[2].partition("\n")[0]
        return [int(group) for group in line.split()]

    @property
    def started(self) -> int:
        """Clock ticks from the boot to its start."""
        fields = self.read("stat").rpartition(")")[2].split()
        return int(fields[19]) if fields else 0

    @property
    def name(self) -> str:
        return self.read("comm").strip()

    @property
    def arguments(self) -> list[str]:
        return self.read("cmdline").rstrip("\0").split("\0")

    def open_files(self) -> dict[str, str]:
        """Return the path behind each descriptor."""
        try:
            return {path.name: self.link(f"fd/{path.name}") for path in Path(f"/proc/{self.pid}/fd").iterdir()}
        except OSError:
            return {}

    def endpoints(self) -> list[Endpoint]:
        """Return where it listens: Unix sockets, then loopback, then the other addresses, each by port."""
        inodes = {link[len("socket:[") : -1] for link in self.open_files().values() if link.startswith("socket:[")}
        found = set()
        for fields in map(str.split, self.read("net/unix").splitlines()):
            if fields[6:7] and fields[6] in inodes and fields[3] == _UNIX_LISTEN and fields[-1].startswith("/"):
                found.add(Endpoint(fields[-1]))
        for fields in map(str.split, (self.read("net/tcp") + self.read("net/tcp6")).splitlines()):
            if fields[3] == _TCP_LISTEN and fields[9] in inodes:
                address, port = fields[1].split(":")
                found.update(Endpoint(host, int(port, 16)) for host in self._hosts(address))
        return sorted(found, key=lambda each: (not each.local, each.port, each.host))

    @property
    def addresses(self) -> list[str]:
        """The IPv4 addresses of its network namespace."""
        return re.findall(r"([\d.]+)\n\s+/32 host LOCAL", self.read("net/fib_trie"))

    def peers(self) -> set[Endpoint]:
        """Return the other end of each open TCP connection in its network namespace."""
        found: set[Endpoint] = set()
        for fields in map(str.split, (self.read("net/tcp") + self.read("net/tcp6")).splitlines()):
            if fields[3] == _TCP_ESTABLISHED:
                address, port = fields[2].split(":")
                found.update(Endpoint(host.removeprefix("::ffff:"), int(port, 16)) for host in self._hosts(address))
        return found

    @property
    def has_connected(self) -> bool:
        """Whether any process in its network namespace has ever opened a TCP connection."""
        lines = [each.split() for each in self.read("net/snmp").splitlines() if each.startswith("Tcp:")]
        return not lines or lines[1][lines[0].index("ActiveOpens")] != "0"

    def _hosts(self, address: str) -> list[str]:
        words = [int(word, 16) for word in re.findall(".{8}", address)]
        if not any(words):
            return self.addresses
        family = socket.AF_INET if len(words) == 1 else socket.AF_INET6
        return [socket.inet_ntop(family, struct.pack(f"={len(words)}I", *words))]


def all_processes() -> list[Process]:
    pids = sorted(int(path.name) for path in Path("/proc").iterdir() if path.name.isdigit())
    return [Process(pid) for pid in pids]


def option(arguments: list[str], name: str) -> str:
    """Return the last value of `--name=value` or `--name value`, or an empty string."""
    value = ""
    for index, argument in enumerate(arguments):
        if argument.startswith(f"{name}="):
            value = argument.partition("=")[2]
        elif argument == name:
            with suppress(IndexError):
                value = arguments[index + 1]
    return value
