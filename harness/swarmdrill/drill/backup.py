"""The user's backup as it is made: it runs, and what it did to the swarm is looked at before anything is lost."""

import time
from collections.abc import Sequence
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.drill.backups import flaws, kept
from swarmdrill.drill.backups.kept import TakenBackup
from swarmdrill.drill.course import Course
from swarmdrill.drill.doubts import DOCKER_FAILED
from swarmdrill.drill.judging import by_docker
from swarmdrill.drill.judging.objects import changed_by_backup, users_state
from swarmdrill.drill.judging.way_back import SERVED_SECONDS, WayBack
from swarmdrill.drill.stage.cast import Cast, leading
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.observe.engine_state import processes
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.together import on_each

# What a procedure starts in the background is there a moment after its last step.
SETTLED_SECONDS = 15


def back_up(course: Course, number: int, *, restored: bool) -> bool:
    """Run the user's backup, the first or the second, and say what it changed; one that is `restored` is carried off.

    Returns whether the swarm can be managed after it. Raises ConditionNotMet where it cannot be read any more.
    """
    cluster = course.cast.cluster
    course.cast = Cast.now(cluster, course.client, course.cast.any_follower)
    paths, to = course.drill.keep if restored else (), cluster.lab.directory / "kept" / str(number)
    earlier = cluster.on_each(partial(kept.listed, paths=paths), course.cast.everybody) if paths else {}
    before, began = users_state(leading(cluster)).without(course.aside), time.time()
    with trace.phase("backup {number}", number=number):
        course.found += flaws.of_steps(course.procedure.backup(course.cast))
        ended = time.time()
        managed, stopped = _is_managed(course, number), _stopped(cluster)
        what = said("after backup {number} its engine is down", number=number)
        course.found += [Reason(Cause.ENGINE_LEFT_STOPPED, what, name) for name in stopped]
    # Before the wait: tasks take some seconds to start again, whatever is done meanwhile.
    copies = kept.carry_off(course.cast.everybody, paths, to, earlier) if paths else {}
    if managed:
        if not stopped and not any(each.cause is Cause.CHANGED_THE_SWARM for each in course.found):
            _settle(course, number)
        course.found += changed_by_backup(before, users_state(leading(cluster)).without(course.aside), number)
    course.backups.append(TakenBackup(before, began, ended, copies))
    return managed


def _settle(course: Course, number: int) -> None:
    """Let the swarm come to itself, as it has a day or an hour for between two backups, or before it is lost.

    One that does not is the backup's doing, unless Docker itself failed. A disaster could wipe that out unseen.
    """
    missing = Cause.NODES_LOST
    try:
        with trace.phase("wait until all is well after backup {number}", number=number):
            course.cast.cluster.wait_ready(SERVED_SECONDS)
            missing = Cause.NOT_SERVING
            course.wait_good(SERVED_SECONDS)
    except ConditionNotMet as problem:
        text = said("after backup {number}: {why}", number=number, why=first_line_of(problem))
        failures = by_docker.in_logs(by_docker.engine_logs(course.cast.cluster))
        if lines := [each.line for each in failures if missing in each.explains]:
            course.doubts += [DOCKER_FAILED, text, *lines]
        else:
            course.found.append(Reason(Cause.CHANGED_THE_SWARM, text))


def _is_managed(course: Course, number: int) -> bool:
    """Wait until somebody leads; where nobody does, the drill ends."""
    way_back = WayBack(course.cast.cluster, course.pulse, time.time())
    if way_back.led():
        return True
    why = way_back.problems["leader"]
    course.found.append(Reason(Cause.NO_LEADER, said("after backup {number}: {why}", number=number, why=why)))
    return False


def _stopped(cluster: Cluster) -> Sequence[str]:
    """The machines whose engines do not run, and do not within some seconds."""

    def objection(machine: Machine) -> Message:
        return UNSAID if processes(machine) else said("{machine}'s engine is down", machine=machine)

    with trace.step("see whether every engine runs"):
        try:
            what = said("every engine runs")
            cluster.wait_for_each(what, objection, seconds=SETTLED_SECONDS, machines=cluster.machines)
        except ConditionNotMet:
            return [machine.name for machine in cluster.machines if not processes(machine)]
    return ()


def look_at_backups(course: Course) -> None:
    """Report how the two backups affected the engines, and the flaws in the files of the second backup."""
    course.watched = flaws.watched(course.cast.cluster)
    managers = [machine.name for machine in course.cast.cluster.managers]
    of_engines: dict[tuple[Cause, str], Reason] = {}
    for taken in course.backups:
        for reason in flaws.of_engines(course.watched, managers, taken.began, taken.ended):
            of_engines.setdefault((reason.cause, reason.machine), reason)
    second = course.backups[-1]
    if course.drill.keep:
        course.found += flaws.of_copies(second.copies, state_expected=course.same_ids)
        looked = on_each(lambda each: kept.look_into(second.copies[each.name]), course.cast.everybody)
        course.found += flaws.of_contents(looked)
        for reason in flaws.copied_hot(looked, course.watched, second.began, second.ended):
            of_engines.setdefault((reason.cause, reason.machine), reason)
    course.found += of_engines.values()
