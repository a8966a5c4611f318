"""Build a game day's debrief from its live or stored events. A game day is a timed repair exercise."""

import re
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Event, Observation
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, as_message, message, quoted
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.reports.event_stream import read_events
from swarmdrill._internal.training.check_result import RepairStatus
from swarmdrill._internal.training.command_history import TypedCommand
from swarmdrill._internal.training.load import LoadLog, parse_requests

# Matches diagnostic commands: those that inspect Docker, its processes, its files or its network.
DIAGNOSTIC_COMMAND = re.compile(
    r"\b(ls|ps|info|inspect|logs|events|version|status|is-\w+|journalctl|pgrep|top|ss|df|tail|less|cat|grep|curl|ping)\b"
    r"|iptables.* -\w*[LS]|challenge check"
)


class GameDayEvent(StrEnum):
    """The events of a game day. The values are stored in traces; `base.wording` gives the text to display."""

    BEGAN = message("the clock starts")
    BROKE = message("IT BROKE")
    REPAIRED = message("MENDED")
    TYPED = message("the team typed")
    REQUESTS = message("the users' requests")
    NOT_REPAIRED = message("not mended")
    LAB_BROKE = message("the lab broke")
    UNREAD = message("its commands could not be read")
    GIVEN_UP = message("the day was ended before its time")
    ENDED = message("the clock stops")

    def emit(self, text: Message | str = "", *, machine: str = "", at: float | None = None) -> None:
        """Redact the text and emit this event. `at` is in seconds since the epoch, and defaults to now."""
        text = text.redacted() if isinstance(text, Message) else redact(text)
        at = time.time() if at is None else at
        trace.TRACE.emit(Observation(at=at, step=0, machine=machine, title=as_message(self), text=text))


@dataclass
class GameDay:
    """The record of a game day. Times are in seconds since the epoch, or None for what did not happen."""

    started_at: float = 0
    fault_at: float | None = None
    repaired_at: float | None = None
    ended_at: float = 0
    user_requests: LoadLog = field(default_factory=lambda: LoadLog({}))
    lab_failure: Message = NO_MESSAGE  # if set, the result says nothing about the team
    typed_commands: Sequence[TypedCommand] = ()
    last_check_failures: Sequence[tuple[str, Message]] = ()  # (machine, text) if it was certainly not repaired
    challenge_name: str = ""  # the name of the randomly chosen challenge
    machines_with_unread_history: Sequence[str] = ()
    was_interrupted: bool = False

    def record_event(self, event: Event) -> None:
        if not isinstance(event, Observation):
            return
        match event.title.key:
            case GameDayEvent.BEGAN:
                self.started_at = event.at
            case GameDayEvent.BROKE:
                self.fault_at = event.at
            case GameDayEvent.REPAIRED:
                self.repaired_at = event.at
            case GameDayEvent.ENDED:
                self.ended_at, self.challenge_name = event.at, event.text
            case GameDayEvent.TYPED:
                command = TypedCommand(event.at, event.machine, event.text)
                self.typed_commands = sorted([*self.typed_commands, command], key=lambda each: each.typed_at)
            case GameDayEvent.REQUESTS:  # one machine's log of the simulated users' requests
                requests = [each for each in parse_requests(event.text) if each.at >= self.started_at]
                self.user_requests = LoadLog({**self.user_requests.requests, event.machine: requests})
            case GameDayEvent.NOT_REPAIRED:
                self.last_check_failures = [*self.last_check_failures, (event.machine, quoted(event.text))]
            case GameDayEvent.UNREAD:
                self.machines_with_unread_history = [*self.machines_with_unread_history, event.machine]
            case GameDayEvent.GIVEN_UP:
                self.was_interrupted = True
            case GameDayEvent.LAB_BROKE:
                self.lab_failure = quoted(event.text)

    @property
    def repair_status(self) -> RepairStatus:
        """The game day's repair status: HEALING if the last check was inconclusive."""
        if self.repaired_at:
            return RepairStatus.SOLVED
        return RepairStatus.WRONG if self.last_check_failures else RepairStatus.HEALING

    @property
    def first_diagnosis(self) -> TypedCommand | None:
        """The first diagnostic command that the team typed after the fault."""
        after_fault = (each for each in self.typed_commands if self.fault_at and each.typed_at >= self.fault_at)
        return next((each for each in after_fault if DIAGNOSTIC_COMMAND.search(each.line)), None)

    def describe_user_impact(self) -> Iterator[Message]:
        """Describe the impact on users and when service returned. Gaps in the measurement are reported as unknown."""
        requests = self.user_requests
        yield message("{failed} of {sent} requests failed", failed=requests.failed_count, sent=requests.sent_count)
        gaps = requests.unmeasured_seconds(self.started_at, self.ended_at)  # by machine
        for name, seconds in gaps.items():
            yield message("{seconds:.0f} s were not measured on {machine}", seconds=seconds, machine=name)
        if requests.failed_count:
            yield message("users were not served for {seconds:.0f} s", seconds=requests.outage_seconds)
        fault_time = self.fault_at or self.started_at
        outages = [each for each in requests.all_outages if each.until >= fault_time]
        if still_failing := [each.machine for each in outages if not each.has_ended]:
            yield message("the last request failed on {machines}", machines=sorted(still_failing))
        elif gaps:
            yield message("it is unknown when service was fully restored")
        elif outages:
            seconds = max(each.until for each in outages) - fault_time
            yield message("all users were served again after {seconds:.0f} s", seconds=seconds)
        else:
            yield message("no request failed after the fault")

    def timeline(self) -> Iterator[tuple[float, Message]]:
        """Yield the debrief's timeline as (time, text), in order."""
        events = [(self.started_at, message("the clock starts"))]
        for outage in self.user_requests.merged_outages:
            events.append((outage.since, message("requests fail on {machine}", machine=outage.machine)))
            if outage.has_ended:
                events.append((outage.until, message("users are served again on {machine}", machine=outage.machine)))
        for each in self.typed_commands:
            events.append((each.typed_at, message("{machine}$ {line}", machine=each.machine, line=each.line)))
        if self.fault_at:
            events.append((self.fault_at, message("IT BROKE")))
        if self.repaired_at:
            events.append((self.repaired_at, as_message(GameDayEvent.REPAIRED)))
        yield from sorted(events, key=lambda event: event[0])


def load_game_day(directory: Path) -> GameDay:
    """Load a game day from a directory's event file. Raises UsageProblem if it is invalid or incomplete."""
    day = GameDay()
    try:
        for event in read_events(directory / "events.jsonl"):
            day.record_event(event)
    except (OSError, ValueError, KeyError, TypeError) as problem:
        error = message("{file} is not a valid recording: {problem}", file=directory, problem=problem)
        raise UsageProblem(error) from None
    if not day.ended_at:
        raise UsageProblem(message("{directory} contains no completed game day", directory=directory))
    return day
