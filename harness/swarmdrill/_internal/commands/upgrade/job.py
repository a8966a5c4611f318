"""Define the job that `swarmdrill upgrade` passes to its pytest scenario: the plan, and each stage's results."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill._internal.base.errors import ExitStatus, SwarmdrillError
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages
from swarmdrill._internal.commands.upgrade.left_data import LeftData
from swarmdrill._internal.commands.upgrade.move_plan import SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import (
    Downtime,
    DrillCommand,
    Interruption,
    LoadBaseline,
    MissingImage,
    RehearsedCommand,
    Requests,
    RollbackResult,
    TaskComparison,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import Check
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.commands.upgrade.restored.plan import SwarmCopy
from swarmdrill._internal.judge.policy import Policy
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.members.upgrade import LEADERLESS_SECONDS
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill

QUORUM_LOSS_SECONDS = 10  # a leader steps down after ten ticks without a quorum; a shorter outage is a slow response


@dataclass(frozen=True)
class UpgradePlan:
    request: UpgradeRequest
    swarm_size: SwarmSize
    is_swarm_copy: bool = False  # whether the lab restores the user's swarm from a backup


@dataclass(frozen=True)
class LabSpeed:
    pace: float = 1.0  # the lab's slowdown factor
    election_seconds: float = 0.0  # the longest management outage that a leader election may cause


@dataclass(frozen=True)
class LoadResult:
    requests: Requests = field(default_factory=Requests)  # the client requests sent during all steps
    unmonitored_targets: Sequence[str] = ()  # the targets whose monitoring stopped early


@dataclass(frozen=True)
class ComparisonResult:
    """The final comparison with the baseline. `unbalanced_services` run on fewer nodes than before."""

    is_complete: bool = False
    unbalanced_services: Sequence[str] = ()
    checkpoint_count: int = 0  # how many checkpoints there were at its end


class StopCause(StrEnum):
    """The causes of a NO-GO after which an operator would not go on to the next node."""

    STEP_FAILED = "own-step-failed"
    NODE_NOT_RETURNED = "node-left-changed"
    LEFT_LOCKED = "left-locked"
    LEFT_STOPPED = "left-stopped"
    NOT_UPGRADED = "not-upgraded"
    NO_WINDOW = "no-window"
    LEFT_DATA = "left-data"
    RESTART_LOSES_DATA = "restart-loses-data"


@dataclass(frozen=True)
class Stop:
    cause: StopCause
    reasons: Sequence[Message]
    advice: Message = NO_MESSAGE  # if it is more specific than that for the cause
    step_title: Message = NO_MESSAGE  # empty if no upgrade step had begun


@dataclass(frozen=True)
class Incident:
    """A cause of a NO-GO that was seen while the operator's procedure ran, even if the swarm has recovered from it."""

    cause: str
    finding: Reason


class UpgradeStopped(SwarmdrillError, AssertionError):
    """The procedure has failed, so the rehearsal ends."""

    def __init__(
        self,
        cause: StopCause,
        reasons: Sequence[Message],
        advice: Message = NO_MESSAGE,
        step_title: Message = NO_MESSAGE,
    ) -> None:
        super().__init__(join_messages(reasons))
        self.stop = Stop(cause, reasons, advice, step_title)


@dataclass(frozen=True)
class Ending:
    """The way in which a trial upgrade in a lab ended. Each message is empty if it does not apply."""

    is_complete: bool = False
    refusal: Message = NO_MESSAGE  # the error that kept the upgrade from starting
    lab_failure: Message = NO_MESSAGE
    early_end_reason: Message = NO_MESSAGE  # why --depth=full ended early


@dataclass(frozen=True)
class SessionEnd:
    """The end of the pytest session that ran the lab."""

    status: ExitStatus
    first_error: Message = NO_MESSAGE


