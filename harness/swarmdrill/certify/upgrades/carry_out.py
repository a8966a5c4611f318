"""One upgrade in a lab, step by step, and the way back."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, UsageProblem
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.certify.beginning import begin
from swarmdrill.certify.course import Course, Order
from swarmdrill.certify.judging import by_docker
from swarmdrill.certify.judging.judge import Before
from swarmdrill.certify.judging.killed import killed, require_none
from swarmdrill.certify.judging.reasons import Severity
from swarmdrill.certify.request.drill_file import Disaster
from swarmdrill.certify.restoring import known, restore
from swarmdrill.certify.stage.cast import Cast, leader_of, leading
from swarmdrill.certify.stage.disasters import Scene, strike
from swarmdrill.certify.taking import back_up
from swarmdrill.certify.upgrades import load, mixed
from swarmdrill.certify.upgrades.checks import Check, checks
from swarmdrill.certify.upgrades.comparing import changes, held, undiscovered
from swarmdrill.certify.upgrades.exchange import furnished, upgraded
from swarmdrill.certify.upgrades.facts import of_lab
from swarmdrill.certify.upgrades.outcome import Call, Requests, TriedWayBack, UpgradeStep, Way
from swarmdrill.certify.upgrades.request import Depth, UpgradeRequest
from swarmdrill.members import upgrade
from swarmdrill.observe.comparison.volatile import OF_THE_VERSION
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine


@dataclass
class DrilledUpgrade:
    """An upgrade that is drilled; what was found so far is there at any time, also where the lab breaks.

    Args:
        refused: why nothing was upgraded: the request was bad.
        planned: how many steps there are to be.
        began, ended: of the upgrade itself, in seconds since the epoch.
        compared: whether `changes`, which are not as it was before, are all that there are.
        silent: what was asked no more, so that nobody knows whether it answered.
        limit: for how many seconds nobody may manage the swarm while one machine is upgraded.
    """

    request: UpgradeRequest
    refused: Message = UNSAID
    checks: Sequence[Check] = ()
    planned: int = 0
    began: float = 0.0
    ended: float = 0.0
    steps: list[UpgradeStep] = field(default_factory=list)
    requests: Requests = field(default_factory=Requests)
    silent: Sequence[str] = ()
    compared: bool = False
    changes: list[Message] = field(default_factory=list)
    way_back: list[TriedWayBack] = field(default_factory=list)
    docker: Sequence[Message] = ()
    limit: float = 0.0

    def carry_out(self, order: Order, cluster: Cluster, client: Machine) -> None:
        """Upgrade these machines, which nobody can use afterwards.

        Raises:
            UsageProblem: the stack does not run before anything is upgraded; `refused` has it too.
            LabBroken: the lab cannot go on.
        """
        self.limit = upgrade.longest_leaderless(cluster)
        for version in self.request.versions[1:]:
            upgrade.provide(cluster, version)
        course = Course.of(order, cluster, client)
        course.pulse.rate = load.PER_SECOND
        try:
            before = self._prepare(course)
            self._forward(course, before)
            self._engines_back(course)
            self._backup_back(course, before)
            self.docker = [each.line for each in by_docker.in_logs(by_docker.engine_logs(cluster))]
        except UsageProblem as problem:
            self.refused = problem.message
            raise
        finally:
            course.pulse.end()

    def _prepare(self, course: Course) -> Before:
        """The stack runs, is looked at, and backed up."""
        begin(course)
        self.checks = tuple(checks(of_lab(course.cast.cluster)))
        if not back_up(course, 1, restored=True):
            raise UsageProblem(said("the swarm cannot be managed after the backup: {why:;}", why=_reasons(course)))
        return known(course)

    def _forward(self, course: Course, before: Before) -> None:
        """All machines get each version, turn after turn, until one does not come back."""
        self.began = time.time()
        try:
            self._turns(course)
        except ConditionNotMet as problem:
            self.changes.append(said("nobody manages the swarm: {why}", why=first_line_of(problem)))
        self.ended = time.time()
        self.requests = load.requests(course.pulse, self.began, self.ended)
        self.silent = load.silent(course.pulse, self.ended)
        try:
            self.changes += changes(course, before.state.without(OF_THE_VERSION))
            self.compared = True
        except ConditionNotMet as problem:
            self.changes.append(said("what the swarm holds cannot be read: {why}", why=first_line_of(problem)))
        if self.changes and killed(course.cast.cluster):
            self.changes.clear()
            require_none(course.cast.cluster)

    def _turns(self, course: Course) -> None:
        cluster = course.cast.cluster
        managers, workers = ([each.name for each in group] for group in (cluster.managers, cluster.workers))
        self.planned = len(self.request.turns(managers, workers, managers[0])) * (len(self.request.versions) - 1)
        for version in self.request.versions[1:]:
            for turn in self.request.turns(managers, workers, leading(cluster).name):
                step = self._step(course, [cluster.machine(name) for name in turn], version)
                if step.problem or step.discovery:
                    require_none(cluster)
                self.steps.append(step)
                if step.problem:
                    return

    def _step(self, course: Course, machines: Sequence[Machine], version: str) -> UpgradeStep:
        began = time.time()
        with trace.phase("upgrade {machines:,} to Docker {version}", machines=machines, version=version):
            done = self._there_and_back(course, machines, version) or upgraded(course, machines, version)
            calls: Sequence[Call] = ()
            discovery = ""
            if not done.problem:
                discovery = undiscovered(course)
                calls = self._calls(course, machines, version)
        ended = time.time()
        return UpgradeStep(
            [machine.name for machine in machines],
            version,
            round(done.seconds, 1),
            None if done.leaderless is None else round(done.leaderless, 1),
            str(done.problem),
            load.longest(course.pulse.management, began, ended),
            load.requests(course.pulse, began, ended, {machine.name for machine in machines}),
            discovery,
            calls,
        )

    def _calls(self, course: Course, machines: Sequence[Machine], version: str) -> Sequence[Call]:
        """What administrators do, by a manager that has the new version and by one that has not."""
        cluster = course.cast.cluster
        done = {name for step in self.steps if step.version == version for name in step.machines}
        done |= {machine.name for machine in machines}
        managers = cluster.managers
        new, old = ([each for each in managers if (each.name in done) is wanted] for wanted in (True, False))
        return mixed.try_all(cluster, (*new[:1], *old[:1]), str(course.pulse.mark_file))

    def _there_and_back(self, course: Course, machines: Sequence[Machine], version: str) -> upgrade.Upgraded | None:
        """With `--depth=full` each machine gets the new version, and the old one again, before it goes on.

        Returns what went wrong: the upgrade ends there. None where nothing did.
        """
        if self.request.depth is not Depth.FULL or len(machines) > 1:
            return None
        old = self.request.versions[self.request.versions.index(version) - 1]
        there = upgraded(course, machines, version)
        if there.problem:
            return there
        name = said("{machine} alone, back to {version}", machine=machines[0], version=old)

        def back() -> Sequence[Message]:
            done = upgraded(course, machines, old)
            return [done.problem] if done.problem else []

        self._try(Way.MACHINE, name, said("it is ready again"), back)
        return None

    def _engines_back(self, course: Course) -> None:
        """All engines back, with what they hold."""
        first, cluster = self.request.versions[0], course.cast.cluster

        def back() -> Sequence[Message]:
            before = held(course)
            with furnished(course, cluster.machines):
                upgrade.change_engine(cluster, cluster.machines, first)
            cluster.wait_ready()
            return list(changes(course, before))

        name = said("engines alone, back to {version}", version=first)
        self._try(Way.ENGINES, name, said("all goes on, with every change since"), back)

    def _backup_back(self, course: Course, before: Before) -> None:
        """The backup of before, restored on the old version."""
        cluster = course.cast.cluster
        since, until = course.backups[-1].ended, time.time()
        later = {each.name for each in course.pulse.marks if since < each.asked < until}

        def back() -> Sequence[Message]:
            course.found = []
            course.cast = _now(cluster, course)
            # Else nothing tells whether anything was restored; where nobody leads, nothing is there to be taken for it.
            if not course.same_ids and leader_of(cluster):
                scene = Scene(course.cast, tuple(course.order.stacks), before.state)
                course.cast = strike(Disaster.STACK_REMOVED, scene)
            judge = restore(course, before, state_goes_on=True)
            if _reasons(course):
                require_none(cluster)
            # The user's objects are the same after an upgrade as before it: they tell nothing of a restore.
            if course.same_ids and (left := later & judge.marks):
                return [*_reasons(course), said("it restored nothing: {n} later changes are there", n=len(left))]
            return _reasons(course)

        name = said("the backup of before, on {version}", version=self.request.versions[0])
        self._try(Way.BACKUP, name, said("everything is as at the backup"), back)

    def _try(self, way: Way, name: Message, good: Message, deed: Callable[[], Sequence[Message]]) -> None:
        """Go one way back, and keep why it does not lead there, or that it does."""
        began = time.time()
        with trace.phase("the way back: {way}", way=name):
            try:
                problems = deed()
            except ConditionNotMet as problem:
                problems = [first_line_of(problem)]
        found = said("{problems:;}", problems=problems) if problems else good
        self.way_back.append(TriedWayBack(way, str(name), not problems, str(found), round(time.time() - began, 1)))


def _now(cluster: Cluster, course: Course) -> Cast:
    """The cast with the current leader. Without a leader, the previous cast: a restore stops all managers anyway."""
    try:
        return Cast.now(cluster, course.client, course.cast.any_follower)
    except ConditionNotMet:
        return course.cast


def _reasons(course: Course) -> Sequence[Message]:
    return [each.text for each in course.found if each.severity is not Severity.WARNING]
