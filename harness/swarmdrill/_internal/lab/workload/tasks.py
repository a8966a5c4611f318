"""List a service's tasks, check where they are scheduled, and run commands in their containers.

`via_manager` is the manager to query, and `name` is the service's name. A desired task is one that the managers want to
run. A "scaled" time is longer on a slow host. A poll returns `Done`, `NotYet` (poll again) or `Never` (give up).
"""

import json
import re
import shlex
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet, done_if, try_wait
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.listing import list_rows, running_tasks
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, DaemonSilent, EngineRefused, short_error
from swarmdrill._internal.lab.workload.objects import describe_if_leaderless, try_with_leader

EXEC_TIMEOUT_SECONDS = 120  # for a task to start and for the program in it to answer
WATCH_SECONDS = 30  # for the scheduler to move, stop or reject a task
# The scheduler's error for a task that fits no node (swarmkit manager/scheduler).
UNSCHEDULABLE_ERROR = "no suitable node"
# Errors of `docker exec` for a container that has exited or is exiting (moby daemon/{exec,container}.go; runc).
CONTAINER_GONE_ERRORS = ("No such container", "is not running", "OCI runtime exec failed")

_TASK_FORMAT = "{{.ID}} {{.Status.State}} {{.DesiredState}} {{.NodeID}}"
# The error for a missing task: client 20.10 has its own wording, and 26 prints the daemon's.
_TASK_GONE = re.compile(r"no such task|task \S+ not found", re.IGNORECASE)


@dataclass(frozen=True)
class TaskView:
    """A task as a manager lists it: its current and desired state, and its node's id if it is assigned."""

    id: str
    state: str
    desired_state: str
    node_id: str = ""


def list_service_tasks(machine: Machine, name: str) -> tuple[TaskView, ...]:
    """Return the service's tasks, except any that vanish during the call. Raises EngineRefused without a leader."""
    why = message("list the tasks of {name}", name=name)
    ids = machine.engine.docker("service", "ps", "--no-trunc", "--quiet", name, why=why).or_raise().split()
    if not ids:
        return ()
    why = message("read the state of each task")
    reply = machine.engine.docker("inspect", "--type", "task", "--format", _TASK_FORMAT, *ids, why=why)
    errors = reply.stderr.splitlines()
    only_missing_tasks = bool(errors) and all(_TASK_GONE.search(error) for error in errors)
    if not only_missing_tasks:  # a task that vanished after the listing is no error
        reply.or_raise()
    return tuple(TaskView(*line.split()) for line in reply.stdout.splitlines())


def list_tasks_with_retry(machine: Machine, name: str) -> tuple[TaskView, ...]:
    """Like `list_service_tasks`, but retry while there is no leader. Raises ConditionNotMet after 120 s (scaled)."""
    what = message("the tasks of {name} are listed", name=name)
    poll = partial(try_with_leader, machine, partial(list_service_tasks, machine, name))
    return machine.engine.wait(what, poll, seconds=ELECTION_SECONDS)


def describe_tasks(tasks: Sequence[TaskView]) -> Message:
    states = [message("{state} (desired: {desired})", state=task.state, desired=task.desired_state) for task in tasks]
    return message("{tasks:,}", tasks=states) if tasks else message("no task")


def has_running_task(tasks: Sequence[TaskView]) -> bool:
    return any(task.state == "running" for task in tasks)


def poll_no_task_on_node(via_manager: Machine, name: str, node_id: str) -> Answer[Message]:
    """Return `Done` if the service has desired tasks and none is on the node, and `Never` otherwise."""
    # A replacement task's desired state is "ready" before it is "running" (swarmkit, orchestrator/restart).
    desired = [task for task in list_tasks_with_retry(via_manager, name) if task.desired_state in ("ready", "running")]
    if not desired:
        return Never(
            message("{through} lists no task of {name} whose desired state is running", through=via_manager, name=name)
        )
    on_node = [task for task in desired if task.node_id == node_id]
    if not on_node:
        return Done(message("none of {number} desired tasks is on the node", number=len(desired)))
    if len(on_node) == 1:
        return Never(message("1 of {number} desired tasks is on the node", number=len(desired)))
    return Never(message("{there} of {number} desired tasks are on the node", number=len(desired), there=len(on_node)))


def verify_no_task_on_node(cluster: Cluster, via_manager: Machine, name: str, node_id: str) -> Message:
    """Check for 30 s (scaled) that the service has no desired task on the node; return the last observation.

    Raises ConditionNotMet as soon as a task is assigned to the node or the manager lists no desired task.
    """
    what = message("no task of {service} is on the node that returned", service=name)
    poll = partial(poll_no_task_on_node, via_manager, name, node_id)
    return cluster.require_stable(what, poll, seconds=WATCH_SECONDS)


