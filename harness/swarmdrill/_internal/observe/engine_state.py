"""Read an engine's local swarm state and log, and wait for particular errors or log lines.

A `mark` is a position in the engines' logs; only later lines count. "Scaled" timeouts are longer on a slow lab.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message, quoted
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, done_if
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, short_error

ERROR_REPORT_SECONDS = 60
START_OUTCOME_SECONDS = 60
PANIC_SIGN = "panic"


@dataclass(frozen=True)
class SwarmState:
    """The swarm section of `docker info`. `state` is active, pending, error, locked or inactive."""

    machine: str
    state: str
    error: str

    def matches(self, state: str, error_text: str = "") -> bool:
        return self.state == state and error_text in self.error

    def describe(self) -> Message:
        state = self.state or message("nothing")
        if self.error:
            return message(
                "{machine} reports swarm state {state}: {error}", machine=self.machine, state=state, error=self.error
            )
        return message("{machine} reports swarm state {state}", machine=self.machine, state=state)


def swarm_state(engine: Engine) -> SwarmState:
    """Return an engine's swarm state. If it does not answer, the state is "" and the error is the client's."""
    try:
        info = listing.swarm_info(engine, why=message("read the node's swarm status"))
    except DaemonError as problem:
        return SwarmState(engine.name, "", short_error(problem.stderr))
    return SwarmState(engine.name, info["LocalNodeState"], info["Error"])


def poll_error_on_all(cluster: Cluster, machines: Sequence[Machine], error_text: str) -> Answer[Message]:
    """Return `Done` once every machine's swarm state is `error`, with a message that contains `error_text`."""
    states = cluster.on_each(lambda machine: swarm_state(machine.engine), machines)
    description = join_messages(state.describe() for state in states.values())
    return done_if(description, holds=all(state.matches("error", error_text) for state in states.values()))


def wait_for_swarm_error(cluster: Cluster, machines: Sequence[Machine], error_text: str) -> Message:
    """Wait up to 60 s (scaled) until every engine's swarm error contains `error_text`. Raises ConditionNotMet."""
    what = message("{machines:,} report a {word} error", machines=machines, word=error_text)
    return cluster.wait(what, partial(poll_error_on_all, cluster, machines, error_text), seconds=ERROR_REPORT_SECONDS)


def poll_engine_failed(machine: Machine, mark: LogMark, error_text: str) -> Answer[Message]:
    """Return `Done` once the engine reports, or has logged since `mark`, an error that contains `error_text`."""
    state = swarm_state(machine.engine)
    if state.matches("error", error_text):
        return Done(state.describe())
    lines = [line for line in mark.read_since(machine).splitlines() if error_text in line]
    errors = [line for line in lines if "level=error" in line or "level=fatal" in line or "failed" in line]
    return Done(quoted(errors[-1])) if errors else NotYet(state.describe())


def wait_engine_failure(cluster: Cluster, machine: Machine, mark: LogMark, error_text: str) -> Message:
    """Wait until the engine reports or logs an error that contains `error_text`, and return that line.

    Take `mark` before the engine starts. Raises ConditionNotMet with the last state after 60 s (scaled).
    """
    what = message("{machine} fails with a {word} error", machine=machine, word=error_text)
    return cluster.wait(what, partial(poll_engine_failed, machine, mark, error_text), seconds=START_OUTCOME_SECONDS)


def poll_logged(machine: Machine, mark: LogMark, text: str) -> Answer[Message]:
    """Return `Done` with the last log message since `mark` that contains `text`, once there is one."""
    lines = mark.read_since(machine).splitlines()
    matches = [line.partition(" msg=")[2] or line for line in lines if text in line]
    if matches:
        return Done(quoted(matches[-1]))
    return NotYet(quoted(lines[-1]) if lines else message("nothing"))


def wait_for_log_line(cluster: Cluster, machine: Machine, mark: LogMark, text: str) -> Message:
    """Return the message of a line with `text` logged since `mark`. Raises ConditionNotMet after 60 s (scaled)."""
    what = message("{machine}'s engine reports {words!r}", machine=machine, words=text)
    return cluster.wait(what, partial(poll_logged, machine, mark, text), seconds=ERROR_REPORT_SECONDS)


def machines_that_logged(mark: LogMark, text: str) -> tuple[str, ...]:
    return tuple(name for name, log in mark.read_all().items() if text in log)


def dockerd_pids(machine: Machine) -> tuple[int, ...]:
    """Return the PIDs of dockerd on the machine. Raises LabBroken if pgrep fails (exit status above 1)."""
    result = machine.run("pgrep -x dockerd", why=message("check whether Docker is running"), check=False)
    if result.exit_status > 1:
        raise LabBroken(message("{machine} cannot list its processes: {words}", machine=machine, words=result.stderr))
    return tuple(map(int, result.stdout.split()))


def find_divergence_signs(mark: LogMark) -> dict[str, tuple[str, ...]]:
    """Return the signs of diverged Raft state (a panic, "unrecognized member") in each engine's log since `mark`."""
    log_texts = {PANIC_SIGN: "level=panic", "unrecognized member": "unrecognized member"}
    logs = mark.read_all()
    return {name: tuple(sign for sign, text in log_texts.items() if text in log) for name, log in logs.items()}


def poll_swarm_state(machine: Machine) -> Answer[SwarmState]:
    state = swarm_state(machine.engine)
    return Done(state) if state.state else NotYet(state.describe())


def wait_for_swarm_state(cluster: Cluster, machine: Machine) -> SwarmState:
    """Wait until the engine answers, and return its swarm state. Raises ConditionNotMet after 60 s (scaled).

    The API listens only after the swarm has started or failed (moby cmd/dockerd/daemon.go), so the state is final.
    """
    what = message("{machine}'s engine answers", machine=machine)
    return cluster.wait(what, partial(poll_swarm_state, machine), seconds=START_OUTCOME_SECONDS)
