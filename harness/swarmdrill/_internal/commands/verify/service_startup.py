"""Find which restored services run in the lab, and why the others do not. This never fails a backup.

The lab's machines take over the identities of some backed-up nodes: `restored_node_ids`. An idle service has no
running task. A stand-in is the lab's own image, which a service runs if its real image is missing.
"""

import json
import shlex
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from operator import itemgetter

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.verify import requirements
from swarmdrill._internal.commands.verify.report import RequirementKind, UnmetRequirement
from swarmdrill._internal.commands.verify.requirements import EngineTraits, NodeResources, service_needs
from swarmdrill._internal.execution.health_intervals import IntervalShortener
from swarmdrill._internal.lab.swarm.api.lists import NODES, SERVICES, TASKS, Document, ListEndpoint, Row
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.objects import try_with_leader
from swarmdrill._internal.lab.workload.services import list_task_containers

STARTUP_TIMEOUT_SECONDS = 60
TIMEOUT_WITHOUT_ERROR = message("no task started in time, and Docker reports no error")
_WHY = message("check which services can run in the lab")
# Services must keep running this long, because a task whose program exits at once is also briefly listed as running.
STEADY_SECONDS = 2
# The image does not have the service's command or user (runc libcontainer; moby daemon/oci_linux.go).
_NOT_IN_IMAGE_ERRORS = ("exec: ", "unable to find user", "unable to find group")
# The program ended, or its health check failed (moby daemon/cluster/executor/container).
_EXIT_ERRORS = ("non-zero exit", "unhealthy container")
# The log driver exists, but its server cannot be reached (moby daemon/start.go).
_LOG_DRIVER_ERROR = "failed to initialize logging driver"


def _engine_traits_json(node: Document) -> str:
    description = node.get("Description") or {}
    platform = description.get("Platform") or {}
    labels = (description.get("Engine") or {}).get("Labels") or {}
    return json.dumps([platform.get("OS", ""), platform.get("Architecture", ""), labels])


# List endpoints with extra columns. A column holds only text, so structured values are encoded as JSON.
_SERVICE_NEEDS_ENDPOINT = replace(
    SERVICES, columns={**SERVICES.columns, "Needs": lambda each: json.dumps(asdict(service_needs(each)))}
)
_NODE_TRAITS_ENDPOINT = replace(NODES, columns={"ID": NODES.columns["ID"], "Traits": _engine_traits_json})
_TASKS_ENDPOINT = replace(
    TASKS,
    columns={**TASKS.columns, "Created": itemgetter("CreatedAt"), "Error": lambda task: task["Status"].get("Err", "")},
)


def find_startup_blockers(
    cluster: Cluster, manager: Machine, objects: Sequence[StoredObject], restored_node_ids: Collection[str]
) -> dict[str, list[UnmetRequirement]]:
    """Return each service's requirements that the lab does not meet, by id. `objects` are those in the backup."""
    services = _wait_for_listing(cluster, manager, _SERVICE_NEEDS_ENDPOINT)
    needs = {row["ID"]: requirements.ServiceNeeds(**json.loads(row["Needs"])) for row in services}
    listed_nodes = _wait_for_listing(cluster, manager, _NODE_TRAITS_ENDPOINT)
    unrestored_nodes = [row for row in listed_nodes if row["ID"] not in restored_node_ids]
    stored_nodes = [each for each in objects if each.kind is ObjectKind.NODE]
    traits_by_node = {row["ID"]: EngineTraits(*json.loads(row["Traits"])) for row in unrestored_nodes}
    nodes = requirements.BackedUpNodes(stored_nodes, restored_node_ids, traits_by_node)
    drivers = {each.id: str(each.details["driver"]) for each in objects if each.kind is ObjectKind.NETWORK}
    bind_paths = sorted({path for each in needs.values() for path in each.bind_paths})
    resources = _read_resources(manager, bind_paths)
    return {id_: requirements.unmet_requirements(each, resources, nodes, drivers) for id_, each in needs.items()}


def _wait_for_listing(cluster: Cluster, manager: Machine, endpoint: ListEndpoint) -> Sequence[Row]:
    what = message("{machine} answers", machine=manager)
    return cluster.wait(what, lambda: _try_listing(manager, endpoint), seconds=ELECTION_SECONDS)


def _try_listing(manager: Machine, endpoint: ListEndpoint) -> Answer[Sequence[Row]]:
    return try_with_leader(manager, lambda: manager.engine.listed(endpoint, why=_WHY).rows())


def _read_resources(machine: Machine, paths: Sequence[str]) -> NodeResources:
    """Return the machine's resources according to `docker info`, and those of `paths` that exist on it."""
    fields = ",".join(f"{{{{json .{name}}}}}" for name in ("OSType", "Architecture", "Plugins", "NCPU", "MemTotal"))
    answer = machine.engine.docker("info", "--format", f"[{fields}]", why=_WHY).or_raise()
    system, architecture, plugins, cpus, memory = json.loads(answer)
    script = "\n".join(f"if [ -e {shlex.quote(path)} ]; then echo {index}; fi" for index, path in enumerate(paths))
    existing = [paths[int(index)] for index in machine.run(script, why=_WHY).stdout.split()] if paths else []
    engine = EngineTraits(system, architecture, labels={})  # the engines of a lab have no labels
    return NodeResources(engine, plugins, bind_paths=existing, cpus=cpus, memory_bytes=memory)