def poll_tasks_stopped(via_manager: Machine, name: str, task_ids: Collection[str]) -> Answer[Message]:
    try:
        tasks = [task for task in list_service_tasks(via_manager, name) if task.id in task_ids]
    except DaemonError as problem:
        return NotYet(problem.message)
    return done_if(describe_tasks(tasks), holds=not has_running_task(tasks))


def wait_not_running(cluster: Cluster, via_manager: Machine, name: str, task_ids: Collection[str]) -> Message:
    """Wait up to 30 s (scaled) until no task in `task_ids` runs, and return their states. Raises ConditionNotMet."""
    what = message("{number} tasks of {service} are not listed as running", number=len(task_ids), service=name)
    return cluster.wait(what, partial(poll_tasks_stopped, via_manager, name, task_ids), seconds=WATCH_SECONDS)


def poll_unschedulable(via_manager: Machine, name: str) -> Answer[Message]:
    """Return `Done` once the service has no desired task, or one that is pending because no node suits it."""
    why = message("check whether {name} can be scheduled", name=name)
    arguments = ("service", "ps", "--no-trunc", "--filter", "desired-state=running", name)
    try:
        tasks = list_rows(via_manager.engine, *arguments, why=why)
    except EngineRefused as problem:
        return NotYet(describe_if_leaderless(via_manager, problem))
    if not tasks:
        return Done(message("the service has no desired tasks"))
    errors = [row["Error"] for row in tasks if UNSCHEDULABLE_ERROR in row["Error"]]
    if errors:
        return Done(quoted(errors[0]))
    return NotYet(message("{states:,}", states=[row["CurrentState"] for row in tasks]))


def wait_until_unschedulable(cluster: Cluster, via_manager: Machine, name: str) -> tuple[bool, Message]:
    """Return whether the service is reported unschedulable within 30 s (scaled), and the manager's last answer."""
    what = message("no node is suitable for {service}", service=name)
    return try_wait(lambda: cluster.wait(what, partial(poll_unschedulable, via_manager, name), seconds=WATCH_SECONDS))


def _locate_running_task(cluster: Cluster, service: str) -> Answer[tuple[Machine, str]]:
    """Return `Done` with the machine and container id of the service's running task, according to the first manager."""
    why = message("find the task of {service}", service=service)
    try:
        for task in running_tasks(cluster.client, "service", service, why=why):
            reply = cluster.client.docker("inspect", "--type", "task", task["ID"], why=why)
            (inspected,) = json.loads(reply.or_raise())
            container = inspected["Status"].get("ContainerStatus", {}).get("ContainerID")
            if container:  # the state can be known before the container is
                return Done((cluster.machine(task["Node"]), container))
    except DaemonError as problem:
        error = quoted(short_error(problem.stderr))
        return Never(error) if "no such service" in problem.stderr.lower() else NotYet(error)
    return NotYet(message("no task of {service} runs", service=service))


def exec_in_service(
    cluster: Cluster, service: str, command: str, *, retry_statuses: frozenset[int] = frozenset()
) -> str:
    """Run `command` in the container of the service's task, and return its output.

    After a restore, a manager lists outdated tasks until the nodes report, so a missing container is retried. So are
    the exit statuses in `retry_statuses`. Raises ConditionNotMet after 120 s (scaled), and at once if the command fails
    otherwise or the service does not exist.
    """
    what = message("{program} works in {service}", program=command.split(maxsplit=1)[0], service=service)
    poll = partial(_try_command, cluster, service, command, retry_statuses)
    return cluster.wait(what, poll, seconds=EXEC_TIMEOUT_SECONDS)


def _try_command(cluster: Cluster, service: str, command: str, retry_statuses: frozenset[int]) -> Answer[str]:
    located = _locate_running_task(cluster, service)
    if not isinstance(located, Done):
        return located
    machine, container = located.value
    why = message("run the command in {service}'s container", service=service)
    try:
        reply = machine.engine.typed(f"exec {container} {command}", why=why)
    except DaemonSilent as problem:
        return NotYet(problem.message)
    if reply.exit_status == 0:
        return Done(reply.stdout)
    stderr = reply.stderr.strip()
    error = message("{machine}: exit status {status}: {words}", machine=machine, status=reply.exit_status, words=stderr)
    is_container_gone = any(text in reply.stderr for text in CONTAINER_GONE_ERRORS)
    return NotYet(error) if is_container_gone or reply.exit_status in retry_statuses else Never(error)


def read_files(cluster: Cluster, service: str, *paths: str) -> str:
    """Return the concatenated contents of files in the service's container. Raises as `exec_in_service` does."""
    return exec_in_service(cluster, service, shlex.join(["cat", *paths]))


def served_page(cluster: Cluster, service: str) -> str:
    """Return the output of `curl localhost` in the service's container (steps 5b and 19 in `cold_backup.STEPS`).

    A server may still be starting, so curl's statuses 7 (no connection), 52 (empty reply) and 56 (reset) are retried.
    """
    command = "curl --silent --show-error --fail localhost"
    return exec_in_service(cluster, service, command, retry_statuses=frozenset({7, 52, 56}))
