"""Render a class's results as a table of seats (trainees' accounts) and challenges, or as CSV with every attempt.

The class may see the table, so it names neither a challenge's fault nor the moment at which a game day's fault strikes.
"""

import csv
import io
import statistics
from collections.abc import Sequence
from datetime import UTC, datetime

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.text import align_columns, display_width
from swarmdrill._internal.training import curriculum
from swarmdrill._internal.training.classroom import notices, scores
from swarmdrill._internal.training.classroom.roster import ClassRoster
from swarmdrill._internal.training.classroom.scores import TraineeAttempt


def class_attempts(roster: ClassRoster) -> list[TraineeAttempt]:
    attempts = [attempt for seat in roster.seats for attempt in scores.read_attempts(seat.lab)]
    return sorted(attempts, key=lambda each: each.started)


def starting_seats(roster: ClassRoster, attempts: Sequence[TraineeAttempt]) -> list[str]:
    """Return the seats for which `class start` has announced a challenge that has not begun yet."""
    names = []
    for seat in roster.seats:
        notice = notices.read_notice(seat.name)
        if notice and notice.kind == "starting":
            has_begun = any(each.seat == seat.name and each.started > notice.posted_at for each in attempts)
            if not has_begun:
                names.append(seat.name)
    return names


def render_board(roster: ClassRoster, language: str, width: int) -> str:
    attempts = class_attempts(roster)
    starting = starting_seats(roster, attempts)
    attempts = [attempt for attempt in attempts if not _is_secret(attempt)]
    parts = []
    if attempts or not starting:
        parts.append(render_table([seat.name for seat in roster.seats], attempts, language, width))
    if starting:
        parts.append(translated(message("a challenge is starting for {seats}", seats=starting), language))
    return "\n\n".join(parts)


def _is_secret(attempt: TraineeAttempt) -> bool:
    """Return whether this is a running game day whose team may not have noticed the fault."""
    return attempt.challenge == scores.GAME_DAY and attempt.state == "working" and not attempt.hints


def render_table(seats: Sequence[str], attempts: Sequence[TraineeAttempt], language: str, width: int) -> str:
    """Render the scoreboard. Challenges that do not fit into `width` columns continue in another table below."""
    if not attempts:
        return translated(message("nobody has started a challenge yet"), language)
    row_labels = ["", *seats, *(translated(each, language) for each in (message("solved by"), message("median time")))]
    tables = [[row_labels]]  # each table is a list of columns, the first of which has the row labels
    numbers = {name: f"#{challenge.order}" for name, challenge in curriculum.ordered_challenges().items()}
    for challenge in dict.fromkeys(each.challenge for each in attempts):
        cells = _challenge_cells(seats, [each for each in attempts if each.challenge == challenge])
        column = [numbers.get(challenge, challenge), *(translated(cell, language) for cell in cells)]
        is_too_wide = any(display_width(line) > width for line in _table_lines([*tables[-1], column]))
        if is_too_wide and len(tables[-1]) > 1:  # a table has at least one challenge, however wide
            tables.append([row_labels])
        tables[-1].append(column)
    legend = message("times are minutes:seconds; ? = one hint; shown = used `challenge solve`")
    rendered_tables = ["\n".join(_table_lines(table)) for table in tables]
    return "\n\n".join([*rendered_tables, translated(legend, language)])


def _table_lines(columns: Sequence[Sequence[str]]) -> list[str]:
    return align_columns(zip(*columns, strict=True))


def _challenge_cells(seats: Sequence[str], attempts: Sequence[TraineeAttempt]) -> list[Message | str]:
    """Return a challenge's cells: each seat's first successful attempt or else its last, then the totals."""
    attempt_by_seat: dict[str, TraineeAttempt] = {}
    for each in attempts:
        if each.seat not in attempt_by_seat or attempt_by_seat[each.seat].state != "solved":
            attempt_by_seat[each.seat] = each
    solve_seconds = [each.seconds or 0 for each in attempt_by_seat.values() if each.state == "solved"]
    return [
        *(_describe_attempt(attempt_by_seat[seat]) if seat in attempt_by_seat else "-" for seat in seats),
        f"{len(solve_seconds)}/{len(seats)}",
        _format_duration(statistics.median(solve_seconds)) if solve_seconds else "-",
    ]


def _describe_attempt(attempt: TraineeAttempt) -> Message:
    duration = f"{_format_duration(attempt.seconds or 0)} {'?' * attempt.hints}".strip()
    return {
        "solved": message("solved {time}", time=duration),
        "working": message("working {time}", time=duration),
        "shown": message("shown {time}", time=duration),
        "left": message("not finished"),
    }[attempt.state]


def _format_duration(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def as_csv(attempts: Sequence[TraineeAttempt]) -> str:
    """Render every attempt as CSV, which is never translated."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(("seat", "challenge", "started", "state", "seconds", "hints"))
    for each in attempts:
        started = datetime.fromtimestamp(each.started, UTC).isoformat(timespec="seconds")
        seconds = None if each.seconds is None else int(each.seconds)
        writer.writerow((each.seat, each.challenge, started, each.state, seconds, each.hints))
    return text.getvalue()
