"""Runs the user's restore, after a disaster or as a rollback, and compares the result with the baseline."""

import time
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.messages import said
from swarmdrill.drill.backups import flaws, kept
from swarmdrill.drill.course import Course
from swarmdrill.drill.recovery import observer_of, recover
from swarmdrill.drill.recovery_times import RecoveryTimes
from swarmdrill.drill.stage import furnishing
from swarmdrill.drill.stage.cast import Cast, leading
from swarmdrill.drill.starts import StartsSince
from swarmdrill.drill.watch.canary import DrawnCanaries
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.judge.state import ClusterState
from swarmdrill.judge.volatile import Field
from swarmdrill.observe.logs_held import held_by
from swarmdrill.observe.observer import node_ids
from swarmdrill.swarm.machine import Machine


@dataclass(frozen=True)
class Before:
    """What was known before the disaster.

    Args:
        state: when the second backup's first step began: all of it has to be back.
        secrets: digests of what secrets hold, where that can be seen, by their names.
        marks: the changes whose time is known that existed by then.
        nodes: the node id of each machine, by its name.
        newest: term and index up to which the log went when the disaster came.
        expected: how many probes were good.
        canaries: what the harness's own service has to read; None where a procedure makes objects anew.
        aside: the fields that are not compared, and that `state` does not have either.
    """

    state: ClusterState
    secrets: Mapping[str, str]
    marks: Sequence[str]
    nodes: Mapping[str, str]
    newest: tuple[int, int]
    expected: Mapping[str, int]
    canaries: DrawnCanaries | None = None
    aside: Sequence[Field] = ()


@dataclass(frozen=True)
class RestoreResult:
    """The failed checks, and the timed writes that came back."""

    reasons: list[Reason]
    marks: frozenset[str]


def known(course: Course) -> Before:
    """The facts to check after a restore: the state when the last backup began, node ids, and counts of good probes."""
    last, cluster = course.backups[-1], course.cast.cluster
    newest = held_by(leading(cluster)).newness
    contents = course.baseline.contents or {}
    return Before(
        last.state,
        {name.removeprefix("secret/"): each[0] for name, each in contents.items() if name.startswith("secret/")},
        [each.name for each in course.pulse.marks if each.acknowledged < last.began],
        node_ids(cluster),
        newest,
        course.expected,
        course.canaries,
        course.aside,
    )


def restore(course: Course, before: Before, *, state_goes_on: bool) -> RestoreResult:
    """Run the user's restore on the last backup, and judge it; what is found is among the course's reasons too.

    `state_goes_on` is whether the managers still have a state, which the restore replaces.
    """
    with trace.phase("copy the backup back to the nodes"):
        _lay(course)
    cluster = course.cast.cluster
    started = StartsSince.now(cluster)
    # A class may check that the managers hold what its backup has and no more, as the document's does.
    quiet = course.pulse.without_marks() if course.order.coded else nullcontext()
    with quiet, trace.phase("restore"):
        course.way_back = times = RecoveryTimes(time.time())
        course.found += flaws.of_steps(course.procedure.restore(course.cast))
    course.found += flaws.of_starts(started.first_with_a_log())
    if state_goes_on:
        names = [each.name for each in cluster.managers]
        course.found += flaws.of_restarts(flaws.watched(cluster), names, course.way_back.began)
    baseline = baseline_of(before, course.baseline, course.cast, same_ids=course.same_ids)
    observer = observer_of(course, times.began)
    if state_goes_on:
        observer.unrestored = partial(started.unrestored, before.newest)
    with trace.phase("check the restored swarm"):
        record, reported = partial(times.record, baseline), _reported_after_backups(course)
        checkpoint = recover(course, said("restore"), observer, baseline, on_observation=record, reported=reported)
    result = RestoreResult([*checkpoint.assess().failures], frozenset(checkpoint.observation.marks or ()))
    course.found += result.reasons
    return result


def _reported_after_backups(course: Course) -> set[str]:
    """Return the keys of the failures that a backup has been blamed for. A rollback is always judged in full."""
    if not course.struck:
        return set()
    blamed = {(each.machine, each.subject) for each in course.found if each.cause is Cause.CHANGED_THE_SWARM}
    failures = (each for point in course.checkpoints for each in point.assess().failures)
    return {each.key for each in failures if (each.machine, each.subject) in blamed}


def baseline_of(before: Before, worked: Observation, cast: Cast, *, same_ids: bool) -> Baseline:
    """Combine what `worked` at the start with the objects and node ids at the time of the backup."""
    hosts = {name: replace(host, node_id=before.nodes.get(name, "")) for name, host in worked.hosts.items()}
    seen = replace(worked, hosts=hosts, state=before.state, marks=tuple(before.marks))
    return Baseline(seen, same_ids, {new: old for new, (old, _) in cast.former.items()})


def _lay(course: Course) -> None:
    """Machines that were rebuilt get the procedure's files, and each gets back what it kept."""
    cast, copies = course.cast, course.backups[-1].copies
    rebuilt = [machine for machine in cast.cluster.machines if machine.name in cast.rebuilt]
    if rebuilt:
        furnishing.furnish(course.order.drill, cast, rebuilt, stacks=course.order.stacks)
    if cast.former:
        course.pulse.ask_pages()

    def give_back(machine: Machine) -> None:
        old, _ = cast.former.get(machine.name, (machine.name, ""))
        if old in copies:
            kept.lay(machine, copies[old], course.drill.keep)

    cast.cluster.on_each(give_back, cast.everybody)
