"""Run the first stage of a drill: deploy the user's stacks, start monitoring and record the baseline."""

import re
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import replace
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, UsageProblem
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.execution import logins, network, prerequisites, provisioning, servers
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.execution.images.sharing import share_images
from swarmdrill._internal.execution.keep_directories import create_directories_in_stores
from swarmdrill._internal.execution.resource_limits import describe_unenforced_limits
from swarmdrill._internal.execution.steps import require_steps_succeeded
from swarmdrill._internal.execution.supplied_images import (
    describe_aliases,
    find_replaced_images,
    may_reach_registry,
    protect_from_pulls,
)
from swarmdrill._internal.execution.task_output import select_task_output
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.judge.observation import Observation
from swarmdrill._internal.judge.services import fails_to_start, is_deployed
from swarmdrill._internal.judge.task_errors import is_missing_image_error
from swarmdrill._internal.lab.swarm.formation import recreate_swarm
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.context import PROBE_WAIT_SECONDS, Deployment, DrillContext
from swarmdrill._internal.pipeline.deploy_steps import run_deploy_steps
from swarmdrill._internal.pipeline.deployed_checks import require_shells, showing_task_errors
from swarmdrill._internal.pipeline.earlier_tasks import create_earlier_tasks
from swarmdrill._internal.pipeline.history import ageing_raft_log
from swarmdrill._internal.pipeline.monitoring import probe_counts, probes
from swarmdrill._internal.pipeline.recovery import create_observer, record_baseline, wait_until_deployed
from swarmdrill._internal.request.accept_rules import with_stack_prefixes
from swarmdrill._internal.request.disaster_traits import StateImpact, traits_of
from swarmdrill._internal.request.drill_file import DisasterName

# Task errors that no retry fixes. The lookahead exempts unavailable nodes and ports in use, which may be temporary.
_FAILS_ON_EVERY_NODE = re.compile(
    r"no suitable node \((?!.*(not available|in use)).*(constraints|insufficient|unsupported|max replicas)|"
    r"executable file not found|exec: .*no such file|unable to find (user|group)|invalid mount (target|source)"
)
_FAILS_ON_THIS_NODE = re.compile("invalid mount config|missing plugin|error mounting")
_LATE_START_SECONDS = 60


def is_permanent_task_error(error: str, *, nodes_differ: bool) -> bool:
    """Whether retrying cannot fix a task error. If the nodes differ, Swarm may still find a node that can run it."""
    fails_on_this_node = _FAILS_ON_THIS_NODE.search(error) or is_missing_image_error(error)
    return bool(_FAILS_ON_EVERY_NODE.search(error) or (not nodes_differ and fails_on_this_node))


def deploy_workload(
    context: DrillContext,
    *,
    probe_restarts_last: bool = False,
    loaded_images: Collection[str] = (),
    on_lab_ready: Callable[[], None] = lambda: None,
    on_prepared: Callable[[], None] = lambda: None,
    disaster: DisasterName | None = None,
    has_own_history: bool = False,
) -> Deployment:
    """Deploy the stacks and record the baseline. Raises UsageProblem if they never serve or a setup step fails.

    With `probe_restarts_last`, the monitor, not Swarm, restarts the probe service (`monitoring.probe_restarts`).
    `on_prepared` is called between the `prepare` steps and the deployment.
    The swarm gets a `history` that suits the `disaster`, unless it `has_own_history`.
    `provisioning.provision` gets the other options.
    """
    request = context.request
    context.task_reader.output_filter = select_task_output
    with servers.attribute_errors_to_failed_servers(context.cluster):
        prepare_lab(context, loaded_images, on_lab_ready)
        supplied_images = protect_from_pulls(request.stacks, context.roles, can_pull=may_reach_registry(context.spec))
        context.step_runner.remarks += describe_aliases(request.stacks)
        on_prepared()
        run_deploy_steps(context)
        provisioning.deploy(context.spec, request.stacks, context.roles, host_mode_ports=request.as_host)
        probe = context.probe_deployment  # after the stacks, so that their deployment finds no object of the lab's
        probe.swarm_restarts_tasks = not probe_restarts_last
        probe.create_canaries(context.cluster.managers[0])
        probe.create(context.cluster.managers[0])
        context.journal.unenforced_limits = describe_unenforced_limits(context.cluster.managers[0])
        context.monitor.start()
        if probe_restarts_last:
            context.monitor.restart_probe_tasks(lambda: probe.is_created)
        deployment = Deployment(context, supplied_images=supplied_images, has_lab_history=not has_own_history)
        is_state_at_stake = disaster is None or traits_of(disaster).state is not StateImpact.UNTOUCHED
        ageing = ageing_raft_log(context.cluster, drops_first_segment=is_state_at_stake)
        observer = create_observer(deployment, since=0)
        with trace.phase("wait until the stack serves requests"), showing_task_errors(observer):
            return _record_deployment(deployment, observer, nullcontext() if has_own_history else ageing)


def prepare_lab(
    context: DrillContext, loaded_images: Collection[str] = (), on_lab_ready: Callable[[], None] = lambda: None
) -> None:
    """Do all that precedes the deployment: isolation, provisioning, external objects, `prepare` and the logins."""
    roles, drill, request = context.roles, context.spec, context.request
    network.isolate(request.drill, roles.cluster.lab)
    # This may form the swarm again, so it precedes every change to the swarm.
    loaded_images = loaded_images or share_images(request.drill, request.stacks, roles.cluster)
    if drill.lab.swarm_init_options:
        recreate_swarm(roles.cluster, drill.lab.swarm_init_options)
    if drill.lab.autolock:
        roles.cluster.client.typed("swarm update --autolock=true", why=message("enable autolock")).or_raise()
    context.step_runner.remarks += provisioning.provision(
        request.drill,
        roles,
        roles.all_machines,
        stacks=request.stacks,
        loaded_images=loaded_images,
        on_lab_ready=on_lab_ready,
        precedes_deployment=True,
    )
    context.data_tracker.after_provisioning(roles.cluster)
    prerequisites.create_external_objects(drill, request.stacks, roles.cluster.managers[0])
    require_steps_succeeded(context.step_runner.run("prepare", drill.prepare, roles))
    logins.log_in(request.drill, roles, request.environment)


