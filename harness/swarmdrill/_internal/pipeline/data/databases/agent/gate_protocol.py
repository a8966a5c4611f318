"""Define the exchange with the agent's `gate`. On its socket, each line with a GateCommand gets a GateStatus."""

from __future__ import annotations

from dataclasses import dataclass, field

SOCKET = "/run/swarmdrill-gate.sock"


@dataclass
class GateRequest:
    services: list[str]  # the long-running ones, whose tasks are held as they start
    paths: list[str]  # of the volumes and bind mounts
    own_prefix: str  # of swarmdrill's services
    hold_seconds: float  # the longest delay of a task or a program
    busy_hold_seconds: float  # the same, while a program of the restore goes on working
    pace: float = 1  # above 1 on an emulated machine, where polls are costly and containers start slowly


@dataclass
class GateCommand:
    release_tasks: list[str] = field(default_factory=list)  # container ids
    release_programs: bool = False
    hold_programs: bool = False  # from now on, hold each new program of the restore that may write
    have_steps_ended: bool = False  # later steps, such as queries, are not the restore's


@dataclass
class GateTask:
    id: str
    service: str
    name: str
    mounts: dict[str, str]  # each volume's name or bind mount's path, by its place in the container


@dataclass
class GateStatus:
    time: float  # the node's Unix time
    running: list[GateTask] = field(default_factory=list)  # including those that have just been released
    held: list[GateTask] = field(default_factory=list)
    holds_program: bool = False
    is_working: bool = False  # a program of the restore, or a job, may be writing now
    has_worked: bool = False  # one has started or written since the previous status, or is working now
