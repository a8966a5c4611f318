"""Judge a store by its earlier nights. The rules are pure, and `python -m simulated_years` measures them.

A part is a table, a collection, one of Redis's databases, or a store's files.
"""

import statistics
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise, takewhile

from swarmdrill._internal.commands.verify.history.lessons import Lesson, Night, Standing, list_lessons
from swarmdrill._internal.commands.verify.history.ranges import TOLERATED_LOSS, Range, is_near_highest, learn_range
from swarmdrill._internal.commands.verify.history.records import Part, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.rotation import list_rotated
from swarmdrill._internal.commands.verify.history.standstill import Standstill, find_standstill

_LEAST_KEPT_BY_STORE = 0.5
_STORE_NIGHTS = 7
_MOST_LOST_BY_MERGED = 0.1
_MERGED_FALL_MARGIN = 3


@dataclass(frozen=True)
class Loss:
    """A part that has vanished, if `amount` is None, or has shrunk. The `part` of a whole store is empty."""

    part: str
    usual: float
    amount: int | None


@dataclass(frozen=True)
class Anomalies:
    """A store's losses and standstill.

    Args:
        recent: its amounts on the last nights on which it was usual or accepted.
        last_usual: the store on the last of those nights.
    """

    recent: Sequence[int] = ()
    losses: Sequence[Loss] = ()
    standstill: Standstill | None = None
    last_usual: StoreSize | None = None


def find_anomalies(earlier: Sequence[Night], tonight: Night) -> Anomalies:
    """Compare a store with its `earlier` nights, the oldest first, each of which has its ruling."""
    lessons, store = list_lessons(earlier, tonight), tonight.store
    trusted = _list_trusted(lessons)
    if not trusted or store.amount is None:
        return Anomalies()
    last_usual = trusted[-1].store
    whole = learn_range(((lesson, lesson.store.amount or 0) for lesson in lessons), _has_store_shrunk)
    recent = whole.amounts[-_STORE_NIGHTS:]
    losses: list[Loss] = []
    if last_usual.parts and store.parts is not None:
        losses += _find_table_losses([lesson for lesson in lessons if lesson.store.parts is not None], tonight)
    elif _has_sum_shrunk(whole, store.amount, store):  # files, or a result that has only the sum of the rows
        losses.append(Loss("", whole.level, store.amount))
    if not losses and _has_lost_half(whole, store.amount, store):
        losses.append(Loss("", statistics.median(recent), store.amount))
    if losses and last_usual.parts and store.parts is not None and store.has_tables:
        named = {loss.part for loss in losses}
        losses += [
            loss for loss in _find_lost_newcomers(lessons, last_usual.parts, store.parts) if loss.part not in named
        ]
    return Anomalies(recent, losses, find_standstill(lessons, tonight), last_usual)


def _list_trusted(lessons: Sequence[Lesson]) -> list[Lesson]:
    """Return the nights that set the usual size. A loss does not become usual by lasting, but only by acceptance."""
    return [lesson for lesson in lessons if lesson.standing is not Standing.REPORTED]


def _has_store_shrunk(whole: Range, amount: int, store: StoreSize) -> bool:
    return _has_sum_shrunk(whole, amount, store) or _has_lost_half(whole, amount, store)


def _has_sum_shrunk(whole: Range, amount: int, store: StoreSize) -> bool:
    if store.unit is not Unit.BYTES:
        return whole.has_shrunk(amount)
    # Files can be cut without going missing, so bytes are counted in files of average size.
    return bool(store.files and whole.has_shrunk(amount, TOLERATED_LOSS * whole.amounts[-1] / store.files))


def _has_lost_half(whole: Range, amount: int, store: StoreSize) -> bool:
    least_share = _LEAST_KEPT_BY_STORE
    # Log rotation and compaction free most of a store's bytes, but few of its files.
    if store.unit is Unit.BYTES or whole.has_accepted_loss:
        least_share = min(least_share, whole.least_share)
    return amount < statistics.median(whole.amounts[-_STORE_NIGHTS:]) * least_share


