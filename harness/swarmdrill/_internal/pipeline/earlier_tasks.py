"""Restart the services with listed data once, before the seed.

In production, such a service has been redeployed. The stopped container of its earlier task still holds its volumes,
and its server has not been started by an entry point that found an empty volume.
"""

import shlex
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer, all_containers
from swarmdrill._internal.data.databases.discovery import list_entries, mount_holding
from swarmdrill._internal.data.databases.first_start import ServerStarts
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.judge.observation import OWN_PREFIX, STABLE_SECONDS, Observation, Service
from swarmdrill._internal.judge.services import BATCH_DELAY_SECONDS, seconds_until_stable, stable_tasks
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.context import PROBE_WAIT_SECONDS, DrillContext
from swarmdrill._internal.pipeline.history import making_history
from swarmdrill._internal.pipeline.monitoring import probes
from swarmdrill._internal.pipeline.task_restarts import find_obstacle, restarting_tasks
from swarmdrill._internal.request.declared import DeclaredData, anonymous_volume_name, matches_template
from swarmdrill._internal.request.drill_file import Probe


def create_earlier_tasks(context: DrillContext, observer: Observer, servers: ServerStarts) -> bool:
    """Restart the services, and return whether there were any. `servers` have finished their first start.

    Raises UsageProblem for a service that does not come back, and otherwise LabBroken.
    """
    if not (candidates := _find_services_with_listed_data(context.declared)):
        return False
    with making_history():
        names = set(_select(context, observer.observe_basics(), candidates, servers))
        if not names:
            return False
        with trace.step("restart {names:,}, as a redeployment would", names=sorted(names)):
            databases = {task.service for task in servers.readings}
            answering = _wait_for_answers(context, observer, context.monitor.probe_names)
            before = _let_applications_start(observer, databases, servers)
            errors = _restart(context, observer, before, names & _list_servers(before), databases)
            if not errors:
                _wait_for_answers(context, observer, answering)
                _excuse_new_crashes(observer, before)
    if errors:
        require_healthy_lab(context.cluster, reasons=[timeout_finding(each) for each in errors])
        advice = message(
            "If the lab interrupted the service's first start, add a health check or a probe that succeeds only "
            "when the service is ready. Otherwise, fix the error, because a restore must start the service again too."
        )
        raise UsageProblem(message("{lines:lines}", lines=[*errors, advice]))
    return True


def _restart(
    context: DrillContext, observer: Observer, before: Observation, names: set[str], databases: set[str]
) -> list[Message]:
    """Restart the databases, and then their applications. Describe the services that do not come back."""
    errors: dict[str, Message] = {}
    with restarting_tasks(observer, before) as restarts:
        if first := names & databases:
            restarts.begin(first)
            errors = restarts.wait()
            if not errors:
                context.data_tracker.databases.wait_for_first_start(context.cluster)
        # Swarm may not restart an application that has ended because its database went away.
        current = observer.observe_basics().services or {}
        ended = {name for name in _list_servers(before) if name in current and _has_given_up(current[name])}
        if not errors and (later := (names | ended) - first):
            restarts.begin(later)
            errors = restarts.wait()
    return [
        message(
            "Before the backup, the lab restarted {service} as a redeployment would, and waited {seconds:.0f} s. "
            "Its new task failed: {why}",
            service=name,
            seconds=restarts.waited_seconds,
            why=why,
        )
        for name, why in errors.items()
    ]


def _wait_for_answers(context: DrillContext, observer: Observer, wanted: Iterable[Probe]) -> list[Probe]:
    """Wait until the HTTP and TCP probes of running services get an answer, and return those that did.

    An application that answers has finished starting. What it answers may depend on the seed, which comes later.
    """
    if not (addressed := [each for each in wanted if each.url]):
        return []
    idle = {name for name, each in (observer.observe_basics().services or {}).items() if not each.running}
    awaited = [each for each in addressed if probes.find_probed_service(each, context.request.stacks) not in idle]
    answered: list[Probe] = []

    def poll() -> Answer[Message]:
        answered.extend(
            [each for each in awaited if each not in answered and probes.is_answered(context.monitor, each)]
        )
        silent = [each.name for each in awaited if each not in answered]
        return done_if(message("no answer yet: {names:,}", names=silent), holds=not silent)

    with suppress(ConditionNotMet):  # the application may listen only after the seed
        context.cluster.wait(message("the applications have started"), poll, seconds=PROBE_WAIT_SECONDS)
    return answered


def _excuse_new_crashes(observer: Observer, before: Observation) -> None:
    """A client may exit when its database restarts. Its next task would have to outlive it to count as stable."""
    services, old_services = observer.observe_basics().services or {}, before.services or {}
    for name in _list_servers(before) & services.keys():
        earlier_crashes = {each.id for each in old_services[name].crashed}
        observer.task_reader.excuse_crashes({each.id for each in services[name].crashed} - earlier_crashes)


