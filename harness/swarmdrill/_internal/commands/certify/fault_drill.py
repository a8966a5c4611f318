"""Test how a backup procedure copes with faults, such as a full destination or a killed backup. In one lab, run backups
without a fault (good backups), then a backup under each fault, and then restore what the backups left.

All backups come first, so that they run on the original machines. The restores follow from the newest backup to the
oldest, each after the same disaster. A damaged backup comes last, because its restore is the most likely to do harm.

A "trial" is one backup under a fault, with the restore of what it left. "Doubts" are reasons for an unknown verdict.
"""

import signal
from collections.abc import Sequence
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message, summarize_error
from swarmdrill._internal.commands.certify.faults import (
    leader_fault,
    outage_faults,
    share_fault,
    storage_faults,
    watcher,
)
from swarmdrill._internal.commands.certify.faults.backup_files import choose_files_to_damage
from swarmdrill._internal.commands.certify.faults.backups import BackupRunner, GoodBackup, PendingRestore, SwarmContents
from swarmdrill._internal.commands.certify.faults.destinations import S3_MIRROR, Destinations, StoredFile
from swarmdrill._internal.commands.certify.faults.injection import CannotInject, Injector, NotApplicable
from swarmdrill._internal.commands.certify.faults.outcome import FaultOutcome, FaultReport
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.commands.certify.faults.restores import RestoreRunner
from swarmdrill._internal.data.databases.interference import require_steps_unaffected_by_writer
from swarmdrill._internal.execution import network, servers
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.explain.drill import explain_faults
from swarmdrill._internal.explain.step_errors import collect_step_errors
from swarmdrill._internal.judge.database_results import list_delays, list_ignored
from swarmdrill._internal.judge.faults.names import CheckStatus, Fault
from swarmdrill._internal.judge.faults.observation import FaultRecording, FaultTrial, Generation, RestoreObservation
from swarmdrill._internal.judge.faults.properties import FaultJudgement
from swarmdrill._internal.judge.faults.runs import (
    ANY_BACKUP_GENERATIONS,
    DAMAGED_BACKUP_GENERATIONS,
    NEW_BACKUP_GENERATIONS,
    assess_backup,
    assess_restore,
    is_damage_unnoticed,
)
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.judge.verdict import judge
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.pipeline.context import Deployment, DrillContext, DrillRequest
from swarmdrill._internal.pipeline.deploy import deploy_workload
from swarmdrill._internal.pipeline.failing_services import require_running_services
from swarmdrill._internal.pipeline.history import add_snapshot
from swarmdrill._internal.pipeline.proof_rule import read_policy
from swarmdrill._internal.pipeline.step_needs import require_step_needs_met
from swarmdrill._internal.preflight.share_checks import describe_storage
from swarmdrill._internal.request.drill_file import Disaster, DisasterName
from swarmdrill._internal.request.faults import includes_all
from swarmdrill._internal.request.stacks.guessed_roles import describe_guessed_roles

_SIGNAL_BY_FAULT = {Fault.INTERRUPTED: signal.SIGTERM, Fault.KILLED: signal.SIGKILL}
# Only a second backup prunes old ones, shows the size of an incremental one, and leaves an older one to fall back on.
_FAULTS_NEEDING_TWO_BACKUPS = {*_SIGNAL_BY_FAULT, Fault.DESTINATION_FULL, Fault.BACKUP_DAMAGED}
_FATAL_ERRORS = (ConditionNotMet, DaemonError, LabBroken)
_OUTCOME_BY_STATUS = {CheckStatus.HOLDS: Outcome.HELD, CheckStatus.VIOLATED: Outcome.REFUTED}
# Nothing is timed here, so the probes need only show whether the services answer.
_PROBES_PER_SECOND = 4
_NOT_REACHED = message("The drill ended before this fault")
_REGISTRY_UNCHANGED = message(
    "The second backup had nothing to write, because the registry did not change. "
    "Add a `data.change` step that pushes an image."
)


