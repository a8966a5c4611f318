"""Replace the tasks of services as a redeployment does, but each on its own node.

A forced update stops a task with its grace period, leaves its stopped container, and uses none of the attempts of a
restart policy. Stopping the container itself would count as a crash.
"""

import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.execution.service_tasks import ServiceSpec, update_spec
from swarmdrill._internal.judge.observation import Observation, Service
from swarmdrill._internal.judge.services import BATCH_DELAY_SECONDS, is_crash_looping, stable_tasks, task_error
from swarmdrill._internal.lab.swarm.api.lists import SERVICES
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill._internal.request.declared import DeclaredData

# One task at a time: the node that it leaves then has the fewest tasks of the service, so the scheduler picks it again.
_UPDATE_CONFIG = {"Parallelism": 1, "Order": "stop-first", "FailureAction": "continue"}
_CRASH_LOOP_SECONDS = 30  # a task may crash for this long because another that it needs is restarting too
_START_SECONDS = 3  # without a health check, a task that cannot read its data has this long to exit
_POLL_SECONDS = 0.5
_NANOSECONDS = 10**9
# Docker's defaults.
_GRACE_SECONDS, _HEALTH_CHECK_SECONDS, _HEALTH_CHECK_RETRIES = 10, 30, 3
_EXIT_ERROR = "task: non-zero exit"
_WHY = message("restart the service's tasks")


def find_obstacle(service: Service, name: str, declared: DeclaredData) -> Message:
    """Return why a restart could separate a task from its data; empty if it cannot."""
    is_spread_evenly = len(set(Counter(each.machine for each in service.running).values())) <= 1
    if is_spread_evenly or not any("{{" in each.name for each in declared.mounts if each.service == name):
        return NO_MESSAGE
    return message("its replicas have their own volumes, and Swarm could restart them on each other's nodes")


@dataclass
class TaskRestarts:
    """The restarts of services that ran in `before`. Methods raise ConditionNotMet, DaemonError or LabBroken."""

    observer: Observer
    before: Observation
    _originals: dict[str, ServiceSpec] = field(default_factory=dict)  # the specs of the restarted services
    waited_seconds: float = field(default=0.0, init=False)  # in the last `wait`

    @property
    def names(self) -> Collection[str]:
        return self._originals.keys()

    def begin(self, names: Collection[str]) -> None:
        for name in sorted(names):
            update_spec(self.observer.cluster, name, partial(self._force_update, name), why=_WHY)

    def wait(self) -> dict[str, Message]:
        """Wait until all new tasks run. Return the error of each service whose new task has failed.

        Raises LabBroken if the time runs out although none has failed.
        """
        errors: dict[str, Message] = {}
        latest: dict[str, Service] = {}
        began = last_hope_at = time.monotonic()
        next_poll_at = 0.0
        cluster = self.observer.cluster
        restart_delay = max((self._service(name).restart_delay for name in self.names), default=0)
        patience = cluster.clock.seconds(_CRASH_LOOP_SECONDS + min(restart_delay, BATCH_DELAY_SECONDS))

        def poll() -> Answer[None]:
            nonlocal next_poll_at, last_hope_at
            if time.monotonic() >= next_poll_at:
                now = self.observer.observe_basics()
                next_poll_at = time.monotonic() + _POLL_SECONDS * cluster.lab.plan().pace
                errors.clear()
                if now.services is None:
                    next_poll_at = 0
                    return NotYet(join_messages(now.unread.values(), if_empty=message("no leader")))
                errors.update(self._find_errors(now.services))
                latest.update(now.services)
                if any(self._may_start(name, now.services[name]) for name in errors):
                    last_hope_at = time.monotonic()
            if not errors:
                return Done(None)
            why = join_messages(message("{name}: {why}", name=name, why=error) for name, error in errors.items())
            return NotYet(why) if time.monotonic() - last_hope_at <= patience else Never(why)

        limit = RECOVERY_SECONDS + max(map(self._seconds_to_restart, self.names), default=0)
        try:
            cluster.wait(message("the restarted services run"), poll, seconds=limit)
        except ConditionNotMet:
            if not errors:  # the swarm could not be read
                raise
        self.waited_seconds = time.monotonic() - began
        failures = {name: error for name, error in errors.items() if _has_own_error(latest[name])}
        if errors and not failures:
            raise LabBroken(
                message(
                    "The lab restarted {names:,} and waited {seconds:.0f} s. No new task failed, but not all became "
                    "ready. If they only start slowly, raise --timeout-scale.",
                    names=sorted(errors),
                    seconds=self.waited_seconds,
                )
            )
        return failures

    def read_errors(self) -> dict[str, Message]:
        """Return the errors as they are now, without waiting. A task may have crashed since `wait`."""
        services = self.observer.observe_basics().services
        return {} if services is None else self._find_errors(services)

    def _find_errors(self, services: Mapping[str, Service]) -> dict[str, Message]:
        """Return why each restarted service lacks new, healthy tasks. Raises LabBroken if they run on other nodes."""
        errors = {}
        for name in self.names:
            old, now = self._service(name).running, services.get(name)
            if now is None:
                raise LabBroken(message("{service} could not be read", service=name))
            started = (each for each in stable_tasks(now, 0) if each.startup_seconds or each.seconds >= _START_SECONDS)
            new = [each for each in started if each.id not in {task.id for task in old}]
            if len(new) + len(now.rerun) < len(old):  # a periodic task may have done its work already
                errors[name] = message("{text}", text=task_error(now) or message("no task is stable yet"))
            elif not now.rerun and {each.machine for each in new} != {each.machine for each in old}:
                raise LabBroken(message("The lab's restart of {service} moved a task to another node", service=name))
        return errors

    def put_specs_back(self) -> None:
        """Swarm keeps a task whose node meets the changed constraints, so this restarts nothing."""
        for name in self.names:
            update_spec(self.observer.cluster, name, partial(self._put_back, name), why=_WHY)
            # `docker service rollback` must not bring the lab's constraints back.
            update_spec(self.observer.cluster, name, lambda _: None, why=_WHY)

    def _service(self, name: str) -> Service:
        return (self.before.services or {})[name]

    def _may_start(self, name: str, now: Service) -> bool:
        return not is_crash_looping(now) and now.scheduled >= len(self._service(name).running)

    def _seconds_to_restart(self, name: str) -> float:
        """Return the time that a service's settings allow its tasks to stop and become healthy, one after the other."""
        container, service = self._originals[name]["TaskTemplate"]["ContainerSpec"], self._service(name)
        grace: float = container.get("StopGracePeriod", _GRACE_SECONDS * _NANOSECONDS) / _NANOSECONDS
        # The spec does not show a health check of the image, but the earlier tasks show how long it takes.
        usual_start = max((each.startup_seconds for each in service.running), default=0)
        start = max(_seconds_until_unhealthy(container.get("Healthcheck") or {}), 2 * usual_start)
        return (grace + start) * len(service.running)

    def _force_update(self, name: str, spec: ServiceSpec) -> None:
        self._originals.setdefault(name, deepcopy(spec))
        template, service = spec["TaskTemplate"], self._service(name)
        template["ForceUpdate"] = template.get("ForceUpdate", 0) + 1
        spec["UpdateConfig"] = _UPDATE_CONFIG
        others = {*self.before.eligible_machines} - {each.machine for each in service.running}
        if others and service.mode != "global":
            constraints = template.setdefault("Placement", {}).setdefault("Constraints", [])
            constraints += [f"node.id!={self.before.hosts[each].node_id}" for each in sorted(others)]

    def _put_back(self, name: str, spec: ServiceSpec) -> None:
        original = self._originals[name]
        _copy_field(original, spec, "UpdateConfig")
        if placement := spec["TaskTemplate"].get("Placement"):
            _copy_field(original["TaskTemplate"].get("Placement") or {}, placement, "Constraints")


