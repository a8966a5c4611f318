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
    servers: list[str] = field(default_factory=list)  # the services that run a database server
    jobs: list[str] = field(default_factory=list)  # the stack's short-lived services, which are held too

    def watches(self, service: str) -> bool:
        return service in self.services or service in self.jobs


@dataclass
class GateCommand:
    release_tasks: list[str] = field(default_factory=list)  # container ids
    release_programs: bool = False
    hold_programs: bool = False  # from now on, hold each new program of the restore
    have_steps_ended: bool = False  # later steps, such as queries, are not the restore's
    renew_holds: bool = False  # their time limits start again


@dataclass
class GateTask:
    id: str
    service: str
    name: str
    mounts: dict[str, str]  # each volume's name or bind mount's path, by its place in the container


@dataclass
class ServiceUsage:
    """What was seen of a service's tasks since the gate opened."""

    addresses: set[str] = field(default_factory=set)
    mounts: set[str] = field(default_factory=set)
    peers: set[tuple[str, int]] = field(default_factory=set)  # the address and port that each connection led to
    is_incomplete: bool = False  # it may have had other connections
    # The remaining fields describe a database server.
    has_listened: bool = False
    ports: set[int] = field(default_factory=set)  # including the published ones
    socket_mounts: set[str] = field(default_factory=set)  # the `mounts` that hold its Unix sockets
    has_application: bool = False  # its container runs another program too


@dataclass
class GateStatus:
    time: float  # the node's Unix time
    running: list[GateTask] = field(default_factory=list)  # including those that have just been released
    held: list[GateTask] = field(default_factory=list)
    holds_program: bool = False
    is_working: bool = False  # a program of the restore, or a job, may be writing now
    has_worked: bool = False  # one has started or written since the previous status, or is working now
    usage: dict[str, ServiceUsage] = field(default_factory=dict)  # by service
