"""A game day: a swarm with users breaks at a hidden moment, a team mends it, and everybody learns what happened."""

import random
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, partial

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.machines.lab import Lab
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.training import load, shells, stage
from swarmdrill.training.challenge import names, read
from swarmdrill.training.classroom import scores
from swarmdrill.training.debrief import Happened
from swarmdrill.training.judging import judge
from swarmdrill.training.kept import Begun
from swarmdrill.training.load import UserRequest
from swarmdrill.training.outlook import Outlook

# It breaks between these shares of the time, so that there is some left to mend it.
EARLIEST, LATEST = 0.05, 0.4
ASKED_SECONDS = 15


@dataclass(frozen=True)
class Hidden:
    """What will happen: which challenge, and after how many seconds."""

    challenge: str
    after: float


@cache
def faults() -> tuple[str, ...]:
    """The challenges in which something breaks. Steps and upgrades are tasks, which nobody knows without a brief."""
    return tuple(name for name in names() if (one := read(name)).breaks and not one.lab.upgrade)


def drawn(seed: int, minutes: float) -> Hidden:
    """The same for the same seed and time."""
    chance = random.Random(seed)
    return Hidden(chance.choice(faults()), chance.uniform(EARLIEST, LATEST) * minutes * 60)


def ready(cluster: Cluster, lab: Lab, hidden: Hidden) -> Begun:
    """Set up a healthy swarm with users, and make its machines record the commands that are typed on them.

    Raises UsageProblem when the challenge is missing or invalid. Raises LabBroken when the swarm does not become
    healthy, or does not serve its users.
    """
    state = stage.set_up(cluster, read(hidden.challenge))
    cluster.on_each(partial(shells.record, lab), cluster.machines)
    cluster.on_each(partial(load.start, stage.WEB.name), cluster.machines)
    try:
        _wait_asked(cluster, 0, lambda request: request.good)
    except ConditionNotMet as problem:
        raise LabBroken(said("the challenge cannot be set up: {problem}", problem=problem)) from problem
    return replace(Begun.now(hidden.challenge, time.time(), state), hidden=True)


def play(
    cluster: Cluster, lab: Lab, begun: Begun, hidden: Hidden, minutes: float, tick: Callable[[float], None]
) -> None:
    """Let it happen, and watch until it is mended or the time is up; `tick` is told the seconds that are left.

    All that happens goes into the event stream (`debrief.Happened`).
    What was begun is kept with the lab once it broke, so that `challenge check` and `hint` help there too.
    """
    Happened.BEGAN.emit(at=begun.at)
    mended = _BrokenAndMended(cluster, lab, begun, hidden, minutes, tick)
    try:
        # The condition ends the day by the wall clock, which is not scaled.
        cluster.wait(said("the swarm is repaired"), mended, seconds=2 * minutes * 60 / cluster.clock.scale)
    except (LabBroken, ConditionNotMet) as problem:  # the fault could not be made, or the last look failed
        Happened.TROUBLE.emit(first_line_of(problem))
    except KeyboardInterrupt:  # a team that gives up gets its debrief
        Happened.GIVEN_UP.emit()
    ended = time.time()
    _collect(cluster, lab, ended)
    Happened.ENDED.emit(hidden.challenge, at=ended)


def _collect(cluster: Cluster, lab: Lab, ended: float) -> None:
    """Read the requests and the commands from every machine that can still be asked."""
    with suppress(ConditionNotMet, LabBroken):  # the debrief tells what was not measured
        _wait_asked(cluster, ended + load.ANSWER_SECONDS)
    for machine in cluster.machines:
        requests = ""
        try:
            requests = load.log_of(machine)
            for each in shells.typed_on(lab, machine):
                Happened.TYPED.emit(each.line, machine=each.machine, at=each.at)
        except LabBroken as problem:
            Happened.UNREAD.emit(first_line_of(problem), machine=machine.name)
        Happened.REQUESTS.emit(requests, machine=machine.name)


def _wait_asked(cluster: Cluster, since: float, counts: Callable[[UserRequest], bool] = lambda _: True) -> None:
    """Wait until a request that `counts` was sent after that moment on every machine. Raises ConditionNotMet."""

    def objection(machine: Machine) -> Message:
        asked = any(each.at >= since and counts(each) for each in load.requests_in(load.log_of(machine)))
        return UNSAID if asked else said("requests fail on {machine}", machine=machine)

    cluster.wait_for_each(
        said("start user traffic on every node"), objection, seconds=ASKED_SECONDS, machines=cluster.machines
    )


@dataclass
class _BrokenAndMended:
    """The swarm broke and is mended, or the day is over. One call breaks it when its time has come."""

    cluster: Cluster
    lab: Lab
    begun: Begun
    hidden: Hidden
    minutes: float
    tick: Callable[[float], None]
    is_broken: bool = False

    def __call__(self) -> Answer[None]:
        self.tick(self._left())
        if self.is_broken:
            is_over = self._look()
        else:
            if time.time() - self.begun.at >= self.hidden.after:
                self.is_broken, began = True, time.time()
                stage.do(self.cluster, self.begun.challenge.breaks)
                Happened.BROKE.emit(at=began)
                self.begun.keep(self.lab)
            is_over = self._left() <= 0
        return Done(None) if is_over else NotYet(said("the swarm is not repaired"))

    def _left(self) -> float:
        return self.begun.at + self.minutes * 60 - time.time()

    def _look(self) -> bool:
        """Whether this was the last look. Only that one counts: before it, the team may be booting a machine."""
        try:
            judged = judge(self.cluster, self.begun)
        except LabBroken:
            if self._left() > 0:
                return False
            raise
        self.begun = judged.begun
        if judged.outlook is Outlook.SOLVED:
            Happened.MENDED.emit()
            scores.note(self.lab, self.begun, "solved")
        elif self._left() > 0:
            return False
        elif judged.outlook is Outlook.WRONG:
            for each in judged.findings:
                Happened.WRONG.emit(each.describe(), machine=each.machine)
        return True
