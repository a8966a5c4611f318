"""Rehearse an upgrade in a lab: upgrade the nodes step by step, then test rollbacks and interrupted upgrades."""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from copy import copy
from dataclasses import replace
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, quoted, summarize_error
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.commands.upgrade import comparison, load, mixed_versions, task_changes
from swarmdrill._internal.commands.upgrade.attribution import OverloadGuard, require_upgrade_at_fault
from swarmdrill._internal.commands.upgrade.built_in import find_load_server, read_built_in_drill
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.failing_services import find_startup_errors, require_excused
from swarmdrill._internal.commands.upgrade.images import ImageTracker
from swarmdrill._internal.commands.upgrade.interruptions import Interrupter
from swarmdrill._internal.commands.upgrade.job import (
    ComparisonResult,
    Ending,
    LabSpeed,
    StopCause,
    UpgradeResults,
    UpgradeStopped,
)
from swarmdrill._internal.commands.upgrade.left_data import advise_on_restart_loss
from swarmdrill._internal.commands.upgrade.load_baseline import calibrate_load
from swarmdrill._internal.commands.upgrade.move_plan import Move
from swarmdrill._internal.commands.upgrade.outcome import Call, RollbackMethod, UpgradeStep
from swarmdrill._internal.commands.upgrade.preflight.checks import run_preflight_checks
from swarmdrill._internal.commands.upgrade.preflight.sources.lab import (
    read_lab,
    with_declared_replicas,
    with_shared_storage,
)
from swarmdrill._internal.commands.upgrade.procedure.nodes import offer_packages
from swarmdrill._internal.commands.upgrade.procedure.stage import ProcedureStage
from swarmdrill._internal.commands.upgrade.request import Depth
from swarmdrill._internal.commands.upgrade.restored import origin
from swarmdrill._internal.commands.upgrade.restored.plan import SwarmCopy
from swarmdrill._internal.commands.upgrade.rollback import RollbackTester, back_up_for_rollback, prepare_rollback
from swarmdrill._internal.commands.upgrade.task_moves import TaskMoves
from swarmdrill._internal.commands.upgrade.watch import SwarmWatch
from swarmdrill._internal.execution.docker_failures import find_bugs_in_logs, is_secrets_remount_race, read_engine_logs
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.execution.procedure import StepsProcedure
from swarmdrill._internal.execution.roles import current_leader, wait_for_leader
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.judge.database_results import list_delays, list_ignored
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.judge.services import SETTLE_SECONDS
from swarmdrill._internal.judge.volatile import VERSION_SPECIFIC_FIELDS
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.services import Placement
from swarmdrill._internal.members import autolock, upgrade
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill._internal.pipeline.context import Deployment, DrillContext, DrillRequest
from swarmdrill._internal.pipeline.deploy import deploy_workload
from swarmdrill._internal.pipeline.monitoring.monitor import REQUEST_TIMEOUT_SECONDS
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.pipeline.restore_stage import RestorePoint
from swarmdrill._internal.preflight.share_checks import describe_storage
from swarmdrill._internal.request.disaster_traits import restores_state
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks.guessed_roles import describe_guessed_roles

# With fewer managers, losing one loses the quorum.
MIN_MANAGERS_TO_INTERRUPT = 3
# The engine of each machine after each successful step, by step number.
_EngineHistory = Mapping[int, Mapping[str, str]]