@dataclass
class UpgradeNotes:
    not_covered: list[Message] = field(default_factory=list)
    docker_failures: list[Message] = field(default_factory=list)  # Docker's own failures, and the workarounds used
    missing_images: list[MissingImage] = field(default_factory=list)
    checkpoints: list[Checkpoint] = field(default_factory=list)
    assumptions: list[Message] = field(default_factory=list)  # besides those about `missing_images`
    step_failures: dict[int, Sequence[Reason]] = field(default_factory=dict)  # the failed checks, by step number
    runtimes: dict[str, str] = field(default_factory=dict)  # the containerd and runc that ran, by release
    restore_ends: dict[int, int] = field(default_factory=dict)  # the count of checkpoints, by a rollback's number
    left_data: LeftData = field(default_factory=LeftData)
    tasks: TaskComparison | None = None
    drill_name: str = ""
    has_window: bool = False
    baseline: LoadBaseline | None = None
    downtime: Sequence[Downtime] = ()
    commands: list[RehearsedCommand] = field(default_factory=list)
    procedure_seconds: float | None = None  # None unless the operator's own procedure ran
    step_starts: list[float] = field(default_factory=list)  # the Unix time at which each step began
    incidents: list[Incident] = field(default_factory=list)
    has_built_in_rollback: bool = False  # whether the rollback does without a restore of the user's
    rejoined_workers: Sequence[str] = ()  # those with a new node id, which the pre-upgrade backup does not have
    # See `UpgradeOutcome` for these four.
    state_backup: Sequence[DrillCommand] = ()
    package_backup: Sequence[DrillCommand] = ()
    rebooted: Sequence[str] | None = None
    reboot_required: Sequence[str] = ()


@dataclass
class UpgradeResults:
    """The result of each stage, stored as soon as it is known so that it survives a lab failure.

    This is all the evidence for the decision. `recording` saves it, so a field must not hold a secret.
    """

    plan: UpgradePlan
    speed: LabSpeed = LabSpeed()
    checks: Sequence[Check] = ()
    steps: list[UpgradeStep] = field(default_factory=list)
    load: LoadResult = LoadResult()
    changes: list[Reason] = field(default_factory=list)  # the differences from the swarm before the upgrade
    comparison: ComparisonResult = ComparisonResult()
    rollbacks: list[RollbackResult] = field(default_factory=list)
    interruptions: list[Interruption] = field(default_factory=list)
    notes: UpgradeNotes = field(default_factory=UpgradeNotes)  # any stage can add to these
    ending: Ending = Ending()
    stop: Stop | None = None  # the failure after which the rehearsal did not go on
    session: SessionEnd | None = None  # None while it runs

    @property
    def upgrade_checkpoints(self) -> Sequence[Checkpoint]:
        """The checkpoints up to the final comparison; empty without one. Later ones belong to the rollbacks."""
        return self.notes.checkpoints[: self.comparison.checkpoint_count]

    def lost_quorum(self, step: UpgradeStep) -> bool:
        """Whether a step that stopped only a minority of the managers left the swarm unmanageable for too long."""
        if self.notes.procedure_seconds is not None:  # the lab did not choose which managers stop; see `incidents`
            return False
        stopped_manager_count = len([name for name in step.machines if name.startswith("manager")])
        is_minority = stopped_manager_count < self.plan.swarm_size.managers / 2
        allowed_seconds = self.speed.election_seconds  # LEADERLESS_SECONDS, scaled to the lab's speed
        if not step.led:  # the leader kept running, so allow only QUORUM_LOSS_SECONDS, scaled by the same factor
            allowed_seconds *= QUORUM_LOSS_SECONDS / LEADERLESS_SECONDS
        return is_minority and step.unmanaged > allowed_seconds  # `unmanaged`: the management outage, in seconds


@dataclass
class UpgradeJob:
    drill: LoadedDrill
    stacks: Mapping[str, ComposeFile]
    results: UpgradeResults
    policy: Policy
    as_host: bool = False  # publish every port in host mode
    swarm_copy: SwarmCopy | None = field(default=None, repr=False)  # the user's swarm, if restored from a backup
