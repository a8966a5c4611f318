"""Run the user's backup under each injected fault, and again after it. Save the files for the later restore tests.

A fault, such as a full disk, lasts for a whole backup. The exception is a signal, which is sent at one moment and can
miss the backup. A trial is the test of one fault; its `doubts` say why its result cannot be trusted.
"""

import time
from collections.abc import Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.commands.certify.faults.backup_files import has_leftovers_beside_backup
from swarmdrill._internal.commands.certify.faults.destinations import (
    Destinations,
    Listing,
    SavedFiles,
    StoredFile,
    find_new_files,
)
from swarmdrill._internal.commands.certify.faults.injection import Injection, Injector
from swarmdrill._internal.commands.certify.faults.outage_faults import find_replaceable_backup_services
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.commands.certify.faults.swarm_checks import check_running, find_lab_failures, summarize_steps
from swarmdrill._internal.commands.certify.faults.watcher import Activity, Trigger, TriggerPoint, watching
from swarmdrill._internal.data.databases.interference import require_steps_unaffected_by_writer
from swarmdrill._internal.data.tracker import DataTracker
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.execution.steps import title_of
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.judge.faults.observation import BackupObservation, FaultTrial, StepResults
from swarmdrill._internal.judge.faults.runs import assess_backup
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.objects import list_object_names
from swarmdrill._internal.observe.observer import read_user_objects
from swarmdrill._internal.pipeline.backup_transfer import TakenBackup
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.pipeline.control.lab_copy import take_lab_copy
from swarmdrill._internal.pipeline.restore_stage import RestorePoint, read_restore_point
from swarmdrill._internal.pipeline.settle_wait import wait_for_reactions
from swarmdrill._internal.pipeline.task_stops import TaskStopWatch

_KILLED_BY_TIMEOUT = message(
    "The lab ended the backup at its timeout, which may be why the next one failed. Raise the step's timeout."
)
_WRITE_WAIT_SECONDS = 30
_MAX_BACKUPS_UNDER_FAULT = 7  # a fault lasts for up to a week of nightly backups
_MAX_SIGNAL_ATTEMPTS = 3  # a small file is written in milliseconds, so a signal can come too late


@dataclass(frozen=True)
class SwarmContents:
    """The swarm's objects and data at the start of a backup, which a restore of that backup must bring back."""

    restore_point: RestorePoint  # a record of the swarm, with which a restore is later compared
    data: DataTracker
    leader: str = ""  # the manager that led during the backup, if a fault had made it the leader


@dataclass(frozen=True)
class GoodBackup:
    """A backup that worked. `files` is everything in the destinations after it, and `new_files` those that it wrote."""

    contents: SwarmContents
    files: SavedFiles  # the destinations are the places that store backups
    new_files: Sequence[StoredFile]


@dataclass(frozen=True)
class PendingRestore:
    """A restore that remains to be tested, after a backup under a fault."""

    files: SavedFiles  # what that backup left in the destinations
    expected_contents: SwarmContents  # what it should have saved
    last_good: GoodBackup  # the last backup that worked before it
    stopped_services: Sequence[str]  # the services that were down while it ran


