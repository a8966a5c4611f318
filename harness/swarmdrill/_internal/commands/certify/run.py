"""Run one drill: deploy the stacks, take two backups, cause a disaster and restore. The stages only record."""

import time
from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from functools import partial

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.commands.certify.conclusion import build_outcome, is_reachable
from swarmdrill._internal.commands.certify.course import record_course
from swarmdrill._internal.data.file_reads import FileReads
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.roles import current_leader
from swarmdrill._internal.execution.supplied_images import find_replaced_images
from swarmdrill._internal.judge.findings import list_findings_so_far
from swarmdrill._internal.judge.provenance import BACKUP_FLAWS
from swarmdrill._internal.judge.reasons import (
    Cause,
    Reason,
    without_warnings,
)
from swarmdrill._internal.judge.takeover import NOT_REPEATABLE, find_retired_workers
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline import backup_checks, recovery_objectives, restore_stage
from swarmdrill._internal.pipeline.backup_stage import checking_backups, report_hot_copies, run_backup
from swarmdrill._internal.pipeline.context import Deployment, DrillContext, DrillRequest, Journal
from swarmdrill._internal.pipeline.control.lab_copy import take_lab_copy
from swarmdrill._internal.pipeline.control.request import ControlRequest, NoValidControl, judge_by_control
from swarmdrill._internal.pipeline.deploy import deploy_workload
from swarmdrill._internal.pipeline.disaster_stage import run_disaster
from swarmdrill._internal.pipeline.failing_services import require_running_services
from swarmdrill._internal.pipeline.history import add_snapshot
from swarmdrill._internal.pipeline.late_files import add_restarts, watching_restore_reads
from swarmdrill._internal.pipeline.outcome import Costs, DrillOutcome
from swarmdrill._internal.request.drill_file import DisasterName

CANARY_WRITE_SECONDS = 30


@dataclass(frozen=True)
class CausedDisaster:
    """A drill between its disaster and its restore."""

    deployment: Deployment
    disaster: DisasterName
    restore_point: restore_stage.RestorePoint
    began_at: float
    engine_activity: backup_checks.EngineActivity
    round_number: int
    measurements: Costs  # of the first round, if this is a later one


@dataclass
class _Progress:
    """The results so far. They start empty, so that a drill that stops early still has an outcome."""

    deployment: Deployment
    measurements: Costs = field(default_factory=Costs)  # of the first round
    engine_activity: backup_checks.EngineActivity = field(default_factory=dict)  # to attribute failures later
    disaster_count: int = 0  # those that have begun
    controls: list[tuple[ControlRequest, int]] = field(default_factory=list)  # each with its checkpoint's index
    restore_reads: FileReads = field(default_factory=FileReads)  # what the tasks read during the last restore
    on_disaster: Callable[[CausedDisaster], None] = lambda _: None


def run_drill(
    request: DrillRequest,
    disaster: DisasterName,
    cluster: Cluster,
    client: Machine,
    *,
    loaded_images: Collection[str] = (),
    on_lab_ready: Callable[[DrillContext], None] = lambda _: None,
    on_disaster: Callable[[CausedDisaster], None] = lambda _: None,
    discards_lab: bool = False,
) -> DrillOutcome:
    """Run one drill. Raises UsageProblem if the stack or a preparation step fails.

    Its machines cannot be reused, unless the two callbacks save their state (`retry.attempts`).
    If the caller `discards_lab` unseen, the last control need not put the restored data back.
    """
    began = time.time()
    context = DrillContext.create(request, cluster, client)
    progress = _Progress(Deployment(context), on_disaster=on_disaster)
    try:
        progress.deployment = deploy_workload(
            context,
            loaded_images=loaded_images,
            on_lab_ready=partial(on_lab_ready, context),
            disaster=disaster,
        )
        with servers.attribute_errors_to_failed_servers(cluster):
            require_running_services(progress.deployment)
            if _run_both_backups(progress):
                _destroy_and_restore(progress, disaster)
                _run_further_rounds(progress, disaster)
                _check_next_start(progress)
                _run_controls(progress, discards_lab=discards_lab)
    except (ConditionNotMet, LabBroken) as problem:
        restore_count = len(context.journal.recovery_times)  # each restore adds an entry
        _record_abort(context, problem, during_disaster=progress.disaster_count > restore_count)
    finally:
        context.monitor.stop()
    return build_outcome(
        progress.deployment, disaster, progress.measurements, progress.engine_activity, time.time() - began
    )


def repeat_disaster(caused: CausedDisaster) -> None:
    run_disaster(caused.deployment.context, caused.disaster, caused.restore_point.state)


