"""A game day: a swarm with users breaks at a hidden moment, a team mends it, and everybody learns what happened."""

import random
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.machines.lab import Lab
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.training import stage
from swarmdrill.training.challenge import names, read
from swarmdrill.training.checker import Outlook
from swarmdrill.training.judging import judge
from swarmdrill.training.kept import Begun

# It breaks between these shares of the time, so that there is some left to mend it.
EARLIEST, LATEST = 0.05, 0.4
HISTORY = "/var/log/gameday"
# What a shell does that somebody opens (bash(1), HISTTIMEFORMAT and PROMPT_COMMAND), and says first.
RECORDED = f"""
export HISTFILE={HISTORY} HISTTIMEFORMAT='%F %T ' PROMPT_COMMAND='history -a'
echo 'A game day is on: what you type on this machine is kept for the debrief.'
"""
# A command with one of these words shows that the player is looking at docker.
LOOKS = ("docker", "journalctl", "systemctl", "service", "/var/log")


@dataclass(frozen=True)
class Hidden:
    """What will happen: which challenge, and after how many seconds."""

    challenge: str
    after: float


@cache
def faults() -> tuple[str, ...]:
    """The challenges in which something breaks: in the others a trainee has steps to do."""
    return tuple(name for name in names() if read(name).breaks)


def drawn(seed: int, minutes: float) -> Hidden:
    """The same for the same seed and time."""
    chance = random.Random(seed)
    return Hidden(chance.choice(faults()), chance.uniform(EARLIEST, LATEST) * minutes * 60)


@dataclass(frozen=True)
class Typed:
    """What somebody typed on a machine, and when, in seconds since the epoch."""

    at: float
    machine: str
    line: str


@dataclass
class GameDay:
    """What happened, and when, in seconds since the epoch; None is what did not.

    Args:
        began: when the clock was started.
        broke: when the fault had been done.
        mended: when the checker found everything as it was.
        looks: when users were asked for, and what they had against it; UNSAID where they were served.
        typed: what the team typed, on all machines, in order.
    """

    began: float
    broke: float | None = None
    mended: float | None = None
    looks: list[tuple[float, Message]] = field(default_factory=list)
    typed: Sequence[Typed] = ()

    @property
    def noticed(self) -> Typed | None:
        """The first command after it broke that looks at what docker does."""
        after = (each for each in self.typed if self.broke and each.at >= self.broke)
        return next((each for each in after if any(word in each.line for word in LOOKS)), None)

    @property
    def unserved(self) -> float:
        """For how many seconds users were not served, from look to look."""
        following = [at for at, _ in self.looks[1:]]
        return sum(end - at for (at, seen), end in zip(self.looks, following, strict=False) if seen)

    def told(self) -> Iterator[tuple[float, Message]]:
        """All that belongs into a debrief, in its order, each with its moment."""
        events = [(self.began, said("the clock starts"))]
        before = UNSAID
        for at, seen in self.looks:
            if bool(seen) != bool(before):
                events.append((at, said("users: {seen}", seen=seen) if seen else said("users are served again")))
            before = seen
        events += [(each.at, said("{machine}$ {line}", machine=each.machine, line=each.line)) for each in self.typed]
        if self.broke:
            events.append((self.broke, said("IT BROKE")))
        if self.mended:
            events.append((self.mended, said("MENDED")))
        yield from sorted(events, key=lambda event: event[0])


def ready(cluster: Cluster, hidden: Hidden) -> Begun:
    """Set up a healthy swarm, and make its machines record the commands that are typed on them.

    Raises UsageProblem when the challenge is missing or invalid. Raises LabBroken, ConditionNotMet or EngineRefused
    when the swarm does not become healthy.
    """
    state = stage.set_up(cluster, read(hidden.challenge))
    cluster.on_each(_record_shells, cluster.machines)
    return Begun.now(hidden.challenge, time.time(), state)


def play(
    cluster: Cluster, lab: Lab, begun: Begun, hidden: Hidden, minutes: float, tick: Callable[[float], None]
) -> GameDay:
    """Let it happen, and watch until it is mended or the time is up; `tick` is told the seconds that are left.

    What was begun is kept with the lab once it broke, so that `challenge check` and `hint` help there too.
    """
    day = GameDay(begun.at)
    mended = _BrokenAndMended(cluster, lab, begun, hidden, minutes, tick, day)
    try:
        cluster.wait(said("the swarm is mended"), mended, seconds=minutes * 60)
        day.mended = time.time()
    except ConditionNotMet:  # the time is up
        pass
    found = cluster.on_each(_typed_on, cluster.machines)
    day.typed = sorted((each for own in found.values() for each in own), key=lambda each: each.at)
    return day


@dataclass
class _BrokenAndMended:
    """The swarm broke and is mended. Each call notes what users see; one call breaks it when its time has come."""

    cluster: Cluster
    lab: Lab
    begun: Begun
    hidden: Hidden
    minutes: float
    tick: Callable[[float], None]
    day: GameDay

    def __call__(self) -> Answer[None]:
        now = time.time()
        self.tick(self.day.began + self.minutes * 60 - now)
        self.day.looks.append((now, _seen_by_users(self.cluster)))
        if self.day.broke is None:
            if now - self.day.began >= self.hidden.after:
                stage.do(self.cluster, self.begun.challenge.breaks)
                self.day.broke = time.time()
                self.begun.keep(self.lab)
            return NotYet(said("nothing has happened"))
        judged = judge(self.cluster, self.begun)
        self.begun = judged.begun
        return Done(None) if judged.outlook is Outlook.SOLVED else NotYet(said("it is not mended"))


def _seen_by_users(cluster: Cluster) -> Message:
    try:
        return stage.WEB.blind(cluster)
    except (LabBroken, ConditionNotMet) as problem:  # where an engine is away, nobody is served there
        return first_line_of(problem)


def _record_shells(machine: Machine) -> None:
    why = said("keep what the team types, and tell them")
    machine.run("cat > /etc/profile.d/gameday.sh", stdin=RECORDED, why=why)


def _typed_on(machine: Machine) -> Sequence[Typed]:
    asked = machine.run(f"cat {HISTORY} 2>/dev/null || true", why=said("read what the team typed"))
    return typed_in(machine.name, asked.stdout)


def typed_in(machine: str, history: str) -> Sequence[Typed]:
    """The lines of a history with times: `#1766318700`, and then what was typed (bash(1), HISTORY)."""
    found, at = [], 0.0
    for line in history.splitlines():
        if line.startswith("#") and line[1:].isdigit():
            at = float(line[1:])
        elif line.strip():
            found.append(Typed(at, machine, line.strip()))
    return found
