"""Run the user's restore, after a disaster or as a rollback, and compare the result with the swarm at backup time."""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.phases import Stage
from swarmdrill._internal.data.databases.interference import require_steps_unaffected_by_writer
from swarmdrill._internal.execution.network_mounts import require_mounts_supported
from swarmdrill._internal.execution.placeholders import list_placeholder_digests
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.execution.ssh_access import describe_assumed_logins
from swarmdrill._internal.execution.steps import show_failures
from swarmdrill._internal.judge.data_model import DataBaseline
from swarmdrill._internal.judge.findings import list_findings_so_far
from swarmdrill._internal.judge.observation import Baseline
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.judge.takeover import describe_takeover
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.observe.observer import read_node_ids
from swarmdrill._internal.observe.raft_logs import read_raft_log
from swarmdrill._internal.pipeline import backup_checks
from swarmdrill._internal.pipeline.context import Deployment, Journal
from swarmdrill._internal.pipeline.disaster_impact import assess_state_impact, find_state_source
from swarmdrill._internal.pipeline.monitoring import probes
from swarmdrill._internal.pipeline.recovery import check_recovery
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.pipeline.restore_checks import RestoreChecks
from swarmdrill._internal.pipeline.restore_supplies import prepare_machines_for_restore
from swarmdrill._internal.pipeline.settle_wait import wait_until_settled
from swarmdrill._internal.pipeline.step_needs import require_step_needs_met
from swarmdrill._internal.pipeline.watched_restore import watched_restore
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import DisasterName
from swarmdrill._internal.request.stacks.resolved import section


@dataclass(frozen=True)
class RestorePoint:
    """The state that a restore must bring back: the swarm at the start of the last backup."""

    state: ClusterState  # without the `ignored_fields`
    secret_digests: Mapping[str, str]  # of the readable secrets
    timed_write_names: Sequence[str]  # the configs that the monitor created at known times, before the backup
    node_ids: Mapping[str, str]  # by machine name
    newest_log_position: tuple[int, int]  # the Raft log's last term and index before the disaster
    required_responses: Mapping[str, int]  # the number of nodes that must answer each probe
    ignored_fields: Sequence[IgnoredField] = ()


@dataclass(frozen=True)
class RestoreResult:
    failures: list[Reason]  # the checks that the restored swarm failed
    surviving_writes: frozenset[str]  # the monitor's configs that exist after the restore; the others were lost
    findings: Sequence[Reason] = ()  # all findings of this restore, including `failures`


def read_restore_point(deployment: Deployment) -> RestorePoint:
    context = deployment.context
    contents = deployment.baseline.contents or {}  # mounted objects' digests after the deployment, by "KIND/NAME"
    backup = context.journal.backups[-1]
    leader_log = read_raft_log(wait_for_leader(context.cluster))
    secrets = {name: digests for name, digests in contents.items() if name.startswith("secret/")}
    writes_before_backup = (each for each in context.monitor.timed_writes if each.acknowledged_at < backup.started_at)
    return RestorePoint(
        state=backup.state,
        secret_digests={name.removeprefix("secret/"): digests[0] for name, digests in secrets.items()},
        timed_write_names=[each.name for each in writes_before_backup],
        node_ids=read_node_ids(context.cluster),
        newest_log_position=leader_log.recency_key,
        required_responses=deployment.required_responses,
        ignored_fields=context.ignored_fields,
    )