def run_restore_again(caused: CausedDisaster) -> DrillOutcome:
    """Run the restore and its checks after `repeat_disaster`. No further round follows."""
    began = time.time()
    context = caused.deployment.context
    progress = _Progress(caused.deployment, caused.measurements)
    try:
        context.monitor.start()
        with servers.attribute_errors_to_failed_servers(context.cluster):
            _restore_and_check(progress, caused)
            _check_next_start(progress)
            _run_controls(progress)
    except (ConditionNotMet, LabBroken) as problem:
        _record_abort(context, problem, during_disaster=False)
    finally:
        context.monitor.stop()
    seconds = time.time() - began
    return build_outcome(caused.deployment, caused.disaster, progress.measurements, caused.engine_activity, seconds)


def _run_both_backups(progress: _Progress) -> bool:
    """Run the backup twice. Return False if the drill ends here: the first run has failed, or there is no leader."""
    deployment = progress.deployment
    first = run_backup(deployment, 1, download=False, state_before=deployment.baseline.state)
    if not first.has_leader:
        return False
    if first.has_failed_step:
        progress.engine_activity = backup_checks.read_engine_activity(deployment.context.cluster)
        report_hot_copies(deployment.context, progress.engine_activity)
        return False
    _add_snapshot_if_healthy(deployment)
    second = run_backup(deployment, 2, download=True, earlier_findings=first.findings, state_before=first.state_after)
    return second.has_leader


def _add_snapshot_if_healthy(deployment: Deployment) -> None:
    """A swarm that a backup has damaged is left as it is, so that the lab is not blamed for the damage."""
    if not deployment.context.journal.checkpoints[-1].assess().failures:
        add_snapshot(deployment)


def _destroy_and_restore(progress: _Progress, disaster: DisasterName) -> None:
    """Cause the disaster, restore the last backup, and check that the restored system accepts writes."""
    deployment = progress.deployment
    context = deployment.context
    progress.engine_activity = backup_checks.read_engine_activity(context.cluster)
    with checking_backups(context, progress.engine_activity):  # inspects the backup's files while the block runs
        context.traffic.stop(context.roles)
        _wait_for_canary_write(context)
        restore_point = restore_stage.read_restore_point(deployment)  # what the restore must bring back
        context.data_tracker.databases.stop_writers(context.cluster)
        context.monitor.sample_tasks()  # or the timeline would end each task that the disaster destroys at the backup
        disaster_began_at = time.time()  # the measurements of the backups end here, before the copy stops the tasks
        take_lab_copy(context)
        _add_snapshot_if_healthy(deployment)
        progress.disaster_count += 1
        run_disaster(context, disaster, restore_point.state)
    caused = CausedDisaster(
        deployment,
        disaster,
        restore_point,
        disaster_began_at,
        progress.engine_activity,
        progress.disaster_count,
        progress.measurements,
    )
    progress.on_disaster(caused)
    _restore_and_check(progress, caused)


def _restore_and_check(progress: _Progress, caused: CausedDisaster) -> None:
    deployment = caused.deployment
    context, journal = deployment.context, deployment.context.journal
    if caused.round_number == 1:
        context.monitor.watch_tasks()
    reported = restore_stage.failure_keys_blamed_on_backups(journal)  # not to be waited for again
    with watching_restore_reads(context) as progress.restore_reads:
        restored = restore_stage.run_restore(
            deployment, caused.restore_point, disaster=caused.disaster, reported_keys=reported
        )
    if caused.round_number == 1:
        progress.measurements = _measure_and_check_targets(deployment, restored, caused.began_at)
        _note_replaced_images(deployment)
    journal.course = record_course(deployment, caused.began_at, 2 if caused.round_number == 1 else 1)
    if not restored.failures:
        if request := ControlRequest.create(context.data_tracker, journal.checkpoints[-1]):
            progress.controls.append((request, len(journal.checkpoints) - 1))
        journal.add_findings(context.data_tracker.change_after_restore(context.roles, len(journal.backups) + 1))
        context.repeat_traffic()


def _run_further_rounds(progress: _Progress, disaster: DisasterName) -> None:
    """Back up the restored swarm and restore it again, until the drill's `rounds` are done or one has failed."""
    context, journal = progress.deployment.context, progress.deployment.context.journal
    for number in range(2, context.spec.rounds + 1):
        if _list_failure_causes(journal) or journal.unknown_causes:
            return
        journal.round_number = number
        restored = journal.checkpoints[-1].observation
        if find_retired_workers(journal.checkpoints[-1].baseline, restored):
            journal.unknown_causes.append(NOT_REPEATABLE)
            return
        context.monitor.discard_writes({each.name for each in context.monitor.timed_writes} - {*(restored.marks or ())})
        # Nodes may have joined again under new ids. Everything else must stay as it was deployed.
        baseline = replace(progress.deployment.baseline, hosts=restored.hosts, members=restored.members)
        progress.deployment = replace(progress.deployment, baseline=baseline)
        context.traffic.resume(context.roles)
        if run_backup(progress.deployment, len(journal.backups) + 1, download=True).has_leader:
            _destroy_and_restore(progress, disaster)
        if _list_failure_causes(journal):  # the first round's recovery time would read as this round's
            progress.measurements = replace(progress.measurements, rto=None)


