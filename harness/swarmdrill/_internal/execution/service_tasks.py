"""Find the tasks in which a step with `service:` runs, waiting for them if the service has just been deployed."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet
from swarmdrill._internal.judge.services import BATCH_DELAY_SECONDS
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, NODES, SERVICES, TASKS, Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError

ENDED_STATES = ("complete", "shutdown", "failed", "rejected", "orphaned", "remove")
SCHEDULER_LABEL = "swarm.cronjob.enable"
_UPDATE_SECONDS = 60
_WHY = message("list the tasks")
ServiceSpec = dict[str, Any]


@dataclass(frozen=True)
class ServiceView:
    """A service and its tasks, oldest first, as `manager` lists them."""

    manager: Machine
    document: Document
    tasks: Sequence[Document]

    @property
    def spec(self) -> Document:
        spec: Document = self.document["Spec"]
        return spec

    @property
    def is_global(self) -> bool:
        return bool({"Global", "GlobalJob"} & self.spec["Mode"].keys())

    @property
    def is_scaled_to_zero(self) -> bool:
        return "Replicated" in self.spec["Mode"] and not self.spec["Mode"]["Replicated"].get("Replicas")

    @property
    def is_updating(self) -> bool:
        return (self.document.get("UpdateStatus") or {}).get("State") in ("updating", "rollback_started")

    @property
    def restart_policy(self) -> Document:
        return self.spec["TaskTemplate"].get("RestartPolicy") or {}

    @property
    def live_tasks(self) -> list[Document]:
        """The tasks that run or are starting, without those that wait out a restart delay."""
        wanted = (each for each in self.tasks if each["DesiredState"] in ("running", "complete"))
        return [each for each in wanted if each["Status"]["State"] not in ENDED_STATES]

    @property
    def runs_on_demand(self) -> bool:
        """Whether the service keeps no task in which a command could run."""
        is_job = bool({"ReplicatedJob", "GlobalJob"} & self.spec["Mode"].keys())
        if is_job or self.is_scaled_to_zero or (self.spec.get("Labels") or {}).get(SCHEDULER_LABEL) == "true":
            return True
        has_completed = any(each["Status"]["State"] == "complete" for each in self.tasks)
        policy = self.restart_policy
        restarts_soon = policy.get("Condition", "any") == "any" and policy.get("Delay", 0) < BATCH_DELAY_SECONDS * 1e9
        return has_completed and not self.live_tasks and not restarts_soon

    def describe_missing_task(self) -> Message:
        text = message("{service} has no running task", service=self.spec["Name"])
        errors = [each["Status"]["Err"] for each in self.tasks if each["Status"].get("Err")]
        return message("{what}: {why}", what=text, why=errors[-1]) if errors else text


@dataclass(frozen=True)
class TaskContainer:
    machine: Machine
    id: str
    task_id: str
    slot: int  # 0 in a global service


@dataclass(frozen=True)
class StepPlace:
    """A step's target: `containers`, or new tasks if there are none. `service` is None if no manager answers."""

    service: ServiceView | None
    containers: Sequence[TaskContainer] = ()


def read_service(cluster: Cluster, name: str) -> Answer[ServiceView]:
    """Ask the first manager that answers. The result is `Never` if the swarm has no such service."""
    for manager in cluster.managers:
        with suppress(DaemonError):
            services = manager.engine.listed(SERVICES.full_documents, {"name": name}, why=_WHY).documents()
            document = next((each for each in services if each["Spec"]["Name"] == name), None)
            if document is None:
                return Never(message("the swarm has no service {service}; deploy it in an earlier step", service=name))
            tasks = manager.engine.listed(TASKS.full_documents, {"service": document["ID"]}, why=_WHY).documents()
            return Done(ServiceView(manager, document, sorted(tasks, key=lambda each: each["CreatedAt"])))
    return NotYet(message("no manager reports a leader"))


def update_spec(cluster: Cluster, name: str, change: Callable[[ServiceSpec], None], *, why: Message) -> None:
    """Change a service's spec. Swarm refuses that if it has written to the service since it was read."""

    def read_and_update() -> Answer[None]:
        answer = read_service(cluster, name)
        if not isinstance(answer, Done):
            return answer
        spec = deepcopy(dict(answer.value.spec))
        change(spec)
        reply = answer.value.manager.engine.update_service(answer.value.document, spec, why=why)
        return Done(None) if reply.succeeded else NotYet(reply.describe())

    cluster.wait(
        message("Swarm accepts the update of {service}", service=name), read_and_update, seconds=_UPDATE_SECONDS
    )


def poll_step_place(cluster: Cluster, name: str, *, has_command: bool, needs_manager: bool) -> Answer[StepPlace]:
    """Return one running task of a replicated service, all of a global one, or none if the step must start its own.

    Only a manager knows whether more tasks are to come. Without `needs_manager`, those that run will do.
    """
    answer = read_service(cluster, name)
    if not isinstance(answer, Done):
        can_go_on = isinstance(answer, NotYet) and has_command and not needs_manager
        containers = _select([*_list_containers(cluster, name)]) if can_go_on else []
        return Done(StepPlace(None, containers)) if containers else answer
    service = answer.value
    if service.runs_on_demand or not has_command:
        # A job also runs when it is deployed, and a service that was just scaled down may still be stopping.
        is_busy = service.live_tasks or any(_list_containers(cluster, name))
        return NotYet(message("still running: {names:,}", names=[name])) if is_busy else Done(StepPlace(service))
    if service.is_updating:
        return NotYet(message("{service} is being updated", service=name))
    healthy_ids = {each["ID"] for each in service.live_tasks if each["Status"]["State"] == "running"}
    containers = [each for each in _list_containers(cluster, name) if each.task_id in healthy_ids]
    scheduled_nodes = {each.get("NodeID") for each in service.tasks if each["DesiredState"] in ("ready", "running")}
    if not containers or (service.is_global and len(containers) < len(scheduled_nodes)):
        return NotYet(service.describe_missing_task())
    return Done(StepPlace(service, _select(containers)))


def list_task_hosts(service: ServiceView) -> set[str]:
    """Return the host names of the nodes that have or had a task of the service. Raises DaemonError."""
    node_ids = {each.get("NodeID") for each in service.tasks}
    return {row["Hostname"] for row in service.manager.engine.listed(NODES, why=_WHY).rows() if row["ID"] in node_ids}


def _select(containers: Sequence[TaskContainer]) -> list[TaskContainer]:
    replicas = sorted((each for each in containers if each.slot), key=lambda each: each.slot)
    return replicas[:1] or list(containers)


def _list_containers(cluster: Cluster, service: str) -> Iterator[TaskContainer]:
    filters = {"label": f"com.docker.swarm.service.name={service}"}
    for machine in cluster.machines:
        documents: Sequence[Document] = ()
        with suppress(DaemonError):  # a step may have stopped the engine
            documents = machine.engine.listed(CONTAINERS.full_documents, filters, why=_WHY).documents()
        for each in documents:
            # A task is named SERVICE.SLOT.ID or, in a global service, SERVICE.NODE.ID.
            _, place, task_id = each["Labels"]["com.docker.swarm.task.name"].rsplit(".", 2)
            yield TaskContainer(machine, each["Id"], task_id, int(place) if place.isdigit() else 0)