def _seconds_until_unhealthy(check: Mapping[str, Any]) -> float:
    if not check or check.get("Test") == ["NONE"]:
        return 0
    interval: float = check.get("Interval", 0) / _NANOSECONDS or _HEALTH_CHECK_SECONDS
    start_period: float = check.get("StartPeriod", 0) / _NANOSECONDS
    retries: int = check.get("Retries") or _HEALTH_CHECK_RETRIES
    return start_period + interval * retries


def _has_own_error(service: Service) -> bool:
    """Whether a new task has failed, or Swarm has refused it.

    An exit without a new crash is an earlier task's, and a `Message` is the lab's description of a slow start.
    """
    is_refused = not isinstance(service.error, Message) and not service.error.startswith(_EXIT_ERROR)
    return bool(service.crashed or service.failing or (service.error and is_refused))


def _prevent_rollbacks(cluster: Cluster) -> None:
    """End the `monitor` period of each recent update, by updating its service without a change.

    A client that exits with its database would count as a failure of that update, and Swarm could roll it back:
    for example, to the zero replicas that the restore had set.
    """
    for service in wait_for_leader(cluster).engine.listed(SERVICES.full_documents, why=_WHY).documents():
        rolls_back = (service["Spec"].get("UpdateConfig") or {}).get("FailureAction") == "rollback"
        if rolls_back and (service.get("UpdateStatus") or {}).get("State") == "updating":
            update_spec(cluster, service["Spec"]["Name"], lambda _: None, why=_WHY)


def _copy_field(source: Mapping[str, Any], target: dict[str, Any], key: str) -> None:
    target.pop(key, None)
    if key in source:
        target[key] = source[key]


@contextmanager
def restarting_tasks(observer: Observer, before: Observation) -> Iterator[TaskRestarts]:
    """Keep the restarted services on their nodes during the block. If it raises, the drill ends, and they stay so."""
    own_observer = Observer(observer.cluster, time.time(), observer.task_reader)  # earlier crashes must not count
    _prevent_rollbacks(observer.cluster)
    restarts = TaskRestarts(own_observer, before)
    yield restarts
    restarts.put_specs_back()
