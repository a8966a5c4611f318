"""What is not as it was: objects, members, changes that were acknowledged, users who are not served."""

from collections.abc import Iterator
from functools import partial

from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, first_line_of, said
from swarmdrill.certify.course import RUNNING_SECONDS, Course
from swarmdrill.certify.judging import objects
from swarmdrill.certify.judging.way_back import active, led_first
from swarmdrill.certify.stage.cast import members, through
from swarmdrill.certify.watch.serving import none_idle
from swarmdrill.observe.comparison.volatile import OF_THE_VERSION
from swarmdrill.observe.state import ClusterState
from swarmdrill.workload.objects import names_of


def held(course: Course) -> ClusterState:
    """What the managers hold of the user's now, as engines of any version say it. Raises ConditionNotMet."""
    return objects.users_state(through(course.cast.cluster)).without(OF_THE_VERSION)


def changes(course: Course, before: ClusterState) -> Iterator[Message]:
    """What is not as `before`, once users are served or that has taken too long. Raises ConditionNotMet."""
    cluster = course.cast.cluster
    try:
        course.wait_good()
    except ConditionNotMet as problem:
        yield said("users are not served: {why}", why=first_line_of(problem))
    now = held(course)
    yield from (
        each.text for each in (*objects.compare(before, now, same_ids=True), *objects.changed_nodes(before, now, {}))
    )
    away = [each.text for each in objects.lost_nodes(before, members(cluster), cluster.machines, {})]
    yield from away
    if not away:  # else an engine is down, and nobody can tell what runs
        try:
            led = led_first(cluster)
            cluster.wait(said("every service runs"), partial(none_idle, led), seconds=RUNNING_SECONDS)
        except ConditionNotMet as problem:
            yield said("not every service runs: {why}", why=first_line_of(problem))
    marks = [each.name for each in course.pulse.marks]
    there = names_of(through(cluster).engine, "config")
    if lost := [name for name in marks if name not in there]:
        yield said("{number} changes were acknowledged and are lost", number=len(lost))


def undiscovered(course: Course) -> str:
    """Wait until every machine finds each task by name; why they do not, empty where they do."""
    there = active(course.cast.cluster)
    if not there.machines:
        return str(said("no machine takes tasks"))
    try:
        course.service.wait_found(there)
    except ConditionNotMet as problem:
        return str(first_line_of(problem))
    return ""