def _list_failure_causes(journal: Journal) -> set[Cause]:
    return {failure.cause for failure in without_warnings(list_findings_so_far(journal.as_recording()))}


def _has_verdict(journal: Journal) -> bool:
    """Whether the drill has failed or broken already. A flaw of the backup is not final: a restore can disprove it."""
    return bool(_list_failure_causes(journal) - {Cause.TARGET_MISSED, *BACKUP_FLAWS} or journal.unknown_causes)


def _check_next_start(progress: _Progress) -> None:
    """Restart tasks after the last reading, and before a control replaces the data that the restore left."""
    journal = progress.deployment.context.journal
    if not _has_verdict(journal) and journal.checkpoints[-1].baseline.data.restore_has_begun:
        journal.checkpoints[-1] = add_restarts(progress.deployment, journal.checkpoints[-1], progress.restore_reads)


def _run_controls(progress: _Progress, *, discards_lab: bool = False) -> None:
    """Run the controls on which the verdict depends. They come last, because they restart every task."""
    journal = progress.deployment.context.journal
    for request, index in progress.controls:
        if _has_verdict(journal):
            return
        try:
            is_last = request is progress.controls[-1][0]
            puts_back = not (is_last and discards_lab)
            judge_by_control(progress.deployment, request, index, is_last=is_last, puts_back=puts_back)
        except NoValidControl as problem:
            journal.unknown_causes.append(problem.message)


def _wait_for_canary_write(context: DrillContext) -> None:
    """Wait for a canary write after the start of the last backup. Without one, the RPO cannot be measured.

    A canary write is a config that the monitor creates at a known time, to show what a restore loses.
    """
    since = context.journal.backups[-1].started_at
    what = message("a write succeeds after the start of the backup")
    context.cluster.wait(what, partial(context.monitor.poll_write_since, since), seconds=CANARY_WRITE_SECONDS)


def _note_replaced_images(deployment: Deployment) -> None:
    """Note the supplied images that the procedure has replaced. They come first, because summaries show one note."""
    replaced = find_replaced_images(deployment.supplied_images, deployment.context.cluster)
    deployment.context.step_runner.remarks[:0] = [message("after the restore: {why}", why=each) for each in replaced]


def _measure_and_check_targets(
    deployment: Deployment, restore_result: restore_stage.RestoreResult, disaster_began_at: float
) -> Costs:
    monitor, journal = deployment.context.monitor, deployment.context.journal
    required_responses = deployment.required_responses  # how many nodes must answer each probe
    times = journal.recovery_times[-1]  # the restore's start (`began`) and its phases (`spans`)
    monitor.sample_tasks()
    required_now = times.required_responses or required_responses
    times.spans = recovery_objectives.time_recovery_phases(monitor, times.spans, times.began, required_now)
    measurements = recovery_objectives.measure_costs(
        monitor,
        journal.backups,
        times,
        required_responses,
        disaster_began_at,
        restore_result.surviving_writes,
        lab_work_times=journal.snapshot_times,
    )
    journal.add_findings(recovery_objectives.find_missed_targets(measurements, deployment.context.spec.targets))
    return replace(measurements, after_backup=max(journal.disruptions, key=lambda each: each.seconds, default=None))


def _record_abort(context: DrillContext, problem: ConditionNotMet | LabBroken, *, during_disaster: bool) -> None:
    """Record why the drill cannot continue: as a finding if the steps left no leader, and otherwise as a doubt."""
    cluster, journal = context.cluster, context.journal
    doubt = message("the drill could not continue: {why}", why=summarize_error(problem))  # makes the verdict unknown
    if during_disaster:  # the disaster failed, not the procedure
        journal.unknown_causes.append(doubt)
        return
    step_runs = [run for run in context.step_runner.runs if run.phase != "prepare"]  # the procedure's steps
    # Also record a finding for each machine that is still unreachable after a step broke the connection to it.
    disconnecting_commands = {run.machine: run.title for run in step_runs if run.result.connection_lost}
    lost_machines = [name for name in disconnecting_commands if not is_reachable(context.roles.all_machines, name)]
    for name in lost_machines:
        text = message("unreachable since `{line}`", line=disconnecting_commands[name])
        journal.add_findings([Reason(Cause.NODES_LOST, text, name)])
    reachable = cluster.of_machines([machine for machine in cluster.machines if machine.name not in lost_machines])
    wait_failed_after_steps = isinstance(problem, ConditionNotMet) and bool(step_runs)
    if wait_failed_after_steps and not lost_machines and not current_leader(reachable):  # the steps left no leader
        journal.add_findings([Reason(Cause.NO_LEADER, summarize_error(problem))])
    else:
        journal.unknown_causes.append(doubt)
