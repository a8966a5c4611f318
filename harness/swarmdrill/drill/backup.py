"""Runs the user's backup, and checks what it did to the swarm before a disaster can hide that."""

import time
from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.messages import said
from swarmdrill.drill.backups import flaws, kept
from swarmdrill.drill.backups.kept import TakenBackup
from swarmdrill.drill.course import Course
from swarmdrill.drill.health import drill_health
from swarmdrill.drill.recovery import observer_of, recover
from swarmdrill.drill.stage.cast import Cast, wait_for_leader
from swarmdrill.judge.attribution import attribute
from swarmdrill.judge.checks import WORKLOAD_CHECKS, check_engines, check_leader
from swarmdrill.judge.data import DATA_CAUSES
from swarmdrill.judge.objects import changed_by_backup
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.judge.recording import Checkpoint
from swarmdrill.observe.observer import users_state
from swarmdrill.swarm.together import on_each

# Tasks are watched only briefly here. The full period follows the restore.
_STABLE_SECONDS = 2


def back_up(course: Course, number: int, *, restored: bool) -> bool:
    """Run backup `number` and report what it changed. If it will be `restored`, download its files.

    Returns whether the swarm still has a leader. Raises ConditionNotMet if its state cannot be read.
    """
    cluster = course.cast.cluster
    course.cast = Cast.now(cluster, course.client, course.cast.any_follower)
    is_healthy = not any(each.assess().failures for each in course.checkpoints[-1:])
    course.data.before_backup(course.cast, number, is_healthy=is_healthy)
    paths, to = course.drill.keep if restored else (), cluster.lab.directory / "kept" / str(number)
    earlier = cluster.on_each(partial(kept.list_files, paths=paths), course.cast.everybody) if paths else {}
    before, began = users_state(wait_for_leader(cluster)).without(course.aside), time.time()
    with trace.phase("backup {number}", number=number):
        course.found += flaws.check_steps(course.procedure.backup(course.cast))
        ended = time.time()
    # Before the wait: tasks take some seconds to start again, whatever is done meanwhile.
    copies = kept.download(course.cast.everybody, paths, to, earlier) if paths else {}
    course.backups.append(TakenBackup(before, began, ended, copies))
    with trace.phase("wait until the swarm is healthy after backup {number}", number=number):
        seen = _check_recovery(course, number, began)
    course.data.after_backup()
    if seen.leader:
        after = seen.state or users_state(wait_for_leader(cluster)).without(course.aside)
        course.found += changed_by_backup(before, after, number)
    return bool(seen.leader)


def _check_recovery(course: Course, number: int, began: float) -> Observation:
    # Damage from the first backup is not waited for a second time.
    is_damaged = any(each.cause is Cause.CHANGED_THE_SWARM for each in course.found)
    checks = (check_leader, check_engines) if is_damaged else WORKLOAD_CHECKS
    baseline = Baseline(course.baseline, course.same_ids, stable_seconds=_STABLE_SECONDS, data=course.data.baseline)
    checkpoint = recover(course, said("backup {number}", number=number), observer_of(course, began), baseline, checks)
    if failures := checkpoint.assess().failures:
        course.found += backup_reasons(checkpoint, number)
        # Now, because the disaster may destroy the engine logs.
        health = drill_health(course.cast.cluster, failures)
        course.doubts += attribute([each.cause for each in failures], health).why
    return checkpoint.observation


def backup_reasons(checkpoint: Checkpoint, number: int) -> Iterator[Reason]:
    """Report a failed recovery as the backup's doing. What follows from a stopped engine is not reported again."""
    seen = checkpoint.observation
    stopped = [name for name, host in seen.hosts.items() if host.running is False]
    for name in stopped:
        yield Reason(
            Cause.ENGINE_LEFT_STOPPED, said("Docker is not running after backup {number}", number=number), name
        )
    for each in checkpoint.assess().failures:
        text = said("after backup {number}: {why}", number=number, why=each.text)
        if each.cause is Cause.NO_LEADER or each.cause in DATA_CAUSES:
            yield replace(each, text=text)
        elif seen.leader and not stopped:
            yield replace(each, cause=Cause.CHANGED_THE_SWARM, text=text)


def check_backups(course: Course) -> None:
    """Report how the two backups affected the engines, and the flaws in the files of the second backup."""
    course.watched = flaws.watched(course.cast.cluster)
    managers = [machine.name for machine in course.cast.cluster.managers]
    of_engines: dict[tuple[Cause, str], Reason] = {}
    for taken in course.backups:
        for reason in flaws.check_engine_stops(course.watched, managers, taken.began, taken.ended):
            of_engines.setdefault((reason.cause, reason.machine), reason)
    second = course.backups[-1]
    if course.drill.keep:
        course.found += flaws.check_copies(second.copies, state_expected=course.same_ids)
        course.found += flaws.check_keep_paths(course.drill.keep, second.copies, course.cast.everybody)
        looked = on_each(lambda each: kept.inspect_copy(second.copies[each.name]), course.cast.everybody)
        course.found += flaws.check_contents(looked)
        for reason in flaws.check_hot_copies(looked, course.watched, second.began, second.ended):
            of_engines.setdefault((reason.cause, reason.machine), reason)
    course.found += of_engines.values()
