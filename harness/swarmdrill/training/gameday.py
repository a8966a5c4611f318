"""A game day: a swarm with users breaks at a hidden moment, a team mends it, and everybody learns what happened."""

import random
import shlex
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache, partial

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.languages import LANGUAGES, translated
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.machines.lab import Lab
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.training import load, stage
from swarmdrill.training.challenge import names, read
from swarmdrill.training.classroom import scores
from swarmdrill.training.judging import judge
from swarmdrill.training.kept import Begun
from swarmdrill.training.load import UserRequest, UsersLoad
from swarmdrill.training.outlook import Outlook, StillWrong

# It breaks between these shares of the time, so that there is some left to mend it.
EARLIEST, LATEST = 0.05, 0.4
ASKED_SECONDS = 15
HISTORY = "/var/log/gameday"
# What a shell does that somebody opens (bash(1), HISTTIMEFORMAT and PROMPT_COMMAND).
# PS0 writes a command down before it runs. It does so in a subshell, so the next prompt writes it again.
RECORDED = f"""
export HISTFILE={HISTORY} HISTTIMEFORMAT='%F %T ' PROMPT_COMMAND='history -a' PS0='$(history -a)'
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
    """The challenges in which something breaks. Steps and upgrades are tasks, which nobody knows without a brief."""
    return tuple(name for name in names() if (one := read(name)).breaks and not one.lab.upgrade)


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
        broke: when the fault began.
        mended: when the checker found everything as it was.
        ended: when the clock was stopped.
        users: their requests.
        trouble: what was wrong with the lab in the end; then the day says nothing of the team.
        typed: what the team typed, on all machines, in order.
        wrong: what the last look found, if it was sure that something is left to do.
    """

    began: float
    broke: float | None = None
    mended: float | None = None
    ended: float = 0
    users: UsersLoad = field(default_factory=lambda: UsersLoad({}))
    trouble: Message = UNSAID
    typed: Sequence[Typed] = ()
    wrong: Sequence[StillWrong] = ()

    @property
    def outlook(self) -> Outlook:
        """How it ended. Without a look that was sure, it is neither mended nor not."""
        if self.mended:
            return Outlook.SOLVED
        return Outlook.WRONG if self.wrong else Outlook.HEALING

    @property
    def noticed(self) -> Typed | None:
        """The first command after it broke that looks at what docker does."""
        after = (each for each in self.typed if self.broke and each.at >= self.broke)
        return next((each for each in after if any(word in each.line for word in LOOKS)), None)

    def of_users(self) -> Iterator[Message]:
        """What the day cost its users, and when they were served again. Nothing is said of what was not measured."""
        users, broke = self.users, self.broke or self.began
        yield said("{failed} of {sent} requests failed", failed=users.failed, sent=users.sent)
        gaps = users.unmeasured(self.began, self.ended)
        for name, seconds in gaps.items():
            yield said("{seconds:.0f} s were not measured on {machine}", seconds=seconds, machine=name)
        if users.failed:
            yield said("users were not served for {seconds:.0f} s", seconds=users.unserved)
        spells = [each for each in users.spells if each.until >= broke]
        if left := [each.machine for each in spells if not each.over]:
            yield said("the last request failed on {machines}", machines=sorted(left))
        elif gaps:
            yield said("nobody knows since when all users were served")
        elif spells:
            seconds = max(each.until for each in spells) - broke
            yield said("all users were served again after {seconds:.0f} s", seconds=seconds)
        else:
            yield said("users did not notice the fault")

    def told(self) -> Iterator[tuple[float, Message]]:
        """All that belongs into a debrief, in its order, each with its moment."""
        events = [(self.began, said("the clock starts"))]
        for spell in self.users.episodes:
            events.append((spell.since, said("requests fail on {machine}", machine=spell.machine)))
            if spell.over:
                events.append((spell.until, said("users are served again on {machine}", machine=spell.machine)))
        events += [(each.at, said("{machine}$ {line}", machine=each.machine, line=each.line)) for each in self.typed]
        if self.broke:
            events.append((self.broke, said("IT BROKE")))
        if self.mended:
            events.append((self.mended, said("MENDED")))
        yield from sorted(events, key=lambda event: event[0])


