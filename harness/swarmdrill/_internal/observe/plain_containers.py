"""Follow the plain containers that ran before a drill's first action: those on the nodes that are no tasks."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.judge.container_model import REMOVED, PlainContainer
from swarmdrill._internal.judge.observation import OWN_PREFIX, STABLE_SECONDS
from swarmdrill._internal.judge.plain_containers import is_stable
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.observe.tasks import ALL_CONTAINERS, TASK_ID_LABEL, inspect_container

_WHY = message("list the node's plain containers")
_START_SECONDS = 3 * STABLE_SECONDS  # a container may crash a few times until what it needs has started
_EVENT_FORMAT = '{{.TimeNano}} {{.Action}} {{index .Actor.Attributes "exitCode"}}'


@dataclass
class ContainerReader:
    """Reads the containers of the baseline again. One that a later step starts under another name is never read."""

    _followed: Sequence[PlainContainer] = ()
    _excused: set[tuple[str, str]] = field(default_factory=set)  # by machine and name

    def record_baseline(self, cluster: Cluster) -> tuple[PlainContainer, ...]:
        """Wait until each container has stayed up or ended, and follow those that run. Raises LabBroken."""

        def poll() -> Answer[None]:
            by_machine = cluster.on_each(_read_containers, cluster.machines)
            containers = (container for on_machine in by_machine.values() for container in on_machine)
            self._followed = [container for container in containers if container.state in ("running", "restarting")]
            starting = [container.name for container in self._followed if not is_stable(container)]
            return NotYet(message("{names:,}", names=starting)) if starting else Done(None)

        try:
            with trace.hiding_command_output(), trace.polling():
                if isinstance(poll(), NotYet):
                    cluster.wait(message("the plain containers stay up"), poll, seconds=_START_SECONDS)
        except DaemonError as problem:
            raise LabBroken(summarize_error(problem)) from problem
        except ConditionNotMet:
            pass  # the baseline shows which of them did not stay up
        return tuple(self._followed)

    def read(self, machines: Sequence[Machine]) -> tuple[PlainContainer, ...]:
        """Return the followed containers of these machines, and the excused ones. Raises DaemonError or LabBroken."""
        found: dict[tuple[str, str], PlainContainer] = {}
        for machine in self._select_hosts(machines):
            found |= {(machine.name, container.name): container for container in _read_containers(machine)}
        names = {machine.name for machine in machines}
        containers = []
        for old in self._followed:
            key = old.machine, old.name
            if old.machine in names or key in self._excused:
                container = found.get(key, PlainContainer(old.machine, old.name, REMOVED))
                containers.append(replace(container, excused=key in self._excused))
        return tuple(containers)

    def excuse_machines(self, names: Iterable[str]) -> None:
        """Note that the lab has destroyed or replaced these machines, or stops their Docker by itself."""
        lost = set(names)
        self._excused.update((old.machine, old.name) for old in self._followed if old.machine in lost)

    def excuse_removed(self, machines: Sequence[Machine]) -> None:
        """Note that the lab has just removed the containers that these machines lack."""
        for machine in self._select_hosts(machines):
            with trace.hiding_command_output(), suppress(DaemonError):  # a stopped engine has removed nothing
                removed = (container for container in self.read([machine]) if container.state == REMOVED)
                self._excused.update([(container.machine, container.name) for container in removed])

    def withdraw_excuses(self, machines: Sequence[Machine]) -> None:
        """Require the excused containers again that run on these machines now."""
        for machine in self._select_hosts(machines):
            with trace.hiding_command_output(), suppress(DaemonError):  # a stopped engine runs nothing
                running = (container for container in _read_containers(machine) if container.state == "running")
                self._excused -= {(container.machine, container.name) for container in running}

    def _select_hosts(self, machines: Sequence[Machine]) -> list[Machine]:
        names = {container.machine for container in self._followed}
        return [machine for machine in machines if machine.name in names]


def _read_containers(machine: Machine) -> list[PlainContainer]:
    listed = machine.engine.listed(ALL_CONTAINERS, why=_WHY).documents()
    ids = [container["Id"] for container in listed if TASK_ID_LABEL not in (container["Labels"] or {})]
    if not ids:
        return []
    machine_time = float(machine.shell.quietly("date +%s.%N"))
    documents = (document for id_ in ids for document in inspect_container(machine, id_))
    containers = (_parse_container(machine, document, machine_time) for document in documents)
    return [container for container in containers if not container.name.startswith(OWN_PREFIX)]


def _parse_container(machine: Machine, inspected: Document, machine_time: float) -> PlainContainer:
    state = inspected["State"]
    container = PlainContainer(
        machine.name,
        inspected["Name"].removeprefix("/"),
        state["Status"],
        restart_policy=inspected["HostConfig"]["RestartPolicy"]["Name"] or "no",
        exit_code=state["ExitCode"],
        error=state["Error"],
    )
    if container.state != "running":
        return container
    started_at = datetime.fromisoformat(state["StartedAt"]).timestamp()
    container = replace(container, seconds=round(max(machine_time - started_at, 0), 1))
    if inspected["RestartCount"]:  # only restarts by its policy count, and only since Docker or a user started it
        return replace(container, crashed_after=_read_last_crash(machine, inspected["Id"], state["StartedAt"]))
    return container


def _read_last_crash(machine: Machine, container_id: str, restarted_at: str) -> float:
    """Return for how long a container ran before this restart; 0 if it exited with 0, or if Docker has forgotten.

    `docker inspect` shows only the current run, so this reads the engine's recent events.
    """
    filters = (f"--filter=container={container_id}", "--filter=event=start", "--filter=event=die")
    options = ("--since=1", f"--until={restarted_at}", f"--format={_EVENT_FORMAT}")
    started_at, crashed_after = None, 0.0
    for line in machine.engine.docker("events", *filters, *options, why=_WHY).or_raise().splitlines():
        nanoseconds, action, *exit_code = line.split()
        moment = int(nanoseconds) / 1e9
        if action == "start":
            started_at = moment
        elif started_at is not None:
            crashed_after = 0.0 if exit_code == ["0"] else max(round(moment - started_at, 1), 0.1)
    return crashed_after
