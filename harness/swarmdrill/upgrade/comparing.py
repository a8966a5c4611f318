"""What is not as it was: objects, members, changes that were acknowledged, users who are not served."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, first_line_of, quoted, said
from swarmdrill.base.waiting import Done
from swarmdrill.drill.course import RUNNING_SECONDS, Course
from swarmdrill.drill.judging import objects
from swarmdrill.drill.judging.way_back import LOST_SECONDS, active, led_first
from swarmdrill.drill.stage.cast import members, through
from swarmdrill.drill.watch.pulse import OWN
from swarmdrill.drill.watch.serving import all_run, none_idle
from swarmdrill.observe.engine_state import processes
from swarmdrill.observe.state import ClusterState
from swarmdrill.upgrade.preflight.facts import cluster_volumes
from swarmdrill.workload.objects import names_of
from swarmdrill.workload.services import Placement, what_runs


@dataclass(frozen=True)
class Harm:
    """Something that is not as before. It was read from the swarm, or is a wait that ran out: then it is `waited`.

    A host that is too busy makes waits run out, and changes nothing of what is read.
    """

    text: Message
    waited: bool = False


def held(course: Course) -> ClusterState:
    """What the managers hold of the user's now, as engines of any version say it. Raises ConditionNotMet."""
    return objects.users_state(through(course.cast.cluster)).without(course.aside)


def changes(course: Course, before: ClusterState, replaced: Collection[str] = ()) -> Iterator[Harm]:
    """What is not as `before`, once users are served or that has taken too long. Raises ConditionNotMet.

    The machines that were `replaced` are members under new ids.
    """
    cluster = course.cast.cluster
    try:
        # Nobody waits long for the users of an engine that is down.
        course.wait_good(
            RUNNING_SECONDS if all(cluster.on_each(processes, cluster.machines).values()) else LOST_SECONDS
        )
    except ConditionNotMet as problem:
        yield Harm(said("users are not served: {why}", why=first_line_of(problem)), waited=True)
    now = held(course)
    for each in (*objects.compare(before, now, same_ids=True), *objects.changed_nodes(before, now, {})):
        yield Harm(each.text)
    yield from map(Harm, new_members(before, now, replaced))
    yield from _not_running(course, before)
    marks = [each.name for each in course.pulse.marks]
    there = names_of(through(cluster).engine, "config")
    if lost := [name for name in marks if name not in there]:
        yield Harm(said("{number} changes were acknowledged and are lost", number=len(lost)))


def _not_running(course: Course, before: ClusterState) -> Iterator[Harm]:
    cluster = course.cast.cluster
    nodes = members(cluster)
    if away := [*objects.lost_nodes(before, nodes, cluster.machines, {})]:
        unheard = {node.hostname for node in nodes if node.state != "ready" or node.reachability == "unreachable"}
        yield from (Harm(each.text, waited=each.machine in unheard) for each in away)
        return  # an engine is down, and nobody can tell what runs
    try:
        cluster.wait(said("every service runs"), partial(none_idle, led_first(cluster)), seconds=RUNNING_SECONDS)
    except ConditionNotMet as problem:
        yield Harm(said("not every service runs: {why}", why=first_line_of(problem)), waited=True)
    if split := undiscovered(course):
        yield Harm(said("tasks do not find each other: {why}", why=split), waited=True)
    elif course.canaries:
        yield from (Harm(text) for _, text in course.canaries.wrong(active(cluster), course.service))


def lost_volumes(course: Course, before: Collection[str]) -> list[Harm]:
    """The cluster volumes of `before` that are not listed any more. Raises ConditionNotMet."""
    lost = {*before} - {*cluster_volumes(through(course.cast.cluster))}
    return [Harm(said("{object} is lost", object=f"volume/{name}")) for name in sorted(lost)]


def new_members(before: ClusterState, now: ClusterState, replaced: Collection[str] = ()) -> Iterator[Message]:
    """Members that were none before, or under another id (swarmkit#2284)."""
    known = {each.id for each in before.beginning("node/")}
    for node in now.beginning("node/"):
        if node.id not in known and node.name not in replaced:
            yield said("{machine} is a member as {id}, which it was not before", machine=node.name, id=node.id)


def placements(course: Course) -> Mapping[str, Placement]:
    """Where the machines themselves run the tasks of each of the user's services; nothing where one cannot tell."""
    with trace.step("see where the tasks run"):
        found = what_runs(course.cast.cluster, through(course.cast.cluster))
    if not isinstance(found, Done):
        return {}
    services = sorted({each.service for each in found.value.containers if not each.service.startswith(OWN)})
    return {name: found.value.placement(name) for name in services}


def moved(before: Mapping[str, Placement], after: Mapping[str, Placement]) -> dict[str, int]:
    """How many tasks of each service run on another machine than before; only of those that have any."""
    both = {name: (Counter(was), Counter(after[name])) for name, was in before.items() if name in after}
    numbers = {name: min((was - now).total(), (now - was).total()) for name, (was, now) in both.items()}
    return {name: number for name, number in numbers.items() if number}


def crowded(before: Mapping[str, Placement], after: Mapping[str, Placement]) -> list[str]:
    """The services whose tasks are on fewer machines than before: a swarm never spreads them again by itself."""
    return [name for name in moved(before, after) if len(after[name]) < len(before[name])]


def settle(course: Course) -> None:
    """Wait until all tasks run, serve and are found. Raises ConditionNotMet.

    An engine that is stopped while it starts tasks can run them without their names (docs/findings.md).
    """
    if problem := unserved(course) or undiscovered(course):
        raise ConditionNotMet(quoted(problem))


def unserved(course: Course) -> str:
    """Wait until as many probes are good as before, and every service runs; why not, empty where that is so."""
    cluster = course.cast.cluster
    try:
        course.wait_good()
        cluster.wait(said("every service runs"), partial(all_run, led_first(cluster)), seconds=RUNNING_SECONDS)
    except ConditionNotMet as problem:
        return first_line_of(problem)
    return ""


def undiscovered(course: Course) -> str:
    """Wait until every machine finds each task by name; why they do not, empty where they do."""
    there = active(course.cast.cluster)
    if not there.machines:
        return said("no machine takes tasks")
    try:
        course.service.wait_found(there)
    except ConditionNotMet as problem:
        return first_line_of(problem)
    return ""
