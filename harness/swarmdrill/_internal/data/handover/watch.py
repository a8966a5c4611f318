"""Take a reading whenever it changes who can write: a task starts or ends, or a step of the restore ends."""

import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.agent.gate_protocol import GateCommand, GateRequest
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.containers import RunningContainer, running_containers
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.handover.gates import Gates, SwarmStatus
from swarmdrill._internal.data.handover.readings import DataReader
from swarmdrill._internal.data.handover.users import find_users
from swarmdrill._internal.data.locations import with_server_paths
from swarmdrill._internal.data.restore_record import DataReading, Place, RestoreRecord
from swarmdrill._internal.data.restore_timeline import Period
from swarmdrill._internal.judge.data_model import ON_SHARE
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.lab.servers.shares import list_shares
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError

_POLL_SECONDS = 0.2
_HOLD_SECONDS, _BUSY_HOLD_SECONDS = 60, 5
# A held application waits this long for the task of a server whose files are restored, and for that server to answer.
_SERVER_TASK_SECONDS, _SERVER_OPEN_SECONDS = 3, 20
_READINGS_AFTER_STOPS = 2  # so that a task that keeps crashing does not cause a reading each time


class RestoreWatch:
    """Follows one restore. `pauses` are the spans of Unix time for which its readings delayed the recovery."""

    def __init__(self, reader: DataReader, gates: Gates, *, sees_steps: bool) -> None:
        self.pauses: list[tuple[float, float]] = []
        self._reader, self._gates, self._sees_steps = reader, gates, sees_steps
        self._services = frozenset(reader.scanner.services)
        self._lock = threading.Lock()
        self._readings: list[DataReading] = []
        self._period = Period(services=self._services, restore_worked=True)  # it includes the disaster
        self._period_began = time.time()
        self._status = SwarmStatus()
        self._have_steps_ended = False
        self._stops = Counter[str]()  # by service
        self._pauses_by_service: dict[str, tuple[float, float]] = {}
        self._restored_servers: dict[str, str] = {}
        self._waits: dict[tuple[str, str], float] = {}  # the longest delay of a service for a server, in seconds

    @property
    def unwatched(self) -> list[str]:
        """The machines on which no task is held."""
        return [each.name for each in self._gates.unwatched]

    @property
    def users(self) -> dict[str, frozenset[str]]:
        """The services that have used each database server so far. It lacks a server whose users could not be seen."""
        found = find_users(self._status.usage, self._reader.servers)
        return {server: users.difference(self._reader.scanner.backup_agents) for server, users in found.items()}

    def describe_delays(self) -> list[Message]:
        """Return an assumption for each service that was spared the wait for a server which it uses."""
        with self._lock:
            users, waits = self.users, sorted(self._waits.items())
        return [
            message(
                "assumes that {service} waits for {server} to answer: the lab delayed its start by {seconds:.0f} s to "
                "read the data. To remove this assumption, start it only when {server} answers.",
                service=service,
                server=server,
                seconds=max(seconds, 1.0),
            )
            for (service, server), seconds in waits
            if server not in users or service in users[server]
        ]

    def record(self) -> RestoreRecord:
        with self._lock:
            since_last = replace(self._period, seconds=time.time() - self._period_began)
            return RestoreRecord(tuple(self._readings), since_last)

    def read_between_steps(self) -> None:
        with self._lock, trace.hiding_command_output(), trace.polling():
            self._read(self._list_unwatched_tasks(), is_between_steps=True)

    def end_steps(self) -> None:
        """Note that the last step has ended. From now on, only its background work can still be the restore's."""
        if not self._sees_steps:
            self.read_between_steps()
        with self._lock:
            self._have_steps_ended = True
            if not self._sees_steps:
                self._period = replace(self._period, restore_worked=self._is_blind)
                self._status = replace(self._status, is_working=self._is_blind)

    def poll(self) -> None:
        """Ask the gates what has changed, and take a reading if one is due."""
        with self._lock:
            before = self._status
            status = self._ask(hold_programs=False)
            is_stop_due = bool(self._count_stops(before, status))
            has_background_work_ended = self._have_steps_ended and before.is_working and not status.is_working
            if (status.held or is_stop_due or has_background_work_ended) and not self._has_nothing_left_to_read():
                self._read()
            else:
                self._release()

    def _count_stops(self, before: SwarmStatus, after: SwarmStatus) -> frozenset[str]:
        """Count the stops between two answers, and return the services whose stop calls for a reading."""
        stopped = {each.service for each in before.running if each not in after.running}
        self._stops.update(stopped)
        return frozenset(each for each in stopped if self._stops[each] <= _READINGS_AFTER_STOPS)

    @property
    def _is_blind(self) -> bool:
        """Whether the restore may be working unseen."""
        return bool(self._gates.unwatched) or not (self._sees_steps or self._have_steps_ended)

    def _has_nothing_left_to_read(self) -> bool:
        """Whether the restore is over, and the last reading has all that it left."""
        if not self._have_steps_ended or self._period.restore_worked or self._period.stopped_services:
            return False
        starting = self._period.started_services | {each.service for each in self._status.held}
        has_every_database = len(self._readings[-1].snapshots) == len(self._reader.databases)
        return has_every_database and starting.isdisjoint(self._reader.servers)

    def _ask(
        self,
        release: Sequence[RunningContainer] = (),
        *,
        hold_programs: bool = True,
        release_programs: bool = False,
        renew_holds: bool = False,
    ) -> SwarmStatus:
        """Send a command to the gates, and add their answer to the current period."""
        command = GateCommand(
            [each.id for each in release], release_programs, hold_programs, self._have_steps_ended, renew_holds
        )
        status = self._gates.ask(command)
        if self._is_blind:
            status = replace(status, is_working=True, has_worked=True)
        started = {each.service for each in status.running if self._readings and each not in self._status.running}
        stopped = {each.service for each in self._status.running if each not in status.running}
        running = {each.service for each in status.running}
        if self._gates.unwatched:
            running |= self._services
        self._period = Period(
            services=self._period.services | running,
            started_services=self._period.started_services | started,
            stopped_services=self._period.stopped_services | stopped,
            restore_worked=self._period.restore_worked or status.has_worked,
        )
        self._status = status
        return status

    def _release(self) -> None:
        if self._status.held or self._status.holds_program:
            self._ask(self._status.held, hold_programs=False, release_programs=True)

    def _list_unwatched_tasks(self) -> list[RunningContainer]:
        tasks = []
        for machine in (each for each in self._reader.cluster.machines if each.name in self.unwatched):
            with suppress(DaemonError, LabBroken):
                tasks += running_containers(machine)
        return tasks

    def _read(self, unwatched_tasks: Sequence[RunningContainer] = (), *, is_between_steps: bool = False) -> None:
        began = time.time()
        first = self._ask()
        # Databases come first, because many files take long to read while an application may be running.
        snapshots = self._reader.read_databases([*first.running, *first.held, *unwatched_tasks], ())
        manifests = self._reader.read_files()
        self._note_restored_servers(manifests)
        if len(snapshots) < len(self._reader.databases):  # a server may have opened meanwhile
            snapshots |= self._reader.read_databases(self._ask().running, snapshots)
        ended = time.time()
        snapshots = self._wait_for_servers(snapshots, began)
        last = self._ask()
        if self._readings and (is_between_steps or last.held or last.holds_program):
            self._add_pause((began, ended), last.held if first.is_working else ())
        # A task that stopped during the reading may have written after it. Read again before its successor starts.
        unread_stops = self._count_stops(first, last)
        read_stops = self._period.stopped_services - unread_stops
        period = replace(self._period, seconds=time.time() - self._period_began, stopped_services=read_stops)
        self._readings.append(DataReading(period, manifests, snapshots))
        # What ran during the reading may have written before or after it, so it belongs to both periods.
        self._period = Period(
            services=frozenset(each.service for each in first.running),
            restore_worked=first.is_working,
            stopped_services=unread_stops,
        )
        self._period_began = began
        if unread_stops:
            self._read(unwatched_tasks, is_between_steps=is_between_steps)
            return
        self._ask(last.held, hold_programs=False, release_programs=True)

    def _add_pause(self, span: tuple[float, float], held_during_step: Sequence[RunningContainer]) -> None:
        """Note a delay. A step can go on while a task is held, so only the last start of each service counts then."""
        services = {each.service for each in held_during_step}
        superseded = {self._pauses_by_service.get(each) for each in services}
        self._pauses_by_service |= dict.fromkeys(services, span)
        superseded -= {*self._pauses_by_service.values()}
        self.pauses[:] = [*(each for each in self.pauses if each not in superseded), span]

    def _note_restored_servers(self, manifests: Mapping[Place, Path]) -> None:
        """Note the servers that are stopped, and whose files the restore has put back."""
        since = {
            machine: self._gates.opened_at("client" if machine == ON_SHARE else machine) for _, machine in manifests
        }
        running = {each.service for each in self._status.running}
        found = self._reader.find_restored_servers(manifests, since)
        self._restored_servers |= {key: service for key, service in found.items() if service not in running}

    def _wait_for_servers(self, snapshots: dict[Place, Snapshot], held_at: float) -> dict[Place, Snapshot]:
        """Add the servers that start together with a held application, and need only open their restored files.

        The restore's next program is held too, so it gains nothing by this wait. The application does:
        it never meets a server that is still loading. But once released, it could write before the reading.
        """
        scaled, began = self._reader.cluster.clock.seconds, time.time()
        servers = self._reader.servers
        held_since = dict.fromkeys(self._status.held, held_at)
        while any(each.service not in servers for each in self._status.held):
            read = {key for key, _ in snapshots}
            awaited = {service for key, service in self._restored_servers.items() if key not in read}
            if not awaited:
                break
            status = self._ask([each for each in self._status.held if each.service in servers], renew_holds=True)
            has_task = any(each.service in awaited for each in (*status.running, *status.held))
            if time.time() - began > scaled(_SERVER_OPEN_SECONDS if has_task else _SERVER_TASK_SECONDS):
                if has_task:  # it may never open, so no other task waits for it
                    self._restored_servers.clear()
                break
            held_since = dict.fromkeys(status.held, time.time()) | held_since
            time.sleep(2 * _POLL_SECONDS)
            snapshots = snapshots | self._reader.read_databases(status.running, snapshots)
            for task in (each for each in status.held if each.service not in servers):
                for pair in ((task.service, each.service) for each in status.running if each.service in awaited):
                    self._waits[pair] = max(self._waits.get(pair, 0.0), time.time() - held_since[task])
        return snapshots


