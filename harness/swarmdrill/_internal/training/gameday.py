"""Run a game day: a swarm under load breaks at a secret time, a team repairs it, and a debrief follows."""

import random
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, partial

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.training import challenge_setup, command_history, load
from swarmdrill._internal.training.challenge import list_challenges, load_challenge
from swarmdrill._internal.training.challenge_state import ChallengeState
from swarmdrill._internal.training.check_result import RepairStatus
from swarmdrill._internal.training.classroom import scores
from swarmdrill._internal.training.debrief import GameDayEvent
from swarmdrill._internal.training.judging import judge_challenge
from swarmdrill._internal.training.load import UserRequest

# The fault occurs between these fractions of the day, which leaves time for the repair.
EARLIEST_FAULT_FRACTION, LATEST_FAULT_FRACTION = 0.05, 0.4
REQUESTS_TIMEOUT_SECONDS = 15


@dataclass(frozen=True)
class FaultPlan:
    challenge: str  # the name of the repair exercise whose fault is injected
    delay_seconds: float  # from the start of the game day


@cache
def list_fault_challenges() -> tuple[str, ...]:
    """Return the challenges that suit a game day: those that inject a fault and need no instructions."""
    challenges = {name: load_challenge(name) for name in list_challenges()}
    return tuple(name for name, challenge in challenges.items() if challenge.breaks and not challenge.lab.upgrade)


def choose_fault(seed: int, minutes: float) -> FaultPlan:
    """Choose a random fault and its time, so that a practised team can repair it before the day ends.

    A day that is too short for any fault gets one of the quickest, as early as possible. The same seed and duration
    give the same plan.
    """
    needed = _repair_minutes()
    earliest = EARLIEST_FAULT_FRACTION * minutes
    available = max(minutes - earliest, min(needed.values()))
    rng = random.Random(seed)
    challenge = rng.choice(list_fault_challenges())
    while needed[challenge] > available:  # drawing again keeps the fault of every seed whose first one fits
        challenge = rng.choice(list_fault_challenges())
    delay = rng.uniform(EARLIEST_FAULT_FRACTION, LATEST_FAULT_FRACTION) * minutes
    latest = max(minutes - needed[challenge], earliest)
    return FaultPlan(challenge, min(delay, latest) * 60)


@cache
def _repair_minutes() -> dict[str, int]:
    return {name: load_challenge(name).minutes for name in list_fault_challenges()}


def prepare_game_day(cluster: Cluster, lab: Lab, plan: FaultPlan) -> ChallengeState:
    """Set up a healthy swarm with users, and make its machines record the commands that are typed on them.

    Raises UsageProblem if the challenge is missing or invalid, and LabBroken if the swarm is unhealthy or not serving.
    """
    swarm_state = challenge_setup.set_up(cluster, load_challenge(plan.challenge))
    cluster.on_each(partial(command_history.start_recording, lab), cluster.machines)
    cluster.on_each(partial(load.start_user_traffic, challenge_setup.WEB_SERVICE.name), cluster.machines)
    try:
        _wait_for_requests(cluster, since=0, predicate=lambda request: request.succeeded)
    except ConditionNotMet as problem:
        raise LabBroken(message("the challenge cannot be set up: {problem}", problem=problem)) from problem
    return replace(ChallengeState.create(plan.challenge, time.time(), swarm_state), hidden=True)  # a secret fault


def run_game_day(
    cluster: Cluster,
    lab: Lab,
    state: ChallengeState,
    plan: FaultPlan,
    minutes: float,
    on_tick: Callable[[float], None] = lambda _: None,
) -> None:
    """Inject the fault, and watch until the swarm is repaired or time is up. `on_tick` receives the seconds left.

    Everything is recorded in the event stream (`debrief.GameDayEvent`). Once the fault is injected, `state` is saved
    with the lab, so that `challenge check` and `hint` work too.
    """
    GameDayEvent.BEGAN.emit(at=state.at)
    day_over = _GameDayOver(cluster, lab, state, plan, minutes, on_tick)
    try:
        # `day_over` ends the day. The timeout, twice the day, is only a backstop; `wait` multiplies it by `scale`.
        cluster.wait(message("the swarm is repaired"), day_over, seconds=2 * minutes * 60 / cluster.clock.scale)
    except (LabBroken, ConditionNotMet) as problem:  # injecting the fault or the last check failed
        GameDayEvent.LAB_BROKE.emit(summarize_error(problem))
    except KeyboardInterrupt:  # a team that gives up gets its debrief
        GameDayEvent.GIVEN_UP.emit()
    ended_at = time.time()
    # Record this before the lab is removed, so that a concurrent `challenge check` can tell why it is gone.
    scores.record_score(lab, state, "repaired" if day_over.is_repaired else "stopped")  # how the game day ended
    _collect_requests_and_commands(cluster, lab, ended_at)
    GameDayEvent.ENDED.emit(plan.challenge, at=ended_at)


