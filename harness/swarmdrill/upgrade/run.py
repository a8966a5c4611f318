"""One upgrade in a lab, move by move; then the ways back, and upgrades that are interrupted."""

import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill.base.messages import UNSAID, Message, first_line_of, quoted, said
from swarmdrill.drill.course import Course, Order
from swarmdrill.drill.docker_failures import engine_logs, in_logs, is_transient
from swarmdrill.drill.health import require_healthy_lab
from swarmdrill.drill.origin import begin
from swarmdrill.drill.restore import Before
from swarmdrill.drill.stage.cast import leader_of, leading
from swarmdrill.judge.reasons import Cause
from swarmdrill.judge.recording import Checkpoint
from swarmdrill.judge.services import SETTLE_SECONDS
from swarmdrill.judge.volatile import OF_THE_VERSION
from swarmdrill.machines.build import packages, releases
from swarmdrill.members import autolock, upgrade
from swarmdrill.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.upgrade import comparing, load, mixed
from swarmdrill.upgrade.changing import Administrator
from swarmdrill.upgrade.comparing import Harm
from swarmdrill.upgrade.fairness import Fairness, blamed
from swarmdrill.upgrade.interruptions import Interrupter
from swarmdrill.upgrade.membership import Membership
from swarmdrill.upgrade.moves import Move, Roster
from swarmdrill.upgrade.outcome import Call, Interruption, Requests, TriedWayBack, UpgradeStep
from swarmdrill.upgrade.preflight.checks import Check, checks
from swarmdrill.upgrade.preflight.facts import of_lab
from swarmdrill.upgrade.request import Depth, UpgradeRequest
from swarmdrill.upgrade.rollback import WaysBack, backed_up

# With fewer, the swarm does not outlive one of them.
LEAST_TO_INTERRUPT = 3


