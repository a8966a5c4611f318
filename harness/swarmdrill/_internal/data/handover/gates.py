"""Talk to the gate on each machine, which `databases.agent.gate` describes."""

import json
import math
import socket
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass, field
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmdrill._internal.agent.gate_protocol import (
    SOCKET,
    GateCommand,
    GateRequest,
    GateStatus,
    GateTask,
    ServiceUsage,
)
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer, slot_of
from swarmdrill._internal.data.databases import remote
from swarmdrill._internal.data.handover.users import merge_usage
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.parallel import on_each

_ANSWER_SECONDS = 20
_gate_numbers = count()


@dataclass(frozen=True)
class SwarmStatus:
    """The answers of all gates, which `GateStatus` explains."""

    running: Sequence[RunningContainer] = ()
    held: Sequence[RunningContainer] = ()
    holds_program: bool = False
    is_working: bool = False
    has_worked: bool = False
    usage: Mapping[str, ServiceUsage] = field(default_factory=dict)  # empty unless every gate has answered


class Gate:
    """The connection to one machine's gate. Closing it ends the gate, which releases whatever it holds."""

    def __init__(self, machine: Machine, request: GateRequest) -> None:
        """Raises LabBroken or OSError."""
        machine.shell.quietly(f"rm -f {SOCKET}")
        remote.BackgroundAgent("gate", next(_gate_numbers)).start(machine, request)
        machine.shell.quietly(f"until [ -S {SOCKET} ]; do sleep 0.05; done", timeout=_ANSWER_SECONDS)
        with ExitStack() as stack, TemporaryDirectory(dir="/tmp") as directory:  # a socket's path must be short
            path = Path(directory, "gate")
            machine.shell.remote.forward_socket(path, SOCKET)
            self._socket = stack.enter_context(socket.socket(socket.AF_UNIX))
            self._socket.settimeout(machine.shell.clock.seconds(_ANSWER_SECONDS))
            self._socket.connect(str(path))
            self._replies = stack.enter_context(self._socket.makefile("rb"))
            self.close = stack.pop_all().close

    def ask(self, command: GateCommand) -> GateStatus:
        """Raises OSError or ValueError if the gate has ended."""
        self._socket.sendall(json.dumps(asdict(command)).encode() + b"\n")
        return remote.parse_reply(GateStatus, self._replies.readline())


class Gates:
    """The gates of all machines. A machine loses its gate if the restore reboots it or cuts it off."""

    def __init__(self, machines: Sequence[Machine], request: GateRequest) -> None:
        self._machines = machines
        self._gates: dict[str, Gate] = {}
        self._first_times: dict[str, float] = {}

        def connect(machine: Machine) -> None:
            with suppress(LabBroken, OSError):
                self._gates[machine.name] = Gate(machine, request)

        on_each(connect, machines)

    @property
    def unwatched(self) -> list[Machine]:
        return [each for each in self._machines if each.name not in self._gates]

    @property
    def are_any_open(self) -> bool:
        return len(self.unwatched) < len(self._machines)

    def opened_at(self, machine: str) -> float:
        """Return when a gate first answered, by its machine's clock."""
        return self._first_times.get(machine, math.inf)

    def ask(self, command: GateCommand) -> SwarmStatus:
        answers: dict[str, GateStatus] = {}
        for name, gate in list(self._gates.items()):
            try:
                answers[name] = gate.ask(command)
                self._first_times.setdefault(name, answers[name].time)
            except OSError, ValueError:
                self._gates.pop(name).close()
        return SwarmStatus(
            running=[_to_container(name, task) for name, each in answers.items() for task in each.running],
            held=[_to_container(name, task) for name, each in answers.items() for task in each.held],
            holds_program=any(each.holds_program for each in answers.values()),
            is_working=any(each.is_working for each in answers.values()),
            has_worked=any(each.has_worked for each in answers.values()),
            usage={} if self.unwatched else merge_usage(each.usage for each in answers.values()),
        )

    def close(self) -> None:
        while self._gates:
            self._gates.popitem()[1].close()


def _to_container(machine: str, task: GateTask) -> RunningContainer:
    mounts = tuple(
        ContainerMount("bind" if source.startswith("/") else "volume", source, target, writable=True)
        for target, source in task.mounts.items()
    )
    return RunningContainer(task.id, machine, task.service, slot_of(task.name), created_at=0, mounts=mounts)