def _has_given_up(service: Service) -> bool:
    return not service.always_restarts and bool(service.crashed) and service.scheduled < max(service.wanted, 1)


def _list_servers(observation: Observation) -> set[str]:
    """Return the user's long-running services whose tasks all run."""
    services = ((name, each) for name, each in (observation.services or {}).items() if not name.startswith(OWN_PREFIX))
    long_running = ((name, each) for name, each in services if each.mode != "job" and not each.completed)
    return {name for name, each in long_running if len(stable_tasks(each, 0)) >= max(each.wanted, 1)}


def _find_services_with_listed_data(declared: DeclaredData) -> set[str]:
    listed = _list_stores(declared)
    names = {each.service for each in declared.mounts if each.name in listed}
    names |= {each.partition(":")[0] for each in listed if ":" in each}  # an image's own VOLUME
    names |= {service for service, _, _ in list_entries(declared)}
    return names - declared.backup_agents - declared.stand_in_services


def _list_stores(declared: DeclaredData) -> set[str]:
    stores = declared.resolve_stores(*declared.data.volumes, *declared.data.binds)
    queries = (each for each in declared.data.queries if not each.volume)  # these may read any of their service's
    queried = {name for each in queries for name in declared.resolve_services(each.service)}
    stores |= {each.name for each in declared.mounts if each.service in queried and not each.read_only}
    return stores.union(*map(declared.stores_for_query, declared.data.queries))


def _select(
    context: DrillContext, observation: Observation, candidates: Collection[str], servers: ServerStarts
) -> Iterator[str]:
    """Yield the services that lose nothing in a restart, and add a note for each of the others."""
    running = all_containers(context.cluster)
    for name in sorted(_list_servers(observation).intersection(candidates)):
        tasks = [each for each in running if each.service == name]
        why = find_obstacle((observation.services or {})[name], name, context.declared)
        if why := why or _find_volatile_data(context, tasks, servers):
            context.step_runner.add_remark(
                message("{service} has no earlier task, unlike in production: {why}", service=name, why=why)
            )
        else:
            yield name


def _find_volatile_data(context: DrillContext, tasks: Sequence[RunningContainer], servers: ServerStarts) -> Message:
    """Describe what a restart would lose; empty if nothing."""
    for task in tasks:
        if task in servers.unfinished:
            return message("its database has not finished starting")
        for mount in task.mounts:
            if _is_anonymous(mount, context.declared) and _is_in_use(context, task, mount):
                return message("a restart would lose its anonymous volume at {path}", path=mount.target)
        reading = servers.readings.get(task)
        if reading and reading.directory and (not reading.persistent or not mount_holding(task, reading.directory)):
            return message("a restart would lose its database, which it keeps in no volume")
    return NO_MESSAGE


def _is_anonymous(mount: ContainerMount, declared: DeclaredData) -> bool:
    return mount.kind == "volume" and not any(matches_template(mount.source, each.name) for each in declared.mounts)


def _is_in_use(context: DrillContext, task: RunningContainer, mount: ContainerMount) -> bool:
    """Whether an anonymous volume is listed or has files. Some images declare one that stays empty."""
    if anonymous_volume_name(task.service, mount.target) in _list_stores(context.declared):
        return True
    machine = context.cluster.machine(task.machine)
    path = shlex.quote(f"{machine.data_root()}/volumes/{mount.source}/_data")
    return bool(machine.shell.quietly(f"test ! -d {path} || find {path} -type f -print -quit"))


def _let_applications_start(observer: Observer, databases: Collection[str], servers: ServerStarts) -> Observation:
    """Wait while an application may be setting up its database, which a restart would cut short.

    That is while a job runs, and for a moment after the database became available, unless a health check tells.
    """
    latest = observer.observe_basics()

    def poll() -> Answer[Message]:
        nonlocal latest
        latest = observer.observe_basics()
        services = {name: each for name, each in (latest.services or {}).items() if not name.startswith(OWN_PREFIX)}
        others = {name: each for name, each in services.items() if name not in databases}
        running = {each.service for each in all_containers(observer.cluster)}
        busy = [name for name, each in others.items() if each.mode == "job" and name in running]
        servers_now = [each for name, each in services.items() if name in databases]
        if seconds_until_stable(servers_now, STABLE_SECONDS) or servers.seconds_since_start() < STABLE_SECONDS:
            busy += [name for name, each in others.items() if not _has_reported_readiness(each)]
        return done_if(message("still running: {names:,}", names=busy), holds=bool(latest.services) and not busy)

    if databases:
        with suppress(ConditionNotMet):  # a job may run for longer than any drill
            observer.cluster.wait(message("the applications have started"), poll, seconds=BATCH_DELAY_SECONDS)
    return latest


def _has_reported_readiness(service: Service) -> bool:
    return not service.wanted or any(each.startup_seconds for each in service.running)