def run_fault_drill(request: DrillRequest, disaster: DisasterName, cluster: Cluster, client: Machine) -> FaultOutcome:
    """Test the request's faults, with `disaster` before each restore. The machines cannot be reused afterwards.

    Raises UsageProblem if the stack does not start or a preparation step fails.
    """
    context = DrillContext.create(request, cluster, client)
    drill = None  # stays None if the deployment fails
    deployment = Deployment(context)
    doubts: list[Message] = []
    context.monitor.requests_per_second = _PROBES_PER_SECOND
    context.monitor.waits_for_responses = True
    try:
        deployment = deploy_workload(context, disaster=disaster)
        with servers.attribute_errors_to_failed_servers(cluster):
            require_running_services(deployment)
            drill = _FaultDrill(deployment, disaster)
            drill.run()
        network.describe_blocked_connections(cluster.lab, request.stacks)  # raises LabBroken if the firewall was off
    except _FATAL_ERRORS as problem:
        doubts.append(message("the drill could not continue: {why}", why=summarize_error(problem)))
    finally:
        context.monitor.stop()
    recording = drill.recording if drill else FaultRecording(checkpoints=())
    tested_faults = {each.fault for each in recording.trials}
    skip_reason = drill.stop_reason if drill and drill.stop_reason else _NOT_REACHED
    skipped = [FaultTrial(each, skipped=skip_reason) for each in request.faults if each not in tested_faults]
    trials = (*recording.trials, *skipped)
    recording = replace(recording, trials=trials, doubts=tuple(doubts))
    recording = replace(recording, findings=tuple(context.journal.findings), steps=context.list_recorded_steps())
    supplies = (drill.restores.assumptions or ()) if drill else ()  # what the lab supplied for the restores
    assumptions = (*describe_guessed_roles(context.spec, request.stacks), *supplies, *context.traffic.assumptions)
    assumptions += tuple(describe_storage(context.declared, context.cluster))
    if recording.final_restore:
        checkpoints = [*recording.final_restore.contents.values()]
        assumptions += (*list_delays(checkpoints), *list_ignored(checkpoints))
    if context.spec.data.traffic and not request.disasters:
        assumptions += (message("assumes that the traffic works after a restore; a run without --fault tests that"),)
    policy = replace(read_policy(context.declared), needs_tested_fault=_are_chosen_by_name(request.faults))
    judgement = explain_faults(judge(recording, policy), recording, context, disaster)
    _trace_results(judgement)
    report = FaultReport.from_judgement(judgement, disaster, assumptions)
    if drill:
        step_errors = collect_step_errors(drill.first_backup_runs, judgement.failures)
        report = replace(report, lost_machines=sorted(drill.restores.lost_machines), step_errors=step_errors)
    return FaultOutcome(
        replace(report, never_ran=tuple(deployment.services_that_never_ran)),
        recording.dump(),
        substitutions=context.substitutions,
        missing_proof=judgement.missing_proof,
        untested=judgement.untested,
    )


def _are_chosen_by_name(faults: Sequence[Fault]) -> bool:
    """Return whether the user picked these faults. `all` asks only for those that can be tested."""
    return not includes_all(faults)


def _trace_results(judgement: FaultJudgement) -> None:
    """Log whether each property required of the procedure held or was violated, for the report and the demos."""
    for judged in judgement.trials:
        for name, result in judged.results.items():
            if outcome := _OUTCOME_BY_STATUS.get(result.status):
                observed = message("{name}: {why}", name=judged.trial.fault.value, why=result.detail or name.describe())
                trace.emit_verdict((), expected=name.describe(), observed=observed, outcome=outcome)


def _describe_truncation(files: Sequence[StoredFile], new_sizes: Sequence[int]) -> Message:
    first = message(
        "{path} on {machine} was truncated from {old} to {new} bytes",
        path=files[0].path.removeprefix(S3_MIRROR),
        machine=files[0].machine,
        old=files[0].size,
        new=new_sizes[0],
    )
    return message("{first}; files truncated: {count}", first=first, count=len(files)) if len(files) > 1 else first


