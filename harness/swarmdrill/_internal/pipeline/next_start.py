"""Restart the restored databases, because a pass must outlast a restart.

A server reads its accounts and settings when it starts, and a restore into a running server does not show that they
still work. The result joins each database's state in the restore's checkpoint, where `judge.databases` checks it.
"""

import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.data.containers import all_containers
from swarmdrill._internal.data.databases.first_start import START_SECONDS
from swarmdrill._internal.data.databases.restart_losses import compare_across_restart
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.data.long_work import READ, reporting_progress
from swarmdrill._internal.judge.database_model import NextStart
from swarmdrill._internal.judge.observation import OWN_PREFIX, Observation
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.task_restarts import find_obstacle, restarting_tasks

_USABLE_SECONDS = 30  # a replica set needs an election before it accepts writes


def add_next_start(context: DrillContext, checkpoint: Checkpoint) -> Checkpoint:
    """Restart the databases of a good restore, and return its checkpoint with the results.

    Raises LabBroken if the lab cannot restart a database.
    """
    data = checkpoint.observation.data
    databases = [each for each in context.data_tracker.databases.readable if each.found.is_listed]
    databases = [each for each in databases if data and each.found.key in data.databases and each.first.persistent]
    if not data or not databases:
        return checkpoint
    with trace.phase("restart the restored databases"), trace.hiding_command_output(), trace.polling():
        try:
            results = _restart(context, databases)
        except (ConditionNotMet, DaemonError) as problem:
            text = message("the lab could not restart the restored databases: {why}", why=summarize_error(problem))
            raise LabBroken(text) from problem
    states = {key: replace(state, next_start=results.get(key)) for key, state in data.databases.items()}
    return replace(checkpoint, observation=replace(checkpoint.observation, data=replace(data, databases=states)))


def _restart(context: DrillContext, databases: Sequence[TrackedDatabase]) -> dict[str, NextStart]:
    """Return the result for each database that needed a restart, by its key."""
    observer = Observer(context.cluster, time.time(), context.task_reader)
    seen = observer.observe_basics()
    results: dict[str, NextStart] = {}
    before: dict[str, Snapshot] = {}
    for database in databases:
        key, name = database.found.key, database.found.task.service
        snapshot = _read(context, database)
        if not snapshot or snapshot.reading.problem or not (service := (seen.services or {}).get(name)):
            why = snapshot.reading.detail if snapshot else message("{service} has no running task", service=name)
            raise LabBroken(message("{what} could not be checked: {why}", what=database.found.name, why=why))
        if why := find_obstacle(service, name, context.declared):
            results[key] = NextStart(skipped=why)
        elif not _has_started_on_data(context, database, snapshot):
            before[key] = snapshot
    restarted = [each for each in databases if each.found.key in before]
    if not restarted:
        return results
    with restarting_tasks(observer, seen) as restarts:
        restarts.begin({each.found.task.service for each in restarted})
        errors = restarts.wait()
        running = [each for each in restarted if each.found.task.service not in errors]
        after = _read_when_usable(context, running, before)
        errors = restarts.read_errors() | errors
    for database in restarted:
        key, name = database.found.key, database.found.task.service
        if name in errors or key not in after:
            results[key] = NextStart(errors.get(name) or message("{service} has no running task", service=name))
        else:
            has_clients = _may_have_clients(database, seen)
            results[key] = compare_across_restart(database, before[key], after[key], has_clients=has_clients)
    return results


def _read(context: DrillContext, database: TrackedDatabase) -> Snapshot | None:
    new_names = {old: new for new, (old, _address) in context.roles.predecessors.items()}
    task = database.find_task(all_containers(context.cluster), new_names)
    parts = {"contents": True, "try_login": True, "try_write": database.may_write}
    with reporting_progress(READ, message("{text}", text=database.found.name)):
        return database.read(context.cluster, task, **parts) if task else None


def _has_started_on_data(context: DrillContext, database: TrackedDatabase, now: Snapshot) -> bool:
    """Whether an earlier task had the same contents during the restore. In doubt, the database is restarted."""
    record = context.data_tracker.restore_record
    readings = (each.snapshots for each in record.readings) if record and not database.found.sqlite else ()
    earlier = (each for found in readings for (key, _), each in found.items() if key == database.found.key)
    return database.impact != "spared" and any(
        each.container != now.container and each.has_same_contents(now) for each in earlier
    )


def _read_when_usable(
    context: DrillContext, databases: Sequence[TrackedDatabase], before: Mapping[str, Snapshot]
) -> dict[str, Snapshot]:
    """Return the last snapshot of each database that has a task, once all are usable or their time is up."""
    snapshots: dict[str, Snapshot] = {}
    pending = list(databases)
    first_answer_at: dict[str, float] = {}

    def find_problem(database: TrackedDatabase) -> Message | None:
        key = database.found.key
        if not (snapshot := _read(context, database)):
            snapshots.pop(key, None)
            return None
        snapshots[key], reading = snapshot, snapshot.reading
        if reading.problem == "unavailable":
            return message("{name}: {why}", name=database.found.name, why=reading.detail)
        waited = time.monotonic() - first_answer_at.setdefault(key, time.monotonic())
        is_worse = reading.problem or (reading.unusable and not before[key].reading.unusable)
        if is_worse and waited < context.cluster.clock.seconds(_USABLE_SECONDS):
            return message("{name}: {why}", name=database.found.name, why=reading.detail or reading.unusable)
        return None

    def poll() -> Answer[None]:
        problems = [(each, why) for each in pending if (why := find_problem(each))]
        pending[:] = [each for each, _ in problems]
        return NotYet(problems[0][1]) if problems else Done(None)

    with suppress(ConditionNotMet):  # the snapshot then has the reason
        context.cluster.wait(message("the databases can be opened"), poll, seconds=START_SECONDS)
    return snapshots


def _may_have_clients(database: TrackedDatabase, seen: Observation) -> bool:
    others = {name for name, each in (seen.services or {}).items() if each.wanted and not name.startswith(OWN_PREFIX)}
    return bool(database.found.sqlite or others - {database.found.task.service})
