"""Decide who caused a failure: the user's procedure, Docker, or the lab (the test machines and their host).

A finding (`Reason`) is a failed check, and its `Cause` is the kind of failure. A fault is an abnormal condition of a
machine. It counts against the lab unless it is intended: the drill, or the user's steps, may have caused it.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.judge.engine_log import EngineExit, ExitKind
from swarmdrill._internal.judge.reasons import Cause, Reason

DOCKER_FAILED = message("Docker itself failed, so this run cannot say whether the procedure is good")
MIN_FREE_MB = 50  # with less free space, a machine's disk counts as full
# The causes that only mean that a wait timed out. A slow host can produce them.
TIMEOUT_CAUSES = frozenset(
    {Cause.NO_LEADER, Cause.NODES_LOST, Cause.MANAGERS_DISAGREE, Cause.SWARM_UNUSABLE}  # the swarm itself
    | {Cause.DISCOVERY_SPLIT, Cause.NETWORK_BROKEN, Cause.NOT_SERVING, Cause.SERVICE_DEGRADED}  # its workload
    | {Cause.CONTAINER_DOWN}  # Docker gives up on one whose attachment to an overlay takes too long
    | {Cause.STEP_TIMED_OUT, Cause.CHANGED_THE_SWARM}  # the procedure's steps
)
# These always count against the procedure: no machine failure can put the wrong files in place.
_PROCEDURE_ONLY_CAUSES = {Cause.NESTED_COPY, Cause.WRONG_MACHINE, Cause.NEW_EMPTY_SWARM, Cause.DIFFERENT_SWARMS}
# Go runtime errors are bugs. Raft's own panics are not listed: they are how Docker rejects a bad restore.
_ENGINE_BUG_MARKERS = ("panic: runtime error", "fatal error: ")
# This error is no bug: dockerd maps its bbolt databases into memory, and gets SIGBUS if it is given a truncated one.
_TRUNCATED_DB_MARKER = "fatal error: fault"


class Culprit(StrEnum):
    PROCEDURE = "procedure"
    DOCKER = "docker"
    LAB = "lab"


class MachineFault(StrEnum):
    """A condition of a machine that is a lab failure unless it was caused on purpose."""

    ENGINE_STOPPED = "engine-stopped"  # dockerd is down after a stop through systemd, or for lack of containerd
    ENGINE_SIGNALLED = "engine-signalled"  # dockerd got a SIGTERM or SIGINT that did not come from systemd
    ENGINE_DOWN = "engine-down"  # dockerd is down or does not answer, for any reason
    ENGINE_RESTARTED = "engine-restarted"  # dockerd exited for any reason, and was started again
    NETWORK = "network"
    DISK = "disk"
    CLOCK = "clock"
    IMAGE = "image"


# These faults count as intended when the user's steps have run: a script can cause them, and a failing host does not.
SCRIPTABLE_FAULTS = frozenset(
    {MachineFault.ENGINE_STOPPED, MachineFault.ENGINE_SIGNALLED, MachineFault.CLOCK, MachineFault.IMAGE}
)


@dataclass(frozen=True)
class MachineHealth:
    """One machine's health. The defaults describe a healthy one."""

    name: str
    intended: frozenset[MachineFault] = frozenset()  # the faults that were, or may have been, caused on purpose
    unreachable: Text = ""  # why no command could be run on the machine
    silent: Text = ""  # if dockerd runs but does not answer a ping: the error
    exits: tuple[EngineExit, ...] = ()  # how its earlier dockerd processes ended, oldest first
    cut_off_from: tuple[str, ...] = ()  # the addresses of the machines that it cannot reach
    free_mb: int | None = None
    clock_offset: float = 0.0  # in seconds; 0 if within tolerance
    missing_image: str = ""  # an image that the machine should have but has lost
    lost_power: bool = False
    overloaded: bool = False


@dataclass(frozen=True)
class DockerFailure:
    """A log line that shows a known Docker bug, and the causes that the bug `explains` (none if Docker recovered)."""

    line: Text
    explains: frozenset[Cause] = frozenset()


@dataclass(frozen=True)
class LabHealth:
    machines: tuple[MachineHealth, ...]
    docker: tuple[DockerFailure, ...] = ()
    servers: tuple[Text, ...] = ()  # the failures of the servers that the lab provides, such as its registry


@dataclass(frozen=True)
class Attribution:
    culprit: Culprit
    explanation: tuple[Message, ...] = ()  # at least one line if the culprit is Docker or the lab


def timeout_finding(text: Message) -> Reason:
    """Return the finding for a timeout that happened outside any check."""
    return Reason(Cause.SWARM_UNUSABLE, text)


def difference_finding(text: Message) -> Reason:
    """Return the finding for a difference that was found outside any check. A slow host cannot cause it."""
    return Reason(Cause.OBJECTS_CHANGED, text)


def is_timeout(reason: Reason) -> bool:
    """Return whether a finding only means that a wait ran out, which a slow host can cause."""
    # `final_after` is set for failures that only an operator can fix, which a longer wait would not have changed.
    return reason.cause in TIMEOUT_CAUSES and not reason.final_after


