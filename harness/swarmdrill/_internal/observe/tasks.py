"""Read task containers from the engines that run them, and match them with the managers' task list."""

import re
import shlex
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import PurePosixPath
from typing import Literal

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.engine_log import SHUTDOWN_LINE, STARTUP_LINE, log_timestamp
from swarmdrill._internal.judge.failing_tasks import FailingTask, TaskState
from swarmdrill._internal.judge.observation import OWN_PREFIX, Service, TaskRun, UnmanagedContainer
from swarmdrill._internal.judge.recording import hmac_digest
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, Document, ListEndpoint
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import CAT_ENGINE_LOGS, Machine
from swarmdrill._internal.observe.task_diagnosis import OutputFilter, diagnose

ALL_CONTAINERS = replace(CONTAINERS.full_documents, resource="/containers/json?all=1")
TASK_ID_LABEL, _SERVICE_LABEL = "com.docker.swarm.task.id", "com.docker.swarm.service.name"
_ENDED_STATES = ("complete", "shutdown", "failed", "rejected", "orphaned", "remove")
_DEFAULT_GRACE_SECONDS = 10
_HEALTH_READ_SECONDS = 10  # how often a running task that is not healthy is diagnosed
_ENGINE_READY_LINE = "Loading containers: done"  # logged once the engine is up
# Prints the time of the engine's PID file, then the log lines of every start, readiness and shutdown.
_ENGINE_EVENTS_SCRIPT = (
    'echo "$(stat -c %Y /run/docker.pid)"; '
    f"{CAT_ENGINE_LOGS} | grep -aF -e '{STARTUP_LINE}' -e '{SHUTDOWN_LINE}' -e '{_ENGINE_READY_LINE}' || true"
)


@dataclass(frozen=True)
class Container:
    """A task's container. Times are Unix times by this host's clock (the machine's, minus its `clock_offset`).

    `exit_reason` is empty while it runs; `completed` if it exited with 0 without being stopped; `interrupted` if it
    went down with its engine; `unhealthy` if it was stopped while its health check was failing; else `other`.
    """

    machine: str
    service: str
    task_id: str
    slot: str  # the replica number; for a global service, the machine's name
    pid: int
    addresses: Mapping[str, str]  # IPv4, by network id
    ports: tuple[int, ...]  # the exposed TCP ports
    directory: str  # the engine's directory for the container's files
    started_at: float
    finished_at: float | None = None
    exit_reason: Literal["", "completed", "interrupted", "unhealthy", "other"] = ""
    has_health_check: bool = False
    clock_offset: float = 0.0  # by how many seconds the machine's clock is ahead

    def as_task_run(self) -> TaskRun:
        seconds = (self.finished_at or time.time()) - self.started_at
        return TaskRun(self.task_id, self.slot, self.machine, round(seconds, 1))