def rehearse_upgrade(
    drill_request: DrillRequest,
    cluster: Cluster,
    client: Machine,
    results: UpgradeResults,
    swarm_copy: SwarmCopy | None,
) -> None:
    """Run `results.plan`, and store each stage's result in `results`. The lab cannot be reused afterwards.

    Raises UsageProblem if the stack or the backup fails before the upgrade, and LabBroken if the lab fails.
    """
    request, notes = results.plan.request, results.notes
    slowdown = cluster.clock.slowdown(cluster.lab.plan().pace)
    results.speed = LabSpeed(slowdown, upgrade.max_leaderless_seconds(cluster))
    context = _create_context(drill_request, cluster, client, results)
    same_ids = _must_keep_ids(drill_request.drill.spec)
    notes.drill_name, notes.has_window = context.spec.name, context.spec.upgrade.window
    notes.not_covered += _describe_untested_procedure(context)
    notes.assumptions += describe_storage(context.declared, context.cluster)
    notes.assumptions += describe_guessed_roles(context.spec, drill_request.stacks)
    image_archives = swarm_copy.image_archives if swarm_copy else ()
    images = ImageTracker(context, notes.missing_images, image_archives)
    engine_by_node = dict.fromkeys((each.name for each in cluster.machines), request.versions[0])  # the original
    installer = DockerInstaller(
        context,
        engine_by_node,
        cluster.daemon_json,
        workarounds=notes.docker_failures,
        image_tracker=images,
        build_of=request.build_of,
    )
    installer.runtimes = notes.runtimes
    try:
        # Prepare: deploy the workload, record its baseline, and take the backup that a rollback restores.
        installer.record_runtimes(cluster.machines[0])
        _fetch_engines(installer, request.versions)
        with _attributing_early_timeouts(cluster):
            deployment = _deploy(installer, results, swarm_copy)
            cluster_volumes = _run_preflight(deployment, results)
            images.refresh(cluster.machines)  # a backup that restarts Docker applies a changed daemon.json
            task_moves = TaskMoves.start(context, notes.left_data)
            restore_point = _back_up(deployment, task_moves, is_built_in=notes.has_built_in_rollback)
        prepare_rollback(installer, results)
        membership = _read_membership(cluster, notes.not_covered)
        if cluster_volumes:
            notes.not_covered.append(message("the contents and rollback of cluster volumes (only names are compared)"))
        tasks_before = task_changes.read_tasks(cluster, cluster.machines)
        with _attributing_early_timeouts(cluster):
            notes.baseline = calibrate_load(deployment)
        began = time.time()
        placements = comparison.read_placements(cluster)  # the nodes on which each service's tasks run
        # Upgrade the nodes, and compare the result with the baseline.
        engine_history = _upgrade(installer, deployment, membership, task_moves, results)
        notes.rejoined_workers = [each.name for each in cluster.workers if each.name in installer.rejoined]
        with _attributing_changes(cluster, results):
            results.load = load.measure_load(deployment, results, began)
            results.comparison = _compare_with_baseline(
                deployment,
                restore_point,
                cluster_volumes,
                placements,
                results,
                rejoined=installer.rejoined,
                same_ids=same_ids,
            )
        tasks_after = task_changes.read_upgraded_tasks(cluster, results.steps, request.versions)
        notes.tasks = task_changes.compare_tasks(tasks_before, tasks_after)
        # Test the rollback from the last step. At full depth, also test the earlier steps and interruptions.
        overload_guard = OverloadGuard(deployment, slowdown=results.speed.pace, lag_seconds=results.load.requests.late)
        rollback_tester = RollbackTester(
            installer, overload_guard, request.versions[0], results.rollbacks, same_ids, notes.has_built_in_rollback
        )
        rollback_works = _test_last_rollback(rollback_tester, restore_point, results)
        _note_end_of_restore(results)
        early_end_reason = NO_MESSAGE
        if rollback_works and request.depth is Depth.FULL:
            try:
                _test_full_depth(rollback_tester, engine_history, results)
            except ConditionNotMet as timeout:
                early_end_reason = summarize_error(timeout)
        images.refresh(cluster.machines)  # a restore can change daemon.json too
        notes.docker_failures += [quoted(each.line) for each in find_bugs_in_logs(read_engine_logs(cluster))]
        results.ending = Ending(is_complete=True, early_end_reason=early_end_reason)
    except UpgradeStopped as stopped:
        results.stop, results.ending = stopped.stop, Ending(is_complete=True)
    except UsageProblem as problem:
        results.ending = Ending(refusal=problem.message)
        raise
    except LabBroken as problem:
        results.ending = Ending(lab_failure=summarize_error(problem))
        raise
    finally:
        context.monitor.stop()
        notes.assumptions += context.traffic.assumptions
        notes.assumptions += [*list_delays(notes.checkpoints), *list_ignored(notes.checkpoints)]