@dataclass
class ServiceStartup:
    """Waits for the services in `name_by_id` to start, and explains why some stay idle.

    The general `wait_for_services` does not fit: it would take stale tasks' errors for new ones, and has no stand-ins.
    """

    name_by_id: Mapping[str, str]
    stand_in_service_ids: Collection[str]
    restored_node_ids: Collection[str]
    stale_task_ids: Collection[str]  # the tasks stored in the backup
    shortener: IntervalShortener = field(default_factory=lambda: IntervalShortener(STARTUP_TIMEOUT_SECONDS))
    _tasks: Sequence[Row] | None = field(default=None, init=False)  # from the latest listing that succeeded
    # From the nodes, because a manager still lists the tasks that ran at backup time as running, without a container.
    _task_ids_with_container: Collection[str] = field(default=(), init=False)

    def find_idle_services(self, cluster: Cluster, manager: Machine) -> dict[str, UnmetRequirement]:
        """Wait, then return why each idle service has no task, by id. Raises ConditionNotMet if no listing succeeds."""
        what = message("every service runs a task")
        try:
            cluster.wait(what, lambda: self._poll_startup(cluster, manager), seconds=STARTUP_TIMEOUT_SECONDS)
            cluster.require_stable(what, lambda: self._poll_startup(cluster, manager), seconds=STEADY_SECONDS)
        except ConditionNotMet:
            if self._tasks is None:  # otherwise the timeout only means that some services are idle
                raise
        return {id_: self._find_permanent_failure(id_) or self._find_latest_problem(id_) for id_ in self._idle_ids()}

    def _idle_ids(self) -> list[str]:
        return [service_id for service_id in self.name_by_id if not self._is_running(service_id)]

    def _poll_startup(self, cluster: Cluster, manager: Machine) -> Answer[Message]:
        answer = _try_listing(manager, _TASKS_ENDPOINT)
        if not isinstance(answer, Done):  # the manager has no leader yet
            return answer
        self._tasks = answer.value
        containers = cluster.on_each(list_task_containers, cluster.managers).values()
        self._task_ids_with_container = {each.task_id for on_node in containers for each in on_node}
        pending = [self.name_by_id[id_] for id_ in self._idle_ids() if not self._find_permanent_failure(id_)]
        if any(task["CurrentState"] == "Starting" for task in self._tasks):
            self.shortener.poll(cluster)
        if pending:
            return NotYet(message("not running: {names:,}", names=pending))
        return Done(message("each service is running or cannot start"))

    def _new_tasks(self, service_id: str) -> list[Row]:
        """Return the tasks created since the restore, on lab nodes or unassigned, newest first."""
        service_tasks = (task for task in self._tasks or () if task["ServiceID"] == service_id)
        new = (task for task in service_tasks if task["ID"] not in self.stale_task_ids)
        in_lab = (task for task in new if task["NodeID"] in ("", *self.restored_node_ids))
        return sorted(in_lab, key=lambda task: task["Created"], reverse=True)

    def _is_running(self, service_id: str) -> bool:
        service_tasks = (task for task in self._tasks or () if task["ServiceID"] == service_id)
        with_container = (task for task in service_tasks if task["ID"] in self._task_ids_with_container)
        return any(task["CurrentState"] == task["DesiredState"] == "Running" for task in with_container)

    def _find_permanent_failure(self, service_id: str) -> UnmetRequirement | None:
        """Return a failure that a retry would repeat. An exit counts only for a stand-in: real programs may recover."""
        for task in self._new_tasks(service_id):
            error = task["Error"]
            if _LOG_DRIVER_ERROR in error:
                return UnmetRequirement(RequirementKind.LOG_DRIVER, error)
            is_complete = task["CurrentState"] == "Complete"
            has_ended = is_complete or any(marker in error for marker in (*_NOT_IN_IMAGE_ERRORS, *_EXIT_ERRORS))
            if service_id in self.stand_in_service_ids and has_ended:
                return _stand_in_failure(error or task["CurrentState"].lower())
            if any(marker in error for marker in _NOT_IN_IMAGE_ERRORS):
                return UnmetRequirement(RequirementKind.OTHER, error)
        return None

    def _find_latest_problem(self, service_id: str) -> UnmetRequirement:
        tasks = self._new_tasks(service_id)
        # A task stays "Starting" until its health check passes, which a stand-in may never do.
        if service_id in self.stand_in_service_ids and any(task["CurrentState"] == "Starting" for task in tasks):
            return _stand_in_failure("starting")
        error = next((task["Error"] for task in tasks if task["Error"]), "")
        return UnmetRequirement(RequirementKind.OTHER, error or TIMEOUT_WITHOUT_ERROR)


def _stand_in_failure(error: str) -> UnmetRequirement:
    what = message(
        "the stand-in is incompatible with the service's command, user or health check: {words}", words=error
    )
    return UnmetRequirement(RequirementKind.STAND_IN, what)
