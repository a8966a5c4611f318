"""Restart the tasks under which files arrived, if nothing else shows that the application uses those files.

A task that reads its files on demand behaves like its successor. One that loaded them as it started has stale data in
memory: it may write that back as it stops, and its successor reads or lists files that it never did.
The result joins the restore's checkpoint, where `judge.file_restarts` checks it.
"""

import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message, summarize_error
from swarmdrill._internal.base.text import escape_unprintable
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.data.containers import all_containers
from swarmdrill._internal.data.file_reads import FileReads, watching_reads
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.restart_effects import RestartedCopy, RestartEffects, TaskReads
from swarmdrill._internal.judge.evidence_order import LateCopy, list_copies_to_restart
from swarmdrill._internal.judge.file_restarts import FileRestart
from swarmdrill._internal.judge.observation import STABLE_SECONDS, Service
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.services import stable_tasks
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.pipeline.next_start import add_next_start
from swarmdrill._internal.pipeline.recovery import wait_for_services
from swarmdrill._internal.pipeline.task_restarts import find_obstacle, restarting_tasks

_Scans = Mapping[tuple[str, str], Scan]  # by store and location
_NAMED_FILES = 10
_LONGEST_INTERVAL_SECONDS = 60


def watching_restore_reads(context: DrillContext) -> AbstractContextManager[FileReads]:
    """Watch a restore, in which a task may load its new files once, as after SIGHUP."""
    tracker = context.data_tracker
    served = {
        name for database in tracker.baseline.databases.values() if database.has_server for name in database.stores
    }
    stores = [store for store in tracker.baseline.stores if store.policy == "files" and store.name not in served]
    return watching_reads(context.cluster, stores, is_complete=False)


def add_restarts(
    deployment: Deployment, checkpoint: Checkpoint, restore_reads: FileReads, *, repeats_traffic: bool = True
) -> Checkpoint:
    """Restart the databases of a good restore, and the tasks with late files. Return its checkpoint with the results.

    Raises LabBroken if the lab cannot restart one.
    """
    context = deployment.context
    copies = list_copies_to_restart(checkpoint)
    if not copies:
        return add_next_start(context, checkpoint)
    experiment = _Experiment(deployment, copies, checkpoint.observation.services or {}, repeats_traffic)
    try:
        with watching_reads(context.cluster, [late.store for late in copies], is_complete=True) as reads:
            experiment.observe_earlier_tasks()
            # One task may have both, and each comparison must begin before its first restart.
            checkpoint = add_next_start(context, checkpoint)
            if checkpoint.assess().failures:
                return checkpoint
            experiment.restart()
    except (ConditionNotMet, DaemonError) as problem:
        text = message("the lab could not restart the tasks with restored files: {why}", why=summarize_error(problem))
        raise LabBroken(text) from problem
    return replace(checkpoint, file_restarts=tuple(experiment.conclude(late, restore_reads, reads) for late in copies))