def _collect_requests_and_commands(cluster: Cluster, lab: Lab, ended_at: float) -> None:
    with suppress(ConditionNotMet, LabBroken):  # the debrief reports gaps in the measurement
        _wait_for_requests(cluster, since=ended_at + load.RESPONSE_TIMEOUT_SECONDS)
    for machine in cluster.machines:
        requests = ""
        try:
            requests = load.read_request_log(machine)
            for each in command_history.read_history(lab, machine):
                GameDayEvent.TYPED.emit(each.line, machine=each.machine, at=each.typed_at)
        except LabBroken as problem:
            GameDayEvent.UNREAD.emit(summarize_error(problem), machine=machine.name)  # its logs could not be read
        GameDayEvent.REQUESTS.emit(requests, machine=machine.name)


def _wait_for_requests(
    cluster: Cluster, since: float, predicate: Callable[[UserRequest], bool] = lambda _: True
) -> None:
    """Wait until every machine has sent a request after `since` that satisfies `predicate`. Raises ConditionNotMet."""

    def problem_on(machine: Machine) -> Message:
        requests = load.parse_requests(load.read_request_log(machine))
        has_sent = any(each.at >= since and predicate(each) for each in requests)
        return NO_MESSAGE if has_sent else message("requests fail on {machine}", machine=machine)

    goal = message("start user traffic on every node")
    cluster.wait_for_each(goal, problem_on, seconds=REQUESTS_TIMEOUT_SECONDS, machines=cluster.machines)


@dataclass
class _GameDayOver:
    """A wait condition: the swarm is repaired or time is up. It also injects the fault when that is due."""

    cluster: Cluster
    lab: Lab
    state: ChallengeState
    plan: FaultPlan
    minutes: float
    on_tick: Callable[[float], None]
    fault_injected: bool = False
    is_repaired: bool = False

    def __call__(self) -> Answer[None]:
        self.on_tick(self._seconds_left())
        if self.fault_injected:
            is_over = self._check_whether_over()
        else:
            self._inject_fault_if_due()
            is_over = self._seconds_left() <= 0
        return Done(None) if is_over else NotYet(message("the swarm is not repaired"))

    def _inject_fault_if_due(self) -> None:
        if time.time() - self.state.at >= self.plan.delay_seconds:  # `state.at` is the start of the game day
            self.fault_injected = True
            injected_at = time.time()
            challenge_setup.run_scripts(self.cluster, self.state.challenge.breaks)  # the fault's scripts
            GameDayEvent.BROKE.emit(at=injected_at)
            self.state.save(self.lab)  # not earlier, or a check could find the swarm healthy, and count that as solved
            scores.record_score(self.lab, self.state, "started", at=injected_at)

    def _seconds_left(self) -> float:
        return self.state.at + self.minutes * 60 - time.time()

    def _check_whether_over(self) -> bool:
        """Return whether the swarm is repaired or time is up. Lab errors count only at the end: a node may reboot."""
        try:
            verdict = judge_challenge(self.cluster, self.state)
        except LabBroken:
            if self._seconds_left() > 0:
                return False
            raise
        self.state = verdict.updated_state
        if verdict.status is RepairStatus.SOLVED:
            self.is_repaired = True
            GameDayEvent.REPAIRED.emit()
            scores.record_score(self.lab, self.state, "solved")  # as for an ordinary challenge
        elif self._seconds_left() > 0:
            return False
        elif verdict.status is RepairStatus.WRONG:  # time is up, so record what is still broken
            for each in verdict.findings:
                GameDayEvent.NOT_REPAIRED.emit(each.describe(), machine=each.machine)
        return True
