"""Before a way back or a repair is said not to work: whether the lab, or a known failure of Docker's, can be why."""

import time
from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.drill.course import Course
from swarmdrill.drill.health import drill_health, overloaded, require_healthy_lab
from swarmdrill.drill.stage.steps import StepRun
from swarmdrill.judge.attribution import BY_WAITING, attribute
from swarmdrill.judge.reasons import Cause, Severity
from swarmdrill.upgrade import load
from swarmdrill.upgrade.comparing import Harm

# A step of a procedure has waits of its own, and so has the docker client.
_OR_BY_WAITING = {*BY_WAITING, Cause.STEP_FAILED}


def blamed(course: Course) -> list[Harm]:
    """What the last backup or restore did wrong."""
    serious = (each for each in course.found if each.severity is not Severity.WARNING)
    return [Harm(each.text, waited=each.cause in _OR_BY_WAITING) for each in serious]


def require_sound_docker(course: Course, runs: Sequence[StepRun]) -> None:
    """Raise LabBroken if a failed restore is attributed to the lab or to Docker.

    `runs` are the steps of that restore.
    """
    causes = {each.cause for each in course.found if each.severity is not Severity.WARNING}
    if causes and (why := attribute(causes, drill_health(course.cast.cluster, course.found, runs)).why):
        raise LabBroken(in_turn([*why, *(each.text for each in blamed(course))]))


@dataclass(frozen=True)
class Fairness:
    """Of machines of this `pace`; requests were `late` by so many seconds while they were upgraded."""

    course: Course
    pace: float
    late: float

    def words(self, found: Sequence[Harm], since: float) -> str:
        """What was `found` since that moment, in seconds since the epoch, in one line; empty where nothing was.

        Raises LabBroken where an engine was killed, or where only waits ran out and the host was too busy.
        """
        if not found:
            return ""
        require_healthy_lab(self.course.cast.cluster, [each.text for each in found])
        text = said("{problems:;}", problems=[each.text for each in found])
        if all(each.waited for each in found) and (doubt := self._busy(since)):
            raise LabBroken(said("{problems:;}", problems=[doubt, text]))
        return text

    def _busy(self, since: float) -> Message | None:
        late = max(self.late, load.requests(self.course.pulse, self.course.expected, since, time.time()).late)
        if load.is_too_late(late, self.pace):
            return said("requests were late by {seconds:.2f} s: this host is too busy", seconds=late)
        if names := overloaded(self.course.cast.cluster):
            return said("{machines:,} are overloaded, by this host or by the procedure", machines=names)
        return None
