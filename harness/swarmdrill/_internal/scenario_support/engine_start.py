"""Find out whether a manager's engine panicked, failed to start its swarm, or became ready."""

from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, quoted
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.views import read_manager_view
from swarmdrill._internal.observe.engine_state import START_OUTCOME_SECONDS, dockerd_pids, swarm_state


@dataclass(frozen=True)
class EngineStartResult:
    panic: str = ""  # the panic message, if the engine panicked
    error: Message = NO_MESSAGE  # the swarm's error, if the engine runs but its swarm did not start

    @property
    def failed(self) -> bool:
        return bool(self.panic or self.error)

    def describe(self) -> Message:
        return quoted(self.panic) if self.panic else self.error or message("Docker started without a panic")


def find_panics(log: str) -> tuple[str, ...]:
    """Return the panic messages in an engine log, oldest first.

    The logrus line is preferred, because the Go runtime's line after it shows only a memory address. The runtime's line
    is used for faults and for panics that logrus did not log.
    """
    lines = log.splitlines()
    logrus_panics = [_logrus_message(line) for line in lines if "level=panic" in line]
    runtime_panics = [line for line in lines if line.startswith(("panic: ", "fatal error: "))]
    return tuple(logrus_panics or runtime_panics)


def _logrus_message(line: str) -> str:
    _, _, after_msg = line.partition(" msg=")
    return after_msg.split(" module=")[0].strip('"')


def poll_start_outcome(machine: Machine, mark: LogMark) -> Answer[EngineStartResult]:
    """Return `Done` once the engine has panicked since `mark`, reports a swarm error, or is a ready manager."""
    is_running = bool(dockerd_pids(machine))
    panics = find_panics(mark.read_since(machine))
    if not is_running:
        if panics:
            return Done(EngineStartResult(panic=panics[-1]))
        return NotYet(message("Docker is not running on {machine}", machine=machine))
    state = swarm_state(machine.engine)
    if state.matches("error"):
        return Done(EngineStartResult(error=state.describe()))
    view = read_manager_view(machine.engine)
    return Done(EngineStartResult()) if view.has_healthy_node(machine.name) else NotYet(view.describe())


def wait_for_start_outcome(cluster: Cluster, machine: Machine, mark: LogMark) -> EngineStartResult:
    """Wait up to 60 s (scaled) for the outcome of a manager's start after `mark`. Raises ConditionNotMet."""
    what = message("{machine} is ready, or has failed", machine=machine)
    return cluster.wait(what, partial(poll_start_outcome, machine, mark), seconds=START_OUTCOME_SECONDS)
