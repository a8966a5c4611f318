"""A game day as its events tell it: while it is played, or from the file that it left."""

import re
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from swarmdrill.base import trace
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.events import Event, Observation
from swarmdrill.base.messages import UNSAID, Message, as_message, quoted, said
from swarmdrill.base.redaction import redact
from swarmdrill.report.event_stream import events_in
from swarmdrill.training.load import UsersLoad, requests_in
from swarmdrill.training.outlook import Outlook
from swarmdrill.training.shells import Typed

# A command that looks at docker, its processes, its files or its network.
LOOKS = re.compile(
    r"\b(ls|ps|info|inspect|logs|events|version|status|is-\w+|journalctl|pgrep|top|ss|df|tail|less|cat|grep|curl|ping)\b"
    r"|iptables.* -\w*[LS]|challenge check"
)


class Happened(StrEnum):
    """The titles of a game day's observations."""

    BEGAN = said("the clock starts")
    BROKE = said("IT BROKE")
    MENDED = said("MENDED")
    TYPED = said("the team typed")
    REQUESTS = said("the users' requests")
    WRONG = said("not mended")
    TROUBLE = said("the lab broke")
    UNREAD = said("its commands could not be read")
    GIVEN_UP = said("the day was ended before its time")
    ENDED = said("the clock stops")

    def emit(self, text: Message | str = "", *, machine: str = "", at: float | None = None) -> None:
        """Put it into the event stream, redacted. `at` is in seconds since the epoch, by default now."""
        text = text.redacted() if isinstance(text, Message) else redact(text)
        at = time.time() if at is None else at
        trace.TRACE.emit(Observation(at=at, step=0, machine=machine, title=as_message(self), text=text))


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
        wrong: what the last look found, with its machine, if it was sure that something is left to do.
        fault: the name of the challenge that was drawn.
        unread: the machines whose commands are not known.
        given_up: whether somebody interrupted it.
    """

    began: float = 0
    broke: float | None = None
    mended: float | None = None
    ended: float = 0
    users: UsersLoad = field(default_factory=lambda: UsersLoad({}))
    trouble: Message = UNSAID
    typed: Sequence[Typed] = ()
    wrong: Sequence[tuple[str, Message]] = ()
    fault: str = ""
    unread: Sequence[str] = ()
    given_up: bool = False

    def take(self, event: Event) -> None:
        """As a subscriber: note what the event says of the day, if anything."""
        if not isinstance(event, Observation):
            return
        match event.title.key:
            case Happened.BEGAN:
                self.began = event.at
            case Happened.BROKE:
                self.broke = event.at
            case Happened.MENDED:
                self.mended = event.at
            case Happened.ENDED:
                self.ended, self.fault = event.at, event.text
            case Happened.TYPED:
                self.typed = sorted([*self.typed, Typed(event.at, event.machine, event.text)], key=lambda each: each.at)
            case Happened.REQUESTS:
                own = [each for each in requests_in(event.text) if each.at >= self.began]
                self.users = UsersLoad({**self.users.requests, event.machine: own})
            case Happened.WRONG:
                self.wrong = [*self.wrong, (event.machine, quoted(event.text))]
            case Happened.UNREAD:
                self.unread = [*self.unread, event.machine]
            case Happened.GIVEN_UP:
                self.given_up = True
            case Happened.TROUBLE:
                self.trouble = quoted(event.text)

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
        return next((each for each in after if LOOKS.search(each.line)), None)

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
            yield said("it is unknown when service was fully restored")
        elif spells:
            seconds = max(each.until for each in spells) - broke
            yield said("all users were served again after {seconds:.0f} s", seconds=seconds)
        else:
            yield said("no request failed after the fault")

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


def stored(directory: Path) -> GameDay:
    """The day whose events are in that directory. Raises UsageProblem where they are not those of a whole day."""
    day = GameDay()
    try:
        for event in events_in(directory / "events.jsonl"):
            day.take(event)
    except (OSError, ValueError, KeyError, TypeError) as problem:
        raise UsageProblem(
            said("{file} is not a valid recording: {problem}", file=directory, problem=problem)
        ) from None
    if not day.ended:
        raise UsageProblem(said("{directory} contains no completed game day", directory=directory))
    return day
