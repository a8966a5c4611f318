"""Decide whether a restore needs a control, run it, and add its result to the restore's checkpoint."""

import math
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import dropwhile

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import join_messages, message, summarize_error
from swarmdrill._internal.data.control_changes import Changes, ControlRun, list_file_changes, list_later_rows
from swarmdrill._internal.data.restore_record import RestoreRecord
from swarmdrill._internal.data.store_archives import LabCopy
from swarmdrill._internal.data.tracker import DataTracker
from swarmdrill._internal.judge.control_model import ChangeKind, Control, PartId
from swarmdrill._internal.judge.data import list_restored_parts
from swarmdrill._internal.judge.data_model import ON_SHARE, DataBaseline, FileGroup
from swarmdrill._internal.judge.later_changes import list_excesses
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.restored_part import RestoredPart, group_unexplained_files
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.pipeline.control.experiment import Experiment
from swarmdrill._internal.pipeline.control.lab_copy import LAB_ERRORS

# A task that outlasted the restore may have acted on a timer, which began before it.
_LONGEST_TIMER_SECONDS = 120
# A job that runs by the clock needs whole minutes to run as often as after the restore, and then time to finish,
# which is longer on a slow lab.
_MINUTE, _JOB_SECONDS = 60, 10


class NoValidControl(LabBroken):
    """Data was deleted after the handover, and no control shows whether that is a loss."""


@dataclass(frozen=True)
class ControlRequest:
    tracker: DataTracker
    checkpoint: Checkpoint
    changes: Mapping[PartId, Changes]  # since the handover
    seconds: Mapping[PartId, float]  # for which the application has worked on each listed part
    jobs: frozenset[str]  # those that ran in the deployment, and again in the restore

    @classmethod
    def create(cls, tracker: DataTracker, checkpoint: Checkpoint) -> ControlRequest | None:
        """Return None unless listed data has unexplained changes."""
        baseline, now, record = checkpoint.baseline, checkpoint.observation, tracker.restore_record
        parts = _list_listed_parts(checkpoint)
        changed = [each for each in parts if each.is_back and each.unexplained and not each.is_initialised_anew]
        if not changed or not record:
            return None
        names = {each.database.name for each in changed if each.database}
        clients = (each.users_in(record) for each in tracker.databases.readable if each.found.name in names)
        users = frozenset[str]().union(*clients, *(each.services for each in changed))
        ages = [task.seconds for name, each in (now.services or {}).items() if name in users for task in each.running]
        in_restore = max(_running_seconds(record, users), min(max(ages, default=0), _LONGEST_TIMER_SECONDS))
        seconds = {each.id: max(in_restore, _seconds_in_place(each, baseline.data, tracker.lab_copy)) for each in parts}
        started = frozenset[str]().union(*(each.started_services for each in record.periods))
        jobs = started & {name for name, each in (baseline.seen.services or {}).items() if each.completed}
        changes = {
            each.id: _list_changes(each, tracker) for each in list_restored_parts(baseline, now) if each.unexplained
        }
        return cls(tracker.fork(), checkpoint, changes, seconds, jobs)

    def run(
        self, deployment: Deployment, swarm: Checkpoint, *, is_last: bool = False, puts_back: bool = True
    ) -> Control:
        """Run the control on the swarm that `swarm` describes, unless an earlier one explains all the changes.

        Raises LabBroken if the swarm does not return to that state, which is not needed if this `is_last` in the drill.
        """
        copy = self.tracker.lab_copy
        # Only a new control can show a loss, because more rows may have expired since.
        if copy and copy.control and not self._list_pending(copy.control):
            return copy.control.compare_with(self.changes)
        with (
            trace.phase("control: run the stack on the lab's own copy of the data"),
            trace.hiding_command_output(),
            trace.polling(),
        ):
            experiment = run = None
            try:
                experiment = Experiment(deployment, self.tracker, swarm, self.jobs)
                if puts_back:
                    experiment.save_restored_data()
                run = self._observe(experiment, self._compute_limits(deployment.context.cluster))
                control = run.compare_with(self.changes)
            except LAB_ERRORS as error:
                control = Control(problem=summarize_error(error))
            if experiment and puts_back:
                _undo(deployment, experiment, is_last=is_last)
        if copy and not self.jobs:
            copy.control = run
        return control

    def _compute_limits(self, cluster: Cluster) -> dict[PartId, float]:
        """Return the seconds that the control gets to make each part's changes too."""
        margin = _JOB_SECONDS * cluster.clock.slowdown(cluster.lab.plan().pace)
        return {id_: max(math.ceil(each / _MINUTE), 1) * _MINUTE + margin for id_, each in self.seconds.items()}

    def _observe(self, experiment: Experiment, limits: Mapping[PartId, float]) -> ControlRun:
        run = ControlRun()
        experiment.start()
        run.seconds = experiment.watch(limits, run.add, partial(self._list_pending, run))
        # An application may update its rows as it rebuilds a cache that the drill does not expect back.
        if experiment.excluded_copies and self._list_pending(run, "updated"):
            with suppress(*LAB_ERRORS), trace.phase("repeat the control without the excluded data"):
                experiment.start(left_empty=experiment.excluded_copies)
                experiment.watch(limits, run.add_updates, partial(self._list_pending, run, "updated"))
        return run

    def _list_pending(self, run: ControlRun, kind: ChangeKind | None = None) -> set[PartId]:
        """Return the parts with changes that the control has not made, and may yet make."""
        return {
            part.id
            for part in _list_listed_parts(with_control(self.checkpoint, run.compare_with(self.changes)))
            for each in list_excesses(part)
            if part.is_back and kind in (None, each.change.kind)
            if part.in_control and each.change.area not in part.in_control.lost_areas
        }