def _create_context(
    drill_request: DrillRequest, cluster: Cluster, client: Machine, results: UpgradeResults
) -> DrillContext:
    drill = drill_request.drill
    if not restores_state(drill.spec):  # the built-in rollback keeps every id
        drill = copy(drill)
        drill.spec = drill.spec.model_copy(update={"judge": drill.spec.judge.model_copy(update={"ids": "same"})})
    drill_request = replace(drill_request, drill=drill)
    has_own_backup = restores_state(drill.spec) and not drill.is_generated and not results.plan.is_swarm_copy
    load_server = find_load_server(drill) if has_own_backup else None
    ignored_fields = [*VERSION_SPECIFIC_FIELDS, *(load_server.ignored_fields if load_server else ())]
    context = DrillContext.create(drill_request, cluster, client, ignored_fields)
    context.probe_deployment.load_server = load_server
    context.journal.checkpoints = results.notes.checkpoints
    context.monitor.requests_per_second = load.SETUP_REQUESTS_PER_SECOND
    context.monitor.interval_factor = load.rate_divisor(results.speed.pace, is_emulated=cluster.lab.plan().pace > 1)
    # Do not scale the timeout with the lab's pace, or a stalled request would not count as an outage.
    context.monitor.timeout_seconds = REQUEST_TIMEOUT_SECONDS
    context.monitor.waits_for_responses = False  # real users don't wait for each other
    return context


def _must_keep_ids(drill: Drill) -> bool:
    """Whether the objects must have their old ids after the upgrade. Only the operator's steps may recreate them."""
    has_own_steps = drill.upgrade.has_procedure or drill.upgrade.rollback
    return not has_own_steps or (drill.judge.ids == "same" and not drill.upgrade.window)


def _describe_untested_procedure(context: DrillContext) -> list[Message]:
    if context.spec.upgrade.has_procedure:
        gaps = [message("tests of the swarm between two nodes' upgrades (only the built-in procedure has them)")]
        if not context.spec.upgrade.rollback:
            gaps.append(message("your own rollback (add its steps under upgrade.rollback)"))
    else:
        gaps = [message("draining and rebooting nodes (add your own steps under `upgrade` in a drill file)")]
    if context.spec.upgrade.installs_packages:
        gaps.append(message("Ubuntu's builds, and updates of packages other than Docker's (the nodes ran Debian)"))
    return [gap.with_kind(NoteKind.OUT_OF_SCOPE) for gap in gaps]


def _fetch_engines(installer: DockerInstaller, versions: Sequence[str]) -> None:
    """Download all packages in advance, and build a node image for each target that cannot be installed in place."""
    for name in versions:
        packages.download_engine_packages(releases.find_release(installer.build_of(name)))
    if installer.context.spec.upgrade.installs_packages:
        offer_packages(installer, original=versions[0], target=versions[-1])
        return
    for name in versions[1:]:  # the lab already runs the first version
        why_not_in_place = installer.stage_packages(installer.cluster.machines, name)  # empty on success
        if why_not_in_place:
            installer.build_replacement_image(name)  # the nodes will be recreated from this image


@contextmanager
def _attributing_early_timeouts(cluster: Cluster) -> Iterator[None]:
    """Turn a timeout before the upgrade into a UsageProblem, or into LabBroken if the lab caused the timeout."""
    try:
        yield
    except ConditionNotMet as problem:
        text = message("before the upgrade: {why}", why=summarize_error(problem))
        require_healthy_lab(cluster, [text], reasons=[timeout_finding(text)])
        raise UsageProblem(text) from None


