"""Legacy API: `Course` holds the mutable state of one drill (a test of a backup procedure). The functions run the
drill's stages, such as deployment, backup and restore, and store their results in a `Course`.
"""

import typing
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.commands.certify.evidence import EvidenceCollector
from swarmdrill._internal.commands.certify.run import find_unknown_causes
from swarmdrill._internal.judge.attribution import LabHealth
from swarmdrill._internal.judge.checks import ALL_CHECKS, Check
from swarmdrill._internal.judge.observation import PROBE_SERVICE, Baseline, Observation
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill._internal.observe.tasks import TaskReader
from swarmdrill._internal.pipeline.backup import checking_backups, run_backup
from swarmdrill._internal.pipeline.backups import backup_checks
from swarmdrill._internal.pipeline.backups.transfer import TakenBackup
from swarmdrill._internal.pipeline.context import (
    PROBE_WAIT_SECONDS,
    CurrentRoles,
    Deployment,
    DrillContext,
    DrillRequest,
    Journal,
)
from swarmdrill._internal.pipeline.data.declared import DeclaredData
from swarmdrill._internal.pipeline.data.tracker import DataTracker
from swarmdrill._internal.pipeline.deploy import deploy_workload
from swarmdrill._internal.pipeline.docker_failures import EngineLog
from swarmdrill._internal.pipeline.execution.procedure import UserProcedure
from swarmdrill._internal.pipeline.execution.roles import MachineRoles
from swarmdrill._internal.pipeline.execution.steps import StepRunner
from swarmdrill._internal.pipeline.monitoring.canary import CanaryObjects
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor
from swarmdrill._internal.pipeline.outcome import Costs
from swarmdrill._internal.pipeline.recovery import check_recovery, create_observer
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.pipeline.request.compose_file import ComposeFile
from swarmdrill._internal.pipeline.request.drill_file import DisasterName, Drill, LoadedDrill
from swarmdrill._internal.pipeline.restore import (
    RestorePoint,
    RestoreResult,
    failure_keys_blamed_on_backups,
    read_restore_point,
    run_restore,
)
from swarmdrill.compat.way_back import WayBack


class CertifyRequest(DrillRequest):
    """The request to run a drill: a `DrillRequest` with the argument order of earlier releases."""

    def __init__(
        self,
        drill: LoadedDrill,
        stacks: Mapping[str, ComposeFile],
        disasters: Sequence[DisasterName],
        as_host: bool = False,
        **loaded: typing.Any,
    ) -> None:
        super().__init__(drill, stacks, as_host, disasters=disasters, **loaded)


class _RecoveryPhases(WayBack, RecoveryTimes):
    """Recovery timings that support both the legacy interface (`WayBack`) and the current one (`RecoveryTimes`)."""


class _CourseRoles(CurrentRoles):
    """Reads and assigns the roles in `Course.cast`."""

    def __init__(self, course: "Course") -> None:
        self._course = course

    @property
    def roles(self) -> MachineRoles:
        return self._course.cast

    @roles.setter
    def roles(self, roles: MachineRoles) -> None:
        self._course.cast = roles


@dataclass
class Course:
    """The mutable state of one drill, under legacy field names: a `DrillContext`, `Journal` and `Deployment` in one."""

    order: DrillRequest  # the request to run the drill
    client: Machine  # the machine outside the swarm
    cast: MachineRoles  # the machines and their roles
    steps: StepRunner  # runs the user's backup and restore steps
    procedure: UserProcedure
    pulse: Monitor  # runs the probes, the drill's requests to the user's services
    # swarmdrill's own service, which tests service discovery.
    service: ProbeService = field(default_factory=lambda: ProbeService(PROBE_SERVICE, PROBE_SERVICE))
    canaries: CanaryObjects | None = None  # a secret and a config with known content; None if objects are recreated
    images: Mapping[str, str] = field(default_factory=dict)  # the image ids of the user's services, by image name
    backups: list[TakenBackup] = field(default_factory=list)
    watched: backup_checks.EngineActivity = field(default_factory=dict)  # the engines' stops and starts in the backups
    expected: Mapping[str, int] = field(default_factory=dict)  # the number of responses that each probe requires
    struck: bool = False  # whether the disaster has happened
    way_back: WayBack | None = None  # the timings of the recovery phases after the latest restore
    found: list[Reason] = field(default_factory=list)  # the findings so far
    doubts: list[Message] = field(default_factory=list)  # the causes of an unknown verdict
    aside: Sequence[IgnoredField] = ()  # the object fields that comparisons ignore
    baseline: Observation = field(default_factory=lambda: Observation({}))  # the swarm after the deployment
    tasks: TaskReader = field(default_factory=TaskReader)
    checkpoints: list[Checkpoint] = field(default_factory=list)
    assumptions: list[Message] = field(default_factory=list)  # what the lab supplied and a real disaster would not

    @classmethod
    def of(cls, order: DrillRequest, cluster: Cluster, client: Machine) -> "Course":
        new = DrillContext.create(order, cluster, client)
        return cls(order, client, new.roles, new.step_runner, new.procedure, new.monitor, aside=new.ignored_fields)

    @cached_property
    def data(self) -> DataTracker:
        """The tracker of the application data that the drill declares."""
        declared = DeclaredData(self.order.drill, self.order.stacks)
        return DataTracker(declared, self.cast.cluster.lab.directory / "manifests")

    @property
    def context(self) -> DrillContext:
        """A `DrillContext` view of this course; changes to its findings and roles are written back."""
        # The journal shares this course's lists, so whatever a stage appends to it also appears in the course.
        journal = Journal(self.found, self.doubts, self.checkpoints, self.assumptions, self.backups)
        helpers = (self.steps, self.procedure, self.pulse, self.data)
        return DrillContext(self.order, _CourseRoles(self), *helpers, self.aside, journal, self.service, self.tasks)

    @property
    def deployment(self) -> Deployment:
        return Deployment(self.context, self.baseline, self.expected, self.images, self.canaries)

    @property
    def drill(self) -> Drill:
        return self.order.drill.drill

    @property
    def same_ids(self) -> bool:
        """Whether restored objects must keep their ids."""
        return self.drill.judge.ids == "same"

    def wait_good(self, seconds: float = PROBE_WAIT_SECONDS) -> None:
        """Wait up to `seconds` for the probes to pass."""
        self.deployment.wait_for_probes(seconds)


