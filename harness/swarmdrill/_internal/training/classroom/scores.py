"""Record each trainee's progress in a journal file that outlives their labs.

A seat is a trainee's account in a class, and has its own journal. Outside a class there is a single, personal one.
"""

import time
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from pydantic import TypeAdapter, ValidationError

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.serialization import describe_validation_error
from swarmdrill._internal.lab.machines.lab import TRAINEE_NAME_PATTERN, Lab
from swarmdrill._internal.training.challenge import HINT_COUNT
from swarmdrill._internal.training.challenge_state import ChallengeState, has_challenge

# A game day (a timed repair exercise) ends "repaired", or "stopped" by its clock, by Ctrl-C or by a lab failure.
GameDayEnd = Literal["repaired", "stopped"]
# started: the lab is ready, or a game day's fault has struck. shown: `challenge solve` did the work.
ScoreEvent = Literal["started", "hint", "explained", "shown", "solved", GameDayEnd]
GAME_DAY = "gameday"
PERSONAL_JOURNAL = "challenges.jsonl"  # in the state directory


@dataclass(frozen=True)
class ScoreEntry:
    """One journal line. `attempt` is the time when the challenge was set up. Times are seconds since the epoch."""

    challenge: str
    attempt: float
    what: ScoreEvent
    at: float


@dataclass(frozen=True)
class TraineeAttempt:
    seat: str
    challenge: str
    started: float  # when the lab was ready or a game day's fault struck, in seconds since the epoch
    # `shown`: `challenge solve` did the work. `left`: abandoned unsolved, or a game day that was stopped.
    state: Literal["working", "solved", "shown", "left"]
    seconds: float | None  # until the first successful `check`, until `solve`, or until now; None if `left`
    hints: int  # the number of hints shown in that time; `challenge explain` counts as all of them


_ADAPTER = TypeAdapter(ScoreEntry)


def _journal_file(seat: str) -> Path:
    if TRAINEE_NAME_PATTERN.fullmatch(seat):
        return locations.classroom_directory() / f"{seat}.jsonl"
    return locations.state_directory() / PERSONAL_JOURNAL


def record_score(lab: Lab, state: ChallengeState, event: ScoreEvent, at: float | None = None) -> None:
    """Append an event to the journal of the lab's trainee, by default as of now. Does nothing after their class."""
    file = _journal_file(lab.directory.name)  # a trainee's lab is named after their seat
    if file.parent.is_dir():  # the directory is gone once the class has ended
        challenge = GAME_DAY if state.hidden else Path(state.name).name  # a game day's fault is secret
        entry = ScoreEntry(challenge, attempt=state.at, what=event, at=time.time() if at is None else at)
        with file.open("ab", buffering=0) as journal:
            journal.write(_ADAPTER.dump_json(entry) + b"\n")


def read_attempts(lab: Lab) -> list[TraineeAttempt]:
    """Return the attempts of the lab's trainee, oldest first. Raises UsageProblem if their journal is damaged."""
    seat = lab.directory.name
    return group_attempts(seat, read_journal(seat), time.time() if has_challenge(lab) else None)


def find_game_day_end(lab: Lab, since: float) -> GameDayEnd | None:
    """Return how a game day in this lab ended, if it did so after `since`, in seconds since the epoch."""
    with suppress(FileNotFoundError):
        since = max(since, lab.plan_file.stat().st_mtime)  # an earlier game day says nothing about a new lab
    for entry in reversed(read_journal(lab.directory.name)):
        if entry.at >= since and (entry.what == "repaired" or entry.what == "stopped"):
            return entry.what
    return None


def read_journal(seat: str) -> list[ScoreEntry]:
    """Read a seat's journal, or the personal one if `seat` is not a trainee's name. A partial last line is ignored.

    Raises UsageProblem if it is damaged.
    """
    file = _journal_file(seat)
    try:
        complete_lines = file.read_bytes().split(b"\n")[:-1] if file.exists() else []
        return [_ADAPTER.validate_json(line) for line in complete_lines]
    except ValidationError as error:
        raise UsageProblem(message("{path}: {problem}", path=file, problem=describe_validation_error(error))) from None


def group_attempts(seat: str, entries: Sequence[ScoreEntry], now: float | None) -> list[TraineeAttempt]:
    """Group a journal into attempts, oldest first. `now` is None if the seat has no challenge in progress."""
    grouped: dict[float, list[ScoreEntry]] = defaultdict(list)
    for entry in entries:
        grouped[entry.attempt].append(entry)
    # Only the latest attempt can still be in progress.
    return [_summarize_attempt(seat, group, now if start == max(grouped) else None) for start, group in grouped.items()]


def _summarize_attempt(seat: str, journal: Sequence[ScoreEntry], now: float | None) -> TraineeAttempt:
    first = journal[0]
    hints = 0
    # A game day that ends before its fault has no "started" entry.
    started = first.at if first.what == "started" else first.attempt
    for entry in journal:
        if entry.what == "solved" or entry.what == "shown":
            return TraineeAttempt(seat, first.challenge, started, entry.what, entry.at - started, hints)
        if entry.what == "stopped":
            now = None  # the attempt is no longer in progress
        if entry.what == "hint":
            hints = min(hints + 1, HINT_COUNT)
        if entry.what == "explained":
            hints = HINT_COUNT
    if now is None:
        return TraineeAttempt(seat, first.challenge, started, "left", seconds=None, hints=hints)
    return TraineeAttempt(seat, first.challenge, started, "working", now - started, hints)
