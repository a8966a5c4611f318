"""Judge a store by its earlier nights. The rules are pure, and `python -m simulated_years` measures them.

A part is a table, a collection, one of Redis's databases, or a store's files.
"""

import statistics
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import groupby, pairwise

from swarmdrill._internal.commands.verify.history.records import SizeRuling, StoreSize, Unit

_LEAST_KEPT_SHARE = 0.9  # of a part that has never shrunk
_TOLERATED_LOSS = 99  # rows or files
_LEAST_KEPT_BY_STORE = 0.5
_STORE_NIGHTS = 7
_LEVEL_NIGHTS = 5  # a part's level is the median of so many nights, so that a short backlog does not set it
_SHRINK_MARGIN = 2.5  # an exponent: a part that has kept 80 % before may keep 57 %
_RECOVERY_TIME = timedelta(days=45)  # later growth is no recovery
_DOUBTED_DIP_MEMORY = timedelta(days=60)  # a dip that was not proven, and has not recurred by then, was a fault

_CHANGES_BEFORE_FROZEN = 5
_SHORTEST_STANDSTILL = timedelta(days=4)
_SCHEDULE_JITTER = timedelta(hours=12)

_TRUSTED = frozenset(SizeRuling) - {SizeRuling.SHRUNK, SizeRuling.VANISHED, SizeRuling.UNKNOWN}


@dataclass(frozen=True)
class Night:
    """A store as one run restored it. `time` is that of the backup."""

    time: datetime
    store: StoreSize


@dataclass(frozen=True)
class Loss:
    """A part that has vanished, if `amount` is None, or has shrunk. The `part` of a whole store is empty."""

    part: str
    usual: float
    amount: int | None


@dataclass(frozen=True)
class Standstill:
    since: datetime
    longest_before: timedelta


@dataclass(frozen=True)
class Anomalies:
    """A store's losses and standstill. `recent` has its amounts on the last nights that were proven."""

    recent: Sequence[int] = ()
    losses: Sequence[Loss] = ()
    standstill: Standstill | None = None


def find_anomalies(earlier: Sequence[Night], tonight: Night) -> Anomalies:
    """Compare a store with its `earlier` nights, the oldest first, each of which has its ruling."""
    measured = [night for night in earlier if night.store.amount is not None]
    trusted = _list_trusted(measured)
    if not trusted or tonight.store.amount is None:
        return Anomalies()
    recent = [night.store.amount or 0 for night in trusted[-_STORE_NIGHTS:]]
    lessons = [night for night in measured if _teaches(night, tonight.time)]
    losses = [*_find_part_losses(trusted, lessons, tonight.store)]
    if not losses and _has_lost_half(recent, lessons, tonight.store):
        losses.append(Loss("", statistics.median(recent), tonight.store.amount))
    return Anomalies(recent, losses, _find_standstill(measured, tonight))


def _list_trusted(nights: Sequence[Night]) -> list[Night]:
    """Return the nights that set the usual size. A loss does not become usual by lasting, but only by acceptance."""
    trusted: list[Night] = []
    for night in nights:
        if night.store.ruling is SizeRuling.ACCEPTED:
            trusted.clear()
        if night.store.ruling in _TRUSTED:
            trusted.append(night)
    return trusted


def _teaches(night: Night, now: datetime) -> bool:
    if night.store.ruling is SizeRuling.SHRUNK:
        return now - night.time < _DOUBTED_DIP_MEMORY
    return night.store.ruling in _TRUSTED  # a dump that lacks tables says nothing about the range of the others


def _has_lost_half(recent: Sequence[int], lessons: Sequence[Night], store: StoreSize) -> bool:
    least_share = _LEAST_KEPT_BY_STORE
    if store.unit is Unit.BYTES:  # log rotation and compaction free most of a store's bytes, but few of its files
        least_share = min(least_share, _find_least_share(lessons, part=""))
    return (store.amount or 0) < statistics.median(recent) * least_share


def _find_part_losses(trusted: Sequence[Night], lessons: Sequence[Night], store: StoreSize) -> Iterator[Loss]:
    if store.unit is Unit.BYTES and not store.files:
        return
    last_parts = trusted[-1].store.parts
    if not last_parts or store.parts is None:  # files, or a result that has only the sum of the rows
        parts = [""]
    else:
        parts = [*last_parts]
        trusted = [night for night in trusted if night.store.parts is not None]
        lessons = [night for night in lessons if night.store.parts is not None]
        renamed = _list_renamed(trusted[-1].store, store)
        parts = [part for part in parts if part not in renamed]
    for part in parts:
        amount = _amount_of(store, part)
        if last_parts and part and part not in (store.parts or ()) and not _comes_and_goes(part, lessons):
            yield Loss(part, last_parts[part].rows, None)
            continue
        amounts = [_amount_of(night.store, part) for night in trusted if _has_part(night.store, part)]
        # Files can be cut without going missing, so bytes are counted in files of average size.
        tolerated = _TOLERATED_LOSS * (amounts[-1] / store.files if store.files else 1)
        if _is_within(amount, max(amounts), tolerated):  # the usual case needs no statistics
            continue
        level = _find_level(amounts)
        if _is_within(amount, level, tolerated):
            continue
        least_share = _find_least_share(lessons, part)
        # Small counts vary by chance, so a part that is known to shrink gets both tolerances.
        if least_share >= _LEAST_KEPT_SHARE or amount < level * least_share - tolerated:
            yield Loss(part, level, amount)


