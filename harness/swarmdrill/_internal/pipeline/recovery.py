"""Record a drill's baseline, which describes the healthy swarm, and wait for a return to it after each action."""

import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TypedDict, Unpack

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.health_intervals import IntervalShortener
from swarmdrill._internal.judge import checks as judge_checks
from swarmdrill._internal.judge.engine_log import find_crash
from swarmdrill._internal.judge.observation import PROBE_SERVICE, STABLE_SECONDS, Baseline, Observation, Service
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.services import (
    is_crash_looping,
    is_deployed,
    seconds_until_stable,
    stable_tasks,
    task_error,
)
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.judge.swarm_settings import describe_rotations
from swarmdrill._internal.lab.swarm.replies import is_leaderless_error
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS, STABILITY_POLL_SECONDS, wait_for_recovery
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.pipeline.monitoring.probe_restarts import JoinWait
from swarmdrill._internal.pipeline.monitoring.probe_service import ProbeDeployment
from swarmdrill._internal.request.stacks.undone_substitutions import require_substitutions_kept

# A network path that still fails after this long is recorded as not working in the baseline.
_PATH_WAIT_SECONDS = 15
_READY_SECONDS = 3  # a health check can pass against the temporary server that an entry point starts first
_NETWORK_CHECKS = judge_checks.check_discovery, judge_checks.check_traffic
_BASELINE_CHECKS = *judge_checks.SWARM_CHECKS, *_NETWORK_CHECKS, judge_checks.check_objects, judge_checks.check_secrets


class WaitOptions(TypedDict, total=False):
    """The options that are passed on to `wait_for_recovery`."""

    seconds: float
    on_observation: Callable[[Observation], None]
    reported_keys: Collection[str]
    conclusive_keys: Collection[str]


@dataclass
class _DrillObserver(Observer):
    """Also creates the probe service, and shortens the health check intervals that keep tasks from counting."""

    shortener: IntervalShortener = field(default_factory=IntervalShortener)
    probe_deployment: ProbeDeployment = field(default_factory=ProbeDeployment)
    _join_wait: JoinWait = field(default_factory=JoinWait)

    def observe_basics(self) -> Observation:
        observation = super().observe_basics()
        server = self.probe_deployment.load_server
        if server and server.spec and observation.services is not None and server.name not in observation.services:
            self._read_section("services", partial(server.create_again, self.cluster.machine(observation.leader)))
            observation = super().observe_basics()
        if any(len(each.running) < each.wanted for each in (observation.services or {}).values()):
            self.shortener.poll(self.cluster)
        if observation.services is not None and not self.read_only:
            if PROBE_SERVICE in observation.services:
                self.probe_deployment.is_created = True  # perhaps by a request that timed out
            elif self._have_tasks_joined(observation):
                leader = self.cluster.machine(observation.leader)
                self._read_section("discovery", partial(self.probe_deployment.create, leader))
        return observation

    def _have_tasks_joined(self, observation: Observation) -> bool:
        """Whether the probe service can no longer delay the user's tasks on their way into their networks."""
        are_connected = all(member.state != "unknown" for member in observation.members or ())
        services = (observation.services or {}).values()
        have_started = all(len(service.running) >= service.wanted or service.completed for service in services)
        if len(self.cluster.machines) == 1 or (are_connected and have_started):
            return True
        return self._join_wait.poll(self.cluster, lambda: self._tasks, are_connected=are_connected)

    def add_details(self, basics: Observation) -> Observation:
        if basics.leader and self.tests_network:
            eligible = self.cluster.of_machines([*map(self.cluster.machine, basics.eligible_machines)])
            if self.probe_deployment.wait_if_starting(eligible):
                basics = self.observe_basics()
        return super().add_details(basics)


def create_observer(deployment: Deployment, since: float) -> Observer:
    """Create an observer that also reads the drill's probes, its data and the lab's registry."""
    context = deployment.context
    registry = servers.registry_of(context.spec, context.roles.client)
    images = servers.hosted_images(context.spec, context.request.stacks) if registry else []
    return _DrillObserver(
        context.cluster,
        since,
        context.task_reader,
        context.probe_deployment.service,
        probe_deployment=context.probe_deployment,
        ignored_fields=context.ignored_fields,
        read_probes=deployment.read_probes,
        read_registry=partial(registry.read_image_ids, images) if registry and images else None,
        read_data=context.data_tracker.create_reader(context.cluster),
        shortener=context.interval_shortener,
        usual_processes=deployment.usual_processes,
        container_reader=context.container_reader,
    )