def ready(cluster: Cluster, hidden: Hidden) -> Begun:
    """Set up a healthy swarm with users, and make its machines record the commands that are typed on them.

    Raises UsageProblem when the challenge is missing or invalid. Raises LabBroken when the swarm does not become
    healthy, or does not serve its users.
    """
    state = stage.set_up(cluster, read(hidden.challenge))
    cluster.on_each(_record_shells, cluster.machines)
    cluster.on_each(partial(load.start, stage.WEB.name), cluster.machines)
    try:
        _wait_asked(cluster, 0, lambda request: request.good)
    except ConditionNotMet as problem:
        raise LabBroken(said("the challenge cannot be set up: {problem}", problem=problem)) from problem
    return replace(Begun.now(hidden.challenge, time.time(), state), hidden=True)


def play(
    cluster: Cluster, lab: Lab, begun: Begun, hidden: Hidden, minutes: float, tick: Callable[[float], None]
) -> GameDay:
    """Let it happen, and watch until it is mended or the time is up; `tick` is told the seconds that are left.

    What was begun is kept with the lab once it broke, so that `challenge check` and `hint` help there too.
    """
    day = GameDay(begun.at)
    mended = _BrokenAndMended(cluster, lab, begun, hidden, minutes, tick, day)
    try:
        # The condition ends the day by the wall clock, which is not scaled.
        cluster.wait(said("the swarm is mended"), mended, seconds=2 * minutes * 60 / cluster.clock.scale)
    except (LabBroken, ConditionNotMet) as problem:  # the fault could not be made
        day.trouble = first_line_of(problem)
    day.ended = time.time()
    _collect(cluster, day)
    return day


def _collect(cluster: Cluster, day: GameDay) -> None:
    """Read the requests and the commands from every machine that can still be asked."""
    with suppress(ConditionNotMet, LabBroken):  # the debrief tells what was not measured
        _wait_asked(cluster, day.ended + load.ANSWER_SECONDS)
    requests: dict[str, Sequence[UserRequest]] = {each.name: () for each in cluster.machines}
    typed: list[Typed] = []
    for machine in cluster.machines:
        try:
            requests[machine.name] = [each for each in load.requests_on(machine) if each.at >= day.began]
            typed += _typed_on(machine)
        except LabBroken as problem:
            day.trouble = first_line_of(problem)
    day.users, day.typed = UsersLoad(requests), sorted(typed, key=lambda each: each.at)


def _wait_asked(cluster: Cluster, since: float, counts: Callable[[UserRequest], bool] = lambda _: True) -> None:
    """Wait until a request that `counts` was sent after that moment on every machine. Raises ConditionNotMet."""

    def objection(machine: Machine) -> Message:
        asked = any(each.at >= since and counts(each) for each in load.requests_on(machine))
        return UNSAID if asked else said("requests fail on {machine}", machine=machine)

    cluster.wait_for_each(
        said("users ask on every machine"), objection, seconds=ASKED_SECONDS, machines=cluster.machines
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
    day: GameDay

    def __call__(self) -> Answer[None]:
        now = time.time()
        left = self.day.began + self.minutes * 60 - now
        self.tick(left)
        if self.day.broke is not None:
            self._look()
        elif now - self.day.began >= self.hidden.after:
            self.day.broke = now
            stage.do(self.cluster, self.begun.challenge.breaks)
            self.begun.keep(self.lab)
        over = self.day.mended or time.time() >= now + left
        return Done(None) if over else NotYet(said("it is not mended"))

    def _look(self) -> None:
        try:
            judged = judge(self.cluster, self.begun)
        except LabBroken as problem:  # the team may be booting a machine, so only the last look counts
            self.day.trouble = first_line_of(problem)
            return
        self.begun, self.day.trouble = judged.begun, UNSAID
        self.day.wrong = judged.findings if judged.outlook is Outlook.WRONG else ()
        if judged.outlook is Outlook.SOLVED:
            self.day.mended = time.time()
            scores.note(self.lab, self.begun, "solved")


def _record_shells(machine: Machine) -> None:
    why = said("keep what the team types, and tell them")
    notice = said("A game day is on: what you type on this machine is kept for the debrief.")
    told = "".join(f"echo {shlex.quote(translated(notice, language))}\n" for language in LANGUAGES)
    machine.run("cat > /etc/profile.d/gameday.sh", stdin=RECORDED + told, why=why)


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
    return list(dict.fromkeys(found))
