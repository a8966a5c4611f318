"""Define an observation of a swarm at one moment, and the baseline that checks compare it with."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.judge.container_model import PlainContainer
from swarmdrill._internal.judge.data_model import DataBaseline, DataState
from swarmdrill._internal.judge.expectation_model import Expectations
from swarmdrill._internal.judge.failing_tasks import FailingTask
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.judge.volatile import IgnoredField

OWN_PREFIX = "swarmdrill-"  # starts the name of each object that swarmdrill creates for its own checks
PROBE_SERVICE = f"{OWN_PREFIX}probe"
# A task is stable once it has been healthy for this long: twice Docker's default `--update-monitor`.
STABLE_SECONDS = 10


@dataclass(frozen=True)
class MachineReport:
    """The state of a machine, read from the machine itself instead of from a manager."""

    manager: bool
    running: bool | None  # whether Docker runs; None if the machine could not be read
    node_id: str = ""
    swarm: str = ""  # the engine's swarm state, such as `active`, `inactive` or `locked`
    leader: str = ""  # the node id of the leader as this manager sees it; empty if it knows none
    error: Text = ""
    nested: Text = ""  # the path of a state directory that was copied into the real one instead of replacing it
    cluster_id: str = field(default="", kw_only=True)  # of the swarm that issued its certificate
    addresses: tuple[str, ...] = field(default=(), kw_only=True)  # its IP addresses, that in the lab's network first
    # Whether its swarm has any of the user's services. Read only from leaders, and only if the managers are divided.
    has_services: bool | None = field(default=None, kw_only=True)
    crash: Text = field(default="", kw_only=True)  # the error with which Docker exited; read after a failed recovery

    @property
    def is_outside_swarm(self) -> bool:
        """Whether the machine stays outside the swarm until an operator acts."""
        return self.running is False or self.swarm in ("inactive", "locked", "error")


@dataclass(frozen=True)
class Member:
    """A row of `docker node ls`. `reachability` is empty for workers."""

    id: str
    hostname: str
    state: str
    availability: str
    reachability: str

    @property
    def is_ready(self) -> bool:
        return self.state == "ready" and self.reachability in ("reachable", "")


@dataclass(frozen=True)
class TaskRun:
    """A task's container, and for how many seconds it has run. A global service's `slot` is the machine."""

    id: str
    slot: str
    machine: str
    seconds: float
    startup_seconds: float = 0.0  # the part of `seconds` before its health check first passed

    @property
    def healthy_seconds(self) -> float:
        """For how long it has been healthy. Without a health check, that is since its start."""
        return self.seconds - self.startup_seconds


@dataclass(frozen=True)
class Service:
    """A service and its tasks. "The action" is the backup, restore or upgrade under test."""

    mode: Literal["replicated", "global", "job"]
    wanted: int  # the replica count, or the number of scheduled tasks of a global service
    always_restarts: bool = True  # the restart condition is `any`, without a limit on attempts
    restart_delay: float = 5.0  # seconds; Docker's default
    scheduled: int = 0  # the tasks that the managers still intend to run; drops when one ends and is not restarted
    running: tuple[TaskRun, ...] = ()  # healthy, as confirmed by the engines that run them
    completed: tuple[TaskRun, ...] = ()  # exited 0 without being stopped, at any time in the drill
    crashed: tuple[TaskRun, ...] = ()  # started since the action began; failed or were unhealthy with the engine up
    longest_run: float = 0.0  # the greatest age of a running task so far, in seconds
    error: Text = ""  # the newest task error
    rerun: tuple[TaskRun, ...] = ()  # the completed tasks that started after the action had ended
    # Whether it looks like a one-shot task: one replica with its own command and a limited restart policy, but no
    # published port or health check.
    may_finish: bool = False
    paused: int = 0  # the scheduled tasks whose container is paused, which Swarm neither notices nor replaces
    failing: FailingTask | None = None  # the task that best explains why too few of them run


@dataclass(frozen=True)
class UnmanagedContainer:
    """A service's running container that belongs to no live task."""

    machine: str
    service: str
    task: str
    seconds: float  # how long it has been seen without a task
    grace: float  # its service's stop grace period, but at least 10 s


@dataclass(frozen=True)
class NetworkPath:
    """Traffic of one `kind` (ping, full-size, tcp, vip, ingress) from one machine to a service."""

    network: str
    kind: str
    source: str
    target: str
    service: str
    works: bool
    published_port: int = 0  # of an ingress path; earlier versions did not record it


