"""Why a drill cannot say whether a procedure is good: what is wrong can be the lab's, or Docker's, or is not known."""

import time
from collections.abc import Collection, Iterator, Sequence

from swarmdrill.base.messages import Message, said
from swarmdrill.drill import measuring
from swarmdrill.drill.course import Course
from swarmdrill.drill.judging.by_docker import DockerFailure, explained
from swarmdrill.drill.judging.killed import crashed, killed, overloaded, silent
from swarmdrill.drill.outcome import Costs
from swarmdrill.judge.reasons import Cause, Severity

DOCKER_FAILED = said("Docker itself failed, so this run cannot say whether the procedure is good")
# What no engine brings about by being killed or late, and no machine by going away.
_BY_NO_LAB = {Cause.NESTED_COPY, Cause.WRONG_MACHINE, Cause.NEW_EMPTY_SWARM}
# What is found by waiting in vain.
BY_WAITING = {
    *(Cause.NO_LEADER, Cause.NODES_LOST, Cause.MANAGERS_DISAGREE, Cause.DISCOVERY_SPLIT, Cause.NOT_SERVING),
    *(Cause.STEP_TIMED_OUT, Cause.CHANGED_THE_SWARM),
}


def doubts(
    course: Course, measured: Costs, docker: Sequence[DockerFailure], reached: Collection[str]
) -> Iterator[Message]:
    """Each of them makes the verdict `unknown`; `reached` are the names of the machines that still answer."""
    blamed = {each.cause for each in course.found if each.severity is not Severity.WARNING}
    if explained(blamed, docker):
        yield DOCKER_FAILED
    if blamed and not blamed & _BY_NO_LAB:
        yield from _of_machines(course, reached)
        if blamed & BY_WAITING and (names := overloaded(course.cast.cluster)):
            yield said("{machines:,} are overloaded, by this host or by the procedure", machines=names)
    if blamed == {Cause.TARGET_MISSED} and not _is_certain(course, measured):
        yield said("this host was too busy to ask in time, so nobody knows whether a target was missed")
    if not blamed:
        yield from measuring.undecided(measured, course.drill.targets)


def _of_machines(course: Course, reached: Collection[str]) -> Iterator[Message]:
    """A procedure can do each of these, and so can a host that is short of something."""
    cluster = course.cast.cluster
    if away := [machine.name for machine in course.cast.everybody if machine.name not in reached]:
        yield said("{machines:,} cannot be reached, by a fault of this host or of the procedure", machines=away)
    if names := crashed(cluster, course.watched):
        yield said("{machines:,} went off without a shutdown, by this host or by the procedure", machines=names)
    if names := killed(cluster):
        yield said("the engines of {machines:,} were killed, by this host or by the procedure", machines=names)
    if names := silent(cluster):
        yield said("the engines of {machines:,} run and do not answer in time", machines=names)


def _is_certain(course: Course, measured: Costs) -> bool:
    """Whether a target is missed by more than what pages were asked for late."""
    answers = course.pulse.until(time.time()).values()
    late = max((each.late for several in answers for each in several), default=0.0)
    targets = course.drill.targets
    by_pages = {"rto": targets.rto, "service_outage": targets.service_outage}
    eased = {name: seconds + late for name, seconds in by_pages.items() if seconds is not None}
    return any(True for _ in measuring.missed(measured, targets.model_copy(update=eased)))
