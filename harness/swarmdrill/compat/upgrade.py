"""Legacy API: `UpgradeRun`, `Regression`, and the upgrade functions that take a `Course` (a drill's state).

`course.cast` has the drill's machines, and `course.found` its findings so far.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, cast

from swarmdrill._internal.base.messages import NO_MESSAGE, Message
from swarmdrill._internal.commands.upgrade import comparison
from swarmdrill._internal.commands.upgrade.attribution import OverloadGuard, require_restore_at_fault, rollback_failures
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.job import (
    ComparisonResult,
    Ending,
    LabSpeed,
    LoadResult,
    UpgradeNotes,
    UpgradePlan,
    UpgradeResults,
)
from swarmdrill._internal.commands.upgrade.move_plan import SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import (
    Interruption,
    MissingImage,
    Requests,
    RollbackResult,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.preflight import checks as preflight
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.commands.upgrade.restored.origin import (
    AutoStartingProcedure,
    restore_swarm_copy as restore_copy,
)
from swarmdrill._internal.commands.upgrade.restored.plan import SwarmCopy
from swarmdrill._internal.commands.upgrade.rollback import back_up_for_rollback
from swarmdrill._internal.commands.upgrade.run import rehearse_upgrade
from swarmdrill._internal.judge.attribution import is_timeout
from swarmdrill._internal.judge.checks import WORKLOAD_CHECKS, Check
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.services import Placement
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.execution.procedure import UserProcedure
from swarmdrill._internal.pipeline.execution.steps import StepRun
from swarmdrill._internal.pipeline.restore import RestorePoint
from swarmdrill.compat.course import Course


class Regression(Reason):
    """A failure found in an upgrade rehearsal: a `Reason` with only its text and whether it timed out (`waited`)."""

    def __init__(self, text: Message, waited: bool = False) -> None:
        # A `Reason` has no `waited` field, so store it as a cause from which `is_timeout` can read it back:
        # SWARM_UNUSABLE counts as a timeout, and OBJECTS_CHANGED does not. The cause means nothing else here.
        super().__init__(Cause.SWARM_UNUSABLE if waited else Cause.OBJECTS_CHANGED, text)

    @property
    def waited(self) -> bool:
        return is_timeout(self)

    @classmethod
    def of(cls, reason: Reason) -> "Regression":
        return cls(reason.text, is_timeout(reason))


def _field_group(group_class: type, **old_names: str) -> Any:
    """Return a property that bundles old fields into a `group_class`. Each keyword is `new_name="old_name"`.

    Reading it builds a new `group_class` from the old fields. Assigning to it copies the values into the old fields.
    """

    def read(run: object) -> object:
        return group_class(**{new_name: getattr(run, old_name) for new_name, old_name in old_names.items()})

    def write(run: object, group: object) -> None:
        for new_name, old_name in old_names.items():
            setattr(run, old_name, getattr(group, new_name))

    return property(read, write)


@dataclass
class _ReleasedFields:
    """The results of an upgrade rehearsal, under the field names of earlier releases.

    A comment that starts with a name gives the field's current name in `UpgradeResults`, where that differs.
    """

    request: UpgradeRequest  # plan.request
    roster: SwarmSize  # plan.swarm_size
    refused: Message = NO_MESSAGE  # ending.refusal: the error that stopped the rehearsal before the upgrade
    broke: Message = NO_MESSAGE  # ending.lab_failure: the lab failure that ended the rehearsal
    checks: Sequence[preflight.Check] = ()  # the preflight checks
    steps: list[UpgradeStep] = field(default_factory=list)
    requests: Requests = field(default_factory=Requests)  # load.requests
    silent: Sequence[str] = ()  # load.unmonitored_targets: the targets whose monitoring stopped early
    compared: bool = False  # comparison.is_complete: whether the final comparison with the baseline was completed
    changes: list[Reason] = field(default_factory=list)  # the differences from the baseline
    crowded: Sequence[str] = ()  # comparison.unbalanced_services: the services that run on fewer nodes than before
    way_back: list[RollbackResult] = field(default_factory=list)  # rollbacks
    interruptions: list[Interruption] = field(default_factory=list)
    untried: list[Message] = field(default_factory=list)  # notes.not_covered: what the rehearsal does not cover
    cut_short: Message = NO_MESSAGE  # ending.early_end_reason: why --depth=full ended early
    docker: list[Message] = field(default_factory=list)  # notes.docker_failures: Docker's failures and workarounds
    limit: float = 0.0  # speed.election_seconds: the longest management outage that an election may cause, in seconds
    pace: float = 1.0  # speed.pace: the lab's slowdown factor
    is_over: bool = False  # ending.is_complete: whether the rehearsal ran to its end
    _volumes: Sequence[str] = ()  # unused; it keeps the later fields in their released positions
    _had: list[Mapping[str, str]] = field(default_factory=list)  # unused, like `_volumes`
    checkpoints: list[Checkpoint] = field(default_factory=list)  # notes.checkpoints
    upgraded: Checkpoint | None = None  # comparison.checkpoint: the checkpoint of the final comparison
    copy: SwarmCopy | None = field(default=None, repr=False)  # plan.swarm_copy: the user's swarm to restore, if any
    missing_images: list[MissingImage] = field(default_factory=list)  # notes.missing_images


class UpgradeRun(_ReleasedFields, UpgradeResults):
    """An `UpgradeResults` whose current attributes are views of the old fields.

    The constructor and all stored values are those of `_ReleasedFields`. The rehearsal uses the current names, and the
    properties below redirect them. `checks`, `steps`, `changes` and `interruptions` have the same name in both.
    """

    # Each keyword below is `current_name="old field"`: for example, `run.plan.swarm_size` reads `run.roster`.
    plan = _field_group(UpgradePlan, request="request", swarm_size="roster", swarm_copy="copy")
    speed = _field_group(LabSpeed, pace="pace", election_seconds="limit")
    load = _field_group(LoadResult, requests="requests", unmonitored_targets="silent")
    comparison = _field_group(
        ComparisonResult, is_complete="compared", unbalanced_services="crowded", checkpoint="upgraded"
    )
    ending = _field_group(
        Ending, is_complete="is_over", refusal="refused", lab_failure="broke", early_end_reason="cut_short"
    )
    notes = _field_group(
        UpgradeNotes,
        not_covered="untried",
        docker_failures="docker",
        missing_images="missing_images",
        checkpoints="checkpoints",
    )
    # `rollbacks` is one renamed list, not a group of fields. It needs no setter: the rehearsal fills the list in place.
    rollbacks = cast("Any", property(lambda run: run.way_back))

    def __setattr__(self, name: str, value: Any) -> None:
        if name == "changes":  # earlier releases exposed these `Reason`s as `Regression`s
            value = [Regression.of(reason) for reason in value]
        super().__setattr__(name, value)

    def execute(self, order: DrillRequest, cluster: Cluster, client: Machine) -> None:
        """Rehearse the upgrade for the drill request `order`, and store the results in this object."""
        rehearse_upgrade(order, cluster, client, self)

    carry_out = execute  # an older name


class EngineInstaller(DockerInstaller):
    """A `DockerInstaller` that takes a `Course`. It installs, configures and restarts Docker on the nodes.

    The base class is a dataclass whose methods read the field `context`. Here that is a read-only property, which
    returns the course's current context. The base `__init__` would fail to assign it, so this one sets the other fields
    itself. `image_tracker` keeps its default, None.
    """

    course: Course
    context = cast("Any", property(lambda installer: installer.course.context))
    wait_back = DockerInstaller.wait_ready  # an older name

    def __init__(
        self,
        course: Course,
        has: dict[str, str],  # each node's engine, by node name
        daemon_json: str = "",
        key: str = "",  # the unlock key, if autolock is on
        remarks: list[Message] | None = None,  # the workarounds that were needed
        prepare_replacement: Callable[[Machine], None] | None = None,
    ) -> None:
        self.course = course
        self.engine_by_node = has
        self.daemon_json = daemon_json
        self.unlock_key = key
        self.workarounds = [] if remarks is None else remarks
        self.prepare_replacement = prepare_replacement

    def change_and_settle(self, machines: Sequence[Machine], name: str) -> None:
        """Install the engine `name` on the machines, then wait for the workload. Raises ConditionNotMet."""
        self.change_and_recover(self.course.deployment, machines, name)


class LabGuard(OverloadGuard):
    """An `OverloadGuard` that takes a `Course`. It checks that a slow or broken lab did not cause a failure.

    The base class's methods read `deployment`, `slowdown` and `lag_seconds`. Here `deployment` is a read-only property,
    which returns the course's current deployment. The base `__init__` would fail to assign it, so it is not called.
    """

    course: Course
    deployment = cast("Any", property(lambda guard: guard.course.deployment))
    words = OverloadGuard.confirm_failures  # an older name

    def __init__(self, course: Course, pace: float, late: float) -> None:
        # The base class is a frozen dataclass, which rejects ordinary assignments to its fields.
        vars(self).update(course=course, slowdown=pace, lag_seconds=late)


class _StartAfterProcedure(AutoStartingProcedure):
    """An `AutoStartingProcedure` that reads the baseline lazily, because it is recorded only after `restore_swarm`.

    The base class's methods read `steps`, `installer` and `baseline`. Here `baseline` is a read-only property. The base
    `__init__` would fail to assign it, so it is not called.
    """

    baseline = cast("Any", property(lambda procedure: procedure.installer.course.baseline))

    def __init__(self, steps: UserProcedure, installer: EngineInstaller) -> None:
        vars(self).update(steps=steps, installer=installer)  # the base class is a frozen dataclass


def restore_swarm(copy: SwarmCopy, installer: EngineInstaller) -> list[Message]:
    """Replace the lab's empty swarm with the user's `copy`. Return notes on what the rehearsal does not cover."""
    not_covered = restore_copy(copy, installer)
    installer.course.procedure = _StartAfterProcedure(installer.course.procedure, installer)
    return not_covered


def take_backup(course: Course) -> RestorePoint:
    """Clear the findings, back up the swarm for a rollback, and return the restore point."""
    course.found = []
    restore_point, _ = back_up_for_rollback(course.deployment)
    return restore_point


def procedure_failures(course: Course) -> list[Regression]:
    """Return the failures of a rollback's backup or restore."""
    return [*map(Regression.of, rollback_failures(course.found))]