@contextmanager
def watching_restore(reader: DataReader, machines: Sequence[Machine], *, sees_steps: bool) -> Iterator[RestoreWatch]:
    """Watch during the block. `sees_steps` is False for a procedure class, whose commands look like swarmdrill's."""
    scaled, scanner = reader.cluster.clock.seconds, reader.scanner
    paths = with_server_paths([each.path for each in scanner.stores if each.path], list_shares(reader.cluster.lab))
    pace = reader.cluster.lab.plan().pace
    request = GateRequest(
        [*scanner.services],
        paths,
        OWN_PREFIX,
        scaled(_HOLD_SECONDS),
        scaled(_BUSY_HOLD_SECONDS) + 2 * reader.usual_seconds,
        pace,
        sorted(reader.servers),
        sorted(reader.jobs),
    )
    with closing(Gates(machines, request)) as gates:
        watch = RestoreWatch(reader, gates, sees_steps=sees_steps)
        watch.read_between_steps()
        with polling_gates(gates, watch.poll, pace):
            yield watch


@contextmanager
def polling_gates(gates: Gates, poll: Callable[[], None], pace: float) -> Iterator[None]:
    """Call `poll` in a thread during the block, for as long as any gate is open."""
    finished = threading.Event()

    def follow() -> None:
        with closing(gates):  # after an error, nothing may stay held
            while gates.are_any_open and not finished.wait(_POLL_SECONDS * pace):
                poll()

    with in_background(follow) as following:
        try:
            yield
        finally:
            finished.set()
    following.result()