@dataclass(frozen=True)
class ProbeResult:
    """The responses to a user's probe."""

    good: int  # the number of passing responses
    wanted: int  # the number of them that is required
    problems: Mapping[str, Text] = field(default_factory=dict)  # by machine
    wrong: int = field(default=0, kw_only=True)  # how many of the problems are wrong answers from a working server


@dataclass(frozen=True)
class Observation:
    """The swarm at one moment. A field that was not read is None, and `unread` maps its name to the reason."""

    hosts: Mapping[str, MachineReport]  # by machine name
    leader: str = ""  # the machine that leads; empty if none does
    members: tuple[Member, ...] | None = None
    services: Mapping[str, Service] | None = None
    probes: Mapping[str, ProbeResult] | None = None
    state: ClusterState | None = None  # the swarm's objects
    marks: tuple[str, ...] | None = None  # the configs that the drill creates at known times to detect lost writes
    contents: Mapping[str, tuple[str, ...]] | None = None  # HMACs of mounted secrets by `kind/name`; "" if unreadable
    paths: tuple[NetworkPath, ...] | None = None  # the results of the network traffic tests
    # The next three each hold the problem that a test found, and are empty if it passed.
    discovery: Text | None = None  # the test resolves service names through DNS
    raft: Text | None = None  # the test compares the managers' Raft logs
    scheduling: Text | None = None  # the test starts a new task
    # The managers that kept their state through a restore, and whether each was restarted.
    unrestored: Mapping[str, bool] = field(default_factory=dict)
    has_ipvs: bool = False  # whether the kernel has IPVS, which virtual IPs and the ingress mesh need
    unread: Mapping[str, Text] = field(default_factory=dict)
    data: DataState | None = None  # the contents of volumes and bind mounts, and the results of queries
    # The id of each image in the lab's registry; empty if the image cannot be pulled.
    registry: Mapping[str, str] | None = field(default_factory=dict)
    unmanaged: tuple[UnmanagedContainer, ...] = ()  # read together with `services`
    expectations: Expectations | None = None  # how a swarm restored from a real backup compares with its drill file
    # Each manager's advertised address and port, by node id.
    advertised: Mapping[str, str] | None = field(default_factory=dict, kw_only=True)
    # For each manager whose machine lacks that address: the nodes that cannot connect to it.
    cut_off: Mapping[str, tuple[str, ...]] = field(default_factory=dict, kw_only=True)
    accepted: tuple[IgnoredField, ...] = field(default=(), kw_only=True)  # the fields of named objects that may change
    # The plain containers that ran in the baseline, except on machines that could not be read.
    containers: tuple[PlainContainer, ...] | None = field(default=(), kw_only=True)

    def accepts(self, subject: str, path: str) -> bool:
        """Whether the field at `path` of an object such as `node/worker1` may change."""
        paths = (each.path for each in self.accepted if f"{each.kind}/{each.name}" == subject)
        return any(f"{path}.".startswith(f"{each}.") for each in paths)

    def list_peers(self, machine: str) -> list[str]:
        """Return the other running machines of this machine's swarm."""
        cluster_id = self.hosts[machine].cluster_id
        in_swarm = (name for name, host in self.hosts.items() if host.running and host.cluster_id == cluster_id)
        return [name for name in in_swarm if name != machine]

    @property
    def eligible_machines(self) -> list[str]:
        """The machines that can run tasks: Docker runs on them, and they are listed as ready and active."""
        ids = {each.id for each in self.members or () if each.state == "ready" and each.availability == "active"}
        return [name for name, host in self.hosts.items() if host.running and host.node_id in ids]

    def report_unread(self, what: str, section: str) -> NotChecked:
        """Report `what` as not checked, because a `section` of this observation was not read."""
        why = self.unread.get(section) or message("The swarm had not recovered enough for this check")
        return NotChecked(what, why, required=True)


@dataclass(frozen=True)
class Baseline:
    """The observation before the disaster or upgrade (`seen`), and the rules for comparing later ones with it."""

    seen: Observation
    same_ids: bool = True  # objects must keep their ids; False if the procedure recreates them
    former: Mapping[str, str] = field(default_factory=dict)  # the old name of each replaced machine, by its new name
    stable_seconds: float = STABLE_SECONDS  # how long a task must have been healthy to count as stable
    data: DataBaseline = field(default_factory=DataBaseline)
    lost_workers: tuple[str, ...] = field(default=(), kw_only=True)  # the restore may remove these from the swarm
    pinned_subnets: tuple[str, ...] = field(default=(), kw_only=True)  # those that the Compose files set
    placeholders: tuple[str, ...] = field(default=(), kw_only=True)  # the HMACs of the values that the lab made up

    def old_name(self, machine: str) -> str:
        return self.former.get(machine, machine)
