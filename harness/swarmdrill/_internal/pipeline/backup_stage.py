"""Run the user's backup, and check its side effects on the swarm before the simulated disaster hides them."""

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.phases import Stage
from swarmdrill._internal.data.databases.interference import require_steps_unaffected_by_writer
from swarmdrill._internal.execution.health import read_drill_health
from swarmdrill._internal.execution.network_mounts import require_mounts_supported
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.execution.steps import show_failures
from swarmdrill._internal.judge.attribution import find_culprit
from swarmdrill._internal.judge.checks import WORKLOAD_CHECKS, check_engines, check_leader
from swarmdrill._internal.judge.findings import find_backup_damage
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason, without_warnings
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.lab.servers.shares import list_shares
from swarmdrill._internal.lab.swarm.parallel import on_each
from swarmdrill._internal.observe.observer import read_user_objects
from swarmdrill._internal.pipeline import backup_checks, backup_transfer
from swarmdrill._internal.pipeline.backup_transfer import TakenBackup
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.pipeline.deployed_checks import showing_task_errors
from swarmdrill._internal.pipeline.disruptions import DisruptionTimer
from swarmdrill._internal.pipeline.recovery import check_recovery, create_observer
from swarmdrill._internal.pipeline.step_needs import require_step_needs_met
from swarmdrill._internal.pipeline.task_stops import TaskStopWatch
from swarmdrill._internal.request.disaster_traits import StateImpact, traits_of

_STABLE_SECONDS = 2  # the time that tasks must stay up after a backup, unless `judge.stable_for` sets it


@dataclass(frozen=True)
class BackupResult:
    backup: TakenBackup
    findings: Sequence[Reason]
    has_leader: bool  # after the backup
    state_after: ClusterState | None = None  # the swarm's objects; None without a leader
    has_failed_step: bool = False  # one that failed or timed out, without `allow_failure`


def run_backup(
    deployment: Deployment,
    backup_number: int,
    *,
    download: bool,
    earlier_findings: Sequence[Reason] = (),
    state_before: ClusterState | None = None,
) -> BackupResult:
    """Run a backup and report what it changed. Raises ConditionNotMet if the swarm's state cannot be read.

    With `download`, the backup's files are copied to this host for a later restore. If `earlier_findings` show that a
    backup has already damaged the workload, only the leader and the engines have to recover. `state_before` is the
    swarm's objects, if the previous stage has just read them.
    """
    trace.begin_stage(Stage.BACK_UP)
    context = deployment.context
    cluster, journal = context.cluster, context.journal
    context.refresh_roles()  # the leader may have changed
    passed_last_check = not journal.checkpoints or not journal.checkpoints[-1].assess().failures
    is_damaged = any(each.cause is Cause.CHANGED_THE_SWARM for each in earlier_findings)
    with showing_task_errors(create_observer(deployment, since=0)):
        context.data_tracker.before_backup(context.roles, backup_number, is_healthy=passed_last_check)
    backup_paths = context.spec.keep if download else ()  # `keep` lists the paths to which the backup writes
    directory = cluster.lab.directory / "kept" / str(backup_number)  # on this host, for the download
    shares = list_shares(cluster.lab)
    list_files = partial(backup_transfer.list_files, paths=backup_paths, shares=shares)
    old_files = cluster.on_each(list_files, context.roles.all_machines) if backup_paths else {}  # to spot new files
    # `state_before` is out of date if `before_backup` has just run the drill's steps that change its test data.
    if not state_before or context.spec.data.change:
        state_before = _read_state(context)
    context.probe_deployment.remove(cluster)
    database_watch = context.data_tracker.databases.watching_files(cluster)
    save_hold = context.data_tracker.databases.holding_saves(cluster)
    context.monitor.sample_tasks()  # or the timeline would end a task that the backup stops at its last check
    task_stops = TaskStopWatch.begin(deployment)
    with database_watch, save_hold, trace.phase("backup {number}", number=backup_number):
        began = time.time()
        step_runs = context.procedure.backup(context.roles)
        require_steps_unaffected_by_writer(step_runs)
        require_step_needs_met(context.step_runner.runs, context.declared, context.roles)
        show_failures(step_runs)
        require_mounts_supported(cluster, step_runs)
        step_findings = [replace(finding, at_fault="backup") for finding in backup_checks.check_steps(step_runs)]
        journal.add_findings(step_findings)
        ended = time.time()
    context.probe_deployment.reload_image(cluster)
    # Download before waiting for recovery, because tasks take some seconds to restart anyway.
    machines = context.roles.all_machines
    copies = backup_transfer.download(machines, backup_paths, directory, old_files, shares) if backup_paths else {}
    backup = TakenBackup(state_before, began, ended, copies)
    journal.backups.append(backup)
    with trace.phase("wait until the swarm is healthy after backup {number}", number=backup_number):
        observation = _check_swarm(deployment, backup_number, backup, is_damaged=is_damaged)
    context.data_tracker.require_steady_queries(cluster, observation)
    context.data_tracker.after_backup(cluster)
    if observation.leader and not observation.state:
        observation = replace(observation, state=_read_state(context))
    journal.checkpoints[-1] = replace(journal.checkpoints[-1], observation=observation)
    task_stops.record("backup", began, has_leader=bool(observation.leader))
    findings = [*step_findings, *find_backup_damage(journal.checkpoints[-1], backup_number)]
    return BackupResult(
        backup,
        findings,
        has_leader=bool(observation.leader),
        state_after=observation.state,
        has_failed_step=bool(without_warnings(step_findings)),
    )