class BackupRunner:
    """Runs the backups of one fault drill: first normal ones, then a trial for each fault, with repairs in between."""

    def __init__(self, deployment: Deployment, destinations: Destinations, operator: Operator) -> None:
        self._deployment, self._context = deployment, deployment.context
        self._destinations, self._operator = destinations, operator  # the operator repairs the swarm between trials
        self._backup_number = 0
        self._last_backup_ended_at = time.time()
        self._listing = destinations.list_files()  # the files as the last backup left them
        self.good_backups: list[GoodBackup] = []  # oldest first
        self.triggers: dict[TriggerPoint, Trigger] = {}  # the moments at which a backup can be signalled
        self.needs_triggers = False  # while the caller sets this, normal backups are watched to find `triggers`
        self._backup_before_faults: GoodBackup | None = None  # the last good backup before the first trial
        self.blocked_reason: Message = NO_MESSAGE  # why no more faults can be tested
        self.is_swarm_running = True
        self._is_last_backup_good = False
        self._last_fault: Fault | None = None  # the fault of the latest trial

    def run_without_fault(self) -> tuple[BackupObservation, tuple[Message, ...]]:
        """Change the data and run a backup. Return its observation, and any lab failures that may explain a bad one."""
        first_step_index = len(self._context.step_runner.runs)  # earlier steps cannot explain this backup's failures
        restore_point = self.change_data()
        task_stops, started_at = TaskStopWatch.begin(self._deployment), time.time()
        backup = self._run_normal_backup(restore_point)
        if backup.swarm:
            task_stops.record("backup", started_at, has_leader=bool(backup.swarm.observation.leader))
            swarm = replace(backup.swarm, state_before=restore_point.state)
            backup = replace(backup, swarm=swarm, number=self._backup_number)
        require_steps_unaffected_by_writer(self._context.step_runner.runs[first_step_index:])
        return backup, find_lab_failures(self._context, assess_backup(backup).failures, first_step_index)

    def run_trial(self, fault: Fault, inject: Injector) -> tuple[FaultTrial, PendingRestore | None]:
        """Run the backup under `fault`, then once without it. Return the trial, and any restore still to be tested.

        Raises NotApplicable, or LabBroken or ConditionNotMet if the fault cannot be caused.
        """
        first_step_index = len(self._context.step_runner.runs)
        self._backup_before_faults = self._backup_before_faults or self.good_backups[-1]  # set only once
        for _ in range(_MAX_SIGNAL_ATTEMPTS):
            restore_point = self.change_data()
            injection, backup = self._repeat_under_fault(fault, inject)
            if injection.doubt:
                return FaultTrial(fault, doubts=(injection.doubt,), backup=backup), None
            if not injection.miss_reason:  # the fault hit the backup
                return self._finish_trial(fault, injection, backup, restore_point, first_step_index)
            # The signal missed, so this was an ordinary backup: it must have worked, and becomes the last good one.
            if problems := assess_backup(backup).problems:  # failures, or else required checks that could not be made
                doubt = message("The backup failed before any signal was sent: {why}", why=problems[0])
                return FaultTrial(fault, doubts=(doubt,), backup=backup), None
            self._add_good_backup(restore_point, previous_listing=self.good_backups[-1].files.listing)
            if not injection.missed_a_write:  # only a signal that was too late for a write is worth a retry
                return FaultTrial(fault, skipped=injection.miss_reason), None
        # Every signal came too late.
        doubt = message("{why}. Seed more data, so that writing takes longer.", why=injection.miss_reason)
        return FaultTrial(fault, doubts=(doubt,)), None

    def _finish_trial(
        self, fault: Fault, injection: Injection, backup: BackupObservation, point: RestorePoint, first_step_index: int
    ) -> tuple[FaultTrial, PendingRestore | None]:
        """Save the files of the faulted `backup`, taken at the restore `point`. Then test if the next backup works."""
        step_runs = self._context.step_runner.runs[first_step_index:]
        has_timed_out = any(each.result.exit_code is None and each.service for each in step_runs)
        last_good = self.good_backups[-1]  # read now, because the next backup may be good too
        # A restore can show something only if the files are known, and differ from those of the last good backup.
        needs_restore_test = not backup.is_unchanged and backup.new_files is not None
        faulted_files = self._destinations.save(self._listing) if needs_restore_test else None
        is_swarm_healthy = backup.swarm and not backup.swarm.assess().problems
        with nullcontext() if is_swarm_healthy else suppress(ConditionNotMet):
            injection.undo()
        next_backup = self._run_normal_backup(point, follows_fault=True)  # of the same data as the faulted backup
        pending_restore = None
        if faulted_files:
            contents = replace(self._snapshot_contents(point), leader="" if backup.steps.failures else injection.leader)
            pending_restore = PendingRestore(faulted_files, contents, last_good, injection.stopped_services)
        wrote_nothing = _had_nothing_to_write(next_backup, previous_backup=backup)
        if wrote_nothing:  # that proves nothing, so judge another backup with new data
            next_backup = self._run_normal_backup(self.change_data())
        swarm_failures = backup.swarm.assess().failures if backup.swarm else ()
        failures = [*swarm_failures, *assess_backup(next_backup).failures]
        doubts = find_lab_failures(self._context, failures, first_step_index)
        if has_timed_out and next_backup.steps.failures and fault not in (Fault.INTERRUPTED, Fault.KILLED):
            doubts = (*doubts, _KILLED_BY_TIMEOUT)  # in production, nothing would have killed it in its container
        trial = FaultTrial(fault, effect=injection.effect, doubts=doubts, backup=backup, next_backup=next_backup)
        trial = replace(trial, blocks_every_write=injection.blocks_every_write, had_idle_backup=wrote_nothing)
        return trial, pending_restore

    def repair_swarm(self, trial: FaultTrial) -> None:
        """Repair the swarm if the trial's last backup left it unhealthy. Set `blocked_reason` if that fails."""
        self._last_fault = trial.fault
        backup = trial.next_backup or trial.backup
        if backup and backup.swarm and backup.swarm.assess().problems:  # `swarm`: its check after that backup
            self._operator.repair(backup.swarm.observation)
            self.is_swarm_running = not check_running(self._deployment, time.time()).assess().problems
        if not self.is_swarm_running:
            self.blocked_reason = message("The swarm could not be repaired after {fault}", fault=trial.fault.value)

    def recover_backup_procedure(self) -> bool:
        """After a failed backup, put the last good files back and retry. Return whether more faults can be tested."""
        if self._last_fault and not self.blocked_reason and not self._is_last_backup_good:
            self._destinations.put_back(self.good_backups[-1].files)
            if services := find_replaceable_backup_services(self._deployment):  # a lock may be in their containers
                self._operator.replace_tasks(services)
                check_running(self._deployment, time.time())  # waits for the new tasks
            self._listing = self._destinations.list_files()
            backup = self._run_normal_backup(self.change_data())
            if not self._is_last_backup_good:  # the retry failed too
                self.blocked_reason = message("The backup has not worked since {fault}", fault=self._last_fault.value)
                self.repair_swarm(FaultTrial(self._last_fault, backup=backup))
        return not self.blocked_reason

    @property
    def live_contents(self) -> SwarmContents:
        """The swarm's contents since the last `change_data`."""
        return SwarmContents(self._restore_point, self._context.data_tracker)

    def change_data(self) -> RestorePoint:
        """Change the data and the swarm's state, so that an old backup cannot pass for the next one."""
        context = self._context
        self._backup_number += 1
        context.refresh_roles()
        context.data_tracker.before_backup(context.roles, self._backup_number, is_healthy=True)
        poll_write = partial(context.monitor.poll_write_since, self._last_backup_ended_at)
        context.cluster.wait(message("a write succeeds after the last backup"), poll_write, seconds=_WRITE_WAIT_SECONDS)
        leader = wait_for_leader(context.cluster)
        # The monitor keeps creating configs, which reveal lost writes. Forget those that a restore removed.
        written_configs = {each.name for each in context.monitor.timed_writes}
        context.monitor.discard_writes(written_configs - set(list_object_names(leader.engine, "config")))
        state = read_user_objects(leader).without(context.ignored_fields)
        now = time.time()
        # `read_restore_point` reads the state from the journal's last backup, so give it a placeholder without files.
        context.journal.backups.append(TakenBackup(state, started_at=now, ended_at=now, machine_backups={}))
        self._restore_point = read_restore_point(self._deployment)
        return self._restore_point

    def _repeat_under_fault(self, fault: Fault, inject: Injector) -> tuple[Injection, BackupObservation]:
        """Run the backup under `fault`, and return the last run. Repeat it while it fails but leaves files behind: the
        procedure's retention may count those as backups, and delete the last good one after a few such nights.
        """
        max_runs = 1 if fault in (Fault.INTERRUPTED, Fault.KILLED) else _MAX_BACKUPS_UNDER_FAULT  # the two signals
        for run_number in range(1, max_runs + 1):
            previous_listing = self._listing
            injection, backup = self._run_under_fault(fault, inject)
            if run_number > 1:
                effect = injection.effect
                injection.effect = message("{effect}, for {count} backups in a row", effect=effect, count=run_number)
            is_swarm_healthy = backup.swarm and not backup.swarm.assess().problems
            if not backup.steps.failures or not is_swarm_healthy:
                break  # the backup worked, or the swarm must be repaired before another
            if not has_leftovers_beside_backup(self.good_backups[-1].new_files, previous_listing, self._listing):
                break  # the failed backup left no file that retention could count
        return injection, backup

    def _run_under_fault(self, fault: Fault, inject: Injector) -> tuple[Injection, BackupObservation]:
        started_at = time.time()
        save_hold = self._context.data_tracker.databases.holding_saves(self._context.cluster)
        with (
            self._context.probe_deployment.removed(self._context.cluster),
            save_hold,
            trace.phase("backup under the fault {fault}", fault=fault.value),
            inject() as injection,
        ):
            if injection.effect:
                trace.observe(message("the fault"), injection.effect)
            steps = self._run_steps(injection.node_down)
        self._context.data_tracker.databases.excuse_crash(injection.stopped_services)
        # A procedure cannot clean up after SIGKILL, so the swarm is then judged only after the next backup.
        is_killed = fault is Fault.KILLED and bool(injection.effect)
        if is_killed:
            # Let Swarm finish restarting tasks: in production, the next backup comes a night later.
            with suppress(ConditionNotMet):
                wait_for_reactions(self._context.cluster, self._deployment.baseline)
        return injection, self._observe_backup(steps, started_at, checks_swarm=not is_killed)

    def _run_normal_backup(self, restore_point: RestorePoint, *, follows_fault: bool = False) -> BackupObservation:
        previous_listing = self._listing
        started_at = time.time()
        watcher = watching(self._deployment, self._destinations) if self.needs_triggers else nullcontext(Activity())
        databases = self._context.data_tracker.databases
        database_watch = databases.watching_files(self._context.cluster, follows_fault=follows_fault)
        save_hold = databases.holding_saves(self._context.cluster)
        without_probe = self._context.probe_deployment.removed(self._context.cluster)
        with without_probe, database_watch, save_hold, trace.phase("backup without a fault"), watcher as activity:
            steps = self._run_steps()
        backup = self._observe_backup(steps, started_at)
        if not assess_backup(backup).problems:
            self.triggers |= activity.triggers()
            self._add_good_backup(restore_point, previous_listing)
        return backup

    def _run_steps(self, node_down: Machine | None = None) -> StepResults:
        """Run the backup's steps. A step that should have run on `node_down` counts as failed."""
        context = self._context
        if node_down is None:
            return summarize_steps(context.procedure.backup(context.roles))
        available_machines = [each for each in context.roles.all_machines if each != node_down]
        unrun_step_errors = [
            message("`{line}` could not run on {machine}", line=title_of(each), machine=node_down)
            for each in context.spec.backup
            if not each.service  # such a step finds its own nodes, and reports one that is down
            if node_down in context.roles.machines_for(each.on) and not each.allow_failure
        ]
        runs = context.step_runner.run("backup", context.spec.backup, context.roles, only_machines=available_machines)
        return summarize_steps(runs, unrun_step_errors)

    def _observe_backup(self, steps: StepResults, since: float, *, checks_swarm: bool = True) -> BackupObservation:
        previous_listing, self._listing = self._listing, self._destinations.list_files()
        self._last_backup_ended_at = time.time()
        self._is_last_backup_good = False  # `_add_good_backup` sets it if this backup proves good
        swarm = None
        if checks_swarm:
            with trace.phase("wait until the swarm runs after the backup"):
                swarm = check_running(self._deployment, since)
            self._context.data_tracker.require_steady_queries(self._context.cluster, swarm.observation)
            if not swarm.assess().problems:
                self._context.data_tracker.after_backup(self._context.cluster)
        if self._destinations.unknown_files_reason:  # the lab cannot see the backup's files
            return BackupObservation(steps, swarm=swarm)
        is_unchanged = bool(self.good_backups) and self._listing == self.good_backups[-1].files.listing
        new_files = find_new_files(self._listing, previous_listing)
        return BackupObservation(steps, new_files=len(new_files), is_unchanged=is_unchanged, swarm=swarm)

    def _snapshot_contents(self, restore_point: RestorePoint) -> SwarmContents:
        if not self._context.data_tracker.lab_copy:
            take_lab_copy(self._context)
        return SwarmContents(restore_point, self._context.data_tracker.fork())

    def _add_good_backup(self, restore_point: RestorePoint, previous_listing: Listing) -> None:
        # Free the disk space of the previous good backup. Only the newest and the one before the faults are restored.
        if self.good_backups and self.good_backups[-1] is not self._backup_before_faults:
            self.good_backups[-1].files.delete_archives()
        files = self._destinations.save(self._listing)
        self._is_last_backup_good = True
        new_files = find_new_files(self._listing, previous_listing)
        self.good_backups.append(GoodBackup(self._snapshot_contents(restore_point), files, new_files))


def _had_nothing_to_write(backup: BackupObservation, previous_backup: BackupObservation) -> bool:
    """Return whether an incremental backup looks stale only because the previous one had copied everything."""
    causes = {each.cause for each in assess_backup(backup).failures}
    return bool(previous_backup.new_files) and causes == {Cause.STALE_BACKUP}
