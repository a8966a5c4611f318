"""End a drill: complete its recording, have it judged and explained, and return the outcome that is stored."""

import hashlib
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base import secret_values
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.certify.empty_stores import list_empty_stores
from swarmdrill._internal.commands.certify.missing_seed import describe_missing_seed
from swarmdrill._internal.commands.certify.run_verdict import untested_disaster
from swarmdrill._internal.data.inventory import find_objects_only_in_state
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.docker_failures import read_engine_logs
from swarmdrill._internal.execution.health import read_drill_health
from swarmdrill._internal.execution.steps import name_of, title_of
from swarmdrill._internal.explain.drill import explain
from swarmdrill._internal.explain.evidence import EvidenceCollector
from swarmdrill._internal.explain.step_errors import collect_step_errors
from swarmdrill._internal.judge.attribution import LabHealth, MachineHealth
from swarmdrill._internal.judge.coverage import build_coverage_table
from swarmdrill._internal.judge.database_results import (
    list_accepted_copies,
    list_delays,
    list_ignored,
    summarize_databases,
)
from swarmdrill._internal.judge.findings import list_findings
from swarmdrill._internal.judge.network_paths import list_working_load_balancers
from swarmdrill._internal.judge.policy import Policy
from swarmdrill._internal.judge.reasons import (
    Cause,
    Reason,
    without_warnings,
)
from swarmdrill._internal.judge.recording import Recording
from swarmdrill._internal.judge.store_notes import describe_deciding_queries
from swarmdrill._internal.judge.verdict import judge
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline import backup_checks, recovery_objectives
from swarmdrill._internal.pipeline.backup_transfer import TakenBackup
from swarmdrill._internal.pipeline.context import Deployment, DrillContext, DrillRequest
from swarmdrill._internal.pipeline.monitoring.probes import list_unchecked_probes
from swarmdrill._internal.pipeline.outcome import Costs, DrillOutcome, StoredPhase, StoredStep
from swarmdrill._internal.pipeline.proof_rule import read_policy
from swarmdrill._internal.pipeline.recovery import list_not_checked
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed, require_step_needs_met
from swarmdrill._internal.preflight.share_checks import describe_storage
from swarmdrill._internal.request.accept_rules import accepted_changes
from swarmdrill._internal.request.disaster_traits import needs_swarm_restored
from swarmdrill._internal.request.drill_file import DisasterName
from swarmdrill._internal.request.stacks.guessed_roles import describe_guessed_roles


def is_reachable(machines: Sequence[Machine], name: str) -> bool:
    try:
        return any(each.name == name and each.run("true", check=False) for each in machines)
    except LabBroken:
        return False


def _is_target_clearly_missed(context: DrillContext, measurements: Costs) -> bool:
    """Whether the RTO or outage target is still missed after adding the longest delay in sending a probe request."""
    samples_by_probe = context.monitor.samples_until(time.time()).values()
    max_delay = max((each.delay_seconds for samples in samples_by_probe for each in samples), default=0.0)
    targets = context.spec.targets
    probe_targets = {"rto": targets.rto, "service_outage": targets.service_outage}
    relaxed_targets = {name: seconds + max_delay for name, seconds in probe_targets.items() if seconds is not None}
    missed_targets = recovery_objectives.find_missed_targets(measurements, targets.model_copy(update=relaxed_targets))
    return next(missed_targets, None) is not None


def _read_health(
    context: DrillContext, findings: Sequence[Reason], engine_activity: backup_checks.EngineActivity
) -> LabHealth:
    health = read_drill_health(context.cluster, findings, context.step_runner.runs, engine_activity)
    client = context.roles.client
    if is_reachable([client], client.name):
        return health
    why = message("{machines:,} cannot be reached", machines=[client])
    return replace(health, machines=(*health.machines, MachineHealth(client.name, unreachable=why)))


def _archive_digests(backups: Sequence[TakenBackup]) -> Iterator[tuple[str, str]]:
    """Yield each machine's name and the SHA-256 of its archive in the last of the backups."""
    if secret_values.list_remembered():  # an archive may hold little but a password, which its digest would reveal
        return
    backup_by_machine = backups[-1].machine_backups if backups else {}
    for name, backup in backup_by_machine.items():
        if backup.archive:
            with backup.archive.open("rb") as archive:
                yield name, hashlib.file_digest(archive, "sha256").hexdigest()


def _complete_recording(
    context: DrillContext, policy: Policy, measurements: Costs, engine_activity: backup_checks.EngineActivity
) -> Recording:
    """Add the lab's health and the time targets. Raises UnmetStepNeed if the lab lacked what a step needs."""
    recording = context.journal.as_recording()
    findings = list_findings(recording, policy)
    causes = {failure.cause for failure in without_warnings(findings)}
    if causes - {Cause.TARGET_MISSED}:
        require_step_needs_met(context.step_runner.runs, context.declared, context.roles, has_drill_failed=True)
    return replace(
        recording,
        health=_read_health(context, findings, engine_activity),
        steps=context.list_recorded_steps(),
        undecided_targets=tuple(recovery_objectives.find_undecided_targets(measurements, context.spec.targets)),
        probes_were_late=Cause.TARGET_MISSED in causes and not _is_target_clearly_missed(context, measurements),
    )