def _find_table_losses(lessons: Sequence[Lesson], tonight: Night) -> Iterator[Loss]:
    trusted = _list_trusted(lessons)
    known, tables = trusted[-1].store.parts or {}, tonight.store.parts or {}
    if merged := _find_merged(known, tables):
        yield from _find_merged_losses(merged, trusted)
        tables = {name: part for name, part in tables.items() if part.merged_name not in merged}
    excused = {*merged, *_list_renamed(known, tables), *list_rotated(trusted, tonight)}
    trusted_tables = [lesson.store.parts or {} for lesson in trusted]
    for name, last in known.items():
        rows = tables[name].rows if name in tables else 0
        if name in excused or is_near_highest(rows, max([past[name].rows for past in trusted_tables if name in past])):
            continue
        learned = learn_range(_list_rows(name, lessons), lambda learned, rows, _: learned.has_lost_rows(rows))
        is_missing = name not in tables and tonight.store.has_tables
        if is_missing and last.rows and not _was_dropped_before(name, trusted):
            yield Loss(name, last.rows, None)
        elif learned.has_lost_rows(rows):
            yield Loss(name, learned.level or last.rows, None if is_missing else rows)


def _find_lost_newcomers(
    lessons: Sequence[Lesson], known: Mapping[str, Part], tables: Mapping[str, Part]
) -> Iterator[Loss]:
    """Yield the tables that have come and gone while a report was open, because accepting it would cover them too.

    They are no alarm by themselves, since a wrong dump may have brought them.
    """
    newcomers: dict[str, int] = {}
    for lesson in takewhile(lambda lesson: lesson.standing is Standing.REPORTED, reversed(lessons)):
        for name, part in (lesson.store.parts or {}).items():
            if part.rows and not (name in known and known[name].rows):
                newcomers.setdefault(name, part.rows)
    for name, rows in newcomers.items():
        if name not in tables:
            yield Loss(name, rows, None)
        elif not tables[name].rows and (name not in known or rows > TOLERATED_LOSS):
            yield Loss(name, rows, 0)


def _list_rows(table: str, lessons: Sequence[Lesson]) -> Iterator[tuple[Lesson, int]]:
    """Yield a table's rows from its first night on. A database of Redis is empty while it is absent."""
    exists = not lessons[-1].store.has_tables
    for lesson in lessons:
        part = (lesson.store.parts or {}).get(table)
        exists = exists or (part is not None and lesson.standing is not Standing.REPORTED)
        if exists:
            yield lesson, part.rows if part else 0


def _list_renamed(known: Mapping[str, Part], tables: Mapping[str, Part]) -> Collection[str]:
    """Return the tables whose rows are all in a new one. Each new one stands for a single old one."""
    new_contents = [(part.rows, part.fingerprint) for name, part in tables.items() if name not in known]
    renamed = set()
    for name, part in known.items():
        if name not in tables and part.rows and (part.rows, part.fingerprint) in new_contents:
            new_contents.remove((part.rows, part.fingerprint))
            renamed.add(name)
    return renamed


def _was_dropped_before(table: str, trusted: Sequence[Lesson]) -> bool:
    """Whether the user has accepted before that the table vanished with its rows, so that it may come and go."""
    had_rows = False
    for lesson in trusted:
        part = (lesson.store.parts or {}).get(table)
        if had_rows and not part and lesson.standing is Standing.ACCEPTED:
            return True
        had_rows = bool(part and part.rows)
    return False


def _find_merged(known: Mapping[str, Part], tables: Mapping[str, Part]) -> dict[str, list[int]]:
    """Return the rows of tonight's tables that the last night, in a result of an earlier version, has as one part."""
    merged = defaultdict[str, list[int]](list)
    for part in tables.values():
        if part.merged_name in known:
            merged[part.merged_name].append(part.rows)
    return merged


def _find_merged_losses(merged: Mapping[str, Sequence[int]], trusted: Sequence[Lesson]) -> Iterator[Loss]:
    """Only the sum is known. It may fall by less than half a table, and only about as far as it has before."""
    trusted_tables = [lesson.store.parts or {} for lesson in trusted]
    for name, counts in merged.items():
        sums, rows = [past[name].rows for past in trusted_tables if name in past], sum(counts)
        usual_table = statistics.median([count for count in counts if count] or [0])
        allowed = min(usual_table / 2, sums[-1] * _MOST_LOST_BY_MERGED)
        if len(sums) >= _STORE_NIGHTS:
            falls = [before - after for before, after in pairwise(sums) if before - after < allowed]
            allowed = min(allowed, _MERGED_FALL_MARGIN * max(falls, default=0))
        if sums[-1] - rows > max(allowed, TOLERATED_LOSS) or (not rows and all(sums)):
            yield Loss(name, sums[-1], rows)