def _deploy(installer: DockerInstaller, results: UpgradeResults, swarm_copy: SwarmCopy | None) -> Deployment:
    """Deploy the workload, after restoring the user's own swarm if there is a backup of it (`swarm_copy`)."""
    context = installer.context
    if swarm_copy:
        on_failures = partial(require_excused, context, results)
        results.notes.not_covered += origin.restore_swarm_copy(swarm_copy, installer, on_failures)
    if not context.spec.upgrade.has_procedure:
        mixed_versions.start_spare_engine(context.roles.client)  # it later tests joining a mixed-version swarm
    deployment = deploy_workload(context, probe_restarts_last=True, has_own_history=bool(swarm_copy))
    results.notes.not_covered += context.substitutions
    require_excused(context, results, find_startup_errors(deployment, is_swarm_copy=bool(swarm_copy)))
    if context.spec.lab.autolock:
        installer.unlock_key = autolock.read_unlock_key(wait_for_leader(context.cluster))
    results.notes.has_built_in_rollback = context.request.drill.is_generated or not restores_state(context.spec)
    if not swarm_copy and restores_state(context.spec):
        return deployment
    steps = context.procedure if swarm_copy else StepsProcedure(read_built_in_drill().spec, context.step_runner)
    procedure = origin.AutoStartingProcedure(steps, installer, deployment.baseline)
    return replace(deployment, context=replace(context, procedure=procedure))


def _run_preflight(deployment: Deployment, results: UpgradeResults) -> Sequence[str]:
    """Check the deployed swarm, and return the names of its cluster volumes."""
    facts = read_lab(deployment.context.cluster)
    if results.plan.is_swarm_copy:  # the backup itself was checked before the lab booted
        origin.require_overlay_traffic(deployment.baseline)
    else:
        facts = with_shared_storage(facts, deployment.context.declared)
        facts = with_declared_replicas(facts, deployment.context.request.stacks)
        results.checks = (*results.checks, *run_preflight_checks(facts, *results.plan.request.versions[1:]))
    return facts.cluster_volume_names


def _back_up(deployment: Deployment, task_moves: TaskMoves, *, is_built_in: bool) -> RestorePoint:
    restore_point, failures = back_up_for_rollback(deployment)
    context = deployment.context
    if not is_built_in and not failures:
        task_moves.check(message("during the backup"))
    if not failures:
        return restore_point
    text = message("the pre-upgrade backup failed: {why:;}", why=[each.text for each in failures])
    require_healthy_lab(context.cluster, [text], reasons=failures)
    if is_built_in:  # it stops nothing, and is no part of the user's procedure
        raise LabBroken(text)
    if any(failure.cause is Cause.DATA_WRONG_NODE for failure in failures):
        task_moves.check(message("during the backup"))
    # Whatever restarted its task, an anonymous volume would not survive the upgrade either.
    if losses := [failure for failure in failures if failure.cause is Cause.DATA_DETACHED]:
        what = message("data did not survive a restart of Docker: {why:;}", why=[loss.text for loss in losses])
        advice = advise_on_restart_loss(losses, context.data_tracker.baseline)
        raise UpgradeStopped(StopCause.RESTART_LOSES_DATA, [what], advice)
    raise UsageProblem(text)


def _read_membership(cluster: Cluster, not_covered: list[Message]) -> comparison.Membership:
    """Read the members of the swarm and of its ingress network. Note in `not_covered` what cannot be checked."""
    try:
        membership = comparison.Membership.read(cluster)
    except ConditionNotMet as problem:
        raise LabBroken(message("before the upgrade: {why}", why=summarize_error(problem))) from None
    if not_joined := [each for each in cluster.machines if each not in membership.ingress_members]:
        text = message("the ingress network on {machines:,} (not joined before the upgrade)", machines=not_joined)
        not_covered.append(text)
    return membership


def _upgrade(
    installer: DockerInstaller,
    deployment: Deployment,
    membership: comparison.Membership,
    task_moves: TaskMoves,
    results: UpgradeResults,
) -> _EngineHistory:
    """Run the operator's procedure or the built-in one, and record each service's downtime."""
    watch = SwarmWatch(deployment.context)
    try:
        with watch.running():
            if deployment.context.spec.upgrade.has_procedure:
                return ProcedureStage(installer, deployment, membership, task_moves, watch, results).run()
            return _run_steps(installer, deployment, membership, task_moves, results)
    finally:
        results.notes.downtime = watch.measure_downtime(deployment.baseline)