def deploy_stacks(course: Course) -> None:
    """Deploy the user's stacks, and store the resulting `baseline`, `expected`, `images` and `canaries` in `course`."""
    deployment = deploy_workload(course.context)
    course.baseline = deployment.baseline
    course.expected = deployment.required_responses
    course.images = deployment.image_ids
    course.canaries = deployment.canaries


def back_up(course: Course, number: int, *, restored: bool) -> bool:
    """Run backup `number`, and download it if it will be `restored`. Return whether the swarm then has a leader."""
    return run_backup(course.deployment, number, download=restored, earlier_findings=course.found).has_leader


def check_backups(course: Course) -> None:
    """Check how the backups stopped and started Docker, and the last one's files. Add findings to `course.found`."""
    course.watched = backup_checks.read_engine_activity(course.cast.cluster)
    with checking_backups(course.context, course.watched):
        pass  # the context manager runs the checks


def record_restore_point(course: Course) -> RestorePoint:
    """Read the swarm state that a later restore is compared with."""
    return read_restore_point(course.deployment)


def restore(course: Course, before: RestorePoint, *, state_goes_on: bool) -> RestoreResult:
    """Run the restore procedure, compare the swarm with the restore point `before`, and store the recovery times in
    `course.way_back`. `state_goes_on` means that the managers still run on newer state, which the restore must replace.
    """
    deployment = course.deployment
    journal = deployment.context.journal
    # After a disaster, don't wait for failures to go away that were already reported against the backups.
    reported_keys = failure_keys_blamed_on_backups(journal) if course.struck else ()
    try:
        return run_restore(deployment, before, managers_run_newer_state=state_goes_on, reported_keys=reported_keys)
    finally:
        # Keep the timings even if the restore raised. If there are several, the last one wins.
        for times in journal.recovery_times:
            course.way_back = _RecoveryPhases(
                course.cast.cluster, course.pulse, times.began, times.spans, times.problems
            )


def observer_of(course: Course, since: float) -> Observer:
    """Return an observer of the swarm for an action that began at the time `since`."""
    observer = create_observer(course.deployment, since)
    observer.read_probes = lambda: course.deployment.read_probes()  # noqa: PLW0108  (`course.expected` can still change)
    return observer


def recover(
    course: Course,
    stage: Message,
    observer: Observer,
    baseline: Baseline,
    checks: Sequence[Check] = ALL_CHECKS,
    *,
    seconds: float = RECOVERY_SECONDS,
    on_observation: Callable[[Observation], None] = lambda _: None,
    reported: Collection[str] = (),
) -> Checkpoint:
    """Wait until the `checks` pass or time runs out, and record the result as a checkpoint. Failures whose keys are in
    `reported` are not waited for. This runs no restore.
    """
    return check_recovery(
        course.context,
        stage,
        observer,
        baseline,
        checks,
        seconds=seconds,
        on_observation=on_observation,
        reported_keys=reported,
    )


def unknown_causes(course: Course, measured: Costs, health: LabHealth) -> Iterator[Message]:
    """Yield the reasons why the drill's verdict is unknown, given its `measured` costs and the lab's health."""
    return find_unknown_causes(course.context, course.found, measured, health)


class Evidence(EvidenceCollector):
    """Collects the evidence at the end of a drill: an `EvidenceCollector` that takes a `Course`."""

    def __init__(self, course: Course, logs: Mapping[str, EngineLog]) -> None:
        super().__init__(course.context, logs, course.watched)
