"""Restore a real backup with the drill's own steps, and record the result.

Nothing that `restore_real_backup` raises or reports contains data from the backup (see `privacy`). Such text goes
to the private log, whose `concealer` hides all but swarmdrill's own text and the names passed to `declare_public`.
"""

import time
import traceback
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.verify.drill import machines
from swarmdrill._internal.commands.verify.drill.advice import advise_on_prompts, explain_findings
from swarmdrill._internal.commands.verify.drill.checks import REAL_BACKUP_CHECKS, check_steps, list_absent_nodes
from swarmdrill._internal.commands.verify.drill.copying import container_name, require_unchanged, supply_backup
from swarmdrill._internal.commands.verify.drill.damage import with_earlier_damage
from swarmdrill._internal.commands.verify.drill.data import NewestFile, watch_removed_containers
from swarmdrill._internal.commands.verify.drill.deployment import EmptiedLab, deploy_and_empty
from swarmdrill._internal.commands.verify.drill.disk_space import watching_disk_space
from swarmdrill._internal.commands.verify.drill.early_readings import reading_before_starts
from swarmdrill._internal.commands.verify.drill.evidence import Evidence
from swarmdrill._internal.commands.verify.drill.images import ImageSupplier
from swarmdrill._internal.commands.verify.drill.next_start import add_next_start
from swarmdrill._internal.commands.verify.drill.observer import RealBackupObserver
from swarmdrill._internal.commands.verify.drill.opened_files import OpenWatch
from swarmdrill._internal.commands.verify.drill.placeholders import blame_placeholders
from swarmdrill._internal.commands.verify.drill.progress import showing_progress
from swarmdrill._internal.commands.verify.drill.readings import StoreReader
from swarmdrill._internal.commands.verify.drill.recording import BackupRecording
from swarmdrill._internal.commands.verify.drill.request import (
    RealBackupRequest,
)
from swarmdrill._internal.commands.verify.drill.scope import list_passed_checks
from swarmdrill._internal.commands.verify.drill.sizes import SizeReader
from swarmdrill._internal.commands.verify.drill.step_needs import require_restore_needs_met
from swarmdrill._internal.commands.verify.history.records import StoreSize
from swarmdrill._internal.execution import network, servers
from swarmdrill._internal.execution.health import read_drill_health
from swarmdrill._internal.execution.health_intervals import IntervalShortener
from swarmdrill._internal.execution.resource_limits import describe_unenforced_limits
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.service_steps import ProcedureRunner
from swarmdrill._internal.execution.ssh_access import describe_assumed_logins
from swarmdrill._internal.execution.stack_adapter import StackAdapter
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.data_model import ON_SHARE
from swarmdrill._internal.judge.expectation_model import RestoredDatabase
from swarmdrill._internal.judge.expected_databases import describe_counts
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Reason, without_warnings
from swarmdrill._internal.judge.recording import Checkpoint, StageFinding
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.recovery.wait import wait_for_recovery
from swarmdrill._internal.pipeline.backup_checks import check_log_positions
from swarmdrill._internal.pipeline.raft_starts import RaftStarts
from swarmdrill._internal.preflight.share_checks import describe_emulated_shares
from swarmdrill._internal.request.declared import DeclaredData

_TASK_LOG_LINES = 30


@dataclass
class RealBackupOutcome:
    """The result of restoring a real backup, filled in step by step so that a lab failure loses nothing."""

    evidence: Evidence = field(default_factory=Evidence)
    notes: list[Message] = field(default_factory=list)
    copy_seconds: float | None = None
    restore_seconds: float | None = None  # the duration of the restore steps
    recovery_seconds: float | None = None  # from the first restore step until every check passed
    restored_bytes: int | None = None
    sizes: Sequence[StoreSize] = ()
    newest_files: Sequence[NewestFile] = ()
    passed_checks: Sequence[Message] = ()
    unopened_files: frozenset[Path] = frozenset()  # those of the request's `watched_files` that the restore did not use
    query_times: dict[str, float] = field(default_factory=dict)  # what each query with a `max_age` printed
    is_hindered_by_mount: bool = False  # whether the restore may go differently on a copy of the backup
    bad_request: Message = NO_MESSAGE  # the text of a UsageProblem that stopped the run