def _run_steps(
    installer: DockerInstaller,
    deployment: Deployment,
    membership: comparison.Membership,
    task_moves: TaskMoves,
    results: UpgradeResults,
) -> _EngineHistory:
    """Run one step for each planned move (a change of some nodes' version), until a node fails to recover."""
    cluster, plan = installer.cluster, results.plan
    machine_by_role: dict[str, Machine] = {}
    engine_history: dict[int, Mapping[str, str]] = {}
    try:
        for move, version_index in plan.swarm_size.with_target_versions(plan.request.moves):
            # Assign the roles (leader, follower1, ...) again whenever all nodes have the same version.
            if len(set(installer.engine_by_node.values())) == 1:
                leader = wait_for_leader(cluster)
                others = (each for each in cluster.machines if each != leader)
                machine_by_role = dict(zip(plan.swarm_size.roles, (leader, *others), strict=True))
            machines = [machine_by_role[each] for each in move.roles]
            engine = plan.request.versions[version_index]
            step = _run_step(installer, deployment, move, machines, engine, task_moves=task_moves, results=results)
            if step.problem:  # a node did not recover, so the node list may be unreadable
                with suppress(ConditionNotMet):  # the step already reports that outage
                    if current_leader(cluster):
                        step = replace(step, members=membership.describe_misnamed_nodes())
            else:  # record any changes to the swarm's members and to the ingress network's
                step = replace(step, members=membership.describe_misnamed_nodes())
                step = replace(step, ingress=membership.describe_missing_ingress(machines))
            require_upgrade_at_fault(cluster, step, results)  # raises LabBroken if the lab explains a failure
            results.steps.append(step)
            if step.failures and results.notes.checkpoints:
                results.notes.step_failures[len(results.steps)] = results.notes.checkpoints[-1].assess().failures
            if step.problem:
                break
            engine_history[len(results.steps)] = dict(installer.engine_by_node)
    except ConditionNotMet as problem:
        text = message("the swarm cannot be managed: {why}", why=summarize_error(problem))
        results.changes += [timeout_finding(text)]  # reported with the differences from the baseline
    return engine_history