def require_procedure_at_fault(course: Course, runs: Sequence[StepRun]) -> None:
    """Raise LabBroken if a failed restore, whose steps are `runs`, is attributed to the lab or to Docker."""
    require_restore_at_fault(course.cast.cluster, course.found, runs)


def read_state(course: Course) -> ClusterState:
    """Return the user's swarm objects without the ignored fields. Raises ConditionNotMet."""
    return comparison.read_objects(course.context)


def changes(
    course: Course, before: ClusterState, replaced: Collection[str] = (), *, seconds: float = RECOVERY_SECONDS
) -> Iterator[Regression]:
    """Yield each way in which the swarm differs from `before`. The `replaced` machines may have new node ids."""
    return map(Regression.of, comparison.find_changes(course.deployment, before, replaced, seconds=seconds))


def workload_failures(
    course: Course,
    stage: Message,
    since: float,
    checks: Sequence[Check] = WORKLOAD_CHECKS,
    *,
    after_failure: bool = False,
) -> dict[str, str]:
    """Wait until the workload runs as in the baseline. Return the failures by reason id.

    With `after_failure`, do not wait again for the failures that the previous checkpoint has reported.
    """
    return comparison.check_workload(course.deployment, stage, since, checks, after_failure=after_failure)


def lost_volumes(course: Course, before: Collection[str]) -> list[Regression]:
    """Return a failure for each cluster volume named in `before` that is missing."""
    return [*map(Regression.of, comparison.find_lost_volumes(course.cast.cluster, before))]


def placements(course: Course) -> Mapping[str, Placement]:
    """Return the task count per node for each user service; empty if it cannot be read."""
    return comparison.read_placements(course.cast.cluster)


def settle(course: Course) -> None:
    """Wait for the workload to recover. Raises ConditionNotMet."""
    comparison.wait_for_workload(course.deployment)