def restore_real_backup(request: RealBackupRequest, cluster: Cluster, client: Machine) -> RealBackupOutcome:
    """Restore the backup in a lab that cannot be reused. Errors other than KeyboardInterrupt go in the outcome."""
    log = request.private_log
    unopened = frozenset(file.path for file in request.watched_files)
    outcome = RealBackupOutcome(Evidence(concealer=log.concealer), unopened_files=unopened)
    is_interrupted = False
    try:
        # The machines are killed if the disk fills up.
        with watching_disk_space(request.storage, partial(_kill_machines, cluster)), ExitStack() as gates:
            if request.starts_bare:
                roles = machines.create_empty_machines(request, cluster, client)
                log.start_diverting()  # from here on, text that may come from the backup goes to the private log
                outcome.notes += machines.provision_machines(request, roles)
                _restore_and_record(request, roles, outcome, None, gates)
            else:
                log.start_diverting()  # the deployment already gets the real secrets
                emptied = deploy_and_empty(request, cluster, client)
                outcome.notes += emptied.notes
                _restore_and_record(request, emptied.roles, outcome, emptied, gates)
    except KeyboardInterrupt:
        is_interrupted = True  # raised again below, outside this handler
    except Exception as problem:
        log.write("the run stopped", "".join(traceback.format_exception(problem)))
        why = getattr(problem, "message", None) or summarize_error(problem)
        if isinstance(problem, UsageProblem):
            outcome.bad_request = log.concealer.conceal_text(why)
        doubts = (*outcome.evidence.recording.doubts, message("the drill could not continue: {why}", why=why))
        outcome.evidence = outcome.evidence.with_lab(doubts=doubts)
    if is_interrupted:
        raise KeyboardInterrupt  # a new one: the original may have errors with private data in its context
    outcome.notes = log.concealer.conceal_record(outcome.notes)
    return outcome


def _kill_machines(cluster: Cluster) -> None:
    lab = cluster.lab
    with suppress(LabBroken):  # the lab is removed next in any case
        host = registry.provider_of_lab(lab).host
        host.docker("kill", *(container_name(lab, each.name) for each in lab.plan().nodes))


