"""The ways back from an upgrade: the old engines on what the new ones left, and backups restored on the old engines."""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill.base.messages import Message, first_line_of, said
from swarmdrill.drill.backup import back_up
from swarmdrill.drill.course import Course
from swarmdrill.drill.request.drill_file import Disaster
from swarmdrill.drill.restore import Before, known, restore
from swarmdrill.drill.stage.cast import Cast, leader_of
from swarmdrill.drill.stage.disasters import Scene, strike
from swarmdrill.observe.engine_state import processes
from swarmdrill.observe.state import ClusterState
from swarmdrill.upgrade.changing import Administrator
from swarmdrill.upgrade.comparing import Harm, changes, settle
from swarmdrill.upgrade.fairness import Fairness, blamed, require_sound_docker
from swarmdrill.upgrade.outcome import TriedWayBack, Way

Problems = Sequence[Harm]


def backed_up(course: Course) -> Before:
    """Run the user's backup; what has to be back after its restore.

    Raises ConditionNotMet where nobody leads then, LabBroken where Docker itself failed on it.
    """
    course.found = []
    if not back_up(course, len(course.backups) + 1, restored=True):
        why = [each.text for each in blamed(course)]
        raise ConditionNotMet(said("the swarm cannot be managed after the backup: {why:;}", why=why))
    if course.doubts:
        raise LabBroken(said("{problems:;}", problems=[*course.doubts, *(each.text for each in blamed(course))]))
    return known(course)


@dataclass
class WaysBack:
    """Tries them; each ends with the `first` engine on every machine. What came of each is added to `tried`.

    A procedure restores its last backup, wherever it keeps that. So each way by a backup has a backup of its own.
    """

    administrator: Administrator
    fairness: Fairness
    first: str
    tried: list[TriedWayBack]
    # What the engines alone have just come to, as `TriedWayBack.read` has it.
    _read: bool | None = None

    @property
    def _course(self) -> Course:
        return self.administrator.course

    def from_here(self, after: int, before: Before) -> bool:
        """From where the swarm is `after` so many steps: the engines alone, then the backup of `before`.

        Returns whether the swarm is as it was then.
        """
        self._read = None
        self._try(Way.ENGINES, after, lambda: self._engines(before.state))
        self.tried[-1] = replace(self.tried[-1], read=self._read)
        return self._try(Way.BACKUP, after, lambda: self._restored(before))

    def from_step(self, after: int, has: Mapping[str, str]) -> bool:
        """The same from an earlier step, at which machines had these engines. Raises ConditionNotMet."""
        before = backed_up(self._course)
        self._upgrade(has)
        return self.from_here(after, before)

    def by_later_backup(self, after: int, has: Mapping[str, str]) -> bool:
        """A backup that is made while machines have these engines, on the old one. Raises ConditionNotMet."""

        def back() -> Problems:
            later = backed_up(self._course)
            if problems := blamed(self._course):
                return problems
            # Whether they work on what is there does not matter: that is replaced.
            with suppress(ConditionNotMet):
                if not self._give_first():
                    settle(self._course)
            return self._restored(later)

        self._upgrade(has)
        return self._try(Way.LATER_BACKUP, after, back)

    def _upgrade(self, has: Mapping[str, str]) -> None:
        cluster = self._course.cast.cluster
        wrong = [each for each in cluster.machines if has[each.name] != self.administrator.has[each.name]]
        for engine in dict.fromkeys(has[each.name] for each in wrong):
            self.administrator.change_and_settle([each for each in wrong if has[each.name] == engine], engine)

    def _give_first(self) -> Message:
        """All machines get the first engine again; why they are not back then."""
        cluster, has = self._course.cast.cluster, self.administrator.has
        changed = [each for each in cluster.machines if has[each.name] != self.first]
        return self.administrator.change(changed, self.first).problem

    def _engines(self, before: ClusterState) -> Problems:
        """They have to lead to what was `before` the upgrade: an option that the other version hid is there again."""
        if problem := self._give_first():
            # An engine that runs may be away for any reason; one that has ended has not taken what it was left.
            is_installed = {*self.administrator.has.values()} == {self.first}
            self._read = False if is_installed and not all(map(processes, self._course.cast.cluster.managers)) else None
            return [Harm(problem, waited=True)]
        found = list(changes(self._course, before))
        self._read = all(each.waited for each in found)
        return found

    def _restored(self, before: Before) -> Problems:
        course = self._course
        cluster = course.cast.cluster
        if others := [name for name, engine in self.administrator.has.items() if engine != self.first]:
            text = said("{machines:,} did not get Docker {version} again", machines=others, version=self.first)
            return [Harm(text, waited=True)]
        taken = course.backups[-1]
        later = {each.name for each in course.pulse.marks if taken.ended < each.asked}
        course.found = []
        # Without a leader the parts stay as they were: a restore stops all managers anyway.
        if leader_of(cluster):
            course.cast = Cast.now(cluster, course.client, course.cast.any_follower)
            if not course.same_ids:  # else nothing tells whether anything was restored
                scene = Scene(course.cast, tuple(course.order.stacks), before.state)
                course.cast = strike(Disaster.STACK_REMOVED, scene)
        earlier = len(course.steps.runs)
        judge = restore(course, before, state_goes_on=True)
        course.pulse.forget(
            {each.name for each in course.pulse.marks if each.acknowledged >= taken.began} - judge.marks
        )
        # The user's objects are the same after an upgrade as before it: they tell nothing of a restore.
        if course.same_ids and (left := later & judge.marks):
            return [*blamed(course), Harm(said("it restored nothing: {n} later changes are there", n=len(left)))]
        require_sound_docker(course, course.steps.runs[earlier:])
        return blamed(course)

    def _try(self, way: Way, after: int, deed: Callable[[], Problems]) -> bool:
        began = time.time()
        with trace.phase("the way back after step {number}: {way}", number=after, way=way.value):
            try:
                problems = deed()
            except (ConditionNotMet, UsageProblem) as problem:
                problems = [Harm(first_line_of(problem), waited=isinstance(problem, ConditionNotMet))]
            found = self.fairness.words(problems, began)
        self.tried.append(TriedWayBack(way, after, not problems, found, round(time.time() - began, 1)))
        return not problems