@dataclass
class _Experiment:
    deployment: Deployment
    copies: Sequence[LateCopy]
    services: Mapping[str, Service]  # after the restore
    repeats_traffic: bool
    _earlier_ids: frozenset[str] = frozenset()
    _before: _Scans = field(default_factory=dict)
    _after: _Scans = field(default_factory=dict)
    _earlier_failures: Collection[str] = ()  # the traffic that failed before the restart too
    _did_probes_pass: bool = True
    _obstacles: dict[str, Message] = field(default_factory=dict)  # these two are by service
    _errors: dict[str, Message] = field(default_factory=dict)
    _problem: Message = NO_MESSAGE

    @property
    def _context(self) -> DrillContext:
        return self.deployment.context

    @property
    def _stable_seconds(self) -> float:
        return max(STABLE_SECONDS, self._context.spec.judge.stable_for or 0)

    def _users_of(self, late: LateCopy) -> set[str]:
        services = {*late.copy.services}
        return services.difference(self._context.declared.backup_agents) or services

    @property
    def _users(self) -> set[str]:
        return set[str]().union(*map(self._users_of, self.copies))

    def _create_observer(self) -> Observer:
        return Observer(self._context.cluster, time.time(), self._context.task_reader)

    def observe_earlier_tasks(self) -> None:
        with trace.phase("repeat the probes and the traffic before a restart"):
            began = time.monotonic()
            self._earlier_ids = frozenset(container.id for container in all_containers(self._context.cluster))
            self._did_probes_pass = all(probe.good >= probe.wanted for probe in self.deployment.read_probes().values())
            self._earlier_failures = self._repeat_traffic()
            self._wait_for_requests(began)
            self._before = self._scan()
            services = self._create_observer().observe_basics().services or {}
            self._obstacles = {name: why for name in self._users if (why := self._find_obstacle(name, services))}

    def _find_obstacle(self, name: str, services: Mapping[str, Service]) -> Message:
        restored, now = self.services.get(name), services.get(name)
        if not restored or not now or not now.running:
            return message("{service} has no running task", service=name)
        if {task.id for task in now.running} != {task.id for task in restored.running}:
            return message("{service} has replaced that task since the restore", service=name)
        return find_obstacle(now, name, self._context.declared)

    def _wait_for_requests(self, began: float) -> None:
        """Watch the earlier tasks for as long as the new ones, so that the probes and a health check reach both."""
        tasks = [task for name in self._users & self.services.keys() for task in self.services[name].running]
        # A task's first health check comes after one interval.
        interval = min(max((task.startup_seconds for task in tasks), default=0), _LONGEST_INTERVAL_SECONDS)
        seconds = interval + self._stable_seconds
        pending = message("the application runs for up to {seconds:.0f} s", seconds=seconds)

        def poll() -> Answer[None]:
            return Done(None) if time.monotonic() - began >= seconds else NotYet(pending)

        what = message("the probes have reached the tasks")
        self._context.cluster.wait(what, poll, seconds=seconds + RECOVERY_SECONDS)

    def restart(self) -> None:
        with trace.phase("restart the tasks that ran while their files arrived"):
            observer = self._create_observer()
            seen = observer.observe_basics()
            if seen.services is None:
                raise LabBroken(join_messages(seen.unread.values(), if_empty=message("no leader")))
            with trace.hiding_command_output(), trace.polling(), restarting_tasks(observer, seen) as restarts:
                restarts.begin(self._users - self._obstacles.keys())
                self._errors = restarts.wait()
                if not self._errors:
                    self._wait_until_loaded(restarts.observer, restarts.names)
                    self._errors = restarts.read_errors()
            self._after = self._scan()  # before the traffic, whose changes are not the restart's
            if not self._errors and (failed := self._repeat_traffic().keys() - self._earlier_failures):
                self._problem = message("{steps:,} failed after the restart", steps=sorted(failed))

    def _wait_until_loaded(self, observer: Observer, names: Collection[str]) -> None:
        """Give the new tasks as long to load their files as any task gets to prove stable, and repeat the probes."""
        seconds = self._stable_seconds

        def has_loaded(name: str, service: Service) -> bool:
            return name not in names or bool(service.crashed) or len(stable_tasks(service, seconds)) >= service.wanted

        try:
            wait_for_services(observer, has_loaded, seconds + RECOVERY_SECONDS, pause_after=lambda _: 1)
            if self._did_probes_pass:
                self.deployment.wait_for_probes()
        except ConditionNotMet as problem:
            self._problem = summarize_error(problem)

    def _repeat_traffic(self) -> Mapping[str, Message]:
        """Return the steps that keep failing."""
        return self._context.traffic.try_again(self._context.roles)[0] if self.repeats_traffic else {}

    def _scan(self) -> _Scans:
        reader = self._context.data_tracker.create_restore_reader(self._context.roles)
        assert reader, "its files were compared"
        with trace.step("read the data"), trace.hiding_command_output(), trace.polling():
            scans = reader.scanner.scan_all(self._context.cluster)
        return {(scan.copy.store, scan.copy.machine): scan for scan in scans}

    def conclude(self, late: LateCopy, restore_reads: FileReads, reads: FileReads) -> FileRestart:
        store, location, users = late.store, late.copy.machine, self._users_of(late)
        result = FileRestart(str(store), location, error=_first_of(users, self._errors), problem=self._problem)
        restarted = self._describe_copy(late)
        if not restarted:
            return replace(result, problem=message("Its files could not be read on the node"))
        # A scan sets `late` only if a task does not see the store's directory.
        if restarted.before.copy.late or reads.was_swapped(store, location):
            return replace(result, problem=message("its directory was swapped, so the task still had the old one"))
        if problem := _first_of(users, self._obstacles) or reads.find_problem(store, location):
            return replace(result, problem=problem)
        earlier = (mount for mount in restore_reads.of_copy(store, location) if mount.container in self._earlier_ids)
        mounts = (mount for mount in (*earlier, *reads.of_copy(store, location)) if mount.service in users)
        effects = restarted.find_effects(TaskReads.of(mounts, self._earlier_ids))
        self._name_files(late, effects)
        return replace(
            result,
            unread=len(effects.unread),
            overwritten=len(effects.overwritten),
            destroyed=len(effects.destroyed),
            deleted=len(effects.deleted),
            updated=len(effects.updated),
            has_lost_marker=effects.has_lost_marker,
        )

    def _describe_copy(self, late: LateCopy) -> RestartedCopy | None:
        """Return None if a scan has failed."""
        tracker, place = self._context.data_tracker, (late.store.name, late.copy.machine)
        before, after = self._before.get(place), self._after.get(place)
        if not (before and before.manifest and after and after.manifest):
            return None
        (original,) = (original for original in tracker.list_originals() if original.copy == late.original)
        record = tracker.restore_record
        before_restore = record.readings[0].manifests.get(place) if record and record.readings else None
        return RestartedCopy(original.reference, before_restore, before, after, late.counts_database_files)

    def _name_files(self, late: LateCopy, effects: RestartEffects) -> None:
        names, store = self._context.request.private_names, str(late.store)
        if changed := _to_names([*effects.destroyed, *effects.overwritten, *effects.deleted]):
            names.append(message("{store}: deleted or rewritten at the restart: {paths:,}", store=store, paths=changed))
        elif unread := _to_names(effects.unread):
            names.append(message("{store}: read only after the restart: {paths:,}", store=store, paths=unread))


def _to_names(paths: Sequence[str]) -> list[str]:
    return [escape_unprintable(path) for path in sorted(paths)[:_NAMED_FILES]]


def _first_of(services: Collection[str], by_service: Mapping[str, Message]) -> Message:
    return next((by_service[name] for name in sorted(services) if name in by_service), NO_MESSAGE)