def find_culprit(causes: Collection[Cause], health: LabHealth) -> Attribution:
    """Return the culprit of findings with these causes. With no causes, the result shows whether the lab is healthy."""
    cause_set = {*causes}
    # A failure of the lab's servers outranks every finding, because a failed download can leave any files in place.
    if health.servers:
        return Attribution(Culprit.LAB, tuple(map(quoted, health.servers)))
    if cause_set & _PROCEDURE_ONLY_CAUSES:
        return Attribution(Culprit.PROCEDURE)
    first_fault_per_machine = (next(_describe_unintended_faults(machine), None) for machine in health.machines)
    lab_faults = [fault for fault in first_fault_per_machine if fault is not None]
    slow = [machine.name for machine in health.machines if machine.overloaded]
    if slow and cause_set & TIMEOUT_CAUSES:  # overload can explain only a timeout
        text = message("overloaded nodes: {machines:,}; the cause may be this host or the procedure", machines=slow)
        lab_faults.append(text)
    if lab_faults:
        return Attribution(Culprit.LAB, tuple(lab_faults))
    docker_failures = [*health.docker, *_find_engine_bugs(health)]
    if is_explained_by_docker(cause_set, docker_failures):
        log_lines = [quoted(each.line) for each in docker_failures if each.explains]
        return Attribution(Culprit.DOCKER, (DOCKER_FAILED, *log_lines))
    return Attribution(Culprit.PROCEDURE)


def is_explained_by_docker(causes: set[Cause], failures: Sequence[DockerFailure]) -> bool:
    """Return whether Docker's failures explain some cause, and leave none unexplained except a missed target."""
    explained_causes = {cause for each in failures for cause in each.explains}
    return bool(causes & explained_causes) and causes <= {*explained_causes, Cause.TARGET_MISSED}


def _find_engine_bugs(health: LabHealth) -> Iterator[DockerFailure]:
    """Yield a failure for each engine whose latest exit was a Go runtime error."""
    for machine in health.machines:
        if machine.exits:
            last_exit = machine.exits[-1]
            is_bug = any(marker in last_exit.line for marker in _ENGINE_BUG_MARKERS)
            if last_exit.kind is ExitKind.CRASHED and is_bug and _TRUNCATED_DB_MARKER not in last_exit.line:
                line = message("{machine}'s engine crashed: {words}", machine=machine.name, words=last_exit.line)
                yield DockerFailure(line, explains=TIMEOUT_CAUSES | {Cause.STEP_FAILED, Cause.ENGINE_LEFT_STOPPED})


def _describe_unintended_faults(machine: MachineHealth) -> Iterator[Message]:
    """Describe each fault of a machine that counts against the lab. Only the first is reported, so order matters."""
    name, intended = machine.name, machine.intended
    if machine.unreachable:
        yield quoted(machine.unreachable)
    if machine.lost_power:
        yield message("{machine} went down without a shutdown", machine=name)
    if machine.silent and MachineFault.ENGINE_DOWN not in intended:
        yield message("{machine}'s engine does not answer: {answer}", machine=name, answer=machine.silent)
    for engine_exit in reversed(machine.exits):
        if description := _describe_unintended_exit(name, engine_exit, intended):
            yield description
    if machine.cut_off_from and MachineFault.NETWORK not in intended:
        yield message("{machine} cannot reach {addresses:,}", machine=name, addresses=machine.cut_off_from)
    if machine.free_mb is not None and machine.free_mb < MIN_FREE_MB and MachineFault.DISK not in intended:
        yield message("{machine} has {free} MB left on its disk", machine=name, free=machine.free_mb)
    if machine.clock_offset and MachineFault.CLOCK not in intended:
        yield message("{machine}'s clock is {seconds:.0f} s off", machine=name, seconds=machine.clock_offset)
    if machine.missing_image and MachineFault.IMAGE not in intended:
        yield message("{machine} has lost the image {image}", machine=name, image=machine.missing_image)


def _describe_unintended_exit(name: str, engine_exit: EngineExit, intended: Collection[MachineFault]) -> Message | None:
    """Describe an engine exit that is the lab's failure. Return None for a crash or an intended stop."""
    fatal_error = message("{machine}'s engine could not continue: {words}", machine=name, words=engine_exit.line)
    if engine_exit.kind is ExitKind.EXHAUSTED:  # out of memory or threads, which is never intended
        return fatal_error
    # A crash is either a Docker bug (see `_find_engine_bugs`) or Docker's rejection of what the procedure gave it.
    if engine_exit.kind is ExitKind.CRASHED or _is_intended_exit(engine_exit, intended):
        return None
    if engine_exit.restarted:
        return message("{machine}'s engine exited and was restarted unexpectedly", machine=name)
    if engine_exit.line:  # dockerd logged why it exited
        return fatal_error
    return message("{machine}'s engine was killed or stopped unexpectedly", machine=name)


def _is_intended_exit(engine_exit: EngineExit, intended: Collection[MachineFault]) -> bool:
    fault_for_any_exit = MachineFault.ENGINE_RESTARTED if engine_exit.restarted else MachineFault.ENGINE_DOWN
    if fault_for_any_exit in intended:  # also excuses a kill; the caller has ruled out exhaustion
        return True
    if engine_exit.kind in (ExitKind.STOPPED, ExitKind.NO_CONTAINERD):  # a script can stop Docker or containerd
        return engine_exit.restarted or MachineFault.ENGINE_STOPPED in intended  # an orderly restart is always allowed
    return engine_exit.kind is ExitKind.SIGNALLED and MachineFault.ENGINE_SIGNALLED in intended
