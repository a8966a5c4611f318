"""Records a drill's baseline, and compares the swarm with it after each action."""

import time
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, first_line_of, in_turn, said
from swarmdrill.base.waiting import Answer, Done, Never, NotYet
from swarmdrill.drill.course import Course
from swarmdrill.drill.stage import servers
from swarmdrill.drill.watch import serving
from swarmdrill.judge.checks import (
    ALL_CHECKS,
    SWARM_CHECKS,
    Check,
    assess,
    check_discovery,
    check_objects,
    check_secrets,
    check_traffic,
)
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.recording import Checkpoint
from swarmdrill.judge.results import NotChecked
from swarmdrill.judge.services import is_crash_looping, is_deployed
from swarmdrill.observe.observer import Observer
from swarmdrill.observe.recovery.wait import RECOVERY_SECONDS, wait_for_recovery

# A path that is still failing after this long did not work in the baseline.
_PATH_SECONDS = 15


def observer_of(course: Course, since: float) -> Observer:
    """Return an observer for an action that began at `since`."""
    registry = servers.registry_of(course.drill, course.client)
    images = servers.hosted_images(course.drill, course.order.stacks) if registry else []
    return Observer(
        course.cast.cluster,
        since,
        course.tasks,
        course.service,
        recreate=not course.same_ids,
        ignored=course.aside,
        probes=lambda: serving.probe_results(course.pulse.fresh(), course.expected),
        registry=partial(registry.read, images) if registry and images else None,
        data=course.data.reader(course.cast.cluster),
    )


def wait_deployed(
    observer: Observer, is_permanent: Callable[[str], bool] = lambda _: False, stable_for: float = 0
) -> None:
    """Wait until every service is stable or has finished. Raises ConditionNotMet if one cannot start."""

    def deployed() -> Answer[None]:
        seen = observer.glance()
        if seen.services is None:
            return NotYet(in_turn(seen.unread.values(), none=said("no leader")))
        pending = [
            said("{service} is not running: {why}", service=name, why=each.error or said("no task is stable yet"))
            for name, each in seen.services.items()
            # One that crashes from the start is reported as not checked.
            if not is_deployed(each, stable_for) and not is_crash_looping(each)
        ]
        if any(
            is_permanent(each.error) and len(each.running) < each.wanted
            for each in seen.services.values()
            if not is_deployed(each)
        ):
            return Never(in_turn(pending))
        return NotYet(in_turn(pending)) if pending else Done(None)

    observer.cluster.wait(said("every service runs"), deployed, seconds=RECOVERY_SECONDS + stable_for)


def record_baseline(observer: Observer) -> Observation:
    """Observe the untouched swarm. Raises LabBroken if swarmdrill's own tests do not pass on it."""
    readable_since: float | None = None

    def recorded() -> Answer[Observation]:
        nonlocal readable_since
        seen = observer.complete(observer.glance())
        checks = (*SWARM_CHECKS, check_discovery, check_traffic, check_objects, check_secrets)
        if problems := assess(Baseline(seen), seen, checks).problems:
            return NotYet(in_turn(problems))
        readable_since = readable_since or time.monotonic()
        is_late = time.monotonic() - readable_since > observer.cluster.clock.seconds(_PATH_SECONDS)
        # An exposed port often has no listener, so a failing VIP is not worth waiting for.
        works = all(each.works for each in seen.paths or () if each.kind != "vip")
        return Done(seen) if works or is_late else NotYet(said("some network paths carry no traffic"))

    try:
        return observer.cluster.wait(said("the baseline is recorded"), recorded, seconds=RECOVERY_SECONDS)
    except ConditionNotMet as problem:
        raise LabBroken(first_line_of(problem)) from problem


def recover(
    course: Course,
    stage: Message,
    observer: Observer,
    baseline: Baseline,
    checks: Sequence[Check] = ALL_CHECKS,
    *,
    seconds: float = RECOVERY_SECONDS,
    on_observation: Callable[[Observation], None] = lambda _: None,
    reported: Collection[str] = (),
) -> Checkpoint:
    """Wait for recovery and record the checkpoint. Raises LabBroken if nothing failed but required data is missing."""
    if checks == ALL_CHECKS:
        longer = max((course.drill.judge.stable_for or 0) - baseline.stable_seconds, 0)
        baseline, seconds = replace(baseline, stable_seconds=baseline.stable_seconds + longer), seconds + longer
    found = wait_for_recovery(
        stage, observer, baseline, checks, seconds=seconds, on_observation=on_observation, reported=reported
    )
    course.checkpoints.append(found)
    result = found.assess()
    if result.problems and not result.failures:
        raise LabBroken(in_turn(result.problems))
    return found


def not_checked(checkpoints: Iterable[Checkpoint]) -> list[NotChecked]:
    """List what was not checked at any of these checkpoints, each with its latest reason."""
    return [*{each.what: each for point in checkpoints for each in point.assess().not_checked}.values()]
