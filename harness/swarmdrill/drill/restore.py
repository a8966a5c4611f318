"""The user's restore, and the judge of what it comes to: after a disaster, or on the way back from an upgrade."""

import time
from contextlib import nullcontext

from swarmdrill.base import trace
from swarmdrill.drill.backups import flaws, kept
from swarmdrill.drill.course import Course
from swarmdrill.drill.judging.judge import Before, Judge, node_ids
from swarmdrill.drill.judging.objects import secret_digests
from swarmdrill.drill.judging.starts import StartsSince
from swarmdrill.drill.judging.way_back import WayBack
from swarmdrill.drill.stage import furnishing
from swarmdrill.drill.stage.cast import leading
from swarmdrill.observe.logs_held import held_by
from swarmdrill.swarm.machine import Machine


def known(course: Course) -> Before:
    """The facts to check after a restore: the state when the last backup began, node ids, and counts of good probes."""
    last, cluster = course.backups[-1], course.cast.cluster
    newest = held_by(leading(cluster)).newness
    return Before(
        last.state,
        secret_digests(cluster, last.state),
        [each.name for each in course.pulse.marks if each.acknowledged < last.began],
        node_ids(cluster),
        newest,
        course.expected,
        course.canaries,
        course.aside,
    )


def restore(course: Course, before: Before, *, state_goes_on: bool) -> Judge:
    """Run the user's restore on the last backup, and judge it; what is found is among the course's reasons too.

    `state_goes_on` is whether the managers still have a state, which the restore replaces.
    """
    with trace.phase("give back what was kept"):
        _lay(course)
    cluster = course.cast.cluster
    started = StartsSince.now(cluster)
    # A class may check that the managers hold what its backup has and no more, as the document's does.
    quiet = course.pulse.without_marks() if course.order.coded else nullcontext()
    with quiet, trace.phase("restore"):
        course.way_back = WayBack(cluster, course.pulse, time.time())
        course.found += flaws.of_steps(course.procedure.restore(course.cast))
    course.found += flaws.of_starts(started.first_with_a_log())
    if state_goes_on:
        names = [each.name for each in cluster.managers]
        course.found += flaws.of_restarts(flaws.watched(cluster), names, course.way_back.began)
    judge = Judge(before, course.cast, course.way_back, started if state_goes_on else None, same_ids=course.same_ids)
    judge.look(course.service)
    course.found += judge.reasons
    return judge


def _lay(course: Course) -> None:
    """Machines that were rebuilt get the procedure's files, and each gets back what it kept."""
    cast, copies = course.cast, course.backups[-1].copies
    rebuilt = [machine for machine in cast.cluster.machines if machine.name in cast.rebuilt]
    if rebuilt:
        furnishing.furnish(course.order.drill, cast, rebuilt)
    if cast.former:
        course.pulse.ask_pages()

    def give_back(machine: Machine) -> None:
        old, _ = cast.former.get(machine.name, (machine.name, ""))
        if old in copies:
            kept.lay(machine, copies[old], course.drill.keep)

    cast.cluster.on_each(give_back, cast.everybody)