def _run_step(
    installer: DockerInstaller,
    deployment: Deployment,
    move: Move,
    machines: Sequence[Machine],
    engine: str,
    *,
    task_moves: TaskMoves,
    results: UpgradeResults,
) -> UpgradeStep:
    """Change the version of `machines`, check the workload, and measure the step's impact."""
    cluster, monitor = installer.cluster, installer.context.monitor
    names = [machine.name for machine in machines]
    began = time.time()
    results.notes.step_starts.append(began)
    times = RecoveryTimes(began)
    placements = comparison.read_placements(cluster)
    includes_leader = current_leader(cluster) in (*names, "")  # "" is an unknown leader, which may be any of them
    calls: Sequence[Call] = ()  # the management commands that were tried after the change
    failures: dict[str, str] = {}  # the text of each failed workload check, by its cause
    check_moves = partial(task_moves.check, message("in step {number}", number=len(results.steps) + 1))
    stage = message("{machines:,} to {version}", machines=names, version=engine)
    with _upgrading(machines, engine, stage):
        change = installer.change_engine(machines, engine)
        if change.problem:
            trace.fail_step(change.problem)
            with suppress(UpgradeStopped):  # the lost node is the cause, and its rollback is still of interest
                check_moves()
        else:
            check_moves()
            installer.context.traffic.cover_new_machines(installer.context.roles)
            calls = _test_mixed_versions(installer, engine) if move.tests_mixed_versions else ()
            known_docker_bugs = [quoted(each.problem) for each in calls if is_secrets_remount_race(each.problem)]
            results.notes.docker_failures += known_docker_bugs
            after_failure = _has_last_step_failed(results)
            failures = comparison.check_workload(deployment, stage, began, after_failure=after_failure, times=times)
            if move.pause_seconds:
                with trace.step("pause for {seconds} s", seconds=move.pause_seconds):
                    time.sleep(move.pause_seconds)
            check_moves()
    ended = time.time()
    new_placements = comparison.read_placements(cluster)
    discovery_at = None if Cause.DISCOVERY_SPLIT in failures else times.ended_at(Milestone.DISCOVERY_WORKS)
    return UpgradeStep(
        machines=names,
        version=engine,
        seconds=round(change.seconds, 1),
        leaderless=None if change.leaderless_seconds is None else round(change.leaderless_seconds, 1),
        problem=change.problem,
        unmanaged=load.longest_outage_seconds(monitor.management_samples, began, ended),  # the management outage
        requests=load.summarize_requests(monitor, deployment.required_responses, began, ended, names),
        discovery=failures.get(Cause.DISCOVERY_SPLIT, ""),  # the text of the service discovery failure, if any
        calls=calls,
        serving=failures.get(Cause.NOT_SERVING, ""),  # the failed probes and the services without tasks, if any
        moved=comparison.count_moved_tasks(placements, new_placements),
        exchanged=change.replacement_reason,  # why the nodes were replaced rather than upgraded in place
        back=move.is_downgrade,  # whether the step went back to an older version
        led=includes_leader,  # whether one of the machines led the swarm
        failures=failures,
        discovery_recovery_seconds=None if discovery_at is None else round(discovery_at - began, 1),
        total_seconds=round(ended - began, 1),
    )


@contextmanager
def _upgrading(machines: Sequence[Machine], engine: str, title: Message) -> Iterator[None]:
    """Show the step in the progress, and put its `title` before each reason that stops the upgrade."""
    with trace.phase("upgrade {machines:,} to Docker {version}", machines=machines, version=engine):
        try:
            yield
        except UpgradeStopped as stopped:
            reasons = [message("{who}: {problem}", who=title, problem=each) for each in stopped.stop.reasons]
            raise UpgradeStopped(stopped.stop.cause, reasons, stopped.stop.advice, title) from None


def _has_last_step_failed(results: UpgradeResults) -> bool:
    return bool(results.steps and results.steps[-1].failures)


def _test_mixed_versions(installer: DockerInstaller, engine: str) -> Sequence[Call]:
    """Test management commands on one manager with this engine and on one with another."""
    context, managers = installer.context, installer.cluster.managers
    with_engine = [each for each in managers if installer.engine_by_node[each.name] == engine]
    with_other_engine = [each for each in managers if installer.engine_by_node[each.name] != engine]
    tested_managers = (*with_engine[:1], *with_other_engine[:1])
    content_file = str(context.monitor.mark_file)  # any small file will do as the content of the test objects
    return mixed_versions.run_mixed_version_calls(context.cluster, tested_managers, context.roles.client, content_file)


def _compare_with_baseline(
    deployment: Deployment,
    restore_point: RestorePoint,
    cluster_volumes: Sequence[str],
    placements: Mapping[str, Placement],
    results: UpgradeResults,
    *,
    rejoined: Collection[str],
    same_ids: bool,
) -> ComparisonResult:
    """Compare the upgraded swarm with the baseline, and add the differences or a timeout to `results.changes`."""
    cluster = deployment.context.cluster
    is_complete = False
    unbalanced: list[str] = []
    # Wait only briefly if the last step failed, because that step has already waited until the deadline.
    seconds = 2 * SETTLE_SECONDS if _has_last_step_failed(results) else RECOVERY_SECONDS
    known = {each.key for each in results.notes.step_failures.get(len(results.steps), ()) if each.final_after}
    try:
        with trace.step("compare the swarm with the baseline"):
            results.changes += comparison.find_changes(
                deployment, restore_point.state, rejoined, seconds=seconds, conclusive_keys=known, same_ids=same_ids
            )
            results.changes += comparison.find_lost_volumes(cluster, cluster_volumes)
        is_complete = True
        unbalanced = comparison.unbalanced_services(placements, comparison.read_placements(cluster))
    except ConditionNotMet as problem:
        text = message("the swarm's objects cannot be read: {why}", why=summarize_error(problem))
        results.changes += [timeout_finding(text)]
    return ComparisonResult(is_complete, unbalanced, checkpoint_count=len(results.notes.checkpoints))