def wait_for_services(
    observer: Observer,
    has_started: Callable[[str, Service], bool],
    seconds: float,
    *,
    cannot_start: Callable[[Service], bool] = lambda _: False,
    on_poll: Callable[[Mapping[str, Service]], None] = lambda _: None,
    pause_after: Callable[[Collection[Service]], float] = lambda _: 0,
) -> None:
    """Wait until every service has started or keeps crashing. `has_started` gets a service's name and state.

    Raises ConditionNotMet after `seconds` (more on a slow host), or as soon as `cannot_start` is true for a service.
    `pause_after` returns the seconds for which another observation of these services is not needed.
    """
    next_poll_at = 0.0
    pending_reasons: list[Message] = []

    def poll() -> Answer[None]:
        nonlocal next_poll_at, pending_reasons
        if time.monotonic() < next_poll_at:  # within the pause, repeat the last answer
            return NotYet(join_messages(pending_reasons))
        observation = observer.observe_basics()
        if observation.services is None:
            return NotYet(join_messages(observation.unread.values(), if_empty=message("no leader")))
        on_poll(observation.services)
        next_poll_at = time.monotonic() + pause_after(observation.services.values())
        pending_reasons = [
            message(
                "{service} is not running: {why}",
                service=name,
                why=task_error(each) or message("no task is stable yet"),
            )
            for name, each in observation.services.items()
            if not has_started(name, each) and not is_crash_looping(each)
        ]
        pending = [service for name, service in observation.services.items() if not has_started(name, service)]
        if any(map(cannot_start, pending)):
            return Never(join_messages(pending_reasons))
        return NotYet(join_messages(pending_reasons)) if pending_reasons else Done(None)

    observer.cluster.wait(message("every service runs"), poll, seconds=seconds)


def wait_until_deployed(
    observer: Observer,
    is_permanent: Callable[[str], bool] = lambda _: False,
    stable_for: float = 0,
    *,
    trusts_health_checks: bool = False,
    watched: set[str] | None = None,
    may_fail: Collection[str] = (),
) -> bool:
    """Wait until every service is stable or has finished. Raises ConditionNotMet if one cannot start.

    `is_permanent` says whether a task error rules out a start. Tasks must stay up for `stable_for` seconds.
    The wait ends for a service that keeps crashing, and for one in `may_fail` at its first failure.
    With `trusts_health_checks`, servers whose health checks pass need not be stable yet. Returns whether all are.
    Services that prove stable are added to `watched`. In a later call, their new tasks only have to start.
    """
    latest: dict[str, Service] = {}
    watched_before = frozenset(watched or ())

    def cannot_start(service: Service) -> bool:
        return not is_deployed(service) and is_permanent(service.error) and len(service.running) < service.wanted

    def is_stable(name: str, service: Service) -> bool:
        if name in may_fail and not service.running and (service.crashed or cannot_start(service)):
            return True
        if name in watched_before and len(stable_tasks(service, STABLE_SECONDS)) >= service.wanted:
            return True
        return is_deployed(service, 0 if name == PROBE_SERVICE else stable_for)  # swarmdrill's own service is exempt

    def has_started(name: str, service: Service) -> bool:
        return is_stable(name, service) or (trusts_health_checks and _reports_readiness(name, service))

    def pause_after(services: Collection[Service]) -> float:
        if any(len(each.running) < each.wanted for each in services):
            # Seeing a start late costs no time, because a task's age comes from its container.
            return observer.cluster.lab.plan().pace
        return min(seconds_until_stable(services, STABLE_SECONDS), 2 * STABILITY_POLL_SECONDS)

    seconds = RECOVERY_SECONDS + STABLE_SECONDS + stable_for
    wait_for_services(
        observer, has_started, seconds, cannot_start=cannot_start, on_poll=latest.update, pause_after=pause_after
    )
    if watched is not None:
        watched.update(name for name, each in latest.items() if each.running and is_stable(name, each))
    return all(is_stable(name, each) or is_crash_looping(each) for name, each in latest.items())


def _reports_readiness(name: str, service: Service) -> bool:
    """Whether every task of a server has passed a health check. No step needs swarmdrill's own service."""
    checked = [each for each in stable_tasks(service, _READY_SECONDS) if each.startup_seconds]
    return name == PROBE_SERVICE or (service.always_restarts and len(checked) >= service.wanted)