@dataclass
class TaskReader:
    """Tracks task containers throughout a drill. It remembers those that ended, because Docker soon removes them."""

    _inspected_containers: dict[tuple[str, str], Container] = field(default_factory=dict)  # by container id and state
    _failed: set[str] = field(default_factory=set)  # ids of tasks ever seen in state `failed`
    _unhealthy: set[str] = field(default_factory=set)  # ids of tasks ever seen with a pending or failing health check
    _longest_run_seconds: dict[str, float] = field(default_factory=dict)  # by service name
    _running_tasks: dict[str, dict[str, str]] = field(default_factory=dict)  # machine -> task id -> service name
    # By task id: the monotonic time at which its container was first seen without a live task.
    _unmanaged_since: dict[str, float] = field(default_factory=dict)
    _grace_seconds: dict[str, float] = field(default_factory=dict)  # the stop grace period, by task id
    _startup_seconds: dict[str, float] = field(default_factory=dict)  # by task id, as first seen
    # Without a filter, no task's output is read: a copy of a real swarm may print its secrets.
    output_filter: OutputFilter | None = field(default=None, kw_only=True)
    _diagnoses: dict[str, FailingTask | None] = field(default_factory=dict)  # the latest, by task id
    _diagnosed_at: dict[str, float] = field(default_factory=dict)  # monotonic, by the id of a task that is not healthy
    _shut_down: set[str] = field(default_factory=set, init=False)  # ids of tasks that the managers stopped
    _excused: set[str] = field(default_factory=set, init=False)  # ids of tasks that crashed because of the lab
    _last_healthy_at: dict[str, float] = field(default_factory=dict, init=False)  # Unix time, by task id

    def read_running_containers(self, machine: Machine, clock_offset: float) -> list[Container]:
        """Record the machine's task containers; return the running, healthy ones. Raises DaemonError or LabBroken."""
        why = message("list the node's task containers")
        all_containers = machine.engine.listed(ALL_CONTAINERS, why=why).documents()  # a GET on the Engine API
        task_containers = [each for each in all_containers if TASK_ID_LABEL in (each["Labels"] or {})]
        for each in task_containers:
            self._diagnose_live_container(machine, each)
        containers = [each for each in task_containers if each["State"] in ("running", "exited")]
        running_labels = (each["Labels"] for each in containers if each["State"] == "running")
        self._running_tasks[machine.name] = {each[TASK_ID_LABEL]: each[_SERVICE_LABEL] for each in running_labels}
        self._inspect_new_containers(machine, containers, clock_offset)
        healthy = []
        for each in containers:
            if _is_not_healthy(each):
                self._unhealthy.add(each["Labels"][TASK_ID_LABEL])
            elif each["State"] == "running" and (each["Id"], "running") in self._inspected_containers:
                healthy.append(self._inspected_containers[each["Id"], "running"])
        self._last_healthy_at.update({each.task_id: time.time() for each in healthy})
        return healthy

    def excuse_crashes(self, task_ids: Iterable[str]) -> None:
        """Stop counting these tasks as crashed, because the lab itself has ended them."""
        self._excused.update(task_ids)

    def list_sightings(self) -> Iterator[tuple[str, str, float]]:
        """Yield the service, task id and time of the first and last moments at which a user's task was known to run."""
        for each in self._inspected_containers.values():
            if each.task_id in self._last_healthy_at and not each.service.startswith(OWN_PREFIX):
                yield each.service, each.task_id, each.started_at + self._startup_seconds.get(each.task_id, 0.0)
                yield each.service, each.task_id, each.finished_at or self._last_healthy_at[each.task_id]

    def _diagnose_live_container(self, machine: Machine, listed: Document) -> None:
        task_id, now = listed["Labels"][TASK_ID_LABEL], time.monotonic()
        if listed["State"] == "paused":
            self._diagnoses[task_id] = FailingTask(machine.name, TaskState.PAUSED)
            return
        # Docker lists a container that was just unpaused as unhealthy, until its next health check.
        if self._is_paused(task_id) or (listed["State"] == "running" and not _is_not_healthy(listed)):
            self._diagnoses.pop(task_id, None)
        elif listed["State"] == "running" and now - self._diagnosed_at.setdefault(task_id, now) >= _HEALTH_READ_SECONDS:
            self._diagnosed_at[task_id] = now
            for document in inspect_container(machine, listed["Id"]):
                self._diagnoses[task_id] = diagnose(machine, document, self.output_filter)

    def _is_paused(self, task_id: str) -> bool:
        diagnosis = self._diagnoses.get(task_id)
        return diagnosis is not None and diagnosis.state is TaskState.PAUSED

    def _inspect_new_containers(self, machine: Machine, containers: Sequence[Document], clock_offset: float) -> None:
        """Inspect the containers that are new or have changed state, so each once running and once after its exit."""
        new_ids = [each["Id"] for each in containers if (each["Id"], each["State"]) not in self._inspected_containers]
        for id_ in new_ids:
            for document in inspect_container(machine, id_):
                container = _parse_container(machine, document, clock_offset)
                self._inspected_containers[document["Id"], document["State"]["Status"]] = container
                has_error_status = container.exit_reason == "other" and document["State"]["ExitCode"] != 0
                if has_error_status or container.exit_reason == "unhealthy":
                    self._diagnoses[container.task_id] = diagnose(machine, document, self.output_filter)

    def unmanaged_containers(
        self, node_ids: Mapping[str, str], tasks: Sequence[Document]
    ) -> tuple[UnmanagedContainer, ...]:
        """Return the running containers whose node has no live task for them in `tasks`.

        `node_ids` has the machines to check, by name. The containers are those that `read_running_containers` last saw.
        """
        live_tasks = (each for each in tasks if each["Status"]["State"] not in _ENDED_STATES)
        live_node_and_task_ids = {(each.get("NodeID"), each["ID"]) for each in live_tasks}
        for each in tasks:
            self._grace_seconds[each["ID"]] = _container_spec(each["Spec"]).get("StopGracePeriod", 0) / 1e9  # from ns
        unmanaged = []
        now = time.monotonic()
        for machine, node_id in node_ids.items():
            for task, service in self._running_tasks.get(machine, {}).items():
                if (node_id, task) in live_node_and_task_ids:
                    self._unmanaged_since.pop(task, None)
                elif not service.startswith(OWN_PREFIX):  # swarmdrill's own services are ignored
                    first_seen = self._unmanaged_since.setdefault(task, now)
                    grace = max(self._grace_seconds.get(task, 0), _DEFAULT_GRACE_SECONDS)
                    unmanaged.append(UnmanagedContainer(machine, service, task, round(now - first_seen, 1), grace))
        return tuple(unmanaged)

    def summarize_service(
        self,
        spec: Document,
        tasks: Sequence[Document],
        running: Sequence[Container],
        action_started_at: float,
        action_ended_at: float,
    ) -> Service:
        """Summarize a service's tasks. The action is what is being tested, such as a restore; times are Unix times."""
        name, mode = spec["Name"], spec["Mode"]
        policy = spec["TaskTemplate"].get("RestartPolicy") or {}
        scheduled = [each for each in tasks if each["DesiredState"] in ("ready", "running")]  # those meant to run
        running_tasks = {each["ID"]: each for each in scheduled if each["Status"]["State"] == "running"}
        confirmed = (each for each in running if each.task_id in running_tasks)  # manager and engine agree
        runs = tuple(self._healthy_run(each, running_tasks[each.task_id]) for each in confirmed)
        longest_so_far = self._longest_run_seconds.get(name, 0.0)
        self._longest_run_seconds[name] = max([longest_so_far, *(each.seconds for each in runs)])
        self._failed |= {each["ID"] for each in tasks if each["Status"]["State"] == "failed"}
        ended = [each for each in self._inspected_containers.values() if each.service == name and each.exit_reason]
        since_action = [each for each in ended if each.started_at >= action_started_at]
        since_action = [each for each in since_action if each.task_id not in self._excused]
        failed = [each for each in since_action if each.task_id in self._failed]  # as Swarm judged them
        crashed = [each for each in failed if each.exit_reason == "other"]  # not those that went down with the engine
        self._shut_down |= {each["ID"] for each in tasks if each["Status"]["State"] == "shutdown"}
        # A health check also fails while a server shuts down for an update, which is no crash.
        unhealthy = [each for each in since_action if each.exit_reason == "unhealthy"]
        unhealthy = [each for each in unhealthy if each.task_id not in self._shut_down]
        # A one-off task may have done its work before the action. A periodic one must show that it works afterwards.
        completed = [each for each in ended if each.exit_reason == "completed"]
        completed_after_action = [each for each in completed if each.started_at >= action_ended_at]
        always_restarts = policy.get("Condition", "any") == "any" and not policy.get("MaxAttempts")
        return Service(
            mode="replicated" if "Replicated" in mode else "global" if "Global" in mode else "job",
            wanted=mode["Replicated"].get("Replicas", 0) if "Replicated" in mode else len(scheduled),
            always_restarts=always_restarts,
            restart_delay=policy.get("Delay", 5e9) / 1e9,  # nanoseconds; Docker's default is 5 s
            scheduled=len(scheduled),
            running=runs,
            completed=tuple(each.as_task_run() for each in completed),
            crashed=tuple(each.as_task_run() for each in (*crashed, *unhealthy)),
            longest_run=self._longest_run_seconds[name],
            error=self._most_relevant_error(tasks, scheduled, was_stopped_as_unhealthy=bool(unhealthy)),
            rerun=tuple(each.as_task_run() for each in completed_after_action),  # ran again after the action
            may_finish=not always_restarts and _may_be_one_off(spec),  # its task may be meant to exit for good
            paused=sum(map(self._is_paused, running_tasks)),
            failing=self._find_failing_task(tasks, scheduled, [*crashed, *unhealthy]),
        )

    def _find_failing_task(
        self, tasks: Sequence[Document], scheduled: Sequence[Document], crashed: Sequence[Container]
    ) -> FailingTask | None:
        """Return a scheduled task that is paused or unhealthy, or else the latest that crashed.

        Return None if a later task could not even start, because Swarm's own error then explains more.
        """
        for each in filter(None, (self._diagnoses.get(task["ID"]) for task in scheduled)):
            if each.state in (TaskState.PAUSED, TaskState.UNHEALTHY):
                return each
        if not crashed:
            return None
        latest_id = max(crashed, key=lambda container: container.started_at).task_id
        started_ids = {each.task_id for each in self._inspected_containers.values()}
        for task in sorted(tasks, key=lambda task: task["CreatedAt"], reverse=True):
            if task["ID"] == latest_id:
                break
            if task["ID"] not in started_ids and (task["Status"].get("Err") or task["Status"]["State"] == "new"):
                return None
        return self._diagnoses.get(latest_id)

    def _healthy_run(self, container: Container, task: Document) -> TaskRun:
        """Return the run of a task that is in state running, with the time that its health check took to pass."""
        run = container.as_task_run()
        if container.has_health_check and run.id not in self._startup_seconds:
            # A node reports a task as running once its health check has passed. A later report may renew the timestamp.
            healthy_at = datetime.fromisoformat(task["Status"]["Timestamp"]).timestamp() - container.clock_offset
            self._startup_seconds[run.id] = min(max(round(healthy_at - container.started_at, 1), 0), run.seconds)
        return replace(run, startup_seconds=self._startup_seconds.get(run.id, 0.0))

    def _most_relevant_error(
        self, tasks: Sequence[Document], scheduled: Sequence[Document], *, was_stopped_as_unhealthy: bool
    ) -> str:
        # A task in state New has no error of its own, and an older task's error would mislead.
        if any(each["Status"]["State"] == "new" for each in scheduled):
            return message("its task is in state New, without a network address")
        starting_ids = {each["ID"] for each in scheduled if each["Status"]["State"] == "starting"}
        if was_stopped_as_unhealthy or starting_ids & self._unhealthy:
            return message("its health check has not passed")
        newest_first = sorted(tasks, key=lambda task: task["CreatedAt"], reverse=True)
        return next((task["Status"]["Err"] for task in newest_first if task["Status"].get("Err")), "")


