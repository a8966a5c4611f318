"""Run the database agent on a node. It is installed whenever it is missing, as on a replacement machine."""

import base64
import io
import json
import mmap
import tarfile
from contextlib import suppress
from dataclasses import asdict
from functools import cache
from importlib.resources import files
from pathlib import Path

from pydantic import TypeAdapter

from swarmdrill._internal.agent import protocol
from swarmdrill._internal.agent.file_list import ListRequest
from swarmdrill._internal.agent.file_reads import ReadsRequest
from swarmdrill._internal.agent.gate_protocol import GateRequest
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.data.nodes import READ_SECONDS
from swarmdrill._internal.lab.machines.ssh import CommandTimeout
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.shell import CommandFailed

AGENT_FAILURES = (CommandFailed, CommandTimeout)
_DIRECTORY = "/var/lib/swarmdrill/databases"
_AGENT = "python3 -S -m agent"
_adapter_for = cache(TypeAdapter)


def parse_reply[T](kind: type[T], text: str | bytes) -> T:
    reply: T = _adapter_for(kind).validate_python(json.loads(text))  # type: ignore[arg-type]
    return reply


@cache
def _pack_agent() -> str:
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as archive:
        for each in files("swarmdrill._internal.agent").iterdir():
            if each.is_file():
                source = each.read_bytes()
                member = tarfile.TarInfo(f"agent/{each.name}")
                member.size = len(source)
                archive.addfile(member, io.BytesIO(source))
    return base64.b64encode(content.getvalue()).decode()


def _install(machine: Machine) -> None:
    unpack = f"base64 --decode | tar --extract --no-same-owner --gzip --touch --skip-old-files -C {_DIRECTORY}"
    machine.shell.quietly(f"mkdir -p {_DIRECTORY}; {unpack}", _pack_agent())


def _command_line(command: str) -> str:
    """Return a command line that prints nothing if the agent is not installed."""
    return f"! cd {_DIRECTORY} 2>/dev/null || {_AGENT} {command} 2>>errors"


def detect(machine: Machine, request: protocol.DetectRequest) -> list[protocol.Detected]:
    """Return the databases in some containers. Raises LabBroken."""
    _install(machine)
    reply = machine.shell.quietly(_command_line("detect"), json.dumps(asdict(request)), timeout=READ_SECONDS)
    return parse_reply(list[protocol.Detected], reply)


def list_files(machine: Machine, request: ListRequest) -> list[tuple[str, int, int]]:
    """Return the name, size and checksum of each file in a store. Raises LabBroken."""
    _install(machine)
    reply = machine.shell.quietly(_command_line("list"), json.dumps(asdict(request)), timeout=READ_SECONDS)
    return [(name, size, checksum) for name, size, checksum in json.loads(reply)]


def read(machine: Machine, request: protocol.ReadRequest, rows_file: Path) -> protocol.Reading:
    """Read a database, and leave the hashes of its rows in `rows_file`. Raises LabBroken if the node is unreachable."""

    def run() -> bool:
        stdin = json.dumps(asdict(request))
        machine.shell.stream(_command_line("read"), stdin=stdin, stdout=rows_file, timeout=READ_SECONDS)
        return rows_file.stat().st_size > 0

    rows_file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    try:
        if not run():
            _install(machine)
            run()
    except AGENT_FAILURES:
        why = message(
            "swarmdrill's reader failed on {machine}. See {path} there.",
            machine=machine.name,
            path=f"{_DIRECTORY}/errors",
        )
        return protocol.Reading(problem="unsupported", detail=why)
    with rows_file.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        last_line = content[content.rfind(b"\n", 0, len(content) - 1) + 1 :]
    return parse_reply(protocol.Reading, last_line)


def stamp(machine: Machine, request: protocol.StampRequest) -> None:
    """Stamp a database's tables. Raises LabBroken if the node is unreachable."""
    _install(machine)
    with suppress(*AGENT_FAILURES):  # the next reading shows which stamps there are, or why it cannot be read
        machine.shell.quietly(_command_line("stamp"), json.dumps(asdict(request)), timeout=READ_SECONDS)


def damage(machine: Machine, request: protocol.DamageRequest) -> protocol.DamageReport:
    """Damage a database that has just been read. Raises LabBroken."""
    reply = machine.shell.quietly(_command_line("damage"), json.dumps(asdict(request)), timeout=READ_SECONDS)
    return parse_reply(protocol.DamageReport, reply)


class BackgroundAgent:
    """A long-running command of the agent, as a systemd unit. Its methods raise LabBroken."""

    def __init__(self, command: str, number: int) -> None:
        self._command = command
        self._unit = f"swarmdrill-{command}-{number}"
        self._path = f"{_DIRECTORY}/{self._unit}"
        self._lines_read = 0

    def start(
        self, machine: Machine, request: protocol.WriteRequest | protocol.Target | GateRequest | ReadsRequest
    ) -> None:
        _install(machine)
        properties = (
            f"WorkingDirectory={_DIRECTORY}",
            f"StandardInput=file:{self._path}.input",
            f"StandardOutput=append:{self._path}.output",
            f"StandardError=append:{_DIRECTORY}/errors",
            "KillMode=mixed",
            "TimeoutStopSec=20",
        )
        options = " ".join(f"--property={each}" for each in properties)
        run = f"systemd-run --quiet --collect --unit={self._unit} {options} {_AGENT} {self._command}"
        machine.shell.quietly(
            f"umask 077; cat > {self._path}.input; : > {self._path}.output; {run}", json.dumps(asdict(request))
        )

    def poll(self, machine: Machine, *, stop: bool = False) -> tuple[bool, list[str]]:
        """Return whether it still runs, and its complete lines since the last call."""
        commands = [f"systemctl stop {self._unit} 2>/dev/null"] if stop else []
        commands += [
            f'echo "$(systemctl is-active {self._unit})"',
            f"tail --lines=+{self._lines_read + 1} {self._path}.output 2>/dev/null || true",
        ]
        status, *lines, _unfinished = machine.shell.quietly("; ".join(commands)).split("\n")
        self._lines_read += len(lines)
        return status in ("active", "activating"), lines
