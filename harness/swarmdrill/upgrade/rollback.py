"""Test rollbacks: a downgrade alone, and a downgrade followed by a restore."""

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
from swarmdrill.drill.restore import RestorePoint, record_restore_point, restore
from swarmdrill.drill.stage.cast import Cast, leader_of
from swarmdrill.drill.stage.disasters import Scene, cause_disaster
from swarmdrill.observe.engine_state import processes
from swarmdrill.observe.state import ClusterState
from swarmdrill.upgrade.attribution import LabGuard, procedure_failures, require_procedure_at_fault
from swarmdrill.upgrade.comparison import Regression, changes, settle
from swarmdrill.upgrade.engines import EngineInstaller
from swarmdrill.upgrade.outcome import RollbackMethod, RollbackResult

Problems = Sequence[Regression]


def take_backup(course: Course) -> RestorePoint:
    """Run the user's backup and return the state that a restore must recover.

    Raises ConditionNotMet if there is no leader afterwards, and LabBroken if Docker itself failed.
    """
    course.found = []
    if not back_up(course, len(course.backups) + 1, restored=True):
        why = [each.text for each in procedure_failures(course)]
        raise ConditionNotMet(said("the swarm cannot be managed after the backup: {why:;}", why=why))
    if course.doubts:
        raise LabBroken(
            said("{problems:;}", problems=[*course.doubts, *(each.text for each in procedure_failures(course))])
        )
    return record_restore_point(course)


@dataclass
class RollbackTester:
    """Rolls every node back to the `first` engine and appends the results to `tried`.

    A procedure always restores its latest backup, so each restore test takes its own.
    """

    administrator: EngineInstaller
    fairness: LabGuard
    first: str
    tried: list[RollbackResult]
    # `RollbackResult.read` of the latest downgrade.
    _read: bool | None = None

    @property
    def _course(self) -> Course:
        return self.administrator.course

    def from_here(self, after: int, before: RestorePoint) -> bool:
        """Downgrade from step `after`, then restore the backup. Return whether the swarm matches `before`."""
        self._read = None
        self._try(RollbackMethod.ENGINES, after, lambda: self._engines(before.state))
        self.tried[-1] = replace(self.tried[-1], read=self._read)
        return self._try(RollbackMethod.BACKUP, after, lambda: self._restored(before))

    def from_step(self, after: int, has: Mapping[str, str]) -> bool:
        """Upgrade to the engines in `has`, then test both rollbacks. Raises ConditionNotMet."""
        before = take_backup(self._course)
        self._upgrade(has)
        return self.from_here(after, before)

    def by_later_backup(self, after: int, has: Mapping[str, str]) -> bool:
        """Take a backup on the engines in `has` and restore it on the old version. Raises ConditionNotMet."""

        def back() -> Problems:
            later = take_backup(self._course)
            if problems := procedure_failures(self._course):
                return problems
            # The downgrade itself may fail: the restore replaces the state.
            with suppress(ConditionNotMet):
                if not self._downgrade():
                    settle(self._course)
            return self._restored(later)

        self._upgrade(has)
        return self._try(RollbackMethod.LATER_BACKUP, after, back)

    def _upgrade(self, has: Mapping[str, str]) -> None:
        cluster = self._course.cast.cluster
        wrong = [each for each in cluster.machines if has[each.name] != self.administrator.has[each.name]]
        for engine in dict.fromkeys(has[each.name] for each in wrong):
            self.administrator.change_and_settle([each for each in wrong if has[each.name] == engine], engine)

    def _downgrade(self) -> Message:
        """Downgrade every node to the first engine. Return the problem, if any."""
        cluster, has = self._course.cast.cluster, self.administrator.has
        changed = [each for each in cluster.machines if has[each.name] != self.first]
        return self.administrator.change(changed, self.first).problem

    def _engines(self, before: ClusterState) -> Problems:
        """Downgrade and compare with `before`. Options that the other version hid must reappear."""
        if problem := self._downgrade():
            # Only an engine that exited shows that it rejected the state.
            is_installed = {*self.administrator.has.values()} == {self.first}
            self._read = False if is_installed and not all(map(processes, self._course.cast.cluster.managers)) else None
            return [Regression(problem, waited=True)]
        found = list(changes(self._course, before))
        self._read = all(each.waited for each in found)
        return found

    def _restored(self, before: RestorePoint) -> Problems:
        course = self._course
        cluster = course.cast.cluster
        if others := [name for name, engine in self.administrator.has.items() if engine != self.first]:
            text = said("{machines:,} could not be downgraded to Docker {version}", machines=others, version=self.first)
            return [Regression(text, waited=True)]
        taken = course.backups[-1]
        later = {each.name for each in course.pulse.marks if taken.ended < each.asked}
        course.found = []
        # Without a leader, keep the previous roles: a restore stops all managers anyway.
        if leader_of(cluster):
            course.cast = Cast.now(cluster, course.client, course.cast.any_follower)
            if not course.same_ids:  # otherwise a restore that does nothing would pass
                scene = Scene(course.cast, tuple(course.order.stacks), before.state)
                course.cast = cause_disaster(Disaster.STACK_REMOVED, scene)
        earlier = len(course.steps.runs)
        judge = restore(course, before, state_goes_on=True)
        course.pulse.forget(
            {each.name for each in course.pulse.marks if each.acknowledged >= taken.began} - judge.marks
        )
        # An upgrade leaves the user's objects unchanged, so only the marks prove a restore.
        if course.same_ids and (left := later & judge.marks):
            return [
                *procedure_failures(course),
                Regression(
                    said("the restore had no effect: {n} changes made after the backup still exist", n=len(left))
                ),
            ]
        require_procedure_at_fault(course, course.steps.runs[earlier:])
        return procedure_failures(course)

    def _try(self, way: RollbackMethod, after: int, action: Callable[[], Problems]) -> bool:
        began = time.time()
        with trace.phase("test rollback after step {number}: {way}", number=after, way=way.value):
            try:
                problems = action()
            except (ConditionNotMet, UsageProblem) as problem:
                problems = [Regression(first_line_of(problem), waited=isinstance(problem, ConditionNotMet))]
            found = self.fairness.confirm(problems, began)
        self.tried.append(RollbackResult(way, after, not problems, found, round(time.time() - began, 1)))
        return not problems
