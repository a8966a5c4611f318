"""A machine's gate, which holds starting tasks and the restore's programs until the product's watch releases them.

The real one is tested in tests/programs/agent/test_gate.py.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from fakes.simulator.daemon import Container
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.orchestrator import SERVICE
from fakes.simulator.simulation import Simulation
from swarmdrill._internal.agent.gate_protocol import (
    GateCommand,
    GateRequest,
    GateStatus,
    GateTask,
)
from swarmdrill._internal.data.handover.gates import Gate
from swarmdrill._internal.lab.swarm.machine import Machine

_WITHOUT_CONNECTION = (MachineFailure.UNREACHABLE, MachineFailure.HANGS)


class SimulatedGate(Gate):
    """Both ends of the connection. `let_watch_poll` gives the watch's thread one turn."""

    def __init__(
        self, world: Simulation, let_watch_poll: Callable[[], None], machine: Machine, request: GateRequest
    ) -> None:
        self._world, self._let_watch_poll, self.request = world, let_watch_poll, request
        self._daemon = world.daemons[machine.name]
        self._command = GateCommand()  # the latest
        self._held: dict[str, Container] = {}
        self._released: set[str] = set()
        self._holds_program = self._is_working = self._has_worked = False
        self._require_connection()
        self._daemon.gate = self
        self.close = self._close

    def ask(self, command: GateCommand) -> GateStatus:
        self._require_connection()
        self._command = command
        if released := self._held.keys() & command.release_tasks:
            self._released |= released
            self._held = {id_: each for id_, each in self._held.items() if id_ not in released}
            self._world.tick()
        if command.release_programs and self._holds_program:
            self._holds_program, self._is_working = False, True
        self._world.catch_up()
        has_worked, self._has_worked = self._has_worked or self._is_working, False
        return GateStatus(
            time=self._daemon.clock(self._world.now),
            running=[_describe(each) for each in self._daemon.containers.values() if self._is_watched(each)],
            held=[_describe(each) for each in self._held.values()],
            holds_program=self._holds_program,
            is_working=self._is_working,
            has_worked=has_worked,
        )

    def holds(self, container: Container) -> bool:
        """Hold a task that is about to start, unless it has been released. Return whether it must wait."""
        if self._is_watched(container) and container.id not in self._released:
            self._held[container.id] = container
        return container.id in self._held

    @contextmanager
    def running(self) -> Iterator[None]:
        """Run one command of a step. The watch polls after it, and also before it if it is held."""
        if not self._command.have_steps_ended:
            if self._command.hold_programs:
                self._holds_program = True
                self._let_watch_poll()
                assert not self._holds_program, "the watch left a program of the restore held"
            self._is_working = self._has_worked = True
        try:
            yield
        finally:
            self._is_working = False
            self._let_watch_poll()

    def _is_watched(self, container: Container) -> bool:
        return container.labels.get(SERVICE) in self.request.services

    def _require_connection(self) -> None:
        if not self._daemon.supports_gate or self._world.dead.get(self._daemon.name) in _WITHOUT_CONNECTION:
            raise ConnectionResetError(f"{self._daemon.name} has no gate")

    def _close(self) -> None:
        self._daemon.gate, self._holds_program = None, False
        if self._held:
            self._world.tick()


def _describe(container: Container) -> GateTask:
    mounts = {each["Destination"]: each.get("Name", each["Source"]) for each in container.mounts}
    return GateTask(container.id, container.labels[SERVICE], container.task_name, mounts)