def _read_state(context: DrillContext) -> ClusterState:
    return read_user_objects(wait_for_leader(context.cluster)).without(context.ignored_fields)


def _check_swarm(deployment: Deployment, backup_number: int, backup: TakenBackup, *, is_damaged: bool) -> Observation:
    """Wait for the swarm to recover from a backup, add the checkpoint to the journal, and return its observation."""
    context, journal = deployment.context, deployment.context.journal
    stage = message("backup {number}", number=backup_number)
    checks = (check_leader, check_engines) if is_damaged else WORKLOAD_CHECKS
    baseline = build_backup_baseline(deployment)
    observer = create_observer(deployment, backup.started_at)
    timer = DisruptionTimer(baseline, checks, backup.ended_at, watched_since=time.time())
    checkpoint = check_recovery(
        context, stage, observer, baseline, checks, state_before=backup.state, on_observation=timer.record
    )
    if failures := checkpoint.assess().failures:
        # Look for lab failures now, because the disaster may destroy the engine logs.
        health = read_drill_health(context.cluster, failures)
        journal.unknown_causes += find_culprit([each.cause for each in failures], health).explanation
    elif timer.disruption:
        journal.disruptions.append(timer.disruption)
    return checkpoint.observation


def build_backup_baseline(deployment: Deployment) -> Baseline:
    """Return what the swarm must match after a backup: the deployment, with the current data."""
    context = deployment.context
    data = context.data_tracker.baseline
    return Baseline(deployment.baseline, context.requires_same_ids, stable_seconds=_STABLE_SECONDS, data=data)


@contextmanager
def checking_backups(context: DrillContext, activity: backup_checks.EngineActivity) -> Iterator[None]:
    """Add findings to the journal about the last backup's files, and about how the backups treated the engines.

    The downloaded files are inspected while the block runs. The block may destroy the machines.
    """
    journal = context.journal
    keep_paths = context.spec.keep  # the paths to which the backup writes
    managers = [machine.name for machine in context.cluster.managers]
    copies = journal.backups[-1].machine_backups  # the downloaded files, by machine
    machines = context.roles.all_machines if keep_paths else ()
    if keep_paths:
        journal.add_findings(backup_checks.check_new_data_written(copies, state_expected=_must_hold_state(context)))
        journal.add_findings(backup_checks.check_keep_paths(keep_paths, copies, machines))
    inspect_copies = partial(on_each, lambda machine: backup_transfer.inspect_copy(copies[machine.name]), machines)
    with in_background(inspect_copies) as inspection:
        try:
            yield
        finally:
            journal.add_findings(backup_checks.check_contents(inspection.result()))
            journal.add_findings(_find_engine_flaws(journal.backups, inspection.result(), activity, managers))


def report_hot_copies(context: DrillContext, activity: backup_checks.EngineActivity) -> None:
    """Add the hot copies of a backup that failed. They may be why, because tar fails on a file that changes."""
    managers = [machine.name for machine in context.cluster.managers]
    flaws = _find_engine_flaws(context.journal.backups, {}, activity, managers)
    context.journal.add_findings(flaw for flaw in flaws if flaw.cause is Cause.HOT_COPY)


def _must_hold_state(context: DrillContext) -> bool:
    """Whether the backup must hold a manager's state. One of data alone is enough if the swarm can outlive the loss."""
    impacts = {traits_of(each).state for each in context.spec.disaster_names}
    has_data = any(each.is_listed for each in context.data_tracker.baseline.stores) or bool(context.spec.data.databases)
    needs_state = StateImpact.DESTROYED in impacts if has_data else impacts != {StateImpact.UNTOUCHED}
    return context.requires_same_ids and needs_state


def _find_engine_flaws(
    backups: Sequence[TakenBackup],
    last_contents: Mapping[str, backup_transfer.BackupContents],
    activity: backup_checks.EngineActivity,
    managers: Sequence[str],
) -> Iterable[Reason]:
    """Return the hot copies (made while Docker ran) and losses of quorum, once per cause and machine."""
    stops = (backup_checks.check_engine_stops(activity, managers, each.started_at, each.ended_at) for each in backups)
    hot_copies = backup_checks.check_hot_copies(last_contents, activity, backups[-1].started_at, backups[-1].ended_at)
    flaws: dict[tuple[Cause, str], Reason] = {}
    for reason in chain(*stops, hot_copies):
        flaws.setdefault((reason.cause, reason.machine), reason)
    return flaws.values()