def _has_part(store: StoreSize, part: str) -> bool:
    return not part or part in (store.parts or ())


def _amount_of(store: StoreSize, part: str) -> int:
    if not part:
        return store.amount or 0
    return store.parts[part].rows if store.parts and part in store.parts else 0


def _is_within(amount: int, level: float, tolerated: float) -> bool:
    return amount >= level * _LEAST_KEPT_SHARE or level - amount <= tolerated


def _list_renamed(before: StoreSize, now: StoreSize) -> Collection[str]:
    """Return the tables whose rows are all in a new one."""
    old_parts, new_parts = before.parts or {}, now.parts or {}
    new_contents = [part for name, part in new_parts.items() if name not in old_parts and part.rows]
    return {name for name, part in old_parts.items() if name not in new_parts and part in new_contents}


def _comes_and_goes(part: str, lessons: Sequence[Night]) -> bool:
    """Whether the part may be absent: an empty database of Redis, or a table that returned after a proven absence."""
    if not lessons[-1].store.has_tables:
        return True
    presences = [is_present for is_present, _ in groupby(_has_part(night.store, part) for night in lessons)]
    return presences.count(True) > 1


def _find_level(amounts: Sequence[int]) -> float:
    """Return the highest size that a part has held. A slow loss cannot lower it."""
    if all(before < after for before, after in pairwise(amounts)):
        return amounts[-1]
    ends = range(min(_LEVEL_NIGHTS, len(amounts)), len(amounts) + 1)
    return max(statistics.median(amounts[max(0, end - _LEVEL_NIGHTS) : end]) for end in ends)


def _find_least_share(nights: Sequence[Night], part: str) -> float:
    """Return the share of its level that a part must keep, by the deepest dip from which it has recovered.

    A dip counts as far as the part has both fallen and risen again, so a steady decline teaches nothing.
    """
    amounts = [_amount_of(night.store, part) for night in nights]
    deepest, peak = 1.0, 0
    for index, (night, amount) in enumerate(zip(nights, amounts, strict=True)):
        peak = max(peak, amount)
        if amount >= peak * deepest:
            continue
        recovered = amount
        for later, later_amount in zip(nights[index + 1 :], amounts[index + 1 :], strict=True):
            if later.time - night.time > _RECOVERY_TIME:
                break
            recovered = max(recovered, later_amount)
        if recovered > amount:
            deepest = min(deepest, amount / min(peak, recovered))
    return float(deepest**_SHRINK_MARGIN)


def _find_standstill(earlier: Sequence[Night], tonight: Night) -> Standstill | None:
    spells: list[list[Night]] = []  # each has the successive nights with the same contents
    for night in (*earlier, tonight):
        if not night.store.fingerprints:
            continue
        if spells and not set(night.store.fingerprints).isdisjoint(spells[-1][-1].store.fingerprints):
            spells[-1].append(night)
        else:
            spells.append([night])
    if not tonight.store.fingerprints or len(spells) <= _CHANGES_BEFORE_FROZEN:
        return None
    *ended, current = spells
    longest = max(spell[-1].time - spell[0].time for spell in ended)
    # The margin applies only to the nights that passed, so that a long fault does not hide a longer one.
    passed = [night.time - spell[0].time for spell in ended for night in spell if _has_passed(night)]
    passed += [night.time - current[0].time for night in current[:-1] if night.store.ruling is SizeRuling.ACCEPTED]
    limit = max(_SHORTEST_STANDSTILL, longest, _with_margin(max(passed, default=timedelta())))
    is_frozen = tonight.time - current[0].time > limit + _SCHEDULE_JITTER
    return Standstill(current[0].time, longest) if is_frozen else None


def _with_margin(pause: timedelta) -> timedelta:
    """Allow a week after a weekend, ten days after a long one, and three weeks after ten days."""
    return min(3.5 * pause, 1.5 * pause + timedelta(days=6))


def _has_passed(night: Night) -> bool:
    return night.store.ruling in _TRUSTED and night.store.ruling is not SizeRuling.FROZEN
