"""Send bulk data to a node by plain TCP on the lab's own network, which takes far less processor time than SSH.

Addresses come only from the lab's plan. `Machine.address` is what a node calls itself, which may be its address in
production. From this host, that address leads to the real server, past the lab's firewall.
"""

import shlex
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from importlib.resources import files
from pathlib import Path
from secrets import token_hex

from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.lab.machines.isolation import gateway_address
from swarmdrill._internal.lab.machines.plan import Plan
from swarmdrill._internal.lab.swarm.machine import Machine

_RECEIVER = files("swarmdrill._internal.execution") / "on_machines" / "receive-stream"
_PIPE_DIRECTORY = "/run"
_LISTEN_SECONDS = 60
_CONNECT_SECONDS = 2


@dataclass(frozen=True)
class Receiver:
    """A port on a node that accepts one stream. The bytes after the `token` can be read from the named `pipe`."""

    address: str
    port: int
    token: str
    pipe: str


def start_receiver(node: Machine, plan: Plan) -> Receiver:
    """Start a receiver, which ends with its stream, or after a minute without one. Raises LabBroken."""
    (address,) = (each.address for each in plan.nodes if each.name == node.name)
    token = token_hex(16)
    pipe = f"{_PIPE_DIRECTORY}/swarmdrill-stream-{token_hex(4)}"
    program = shlex.quote(_RECEIVER.read_text(encoding="utf-8"))
    port = node.shell.quietly(f"python3 -ISc {program} {address} {pipe} {_LISTEN_SECONDS}", token)
    return Receiver(address, int(port), token, pipe)


@contextmanager
def sending_file(file: Path, node: Machine, plan: Plan) -> Iterator[str]:
    """Send a file during the block, and yield the pipe to read on the node. The reader must detect a truncated file.

    Raises OSError if there is no direct connection.
    """
    with socket.socket() as connection, file.open("rb") as content:
        # This fails if the lab's network is on another host. The node's address could then be a stranger's here.
        connection.bind((gateway_address(plan), 0))
        receiver = start_receiver(node, plan)
        connection.settimeout(_CONNECT_SECONDS)
        connection.connect((receiver.address, receiver.port))
        connection.settimeout(None)

        def send() -> None:
            try:
                connection.sendall(receiver.token.encode())
                connection.sendfile(content)
            finally:
                connection.shutdown(socket.SHUT_WR)

        with in_background(send):
            try:
                yield receiver.pipe
            finally:
                with suppress(OSError):  # it is closed already
                    connection.shutdown(socket.SHUT_RDWR)  # ends `send` if the reader has given up