def _is_not_healthy(listed: Document) -> bool:
    return bool(re.search("unhealthy|health: starting", listed["Status"]))


def inspect_container(machine: Machine, container_id: str) -> Sequence[Document]:
    """Return a container's document, or none if it has been removed meanwhile."""
    endpoint = ListEndpoint(f"container inspect {container_id}", f"/containers/{container_id}/json", {})
    reply = machine.engine.listed(endpoint, why=message("list the node's task containers"))
    return reply.documents() if reply.succeeded else ()


def _container_spec(task_spec: Document) -> Document:
    return task_spec.get("ContainerSpec") or {}


def _may_be_one_off(spec: Document) -> bool:
    """Whether the service looks like a one-off command: one replica, a command, no health check and no ports."""
    container = _container_spec(spec["TaskTemplate"])
    is_server = container.get("Healthcheck") or (spec.get("EndpointSpec") or {}).get("Ports")
    has_command = container.get("Command") or container.get("Args")
    return bool(spec["Mode"] == {"Replicated": {"Replicas": 1}} and has_command and not is_server)


def _parse_container(machine: Machine, inspected: Document, clock_offset: float) -> Container:
    """Build a `Container` from `docker inspect` output. If it has exited, work out why from the machine's files."""
    config, state = inspected["Config"], inspected["State"]
    # A task's name is SERVICE.SLOT.ID. A global service's has the node id instead of a slot.
    slot = config["Labels"]["com.docker.swarm.task.name"].split(".")[-2]
    networks = (inspected["NetworkSettings"]["Networks"] or {}).values()
    exposed_ports = config.get("ExposedPorts") or ()
    container = Container(
        machine=machine.name,
        service=config["Labels"][_SERVICE_LABEL],
        task_id=config["Labels"][TASK_ID_LABEL],
        slot=slot if slot.isdigit() else machine.name,
        pid=state["Pid"],
        addresses={each["NetworkID"]: each["IPAddress"] for each in networks if each["IPAddress"]},
        ports=tuple(int(each.removesuffix("/tcp")) for each in exposed_ports if re.fullmatch(r"\d+/tcp", each)),
        directory=str(PurePosixPath(inspected["HostnamePath"]).parent),
        started_at=datetime.fromisoformat(state["StartedAt"]).timestamp() - clock_offset,
        has_health_check=bool(state.get("Health")),
        clock_offset=clock_offset,
    )
    if state["Status"] != "exited" or container.service.startswith(OWN_PREFIX):
        return container
    finished = datetime.fromisoformat(state["FinishedAt"]).timestamp()  # by the machine's clock, as is its log
    # Only config.v2.json, not the API, tells a finished task from a stopped server: both exit with 0.
    grep = f"""grep -qs '"HasBeenManuallyStopped":false' {shlex.quote(container.directory)}/config.v2.json"""
    output = machine.shell.quietly(f"{grep}; echo $?; {_ENGINE_EVENTS_SCRIPT}")
    grep_status, pid_file_time, *event_lines = output.splitlines()
    exited_by_itself = grep_status == "0"  # otherwise Docker stopped it
    container = replace(container, finished_at=finished - clock_offset)
    if not _was_engine_up_at(finished, event_lines, pid_file_time):
        return replace(container, exit_reason="interrupted")
    # Read the health state: Swarm reports an unhealthy task as complete if its container exits with 0 on SIGTERM.
    if not exited_by_itself and (state.get("Health") or {}).get("FailingStreak"):
        return replace(container, exit_reason="unhealthy")
    return replace(container, exit_reason="completed" if state["ExitCode"] == 0 and exited_by_itself else "other")