def record_baseline(observer: Observer) -> Observation:
    """Observe the swarm before any backup. Raises LabBroken if the checks do not pass even then."""
    passing_since: float | None = None  # when the checks first passed; the network paths get a while longer

    def poll() -> Answer[Observation]:
        nonlocal passing_since
        observation = observer.add_details(observer.observe_basics())
        if problems := judge_checks.assess(Baseline(observation), observation, _BASELINE_CHECKS).problems:
            return NotYet(join_messages(problems))  # compared with itself, only an unhealthy swarm has problems
        passing_since = passing_since or time.monotonic()
        has_waited_enough = time.monotonic() - passing_since > observer.cluster.clock.seconds(_PATH_WAIT_SECONDS)
        # An exposed port often has no listener, so a failing VIP is not worth waiting for.
        paths_work = all(each.works for each in observation.paths or () if each.kind != "vip")
        if paths_work or has_waited_enough:
            return Done(observation)
        return NotYet(message("some network paths carry no traffic"))

    try:
        return observer.cluster.wait(message("the baseline is recorded"), poll, seconds=RECOVERY_SECONDS)
    except ConditionNotMet as problem:
        raise LabBroken(summarize_error(problem)) from problem


def wait_until_healthy(
    context: DrillContext,
    stage: Message,
    observer: Observer,
    baseline: Baseline,
    checks: Sequence[judge_checks.Check] = judge_checks.ALL_CHECKS,
    *,
    applies_stable_for: bool = True,
    **options: Unpack[WaitOptions],
) -> Checkpoint:
    """Wait until the `checks` pass or time runs out, and tasks have stayed up for the drill's `judge.stable_for`."""
    stable_for = context.spec.judge.stable_for if applies_stable_for else None
    checkpoint = wait_for_recovery(stage, observer, baseline, checks, stable_for=stable_for, **options)
    return replace(checkpoint, observation=_add_crashes(context, checkpoint.observation))


def check_recovery(
    context: DrillContext,
    stage: Message,
    observer: Observer,
    baseline: Baseline,
    checks: Sequence[judge_checks.Check] = judge_checks.ALL_CHECKS,
    *,
    applies_stable_for: bool = True,
    state_before: ClusterState | None = None,
    **options: Unpack[WaitOptions],
) -> Checkpoint:
    """Wait until the swarm is healthy, and add the checkpoint to the journal. `state_before` is that of a backup.

    Raises LabBroken if nothing failed but a check lacks data, or if the lab's substitutions were undone.
    """
    checkpoint = wait_until_healthy(
        context, stage, observer, baseline, checks, applies_stable_for=applies_stable_for, **options
    )
    if state_before != baseline.seen.state:
        checkpoint = replace(checkpoint, state_before=state_before)
    context.journal.checkpoints.append(checkpoint)
    if baseline.seen.state and checkpoint.observation.state:
        for note in describe_rotations(baseline.seen.state, checkpoint.observation.state):
            context.step_runner.add_remark(note)
    if baseline.data.restore_has_begun:
        context.request.private_names.extend(context.data_tracker.name_differences(checkpoint))
    result = checkpoint.assess()
    if result.failures and baseline.seen.state and checkpoint.observation.state:
        require_substitutions_kept(
            context.request.stacks, baseline.seen.state, checkpoint.observation.state, result.failures
        )
    if result.problems and not result.failures:  # `problems` also includes the checks that lack data
        raise LabBroken(join_messages(result.problems))
    return checkpoint


def _add_crashes(context: DrillContext, observation: Observation) -> Observation:
    """Add the last words of the engines that do not answer. One that systemd keeps restarting counts as running."""
    hosts = dict(observation.hosts)
    for name, host in observation.hosts.items():
        if host.running is False or (host.error and not host.swarm and not is_leaderless_error(host.error)):
            with suppress(LabBroken):  # the findings stand without it
                crash = find_crash(context.cluster.machine(name).engine_log(0), running=bool(host.running))
                hosts[name] = replace(host, crash=crash)
    return replace(observation, hosts=hosts)


def list_not_checked(checkpoints: Iterable[Checkpoint]) -> list[NotChecked]:
    """List what was not checked at any of these checkpoints, each with its latest reason."""
    latest = {each.what: each for checkpoint in checkpoints for each in checkpoint.assess().not_checked}
    return list(latest.values())