@dataclass
class DrilledUpgrade:
    """An upgrade that is drilled; what was found so far is there at any time, also where the lab breaks.

    Args:
        roster: the members that the request's moves are made with.
        refused: why nothing was upgraded: the request was bad.
        broke: why the lab could not go on.
        compared: whether `changes`, which are not as it was before, are all that there are.
        crowded: the services whose tasks are on fewer machines than before.
        silent: what was asked no more, so that nobody knows whether it answered.
        untried: what could not be done here; `cut_short` why `--depth=full` did not go on.
        docker: what engines say of failures of their own, and what was done about them.
        limit: for how many seconds an election may leave the swarm without management.
        pace: how many times slower these machines are than ordinary ones.
        is_over: whether all was done that could be.
        checkpoints: the result of each recovery wait; `upgraded` is the one before any rollback.
    """

    request: UpgradeRequest
    roster: Roster
    refused: Message = UNSAID
    broke: Message = UNSAID
    checks: Sequence[Check] = ()
    steps: list[UpgradeStep] = field(default_factory=list)
    requests: Requests = field(default_factory=Requests)
    silent: Sequence[str] = ()
    compared: bool = False
    changes: list[Harm] = field(default_factory=list)
    crowded: Sequence[str] = ()
    way_back: list[TriedWayBack] = field(default_factory=list)
    interruptions: list[Interruption] = field(default_factory=list)
    untried: list[Message] = field(default_factory=list)
    cut_short: Message = UNSAID
    docker: list[Message] = field(default_factory=list)
    limit: float = 0.0
    pace: float = 1.0
    is_over: bool = False
    _volumes: Sequence[str] = ()
    # The engine of each machine after each step.
    _had: list[Mapping[str, str]] = field(default_factory=list)
    checkpoints: list[Checkpoint] = field(default_factory=list)
    upgraded: Checkpoint | None = None

    def carry_out(self, order: Order, cluster: Cluster, client: Machine) -> None:
        """Upgrade these machines, which nobody can use afterwards.

        Raises:
            UsageProblem: the stack does not run before anything is upgraded; `refused` has it too.
            LabBroken: the lab cannot go on.
        """
        self.limit, self.pace = upgrade.longest_leaderless(cluster), cluster.lab.plan().pace
        first = self.request.versions[0]
        course = Course.of(order, cluster, client)
        self.checkpoints = course.checkpoints
        course.pulse.rate, course.pulse.rarer, course.aside = load.PER_SECOND, load.rarer(self.pace), OF_THE_VERSION
        has = dict.fromkeys((each.name for each in cluster.machines), first)
        administrator = Administrator(course, has, self.request.daemon_json, remarks=self.docker)
        try:
            before = self._prepare(administrator)
            self._forward(administrator, before)
            ways = WaysBack(administrator, Fairness(course, self.pace, self.requests.late), first, self.way_back)
            if ways.from_here(len(self.steps), before) and self.request.depth is Depth.FULL:
                self._in_full(administrator, ways)
            self.docker += [quoted(each.line) for each in in_logs(engine_logs(cluster))]
            self.is_over = True
        except UsageProblem as problem:
            self.refused = problem.message
            raise
        except LabBroken as problem:
            self.broke = first_line_of(problem)
            raise
        finally:
            course.pulse.end()

    def _prepare(self, administrator: Administrator) -> Before:
        """The engines have the user's configuration; the stack runs, is looked at, and backed up."""
        course, cluster = administrator.course, administrator.cluster
        for name in self.request.versions:
            packages.of(releases.release(name))
        for name in self.request.versions[1:]:
            if administrator.why_not_in_place(cluster.machines, name):
                administrator.provide(name)
        try:
            if administrator.daemon_json:
                administrator.configure(cluster.machines)
                administrator.restart(cluster.machines)
                cluster.wait_ready()
            mixed.start_spare(course.client)
            begin(course)
            if course.drill.lab.autolock:
                administrator.key = autolock.key(leading(cluster))
            facts = of_lab(cluster)
            self.checks, self._volumes = (*self.checks, *checks(facts, *self.request.versions[1:])), facts.volumes
            before = backed_up(course)
        except ConditionNotMet as problem:
            require_healthy_lab(cluster)
            raise UsageProblem(said("before anything was upgraded: {why}", why=first_line_of(problem))) from None
        if problems := [each.text for each in blamed(course)]:
            require_healthy_lab(cluster)
            raise UsageProblem(said("before anything was upgraded, the backup failed: {why:;}", why=problems))
        return before

    def _forward(self, administrator: Administrator, before: Before) -> None:
        """Make the moves, until a machine does not come back; then compare."""
        course = administrator.course
        try:
            membership = Membership.now(course.cast.cluster)
        except ConditionNotMet as problem:
            raise LabBroken(said("before anything was upgraded: {why}", why=first_line_of(problem))) from None
        if outside := [each for each in course.cast.cluster.machines if each not in membership.joined]:
            self.untried.append(said("the ingress network on {machines:,}: not joined before", machines=outside))
        if self._volumes:
            self.untried.append(said("of cluster volumes: more than their names, and whether they come back"))
        began, placed = time.time(), comparing.placements(course)
        try:
            self._moves(administrator, membership)
        except ConditionNotMet as problem:
            self.changes.append(Harm(said("nobody manages the swarm: {why}", why=first_line_of(problem)), waited=True))
        ended = time.time()
        elsewhere = sum(step.requests.elsewhere for step in self.steps)
        self.requests = replace(load.requests(course.pulse, course.expected, began, ended), elsewhere=elsewhere)
        self.silent = load.silent(course.pulse, ended)
        try:
            with trace.step("compare the swarm with before the upgrade"):
                # A failure of the last step has had its deadline already.
                seconds = 2 * SETTLE_SECONDS if self.steps and self.steps[-1].failures else RECOVERY_SECONDS
                self.changes += comparing.changes(course, before.state, seconds=seconds)
                self.changes += comparing.lost_volumes(course, self._volumes)
            self.compared = True
            self.crowded = comparing.crowded(placed, comparing.placements(course))
        except ConditionNotMet as problem:
            text = said("what the swarm holds cannot be read: {why}", why=first_line_of(problem))
            self.changes.append(Harm(text, waited=True))
        self.upgraded = self.checkpoints[-1] if self.checkpoints else None
        try:
            if self.changes:
                require_healthy_lab(course.cast.cluster, [each.text for each in self.changes])
        except LabBroken:
            self.compared, self.changes = False, []
            raise

    def _moves(self, administrator: Administrator, membership: Membership) -> None:
        cluster, plays = administrator.cluster, dict[str, Machine]()
        for move, number in self.roster.walked(self.request.moves):
            if len(set(administrator.has.values())) == 1:
                leader = leading(cluster)
                others = (each for each in cluster.machines if each != leader)
                plays = dict(zip(self.roster.parts, (leader, *others), strict=True))
            machines = [plays[each] for each in move.who]
            step = self._step(administrator, move, machines, self.request.versions[number])
            if step.problem:
                with suppress(ConditionNotMet):  # that nobody lists them is said by the step
                    step = replace(step, members=membership.misnamed())
            else:
                step = replace(step, members=membership.misnamed(), ingress=membership.without_ingress(machines))
            if step.findings:
                require_healthy_lab(cluster, step.findings.values())
            self.steps.append(step)
            self._had.append(dict(administrator.has))
            if step.problem:
                return

    def _step(self, administrator: Administrator, move: Move, machines: Sequence[Machine], engine: str) -> UpgradeStep:
        course, names = administrator.course, [machine.name for machine in machines]
        began, placed = time.time(), comparing.placements(course)
        led = leader_of(administrator.cluster) in (*names, "")  # where nobody says, it may be any of them
        calls: Sequence[Call] = ()
        failures: dict[str, str] = {}
        with trace.phase("upgrade {machines:,} to Docker {version}", machines=machines, version=engine):
            done = administrator.change(machines, engine)
            if not done.problem:
                calls = _calls(administrator, engine) if move.mixed else ()
                self.docker += [quoted(each.problem) for each in calls if is_transient(each.problem)]
                stage = said("{machines:,} to {version}", machines=names, version=engine)
                failures = comparing.workload_failures(course, stage, began)
                if move.pause:
                    with trace.step("pause for {seconds} s, as the plan says", seconds=move.pause):
                        time.sleep(move.pause)
        ended = time.time()
        return UpgradeStep(
            names,
            engine,
            round(done.seconds, 1),
            None if done.leaderless is None else round(done.leaderless, 1),
            done.problem,
            load.longest(course.pulse.management, began, ended),
            load.requests(course.pulse, course.expected, began, ended, names),
            failures.get(Cause.DISCOVERY_SPLIT, ""),
            calls,
            failures.get(Cause.NOT_SERVING, ""),
            comparing.moved(placed, comparing.placements(course)),
            done.exchanged,
            move.back,
            led=led,
            failures=failures,
        )

    def _in_full(self, administrator: Administrator, ways: WaysBack) -> None:
        """Every way back from every step at which all was well, and the interruptions."""
        first = self.request.versions[0]
        reached = [(number, has) for number, has in enumerate(self._had, 1) if not self.steps[number - 1].problem]
        # One that was reached twice is tried once.
        states = {tuple(has.values()): (number, has) for number, has in reached if set(has.values()) != {first}}
        steps = sorted(states.values(), key=lambda each: each[0])
        try:
            if not all(ways.from_step(number, has) for number, has in steps if number < len(self.steps)):
                return
            self._interrupt(administrator, ways.fairness)
            # Last: after one that does not come back there is no swarm to go on with.
            is_well = not any(each.problem for each in self.interruptions)
            for number, has in steps:
                is_well = is_well and ways.by_later_backup(number, has)
        except ConditionNotMet as problem:
            self.cut_short = first_line_of(problem)

    def _interrupt(self, administrator: Administrator, fairness: Fairness) -> None:
        if len(administrator.cluster.managers) < LEAST_TO_INTERRUPT:
            self.untried.append(said("an upgrade that is interrupted: that needs three managers"))
            return
        follower = administrator.cluster.followers()[0]
        interrupter = Interrupter(administrator, fairness, follower, self.request.versions[1])
        self.untried += interrupter.untried()
        self.interruptions.extend(interrupter.tried())


def _calls(administrator: Administrator, engine: str) -> Sequence[Call]:
    """What administrators do, by a manager that has this engine and by one that has another."""
    course, managers = administrator.course, administrator.cluster.managers
    one, other = ([m for m in managers if (administrator.has[m.name] == engine) is wanted] for wanted in (True, False))
    return mixed.try_all(administrator.cluster, (*one[:1], *other[:1]), course.client, str(course.pulse.mark_file))