def _restore_and_record(
    request: RealBackupRequest,
    roles: MachineRoles,
    outcome: RealBackupOutcome,
    emptied: EmptiedLab | None,
    gates: ExitStack,
) -> None:
    """Put the backup into the lab, run the restore steps, check the swarm if they succeed, and fill in `outcome`.

    `gates` holds starting tasks for a reading, until it is closed.
    """
    cluster = roles.cluster
    drill = request.drill.spec  # the parsed drill.yaml; `request.drill` also knows where it was loaded from
    concealer = request.private_log.concealer
    declared = DeclaredData(request.drill, request.stacks)  # the mounts and images that the drill and stacks name
    concealer.declare_public(ON_SHARE, *(each.name for each in declared.share_plan.shares))
    cluster.on_each(watch_removed_containers, cluster.machines)
    copy_began = time.time()
    supplied = supply_backup(request, roles)
    outcome.copy_seconds = time.time() - copy_began
    open_watch = OpenWatch(request.watched_files, roles)
    open_watch.start(supplied.targets)
    raft_starts = RaftStarts.from_current_logs(cluster)
    store_reader = StoreReader(declared, cluster, (emptied.fresh.began_at if emptied else copy_began, time.time()))
    early_readings = gates.enter_context(reading_before_starts(store_reader))
    restore_began = time.time()
    images = ImageSupplier(cluster, declared.images, drill.servers.hosts_image)  # gives the nodes their images
    shortener = IntervalShortener(on_shortened=concealer.declare_public)
    with showing_progress(cluster.machines, declared):
        with images.running(), trace.phase("restore"):
            step_runs = _run_restore_steps(request, roles, outcome.notes, shortener)
            outcome.restore_seconds = time.time() - restore_began
        early_readings.have_steps_ended = True
    step_findings = [*check_steps(step_runs)]
    outcome.evidence = outcome.evidence.with_lab(findings=tuple(map(StageFinding.from_reason, step_findings)))
    outcome.is_hindered_by_mount = supplied.has_hindered(step_runs)
    own_backups = emptied.describe_own_backups(declared, since=restore_began) if emptied else []

    checkpoint: Checkpoint | None = None  # the final observation of the swarm; stays None if a restore step failed
    limitations: list[Message] = []  # the ways in which the lab differs from production, which may explain a failure
    without_address = [each.name for each in cluster.managers if not request.identities[each.name].address]
    if without_address and request.restores_state:  # only a restored swarm state holds addresses
        limitations.append(message("lab.nodes has no address for {machines:,}", machines=without_address))
    if not without_warnings(step_findings):  # no step failed, except those with `allow_failure`, which only warn
        step_findings += check_log_positions(raft_starts.first_positions_with_log())
        observer = RealBackupObserver(request, roles, images, copy_began, emptied.fresh if emptied else None)
        checkpoint = _check_restored_swarm(observer, drill.judge.stable_for, shortener)
        outcome.recovery_seconds = None if checkpoint.assess().problems else time.time() - restore_began
        gates.close()
        outcome.query_times = observer.data.query_times
        with suppress(LabBroken):  # a measurement must not cost the verdict
            outcome.restored_bytes = observer.data.measure_bytes()
            outcome.newest_files = observer.data.find_newest_files()
        if not without_warnings(checkpoint.assess().failures):
            size_reader = SizeReader(store_reader, early_readings, request.private_log)
            with trace.phase("measure the restored data"):
                outcome.sizes = size_reader.read(observer.data.copies, images.stand_ins)
        if not checkpoint.assess().problems:
            checkpoint = add_next_start(checkpoint, observer, declared, request.private_log)
        limitations += _find_service_limitations(checkpoint.observation, observer)
        _log_failed_tasks(request, cluster, checkpoint)
        failed_subjects = [failure.subject for failure in checkpoint.assess().failures]
        outcome.passed_checks = [
            *map(concealer.conceal_text, list_passed_checks(checkpoint.observation, failed_subjects))
        ]
        if leader := checkpoint.observation.leader:
            outcome.notes += describe_unenforced_limits(cluster.machine(leader))
        if expectations := checkpoint.observation.expectations:
            outcome.notes += _describe_databases(expectations.databases, declared)

    require_unchanged(request)
    outcome.unopened_files = open_watch.list_unopened()  # only now, because a task may load a dump as it starts
    # Both map services to image names. A stand-in is a stub for a missing image; an unpinned image has lost its digest.
    concealer.declare_public(*images.stand_ins.values(), *images.unpinned.values())
    for service, image in images.stand_ins.items():
        limitations.append(message("{service} has a stand-in for {name}", service=service, name=image))
    outcome.notes += [*_describe_unpinned(images), *shortener.substitutions.values()]
    findings = [*step_findings, *checkpoint.assess().failures] if checkpoint else step_findings
    concealer.declare_public(*(each.title for each in step_runs))
    concealer.declare_public(*((str(part.source), part.target) for part in request.parts))
    require_restore_needs_met(step_runs, declared, roles, concealer, has_failed=bool(without_warnings(findings)))
    last_seen = checkpoint.observation if checkpoint else None
    limitations += blame_placeholders(request.placeholders, without_warnings(findings), step_runs, last_seen)
    replaced = [machine.name for machine in cluster.machines] if request.starts_bare else roles.replacement_names

    def add_advice(reasons: Sequence[Reason]) -> list[Reason]:
        explained = explain_findings(reasons, step_runs, last_seen, request.parts)
        return advise_on_prompts(explained, step_runs, request.drill, concealer)

    recording = BackupRecording(
        (checkpoint,) if checkpoint else (),
        read_drill_health(cluster, findings, step_runs),
        findings=tuple(map(StageFinding.from_reason, step_findings)),
        doubts=tuple(own_backups),
        limitations=tuple(limitations),
        not_covered=tuple(_list_not_checked(declared, last_seen)) if last_seen else (),
        assumptions=(*_describe_shares(request, cluster), *describe_assumed_logins(roles, replaced, restore_began)),
    )
    outcome.evidence = Evidence(recording, concealer, add_advice)
    # This raises LabBroken if the lab's firewall was off. Log blocked names privately: one can be a customer's domain.
    if blocked_lines := network.describe_blocked_connections(cluster.lab, request.stacks):
        request.private_log.write("blocked connections", "\n".join(blocked_lines[:-1]))  # the last line is advice
        outcome.notes.append(message("The lab blocked outgoing connections, which the private log lists."))


def _describe_shares(request: RealBackupRequest, cluster: Cluster) -> Iterator[Message]:
    declared = DeclaredData(request.drill, request.stacks)
    yield from describe_emulated_shares(declared, cluster)
    if request.starts_bare and (names := sorted({each.name for each in declared.share_plan.volumes})):
        yield message("assumes that every node has the volumes {volumes:,} before the restore", volumes=names)