@contextmanager
def _attributing_changes(cluster: Cluster, results: UpgradeResults) -> Iterator[None]:
    """Rule out the lab as the cause of `results.changes` after the block, even if a lab failure has ended it."""
    try:
        yield
    except LabBroken:
        _require_changes_caused_by_upgrade(cluster, results)
        raise
    _require_changes_caused_by_upgrade(cluster, results)


def _require_changes_caused_by_upgrade(cluster: Cluster, results: UpgradeResults) -> None:
    """Withdraw the comparison and raise LabBroken if the lab can explain the changes."""
    try:
        if results.changes:
            require_healthy_lab(cluster, [each.text for each in results.changes], reasons=results.changes)
    except LabBroken:
        results.changes = []
        results.comparison = replace(results.comparison, is_complete=False)
        raise


def _test_last_rollback(tester: RollbackTester, restore_point: RestorePoint, results: UpgradeResults) -> bool:
    """Roll back from the last step, with the operator's steps if there are any. Return whether the restore worked."""
    if tester.installer.context.spec.upgrade.rollback:
        if not any(step.problem for step in results.steps):
            return tester.test_own_rollback(results, restore_point)
        results.notes.not_covered.append(message("upgrade.rollback (a node did not come back from the upgrade)"))
    return tester.test_rollback(len(results.steps), restore_point)


def _note_end_of_restore(results: UpgradeResults) -> None:
    """Record which checkpoint shows the swarm that the latest rollback has restored, if it did restore one."""
    rollback = results.rollbacks[-1]
    if rollback.way is RollbackMethod.BACKUP and rollback.works:
        results.notes.restore_ends[len(results.rollbacks)] = len(results.notes.checkpoints)


def _test_full_depth(rollback_tester: RollbackTester, engine_history: _EngineHistory, results: UpgradeResults) -> None:
    """Test interruptions and each step's rollbacks, and stop at the first failure. The outcomes go into `results`."""
    # Downgrades can repeat a mix of versions. Test each mix once, at its last step, and skip the all-original one.
    last_step_by_engines = {}  # the key is the tuple of all nodes' versions
    for number, engine_by_node in engine_history.items():
        if set(engine_by_node.values()) != {rollback_tester.original_engine}:
            last_step_by_engines[tuple(engine_by_node.values())] = number
    step_numbers = sorted(last_step_by_engines.values())
    for number in step_numbers:
        if number < len(results.steps):  # the caller has already tested the last step's rollback
            if not rollback_tester.upgrade_and_test_rollback(number, engine_history[number]):
                return
            _note_end_of_restore(results)
    _test_interruptions(rollback_tester.installer, rollback_tester.overload_guard, results)
    if any(each.problem for each in results.interruptions):
        return
    # Restore post-upgrade backups last, because a failure leaves no swarm to continue with.
    for number in step_numbers:
        if not rollback_tester.test_restore_of_post_upgrade_backup(number, engine_history[number]):
            return


def _test_interruptions(installer: DockerInstaller, overload_guard: OverloadGuard, results: UpgradeResults) -> None:
    if len(installer.cluster.managers) < MIN_MANAGERS_TO_INTERRUPT:
        results.notes.not_covered.append(message("interrupted upgrades (three managers are required)"))
        return
    follower = installer.cluster.followers()[0]
    interrupter = Interrupter(installer, overload_guard, follower, target_engine=results.plan.request.versions[1])
    results.notes.not_covered += interrupter.skipped_cases()
    results.interruptions += interrupter.run_cases()
