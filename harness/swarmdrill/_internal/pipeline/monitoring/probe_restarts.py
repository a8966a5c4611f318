"""Start the tasks of the probe service, swarmdrill's own, only after the user's tasks have joined their networks.

An engine that joins an overlay network asks its peers for that network's tables. If it exchanges two networks' tables
with one peer at once, it can miss a reply, and the task that needs that network starts 30 s late ("Bulk sync to node
... timed out", moby#47396). Swarm replaces all tasks at once after an engine restart, and a restart delay does
not postpone the join. So a probe service that Swarm restarted would lengthen the recovery that the drill measures.
"""

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.observation import PROBE_SERVICE
from swarmdrill._internal.lab.swarm.api.lists import NODES, TASKS, Document, Filters, Row
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import NO_FILTERS
from swarmdrill._internal.lab.swarm.machine import Machine

# The longest wait for the user's tasks, some of which never get their networks. It is stretched on a slow host.
MAX_JOIN_WAIT_SECONDS = 15
# While tasks keep failing, the pause between restarts doubles from Swarm's default restart delay up to this limit.
FIRST_PAUSE_SECONDS, LONGEST_PAUSE_SECONDS = 5, 20
_CALL_SECONDS = 10
# A task joins its networks while it is `preparing`, and these states lead up to that (swarmkit, api/types.proto).
_JOINING_STATES = ("new", "pending", "assigned", "accepted", "preparing")
_ACTIVE_DESIRED_STATES = ("ready", "running")
_WHY = message("restart the tasks of {name}", name=PROBE_SERVICE)


@dataclass
class JoinWait:
    """Delays a start of the probe service's tasks while the user's tasks join their networks."""

    _started_at: float | None = None  # monotonic
    _was_quiet_at_last_poll: bool = False  # quiet: all nodes are connected, and no task is joining a network

    def poll(self, cluster: Cluster, list_tasks: Callable[[], Iterable[Document]], *, are_connected: bool) -> bool:
        """Start or continue the wait. Return True once two polls in a row were quiet, or its time is up."""
        if self._started_at is None:
            self._started_at = time.monotonic()
        if time.monotonic() - self._started_at >= cluster.clock.seconds(MAX_JOIN_WAIT_SECONDS):
            return True
        is_quiet = are_connected and not any(map(_is_joining, list_tasks()))
        # One poll is not enough: a node is listed as ready shortly before it reports the tasks that it has lost.
        is_second_quiet_poll = self._was_quiet_at_last_poll and is_quiet
        self._was_quiet_at_last_poll = is_quiet
        return is_second_quiet_poll


@dataclass
class ProbeRestarter:
    """Restarts the tasks of the global probe service, whose restart condition is `none`. Times are monotonic."""

    _join_wait: JoinWait = field(default_factory=JoinWait)
    _is_rolling_back: bool = False  # tasks are replaced by a service rollback; see `_replace_ended_tasks`
    _next_restart_at: float = 0.0
    _backoff_seconds: float = FIRST_PAUSE_SECONDS

    def poll(self, cluster: Cluster, manager: Machine) -> None:
        """Replace the missing tasks, unless another task is joining a network. Raises DaemonError or LabBroken."""
        tasks = _list_tasks(manager, {"service": PROBE_SERVICE})
        active_tasks = [each for each in tasks if each["DesiredState"] in _ACTIVE_DESIRED_STATES]
        nodes_with_task = {each.get("NodeID") for each in active_tasks}
        # The service needs a task on each ready node. Usually every machine has one, which saves listing the nodes.
        nodes: Sequence[Row] = ()
        if len(nodes_with_task) < len(cluster.machines):
            nodes = manager.engine.listed(NODES, why=_WHY, timeout=_CALL_SECONDS).rows()
        ready_nodes = {each["ID"] for each in nodes if each["Status"] == "Ready" and each["Availability"] == "Active"}
        nodes_without_task = ready_nodes - nodes_with_task
        if not nodes_without_task:  # nothing to restart, so wind up any earlier restart
            self._join_wait = JoinWait()
            if self._is_rolling_back:
                _update_without_change(manager)  # ends the rollback, during which Swarm would restart tasks itself
                self._is_rolling_back = False
            if all(each["Status"]["State"] == "running" for each in active_tasks):
                self._backoff_seconds = FIRST_PAUSE_SECONDS
            return
        is_backoff_over = time.monotonic() >= self._next_restart_at
        # A node is unknown from an election until it reconnects, and only then are its tasks replaced.
        are_connected = all(node["Status"] != "Unknown" for node in nodes)
        list_tasks = partial(_list_tasks, manager, NO_FILTERS)
        if is_backoff_over and self._join_wait.poll(cluster, list_tasks, are_connected=are_connected):
            self._is_rolling_back = True
            _replace_ended_tasks(manager)
            self._join_wait = JoinWait()
            self._next_restart_at = time.monotonic() + cluster.clock.seconds(self._backoff_seconds)
            self._backoff_seconds = min(2 * self._backoff_seconds, LONGEST_PAUSE_SECONDS)


def _replace_ended_tasks(manager: Machine) -> None:
    """Roll back to an identical spec, which replaces only the tasks that have ended (swarmkit, UpdatableTasksInSlot).

    A forced update would replace the running ones too. It would also leave outdated tasks in the history, which make
    Swarm start new ones by itself after the next engine restart.
    """
    _update_without_change(manager)  # makes the previous spec, the rollback's target, equal to the current one
    manager.engine.docker("service", "rollback", "--detach", PROBE_SERVICE, why=_WHY, timeout=_CALL_SECONDS).or_raise()


def _update_without_change(manager: Machine) -> None:
    update = ("service", "update", "--detach", "--no-resolve-image", PROBE_SERVICE)
    manager.engine.docker(*update, why=_WHY, timeout=_CALL_SECONDS).or_raise()


def _list_tasks(manager: Machine, filters: Filters) -> Sequence[Document]:
    return manager.engine.listed(TASKS.full_documents, filters, why=_WHY, timeout=_CALL_SECONDS).documents()


def _is_joining(task: Document) -> bool:
    """Whether a task is about to join an overlay network. One with an error, such as "no suitable node", is not."""
    status = task["Status"]
    drivers = (each["Network"].get("DriverState", {}).get("Name") for each in task.get("NetworksAttachments") or ())
    is_starting = task["DesiredState"] in _ACTIVE_DESIRED_STATES and status["State"] in _JOINING_STATES
    has_no_attachments_yet = status["State"] == "new"  # its networks are not allocated yet, so assume an overlay
    return is_starting and not status.get("Err") and (has_no_attachments_yet or "overlay" in drivers)