def _record_deployment(deployment: Deployment, observer: Observer, ageing: AbstractContextManager[None]) -> Deployment:
    """Wait until the services run and the probes pass, then add the baseline."""
    context = deployment.context
    # Setup steps may give only some nodes what a task needs.
    cannot_start = partial(is_permanent_task_error, nodes_differ=context.spec.has_setup_steps)
    try:
        _seed_and_watch_tasks(deployment, observer, cannot_start, ageing)
        deployment = _calibrate_probes(deployment)
    except ConditionNotMet as problem:
        # A permanent task error is the stack's fault. Any other timeout may come from an overloaded lab, which
        # `require_healthy_lab` then reports as LabBroken. It considers overload only if it is given a timeout.
        is_permanent = cannot_start(str(problem))
        summary = summarize_error(problem)
        require_healthy_lab(context.cluster, reasons=() if is_permanent else [timeout_finding(summary)])
        error_class = provisioning.StackRefused if is_permanent else UsageProblem
        text = message("the stack does not serve requests even before the backup: {why}", why=summary)
        raise error_class(text) from None
    observer.read_probes = deployment.read_probes  # `deployment` is now the calibrated copy
    containers = context.container_reader.record_baseline(context.cluster)
    baseline = replace(_record_baseline_after_late_starts(observer), containers=containers)
    usual_processes = frozenset(observer.list_processes(baseline))
    context.traffic.start(context.declared, context.roles)
    context.data_tracker.start(context.cluster, baseline)
    return replace(deployment, baseline=baseline, usual_processes=usual_processes)


def _seed_and_watch_tasks(
    deployment: Deployment,
    observer: Observer,
    cannot_start: Callable[[str], bool],
    ageing: AbstractContextManager[None],
) -> None:
    """Add the test data, and wait until the tasks are stable. With health checks, both happen at the same time.

    The backup never overlaps this watch, because it would get the blame for a task that crashes by itself.
    """
    context = deployment.context
    stable_for = context.spec.judge.stable_for or 0
    may_fail = with_stack_prefixes(context.spec.judge.allow_failing, context.request.stacks)
    wait = partial(wait_until_deployed, observer, cannot_start, stable_for, watched=set(), may_fail=may_fail)
    trusts_health_checks = context.declared.lists_data or bool(context.spec.data.seed)
    wait_until_ready = partial(wait, trusts_health_checks=trusts_health_checks and not stable_for)
    with ageing:  # it ends before the seed, so that no step of the user's sees it
        are_stable = wait_until_ready()
        _require_supplied_images(deployment)
        require_shells(context)
        starts = context.data_tracker.databases.wait_for_first_start(context.cluster)
        if deployment.has_lab_history and create_earlier_tasks(context, observer, starts):
            are_stable = wait_until_ready()
    create_directories_in_stores(context.declared, context.roles)
    context.data_tracker.seed(context.roles, wait_until_stable=None if are_stable else wait)
    if not are_stable:
        wait()


def _require_supplied_images(deployment: Deployment) -> None:
    """Raise UsageProblem if a registry that came up only with the stacks has replaced a supplied image."""
    if replaced := find_replaced_images(deployment.supplied_images, deployment.context.cluster):
        advice = message("Swarm pulled it from a registry. Give the supplied image a tag that no registry has.")
        raise UsageProblem(message("{lines:lines}", lines=[*replaced, advice]))


def _record_baseline_after_late_starts(observer: Observer) -> Observation:
    """Record the baseline. A crashing service first gets more time: it may need a database that has just started."""
    baseline = record_baseline(observer)
    retrying = [name for name, each in (baseline.services or {}).items() if fails_to_start(each) and each.scheduled]
    if not retrying:
        return baseline

    def poll() -> Answer[Message]:
        current = observer.observe_basics().services or {}
        have_started = all(name in current and is_deployed(current[name]) for name in retrying)
        return done_if(message("no task is stable yet"), holds=have_started)

    with suppress(ConditionNotMet):  # the baseline then shows that they never ran
        observer.cluster.wait(message("every service runs"), poll, seconds=_LATE_START_SECONDS)
    return record_baseline(observer)


def _calibrate_probes(deployment: Deployment) -> Deployment:
    """Wait until the user's probes pass, then record how many nodes answer each one and which images run."""
    context = deployment.context
    cluster, monitor, request = context.cluster, context.monitor, context.request
    list_containers = partial(services.read_running_containers, cluster, cluster.managers[0])
    running = cluster.wait(message("every node lists its containers"), list_containers, seconds=PROBE_WAIT_SECONDS)
    expected = probe_counts.expected_responses(
        cluster, monitor.probe_names, request.stacks, running, host_mode_ports=request.as_host
    )
    image_ids = probe_counts.read_image_ids(cluster, running)
    deployment = replace(deployment, required_responses=expected, image_ids=image_ids)
    deployment.wait_for_probes()
    # If more nodes answer a probe than expected, require all of them from now on.
    required = probe_counts.increase_required_responses(monitor.samples(), expected)
    deployment = replace(deployment, required_responses=required)
    notes = probes.pin_baseline_statuses(monitor)  # `status: baseline` probes now require their current HTTP status
    if notes:
        context.step_runner.remarks += notes
        deployment.wait_for_probes()
    return deployment