def _was_engine_up_at(machine_time: float, event_lines: Sequence[str], pid_file_time: str) -> bool:
    """Return whether the last engine event before `machine_time` was "ready". Without events, go by the PID file."""
    earlier_events = [line for line in event_lines if 0 < log_timestamp(line) <= machine_time]
    if earlier_events:
        return _ENGINE_READY_LINE in earlier_events[-1]
    return pid_file_time.isdigit() and int(pid_file_time) < machine_time


def hash_mounted_files(
    cluster: Cluster, running: Sequence[Container], tasks: Sequence[Document]
) -> dict[str, tuple[str, ...]]:
    """Return the HMACs of the secrets that containers mount, and of swarmdrill's own config, by `kind/name`.

    Each has one HMAC per distinct content, and "" for a file that could not be read. Raises LabBroken.
    """
    specs = {each["ID"]: _container_spec(each["Spec"]) for each in tasks}

    def read_name_hmac_pairs(machine: Machine) -> list[tuple[str, str]]:
        name_by_path = {}  # `kind/name`, by the file's path on the node; Docker keeps configs among the secrets
        for container in (each for each in running if each.machine == machine.name):
            kinds = ("Secret", "Config") if container.service.startswith(OWN_PREFIX) else ("Secret",)
            for kind in kinds:
                for reference in specs.get(container.task_id, {}).get(f"{kind}s") or ():
                    object_id, name = reference[f"{kind}ID"], reference[f"{kind}Name"]
                    name_by_path[f"{container.directory}/mounts/secrets/{object_id}"] = f"{kind.lower()}/{name}"
        output = machine.shell.quietly(f"sha256sum {shlex.join(name_by_path)} || true") if name_by_path else ""
        columns = (line.partition("  ") for line in output.splitlines())
        hmac_by_path = {path: hmac_digest(checksum) for checksum, _, path in columns}
        return [(name, hmac_by_path.get(path, "")) for path, name in name_by_path.items()]

    pairs_by_machine = cluster.on_each(read_name_hmac_pairs, cluster.machines)
    hashes: dict[str, tuple[str, ...]] = {}
    for name, digest in sorted({pair for pairs in pairs_by_machine.values() for pair in pairs}):
        hashes[name] = (*hashes.get(name, ()), digest)
    return hashes