def _list_changes(part: RestoredPart, tracker: DataTracker) -> Changes:
    if part.contents:
        return list_later_rows(part.contents)
    paths = tracker.differing_paths.get(((part.stores[0], part.original_machine), part.machine), {})
    unexplained = set[FileGroup]().union(*group_unexplained_files(part.files).values())
    return list_file_changes({group: paths[group] for group in unexplained & paths.keys()})


def _list_listed_parts(checkpoint: Checkpoint) -> list[RestoredPart]:
    listed = {each.name for each in checkpoint.baseline.data.stores if each.is_listed}
    parts = list_restored_parts(checkpoint.baseline, checkpoint.observation)
    return [each for each in parts if each.is_listed or listed.intersection(each.stores)]


def _undo(deployment: Deployment, experiment: Experiment, *, is_last: bool) -> None:
    try:
        experiment.undo()
        if not is_last:
            experiment.wait_for_services()
    except LAB_ERRORS as error:
        text = message("the lab could not put your data back after its control: {why}", why=summarize_error(error))
        if not is_last:
            raise LabBroken(text) from error
        deployment.context.step_runner.add_remark(text)


def _running_seconds(record: RestoreRecord, users: Collection[str]) -> float:
    """Return for how long the users ran in a restore. If it stopped them, the time before does not count."""
    since_stop = [*dropwhile(lambda each: not each.services.isdisjoint(users), record.periods)]
    return sum(each.seconds for each in since_stop or record.periods if not each.services.isdisjoint(users))


def _seconds_in_place(part: RestoredPart, data: DataBaseline, copy: LabCopy | None) -> float:
    """Return the age of the lab's copy for a part that was still in place when the restore began, and else 0.

    The application has worked on such a part ever since the copy, and the control must repeat all of that work before
    it reaches the later changes. Data that came from the backup has no such lead, and more time would excuse its loss.
    """
    survivors = {location for store in part.stores for location in (data.survived or {}).get(store, ())}
    is_in_place = not survivors.isdisjoint((part.original_machine, ON_SHARE))
    return time.time() - copy.taken_at if is_in_place and copy and copy.archives else 0.0


def with_control(checkpoint: Checkpoint, control: Control) -> Checkpoint:
    now = checkpoint.observation
    assert now.data, "a control is requested only for data that was read"
    return replace(checkpoint, observation=replace(now, data=replace(now.data, control=control)))


def judge_by_control(
    deployment: Deployment, request: ControlRequest, index: int = -1, *, is_last: bool = False, puts_back: bool = True
) -> Sequence[Reason]:
    """Add a control to a checkpoint of the journal, and return its failures. Raises NoValidControl or LabBroken."""
    context, checkpoints = deployment.context, deployment.context.journal.checkpoints
    control = request.run(deployment, checkpoints[-1], is_last=is_last, puts_back=puts_back)
    checkpoints[index] = checkpoint = with_control(checkpoints[index], control)
    if checkpoint is checkpoints[-1]:
        names = context.request.private_names
        names += [each for each in context.data_tracker.name_differences(checkpoint) if each not in names]
    if control.parts:
        note = message(
            "Data changed after the restore, so the lab ran a control: the stack on its own copy, for {seconds:.0f} s.",
            seconds=control.seconds,
        )
        context.step_runner.remarks.insert(0, note)
        volatile = [str(each) for each in checkpoint.baseline.data.stores if each.is_listed and each.is_anonymous]
        volatile += [each.name for each in control.parts if each.lost_areas]
        if volatile and puts_back:
            context.step_runner.add_remark(
                message("The control replaced the tasks, so the lab may no longer have {names:,}", names=volatile)
            )
    result = checkpoint.assess()
    if result.problems and not result.failures:
        raise NoValidControl(join_messages(result.problems))
    return result.failures
