"""Find a store whose contents have stood still for longer than they usually do."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from swarmdrill._internal.commands.verify.history.lessons import Lesson, Night, Standing

_CHANGES_BEFORE_FROZEN = 5
_SHORTEST_STANDSTILL = timedelta(days=4)
_SCHEDULE_JITTER = timedelta(hours=12)


@dataclass(frozen=True)
class Standstill:
    """`longest_before` is the longest pause that has passed or was accepted."""

    since: datetime
    longest_before: timedelta


def find_standstill(lessons: Sequence[Lesson], tonight: Night) -> Standstill | None:
    """After a standstill that was reported and not accepted, no pause raises the limit until one is accepted."""
    contents: set[str] = set()
    since, changes, is_doubted = tonight.time, -1, False
    longest = passed_pause = timedelta()  # the current pause teaches only once it has ended without a report

    def is_too_long(pause: timedelta) -> bool:
        limit = max(_SHORTEST_STANDSTILL, _with_margin(longest))
        return changes >= _CHANGES_BEFORE_FROZEN and pause > limit + _SCHEDULE_JITTER

    for time, store, standing in lessons:
        if not store.fingerprints:
            continue
        if contents.isdisjoint(store.fingerprints):
            if standing is Standing.REPORTED:
                continue  # a damaged backup differs from the last one, although the data may not have changed
            longest = longest if is_doubted else max(longest, passed_pause)
            since, changes, passed_pause = time, changes + 1, timedelta()
        contents = set(store.fingerprints)
        pause = time - since
        if standing is Standing.REPORTED:
            is_doubted |= is_too_long(pause)
        elif standing is Standing.ACCEPTED and is_too_long(pause):
            longest, is_doubted = pause, False
        elif standing is not Standing.UNPROVEN:
            passed_pause = pause
    if contents.isdisjoint(tonight.store.fingerprints) or not is_too_long(tonight.time - since):
        return None
    return Standstill(since, longest)


def _with_margin(pause: timedelta) -> timedelta:
    """Allow a week after a weekend, ten days after a long one, and three weeks after ten days."""
    return min(3.5 * pause, 1.5 * pause + timedelta(days=6))