class _FaultDrill:
    """One fault drill. `recording` is updated after each step, so that a lab failure loses nothing."""

    def __init__(self, deployment: Deployment, disaster: DisasterName) -> None:
        self._deployment = deployment
        self._faults = deployment.context.request.faults
        self._destinations = Destinations(deployment.context)  # the places that the backups are written to
        self._operator = Operator(deployment)  # repairs the swarm as a person would
        self._backups = BackupRunner(deployment, self._destinations, self._operator)
        self.restores = RestoreRunner(deployment, self._destinations, self._operator, disaster)
        self.recording = FaultRecording(checkpoints=())
        self.first_backup_runs: Sequence[StepRun] = ()
        self.stop_reason = NO_MESSAGE  # set once a failure has made further tests impossible
        self._pending_restores: dict[int, PendingRestore] = {}  # by the trial's position in `recording.trials`
        self._last_restore: RestoreObservation | None = None
        # The lab changes the swarm's state and the listed data before each backup, but never the registry. Without
        # `data.change` steps, a second backup of a registry may have nothing to write, and is not to blame for it.
        self._is_registry_static = disaster is Disaster.REGISTRY_LOST and not deployment.context.spec.data.change

    def run(self) -> None:
        context = self._deployment.context
        has_backed_up = self._make_first_backups()
        runs_without_fault = [*context.step_runner.runs]
        self.first_backup_runs = [run for run in runs_without_fault if run.phase == "backup"]
        if not has_backed_up:
            require_step_needs_met(runs_without_fault, context.declared, context.roles, has_drill_failed=True)
            self.stop_reason = message("The backup does not work even without a fault")
            return
        pre_fault_backup = self._backups.good_backups[-1]
        for fault in self._faults:
            if fault is not Fault.BACKUP_DAMAGED:
                self._test_backup_under(fault)
        if not self._backups.is_swarm_running:  # a fault broke the swarm beyond repair
            self.stop_reason = self._backups.blocked_reason
            return
        context.traffic.stop(context.roles)
        good_backup = self._find_restorable_backup(pre_fault_backup)  # to recover from when a later restore fails
        if not good_backup:
            runs_without_fault += (each for each in context.step_runner.runs if each.phase == "restore")
            require_step_needs_met(runs_without_fault, context.declared, context.roles, has_drill_failed=True)
            self.stop_reason = message("The backup does not restore even without a fault")
            return
        for position, pending in reversed(self._pending_restores.items()):  # newest first
            if self._recover_if_needed(good_backup):
                self._restore_after_fault(position, pending)
        if Fault.BACKUP_DAMAGED in self._faults and self._recover_if_needed(good_backup):
            self._test_damaged_backup(good_backup)

    def _make_first_backups(self) -> bool:
        """Run the backups without a fault, and return whether they worked."""
        fault_needs_two = any(each in _FAULTS_NEEDING_TWO_BACKUPS for each in self._faults)
        backup_count = 2 if fault_needs_two or self._is_registry_static else 1
        for _ in range(backup_count):
            backup, doubts = self._backups.run_without_fault()
            self.recording = replace(self.recording, first_backups=(*self.recording.first_backups, backup))
            assessment = assess_backup(backup)
            is_inconclusive = assessment.problems and not assessment.failures  # a required check could not run
            if doubts or is_inconclusive:
                raise LabBroken(join_messages(doubts or assessment.problems))
            causes = {each.cause for each in assessment.failures}
            is_second_backup = bool(self._backups.good_backups)
            if self._is_registry_static and is_second_backup and causes == {Cause.STALE_BACKUP}:  # it wrote nothing
                raise LabBroken(_REGISTRY_UNCHANGED)
            if assessment.failures:
                return False
            add_snapshot(self._deployment)
            # Triggers are the moments at which to signal a backup. This makes the next good backup record them.
            self._backups.needs_triggers = any(each in _SIGNAL_BY_FAULT for each in self._faults)
        return True

    def _plan_injectors(self, fault: Fault) -> Sequence[Injector]:
        """Return an injector, which causes the fault, for each place or time it can strike. Raises NotApplicable."""
        deployment, destinations = self._deployment, self._destinations
        self._reject_python_procedure()
        match fault:
            case Fault.DESTINATION_FULL:
                newest_files = self._backups.good_backups[-1].new_files
                return storage_faults.plan_full_destinations(deployment.context, destinations, newest_files)
            case Fault.DESTINATION_DOWN:
                return storage_faults.plan_unavailable_destinations(deployment.context, destinations)
            case Fault.NODE_DOWN:
                return outage_faults.plan_node_outage(deployment, self._operator)
            case Fault.SHARE_UNMOUNTED:
                return share_fault.plan_unmounted_shares(deployment, self._operator)
            case Fault.LEADER_CHANGED:
                return leader_fault.plan_leader_change(deployment.context)
            case Fault.SERVICE_DOWN:
                return outage_faults.plan_service_outage(deployment, self._operator)
        return watcher.plan_signals(deployment, destinations, self._backups.triggers, _SIGNAL_BY_FAULT[fault])

    def _reject_python_procedure(self) -> None:
        if self._deployment.context.spec.procedure:
            raise NotApplicable(message("Faults need backup and restore steps, not a Python class"))

    def _test_backup_under(self, fault: Fault) -> None:
        earlier_trial_count = len(self.recording.trials)
        later_faults = self._faults[self._faults.index(fault) + 1 :]
        self._backups.needs_triggers = any(each in _SIGNAL_BY_FAULT for each in later_faults)  # to time their signals
        try:
            injectors = self._plan_injectors(fault)
        except NotApplicable as reason:
            self._add_trial(FaultTrial(fault, skipped=reason.why))
            return
        for inject in injectors:  # one trial each
            self._run_trial(fault, inject)
        all_skipped = all(each.skipped for each in self.recording.trials[earlier_trial_count:])
        if fault in _SIGNAL_BY_FAULT and all_skipped and not self._backups.blocked_reason:
            doubt = message("The fault did not take effect: no signal was delivered")
            self._add_trial(FaultTrial(fault, doubts=(doubt,)))

    def _run_trial(self, fault: Fault, inject: Injector) -> None:
        if not self._backups.recover_backup_procedure():  # an earlier fault still makes every backup fail
            self._add_trial(FaultTrial(fault, skipped=self._backups.blocked_reason))
            return
        try:
            trial, pending = self._backups.run_trial(fault, inject)
        except NotApplicable as reason:
            if isinstance(reason, CannotInject) and _are_chosen_by_name(self._faults):
                doubt = message("The lab cannot cause this fault: {why}", why=reason.why)
                self._add_trial(FaultTrial(fault, doubts=(doubt,)))
            else:
                self._add_trial(FaultTrial(fault, skipped=reason.why))
            return
        except _FATAL_ERRORS as problem:
            self._add_trial(FaultTrial(fault, doubts=(summarize_error(problem),)))
            raise
        if pending:  # the trial left files that have to be restored once all backups have run
            self._pending_restores[len(self.recording.trials)] = pending
        self._add_trial(trial)
        self._backups.repair_swarm(trial)
        if self._backups.is_swarm_running:
            add_snapshot(self._deployment)

    def _find_restorable_backup(self, pre_fault_backup: GoodBackup) -> GoodBackup | None:
        """Restore the newest good backup or, if that fails, the one from before the faults."""
        newest = self._backups.good_backups[-1]
        with trace.phase("restore the last good backup"):
            restore = self._restore_good_backup(newest)
            self.recording = replace(self.recording, final_restore=restore)  # the newest backup's restore
        if not assess_restore(restore, NEW_BACKUP_GENERATIONS).problems:
            return newest  # it restored correctly
        # An earlier backup can be put back only if the files at the destinations are known.
        can_fall_back = newest is not pre_fault_backup and not self._destinations.unknown_files_reason
        if not can_fall_back or not self._recover_if_needed(pre_fault_backup):
            return None
        with trace.phase("restore the backup from before the faults"):
            restore = self._restore_good_backup(pre_fault_backup)
            self.recording = replace(self.recording, first_restore=restore)  # the earlier backup's restore
        return None if assess_restore(restore, NEW_BACKUP_GENERATIONS).problems else pre_fault_backup

    def _generations(self, attempt: SwarmContents) -> dict[Generation, SwarmContents]:
        """Return the generations (versions of the data) that a restore is compared with.

        "attempt" is the data at the start of the backup, and "live" the data just before the disaster. Some callers add
        "last-good", from the good backup before it. Each `*_GENERATIONS` lists those that a restore may yield.
        """
        return {"attempt": attempt, "live": self._backups.live_contents}

    def _restore_good_backup(self, backup: GoodBackup) -> RestoreObservation:
        generations = self._generations(backup.contents)
        step_runs = self._deployment.context.step_runner.runs
        first_step_index = len(step_runs)
        self._last_restore = self.restores.restore_after_disaster(
            backup.files, generations, NEW_BACKUP_GENERATIONS, checks_next_start=True
        )
        require_steps_unaffected_by_writer(step_runs[first_step_index:])
        if failures := assess_restore(self._last_restore, NEW_BACKUP_GENERATIONS).failures:
            trace.fail_step(failures[0].text)
        return self._last_restore

    def _recover_if_needed(self, good_backup: GoodBackup) -> bool:
        """Recover the swarm from `good_backup` if the last restore failed. Return whether the drill can continue."""
        if self.stop_reason:
            return False
        if self._last_restore and assess_restore(self._last_restore, ANY_BACKUP_GENERATIONS).problems:
            self._last_restore = None
            if not self.restores.recover(good_backup.files, self._generations(good_backup.contents)):
                self.stop_reason = message("The swarm could not be recovered after a failed restore")
        return not self.stop_reason

    def _restore_after_fault(self, position: int, pending: PendingRestore) -> None:
        trial = self.recording.trials[position]
        # After a failed backup, the restore may fall back on older data. But if the next backup exited 0 without
        # writing (`had_idle_backup`), the procedure took the failed one for complete, so it must restore the new data.
        backup_failed = bool(trial.backup and trial.backup.steps.failures)
        accepted = ANY_BACKUP_GENERATIONS if backup_failed and not trial.had_idle_backup else NEW_BACKUP_GENERATIONS
        generations = self._generations(pending.expected_contents)
        generations["last-good"] = pending.last_good.contents
        with trace.phase("restore the files that {fault} left", fault=trial.fault.value):
            stopped = pending.stopped_services  # the services that were down during the backup
            self._last_restore = self.restores.restore_after_disaster(pending.files, generations, accepted, stopped)
            if failures := assess_restore(self._last_restore, accepted).failures:
                trace.fail_step(failures[0].text)
        self._update_trial(position, replace(trial, restore=self._last_restore))

    def _test_damaged_backup(self, good_backup: GoodBackup) -> None:
        """Restore a good backup with more and more of its files truncated, until the restore notices."""
        try:
            self._reject_python_procedure()
            if self._destinations.unknown_files_reason:
                raise NotApplicable(self._destinations.unknown_files_reason)
            if self._deployment.context.roles.predecessors:  # the disaster replaced the machines with new ones
                raise NotApplicable(message("It cannot follow new-machines. Choose another disaster with --disaster."))
        except NotApplicable as reason:
            self._add_trial(FaultTrial(Fault.BACKUP_DAMAGED, skipped=reason.why))
            return
        for files in choose_files_to_damage(good_backup.new_files, good_backup.files.listing):
            with trace.phase("restore a damaged backup"):
                if not is_damage_unnoticed(self._restore_damaged_backup(good_backup, files)):  # the damage took effect
                    return
        doubt = message("The fault did not take effect: the restore worked although every file was truncated")
        self._add_trial(FaultTrial(Fault.BACKUP_DAMAGED, doubts=(doubt,)))

    def _restore_damaged_backup(self, good_backup: GoodBackup, files: Sequence[StoredFile]) -> FaultTrial:
        """Truncate a backup's `files`. Restore it on the running swarm and, if that works, again after a disaster."""
        self._destinations.put_back(good_backup.files)  # reset the destinations to their state after that backup
        effect = _describe_truncation(files, new_sizes=self._destinations.truncate(files))
        trace.observe(message("the fault"), effect)
        damaged_files = self._destinations.save(self._destinations.list_files())  # a snapshot for the second restore
        position = len(self.recording.trials)
        trial = FaultTrial(Fault.BACKUP_DAMAGED, effect=effect)
        self._add_trial(trial)  # now, and updated after each restore, in case the lab fails
        self._backups.change_data()  # so that the live data differs from the backup's
        good_backups = self._backups.good_backups
        previous_backup = good_backups[max(good_backups.index(good_backup) - 1, 0)]  # the same one if it is the first
        generations = self._generations(good_backup.contents)
        generations["last-good"] = previous_backup.contents
        live_restore = self.restores.restore_in_place(generations)
        trial = replace(trial, live_restore=live_restore)
        self._update_trial(position, trial)
        if not assess_restore(live_restore, ANY_BACKUP_GENERATIONS).problems:  # it exited 0 and the swarm is intact
            restore = self.restores.restore_after_disaster(damaged_files, generations, DAMAGED_BACKUP_GENERATIONS)
            trial = replace(trial, restore=restore)
            self._update_trial(position, trial)
        return trial

    def _add_trial(self, trial: FaultTrial) -> None:
        self.recording = replace(self.recording, trials=(*self.recording.trials, trial))

    def _update_trial(self, position: int, trial: FaultTrial) -> None:
        trials = self.recording.trials
        self.recording = replace(self.recording, trials=(*trials[:position], trial, *trials[position + 1 :]))
