"""Wait until database servers have finished their first start, as they have by the time an operator acts.

On an empty volume, the entry points of the official images create the files, run a temporary server for the init
scripts, and only then start the real one. Without a health check, Swarm calls the task running all that time.
"""

import math
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from swarmdrill._internal.agent.engines import ADAPTERS
from swarmdrill._internal.agent.protocol import Reading
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.data.containers import RunningContainer
from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.execution.task_output import select_task_output
from swarmdrill._internal.lab.swarm.api.lists import ListEndpoint
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import DaemonError

START_SECONDS = 180
_POLL_SECONDS = 1  # each reading starts a process on the node
_LOG_LINES = 60
_WHY = message("read the data")
_SERVER_PROGRAMS = [program for each in ADAPTERS.values() for program in getattr(each, "programs", ())]

# A task that runs a server, or is expected to. The database is None while no server process is seen in it.
ServerTask = tuple[TrackedDatabase | None, RunningContainer]


@dataclass
class ServerStarts:
    """The result of a wait."""

    readings: dict[RunningContainer, Reading] = field(default_factory=dict)  # of the servers that have started
    unfinished: dict[RunningContainer, str] = field(default_factory=dict)  # why the others have not
    last_starting_at: float = -math.inf  # the monotonic time at which a server was last seen starting

    def seconds_since_start(self) -> float:
        return time.monotonic() - self.last_starting_at

    def describe_unfinished(self, cluster: Cluster, services: Collection[str] | None = None) -> Iterator[Message]:
        """Describe each server that has not started, with the end of its log."""
        for task, why in self.unfinished.items():
            if services is None or task.service in services:
                yield message(
                    "{service} on {machine} has not finished starting ({why}); the task printed: {lines}",
                    service=task.service,
                    machine=task.machine,
                    why=why,
                    lines=" | ".join(_read_log(cluster, task)) or message("nothing"),
                )


def wait_for_servers(cluster: Cluster, list_tasks: Callable[[], Iterable[ServerTask]]) -> ServerStarts:
    """Wait for a bounded time until no server in these tasks is still starting. Raises LabBroken."""
    starts, next_poll_at = ServerStarts(), 0.0

    def poll() -> Answer[None]:
        nonlocal next_poll_at
        if time.monotonic() >= next_poll_at:
            starts.unfinished.clear()
            for database, task in (each for each in list_tasks() if each[1] not in starts.readings):
                reading = _read_briefly(cluster, database, task)
                if reading.problem == "unavailable":
                    starts.unfinished[task], starts.last_starting_at = reading.detail, time.monotonic()
                else:
                    starts.readings[task] = reading
            next_poll_at = time.monotonic() + _POLL_SECONDS
        return NotYet(_summarize(starts.unfinished)) if starts.unfinished else Done(None)

    with suppress(ConditionNotMet), trace.hiding_command_output(), trace.polling():
        cluster.wait(message("the databases have started"), poll, seconds=START_SECONDS)
    return starts


def _summarize(unfinished: Mapping[RunningContainer, str]) -> Message:
    return join_messages(message("{name}: {why}", name=task.service, why=why) for task, why in unfinished.items())


def _read_briefly(cluster: Cluster, database: TrackedDatabase | None, task: RunningContainer) -> Reading:
    if database is None:
        return Reading("unavailable", message("no server process runs yet"))
    snapshot = database.read(cluster, task)
    snapshot.rows_file.unlink(missing_ok=True)
    return snapshot.reading


def has_server_program(cluster: Cluster, task: RunningContainer) -> bool:
    """Return whether a task's image has a database server, which its entry point may still be preparing to start."""
    search = " || ".join(f"command -v {each}" for each in _SERVER_PROGRAMS)
    try:
        return cluster.machine(task.machine).engine.docker("exec", task.id, "sh", "-c", search, why=_WHY).succeeded
    except DaemonError:
        return False


def _read_log(cluster: Cluster, task: RunningContainer) -> tuple[str, ...]:
    """Return the last lines of a task's log, without the values of its environment. Empty if they cannot be read."""
    engine = cluster.machine(task.machine).engine
    endpoint = ListEndpoint(f"container inspect {task.id}", f"/containers/{task.id}/json", {})
    with suppress(DaemonError, LabBroken):
        assignments = engine.listed(endpoint, why=_WHY).documents()[0]["Config"].get("Env") or ()
        environment = {name: value for name, _, value in (each.partition("=") for each in assignments)}
        return select_task_output(engine.read_container_log(task.id, _LOG_LINES), environment)
    return ()