def _has_tested_state(context: DrillContext, disaster: DisasterName) -> bool:
    """Return whether the restore had to bring back the swarm's state, or was seen to do so."""
    if any(checkpoint.state_source == "backup" for checkpoint in context.journal.checkpoints):
        return True
    return needs_swarm_restored(disaster, len(context.cluster.managers), keeps_ids=context.spec.judge.ids == "same")


def _read_firewall(request: DrillRequest, cluster: Cluster) -> tuple[Sequence[Message], Sequence[Message]]:
    """Return the notes on the connections that the firewall blocked, and a doubt if it did not stay in place."""
    try:
        return network.describe_blocked_connections(
            cluster.lab, request.stacks, network.choose_advice(request.drill)
        ), ()
    except LabBroken as problem:
        return (), [problem.message]


def build_refusal(
    problem: UsageProblem, request: DrillRequest, disaster: DisasterName, cluster: Cluster
) -> DrillOutcome:
    """Return the outcome of a lab that has rejected the request. Blocked connections may explain why."""
    blocked_notes, firewall_doubts = _read_firewall(request, cluster)
    return replace(
        untested_disaster(disaster, [str(problem), *firewall_doubts]),
        bad_request="\n".join([str(problem), *blocked_notes]),
        has_unmet_need=isinstance(problem, UnmetStepNeed),
        remarks=tuple(blocked_notes),
        not_checked=tuple(list_unchecked_probes(request.drill.spec.probes, request.stacks)),
    )


def build_outcome(
    deployment: Deployment,
    disaster: DisasterName,
    measurements: Costs,
    engine_activity: backup_checks.EngineActivity,
    seconds: float,
) -> DrillOutcome:
    context = deployment.context
    journal = context.journal
    checkpoints = journal.checkpoints
    policy = read_policy(context.declared)
    recording = _complete_recording(context, policy, measurements, engine_activity)
    blocked_notes, firewall_doubts = _read_firewall(context.request, context.cluster)
    recording = replace(recording, doubts=(*recording.doubts, *firewall_doubts))
    judgement = explain(judge(recording, policy), context, disaster)
    findings = judgement.findings
    journal.assumptions[:0] = describe_storage(context.declared, context.cluster)
    journal.assumptions += context.traffic.assumptions
    journal.assumptions = [*dict.fromkeys(journal.assumptions), *list_accepted_copies(checkpoints)]
    journal.assumptions += [*list_delays(checkpoints), *list_ignored(checkpoints)]
    evidence = EvidenceCollector(context, read_engine_logs(context.cluster), engine_activity)
    docker_failures = recording.health.docker if recording.health else ()
    load_balancers = []
    if checkpoints and checkpoints[-1].baseline.data.restore_has_begun:
        load_balancers = list_working_load_balancers(checkpoints[-1].baseline, checkpoints[-1].observation.paths or ())
    return DrillOutcome(
        disaster=disaster,
        verdict=judgement.verdict,
        reasons=tuple(evidence.store(finding, disaster) for finding in findings),
        measured=measurements,
        phases=tuple(
            StoredPhase(span.what, round(span.began - times.began, 2), round(span.ended - times.began, 2))
            for times in journal.recovery_times[:1]  # stored in seconds since the restore began
            for span in times.spans
        ),
        steps=tuple(
            StoredStep(
                phase=run.phase,
                machine=run.machine,
                line=title_of(run.step),
                status=run.result.exit_code,
                seconds=round(run.ended_at - run.started_at, 2),
                name=name_of(run.step),
                service=run.service,
            )
            for run in context.step_runner.runs
        ),
        docker=tuple(str(failure.line) for failure in docker_failures),
        remarks=(
            *dict.fromkeys(context.step_runner.remarks),
            *describe_deciding_queries(checkpoints),
            *describe_missing_seed(context.spec.data, checkpoints),
            *blocked_notes,
        ),
        artifacts=dict(_archive_digests(journal.backups)) or None,
        seconds=round(seconds, 1),
        images=dict(deployment.image_ids) or None,
        not_checked=[
            *list_not_checked(checkpoints),
            *accepted_changes(context.spec),
            *list_unchecked_probes(context.spec.probes, context.request.stacks),
        ],
        unknown_causes=tuple(judgement.doubts),
        services=checkpoints[-1].service_task_counts() if checkpoints else (),
        nodes=checkpoints[-1].node_statuses() if checkpoints else (),
        recording=recording.dump(),
        coverage=tuple(build_coverage_table(checkpoints)),
        only_in_state=tuple(find_objects_only_in_state(deployment.baseline.state, context.request.stacks)),
        tested_state=_has_tested_state(context, disaster),
        assumptions=(*describe_guessed_roles(context.spec, context.request.stacks), *journal.assumptions),
        unproven=tuple(finding.subject for finding in findings if finding.cause is Cause.DATA_NOT_PROVEN),
        databases=tuple(summarize_databases(checkpoints)),
        course=journal.course,
        lost_machines=sorted(journal.lost_machines),
        empty_stores=tuple(list_empty_stores(checkpoints)),
        load_balancers=tuple(load_balancers),
        step_errors=collect_step_errors(context.step_runner.runs, findings, context.step_runner.deploy_errors),
        substitutions=context.substitutions,
        never_ran=tuple(deployment.services_that_never_ran),
        missing_proof=judgement.missing_proof,
        untested=judgement.untested,
    )