def run_restore(
    deployment: Deployment,
    restore_point: RestorePoint,
    *,
    disaster: DisasterName | None = None,
    reported_keys: Collection[str] = (),
) -> RestoreResult:
    """Restore the last backup and check the result against the restore point.

    `disaster` is None for a rollback. `reported_keys` identify failures that are known, and not waited for again.
    """
    trace.begin_stage(Stage.RESTORE)
    context = deployment.context
    # 1. Prepare the machines, and note their condition before the restore.
    target = _prepare_restore(deployment, restore_point, disaster)  # what the restored swarm must match
    cluster, journal = context.cluster, context.journal  # the journal collects the whole drill's results
    impact = assess_state_impact(deployment, disaster, target)  # the swarm's state: untouched, damaged or destroyed
    checks = RestoreChecks.begin(deployment, disaster, restore_point.newest_log_position)
    # 2. Run the restore. A Python procedure may check that the managers hold nothing newer than its backup, so the
    # monitor must not create configs meanwhile.
    writes_paused = context.monitor.pause_writes() if context.request.python_procedure else nullcontext()
    with watched_restore(context, [context.data_tracker]) as restore:
        with writes_paused, trace.phase("restore"):
            times = RecoveryTimes(time.time(), pauses=restore.pauses)  # `times.began` is the start of the restore
            journal.recovery_times.append(times)
            step_runs = restore.run_steps()
            require_steps_unaffected_by_writer(step_runs)
            require_step_needs_met(context.step_runner.runs, context.declared, context.roles)
            show_failures(step_runs)
            require_mounts_supported(cluster, step_runs)
            step_findings = [*backup_checks.check_steps(step_runs)]
            journal.add_findings(step_findings)
        # 3. Check how the managers were started.
        log_positions = checks.raft_starts.first_positions_with_log()  # by manager, at its first start with a Raft log
        start_findings = checks.check_manager_starts(log_positions, times.began)
        journal.add_findings(start_findings)
        observer = checks.create_observer(times.began)
        # 4. Wait until the checks pass or time out. The checkpoint holds the last observation and its checks.
        trace.begin_stage(Stage.CHECK)
        with trace.phase("check the restored swarm"):
            record_times = partial(times.record, target)  # records when each part of the swarm has recovered
            checkpoint = check_recovery(
                context, message("restore"), observer, target, on_observation=record_times, reported_keys=reported_keys
            )
    journal.assumptions += describe_assumed_logins(context.roles, context.roles.replacement_names, times.began)
    observed = checkpoint.observation
    context.step_runner.remarks[:0] = describe_takeover(target, observed)
    source = find_state_source(  # whether the swarm's state really came from the backup
        context, impact, target, observed, managers_with_log={*log_positions}, restore_started_at=times.began
    )
    journal.checkpoints[-1] = replace(checkpoint, state_source=source)  # `check_recovery` appended this checkpoint
    failures = [*checkpoint.assess().failures]
    checks.record_task_stops(times.began, observed)
    times.is_network_broken = any(each.cause is Cause.NETWORK_BROKEN for each in failures)
    surviving_writes = frozenset(observed.marks or ())  # `marks` are the names of the monitor's configs
    return RestoreResult(failures, surviving_writes, findings=[*step_findings, *start_findings, *failures])


def _prepare_restore(deployment: Deployment, restore_point: RestorePoint, disaster: DisasterName | None) -> Baseline:
    """Copy the backup to the machines and let the swarm settle. Return what the restored swarm must match."""
    context = deployment.context
    with trace.phase("copy the backup back to the nodes"):
        context.journal.assumptions += prepare_machines_for_restore(context, is_rollback=disaster is None)
    unsettled_note = wait_until_settled(context.cluster, deployment.baseline) if disaster else None
    if unsettled_note:  # the swarm was still reacting to the disaster
        context.step_runner.add_remark(unsettled_note)
    expected_data = context.data_tracker.before_restore(context.roles)
    context.step_runner.remarks += context.data_tracker.notes
    return build_restore_baseline(deployment, restore_point, expected_data)


def _add_content_probes(deployment: Deployment, expected: DataBaseline) -> DataBaseline:
    """Add the probes that can show that the data is back: those that fail now, while it is gone."""
    if not any(expected.destroyed_copies(store) for store in expected.stores):
        return expected
    context = deployment.context
    failing = probes.failing_content_probes(context.monitor, context.request.stacks, deployment.required_responses)
    return replace(expected, probes=failing)


def _list_pinned_subnets(stacks: Mapping[str, ComposeFile]) -> Iterator[str]:
    for model in (each.file.data for each in stacks.values()):
        for name in section(model, "networks"):
            ranges = section(model, "networks", name, "ipam").get("config") or ()
            yield from (each["subnet"] for each in ranges if "subnet" in each)


def failure_keys_blamed_on_backups(journal: Journal) -> set[str]:
    """Return the keys of the failed checks that are already reported as a backup's change to the swarm."""
    findings = list_findings_so_far(journal.as_recording())
    blamed = {(each.machine, each.subject) for each in findings if each.cause is Cause.CHANGED_THE_SWARM}
    failures = (each for checkpoint in journal.checkpoints for each in checkpoint.assess().failures)
    return {each.key for each in failures if (each.machine, each.subject) in blamed}


def build_restore_baseline(deployment: Deployment, restore_point: RestorePoint, data: DataBaseline) -> Baseline:
    """Combine the observation after the deployment with the objects, node ids, writes and data at the backup."""
    context, deployed = deployment.context, deployment.baseline
    roles = context.roles
    hosts = {name: replace(host, node_id=restore_point.node_ids.get(name, "")) for name, host in deployed.hosts.items()}
    timed_writes = tuple(restore_point.timed_write_names)
    observation = replace(deployed, hosts=hosts, state=restore_point.state, marks=timed_writes)
    old_names = {new_name: old_name for new_name, (old_name, _address) in roles.predecessors.items()}
    has_lost_only_workers = roles.replacement_names <= {each.name for each in roles.cluster.workers}
    lost_workers = tuple(sorted(roles.replacement_names)) if has_lost_only_workers else ()
    return Baseline(
        observation,
        context.requires_same_ids,
        former=old_names,
        lost_workers=lost_workers,
        data=_add_content_probes(deployment, data),
        placeholders=tuple(list_placeholder_digests(context.spec, context.request.stacks)),
        pinned_subnets=tuple(_list_pinned_subnets(context.request.stacks)),
    )
