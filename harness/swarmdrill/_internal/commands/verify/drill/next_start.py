"""Restart the databases of a restored real backup, as `pipeline.next_start` does. Only counts can be compared here."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.verify.drill.databases import DatabaseReader
from swarmdrill._internal.commands.verify.drill.privacy import PrivateLog
from swarmdrill._internal.data.databases.first_start import START_SECONDS
from swarmdrill._internal.judge.database_model import NextStart
from swarmdrill._internal.judge.expectation_model import DatabaseAccess, RestoredDatabase
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.task_restarts import find_obstacle, restarting_tasks
from swarmdrill._internal.request.declared import DeclaredData

# The shares of its rows below which a database has lost its data. An application may work off a queue meanwhile.
_KEPT_WITH_LOST_TABLES, _KEPT_BY_ANY_APPLICATION = 0.5, 0.01


def add_next_start(checkpoint: Checkpoint, observer: Observer, declared: DeclaredData, log: PrivateLog) -> Checkpoint:
    """Return the checkpoint of a good restore with the results. Raises ConditionNotMet, DaemonError or LabBroken."""
    seen, expectations = checkpoint.observation, checkpoint.observation.expectations
    databases = [each for each in expectations.databases if _needs_restart(each)] if expectations else []
    if not expectations or not databases or not seen.services:
        return checkpoint
    obstacles = {each.service: find_obstacle(seen.services[each.service], each.service, declared) for each in databases}
    results = {each: NextStart(skipped=obstacles[each.service]) for each in databases}
    restarted = [each for each in databases if not obstacles[each.service]]
    reader = DatabaseReader(declared, observer.cluster, log, checks_integrity=False)
    machines = [name for name, host in seen.hosts.items() if host.running]
    losses: dict[RestoredDatabase, Message] = {}

    def poll() -> Answer[None]:
        now = reader.read(machines, ())
        losses.update({each: _find_loss(each, now) for each in restarted if each.service not in errors})
        is_starting = any(each.access in (DatabaseAccess.UNAVAILABLE, DatabaseAccess.NOT_FOUND) for each in now)
        why = next(filter(None, losses.values()), None)
        return NotYet(why) if why and (is_starting or any(each.is_unusable for each in now)) else Done(None)

    with trace.phase("restart the restored databases"), trace.hiding_command_output(), trace.polling():
        with restarting_tasks(observer, seen) as restarts:
            restarts.begin({each.service for each in restarted})
            errors = restarts.wait()
            with suppress(ConditionNotMet):  # `losses` then says why
                observer.cluster.wait(message("the databases can be opened"), poll, seconds=START_SECONDS)
            errors = restarts.read_errors() | errors
        for name, error in errors.items():
            log.write(f"restart of {name}", error)
    results |= {each: NextStart(errors.get(each.service) or losses[each]) for each in restarted}
    judged = tuple(replace(each, next_start=results.get(each)) for each in expectations.databases)
    return replace(checkpoint, observation=replace(seen, expectations=replace(expectations, databases=judged)))


def _needs_restart(database: RestoredDatabase) -> bool:
    return database.is_listed and database.is_persistent and database.access is DatabaseAccess.OPEN


def _find_loss(before: RestoredDatabase, databases: Sequence[RestoredDatabase]) -> Message:
    """Describe what the restart broke; empty if nothing. The application may have deleted some rows meanwhile."""
    copies = [each for each in databases if (each.service, each.machine) == (before.service, before.machine)]
    if any(each.access is DatabaseAccess.UNSUPPORTED for each in copies):
        why = message("It could not be read. The private log says why.")
        raise LabBroken(message("{what} could not be checked: {why}", what=before.service, why=why))
    if not copies or any(each.access is not DatabaseAccess.OPEN for each in copies):
        return message("it accepts no connections")
    rows, tables = max((each.rows, each.tables) for each in copies)
    if rows < before.rows * (_KEPT_WITH_LOST_TABLES if tables < before.tables else _KEPT_BY_ANY_APPLICATION):
        return message("{lost} of its {all} rows are gone", lost=before.rows - rows, all=before.rows)
    if all(each.is_unusable for each in copies) and not before.is_unusable:
        return message("the application's account cannot log in or write")
    return NO_MESSAGE