def _run_restore_steps(
    request: RealBackupRequest, roles: MachineRoles, notes: list[Message], shortener: IntervalShortener
) -> Sequence[StepRun]:
    """Run the steps until one fails, which decides the verdict. Add the runner's remarks to `notes`."""
    declared = DeclaredData(request.drill, request.stacks)
    adapter = StackAdapter(request.drill, request.stacks, request.environment)
    runner = ProcedureRunner(servers.step_variables(request.drill.spec), declared.resolve_services, shortener, adapter)
    machines_by_name = {each.name: each for each in roles.all_machines}
    runs: list[StepRun] = []
    for step in request.drill.spec.restore:
        step_runs = runner.run("restore", [step], roles)
        for each in step_runs:
            runs.append(with_earlier_damage(each, machines_by_name[each.machine], request.private_log.write))
            if any(check_steps(runs[-1:])):
                request.private_log.write(f"FAILED STEP on {each.machine}", runs[-1].result.output_tail)
        if first_failure := next((each for each in check_steps(runs) if not each.allowed), None):
            trace.fail_step(first_failure.text)
            break
    request.private_log.concealer.declare_public(*(step.on for step in request.drill.spec.restore))  # where they run
    notes += runner.remarks
    return runs


def _check_restored_swarm(
    observer: RealBackupObserver, stable_for: float | None, shortener: IntervalShortener
) -> Checkpoint:
    baseline = Baseline(Observation(hosts={}))  # the backed-up swarm was never observed
    with trace.phase("check the restored swarm"):
        return wait_for_recovery(
            message("restore"),
            observer,
            baseline,
            REAL_BACKUP_CHECKS,
            stable_for=stable_for,
            on_observation=lambda _: shortener.poll(observer.cluster),
        )


def _find_service_limitations(observation: Observation, observer: RealBackupObserver) -> Iterator[Message]:
    """Yield the lab's limitations that stop some services from working, and so may break those that depend on them."""
    services = observation.expectations.services if observation.expectations else {}
    if unrunnable := [name for name, each in services.items() if each.lacks]:  # the lab lacks, say, their image
        yield message("these services cannot run in the lab: {names:,}", names=unrunnable)
    if observer.uses_virtual_ips and not observation.has_ipvs:
        yield message("The lab's kernel has no IPVS")


def _describe_databases(databases: Sequence[RestoredDatabase], declared: DeclaredData) -> list[Message]:
    queries = (each for each in declared.data.queries if each.min is not None)
    services = {service for each in queries for service in declared.resolve_services(each.service)}
    return [describe_counts(each, has_minimum=each.service in services) for each in databases if each.rows]


def _describe_unpinned(images: ImageSupplier) -> Iterator[Message]:
    for service, name in images.unpinned.items():
        if service not in images.stand_ins:  # a stand-in is already reported as a limitation
            yield message(
                "{service} is tested without its pinned digest: the lab's {name} may be a different build",
                service=service,
                name=name,
            )


def _log_failed_tasks(request: RealBackupRequest, cluster: Cluster, checkpoint: Checkpoint) -> None:
    """Write the last output of each failing service to the private log, because the lab is about to be removed."""
    observation = checkpoint.observation
    failed_subjects = {each.subject for each in checkpoint.assess().failures}
    for name in sorted(failed_subjects.intersection(observation.services or ())):
        if task := (observation.services or {})[name].failing:  # the service's log lacks its health check's output
            request.private_log.write(f"state of {name}", "\n".join(task.describe()))
        logs = ("service", "logs", "--raw", f"--tail={_TASK_LOG_LINES}", name)
        with suppress(LabBroken), trace.polling():
            leader = cluster.machine(observation.leader)
            reply = leader.engine.docker(*logs, why=message("collect diagnostics"), timeout=10)
            request.private_log.write(f"output of {name}", reply.stdout + reply.stderr)


def _list_not_checked(declared: DeclaredData, observation: Observation) -> Iterator[NotChecked]:
    why = message("A backup does not record which network paths worked").with_kind(NoteKind.OUT_OF_SCOPE)
    yield NotChecked(message("Overlay traffic"), why)
    if extra := sorted((observation.services or {}).keys() - declared.images.keys()):  # services in no stack file
        yield NotChecked(message("{names:,}", names=extra), message("The drill's stacks do not have these services"))
    if observation.leader and (absent := list_absent_nodes(observation)):
        yield NotChecked(message("{names:,}", names=absent), message("These nodes are not ready in the restored swarm"))
