"""Learn the range within which one amount is usual: the rows of a table, or the rows, files or bytes of a store."""

import statistics
from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from typing import NamedTuple

from swarmdrill._internal.commands.verify.history.lessons import Lesson, Standing
from swarmdrill._internal.commands.verify.history.records import StoreSize

TOLERATED_LOSS = 99  # rows or files
_LEAST_KEPT_SHARE = 0.9  # of a part that has never shrunk
_LEVEL_NIGHTS = 5  # a part's level is the median of so many nights, so that a short backlog does not set it
_SHRINK_MARGIN = 2.5  # an exponent: a part that has kept 80 % before may keep 57 %
_LEAST_KEPT_OF_DIP = 0.6  # this limits the margin of a deep dip: a part that has kept half before must keep 30 %
_RECOVERY_TIME = timedelta(days=45)  # later growth is no recovery

_NIGHTS_UNTIL_FILLED = 30  # a table that was empty at first, and has had rows for so long, must keep some
_STEADY_SHARE = 0.8  # a small table that has always kept this much of its peak is steady
_LEAST_STEADY_ROWS = 20
_LEAST_KEPT_WHEN_STEADY = 0.25


class _Dip(NamedTuple):
    time: datetime
    peak: int
    amount: int


class Range:
    """Tracks the usual level of an amount, and the dips from which it has recovered.

    After a loss that was reported and not accepted, the range widens no further until a loss is accepted.
    So a fault that was caught once is caught whenever it returns.
    """

    def __init__(self) -> None:
        self.amounts: list[int] = []  # since the last accepted loss
        self.is_doubted = False
        self.has_accepted_loss = False
        self._is_rising = True
        self._highest_median = 0
        self._peak = 0
        self._dips: list[_Dip] = []  # those that may still recover
        self._deepest_recovered = 1.0
        self._deepest = 1.0
        self._times_emptied = 0
        self._nights_since_empty = _NIGHTS_UNTIL_FILLED

    @property
    def level(self) -> float:
        """The highest amount that it has held. A slow loss cannot lower it."""
        if self._is_rising:
            return self.amounts[-1]
        return self._highest_median if len(self.amounts) >= _LEVEL_NIGHTS else statistics.median(self.amounts)

    @property
    def least_share(self) -> float:
        """The share of its level that it must keep, by the deepest dip from which it has recovered."""
        return max(float(self._deepest_recovered**_SHRINK_MARGIN), self._deepest_recovered * _LEAST_KEPT_OF_DIP)

    def has_shrunk(self, amount: int, tolerated: float = TOLERATED_LOSS) -> bool:
        level = self.level
        if _is_within(amount, level, tolerated):
            return False
        # Small counts vary by chance, so a part that is known to shrink gets both tolerances.
        return self.least_share >= _LEAST_KEPT_SHARE or amount < level * self.least_share - tolerated

    def has_lost_rows(self, rows: int) -> bool:
        """Whether a table has shrunk. Unlike `has_shrunk`, this also protects the smallest ones."""
        if not rows and not self.amounts[-1] and not self.is_doubted:
            return False
        may_be_empty = self._times_emptied > 1 or self._nights_since_empty < _NIGHTS_UNTIL_FILLED
        if not rows and not may_be_empty:
            return True
        is_steady = len(self.amounts) >= _LEVEL_NIGHTS and self._deepest >= _STEADY_SHARE
        if is_steady and self.level >= _LEAST_STEADY_ROWS and rows < self.level * _LEAST_KEPT_WHEN_STEADY:
            return True
        return self.has_shrunk(rows)

    def add(self, time: datetime, amount: int, *, teaches: bool) -> None:
        self._nights_since_empty += bool(amount)
        if teaches and not self.is_doubted:
            self._learn(time, amount)
        amounts = self.amounts
        self._is_rising = self._is_rising and (not amounts or amounts[-1] < amount)
        amounts.append(amount)
        if amount > self._highest_median or len(amounts) == _LEVEL_NIGHTS:
            self._raise_level()

    def accept_loss(self, time: datetime, amount: int) -> None:
        """Make the amount the new level. The loss widens the range only as far as it is later made up for."""
        self.is_doubted, self.has_accepted_loss = False, True
        self._peak = max([self._peak, *(dip.peak for dip in self._dips if time - dip.time <= _RECOVERY_TIME)])
        self._learn(time, amount)
        self._times_emptied += not amount  # on top of the one just counted, since one acceptance is enough
        self.amounts, self._is_rising, self._highest_median, self._peak = [amount], True, 0, amount

    def _raise_level(self) -> None:
        if len(self.amounts) >= _LEVEL_NIGHTS:
            median = sorted(self.amounts[-_LEVEL_NIGHTS:])[_LEVEL_NIGHTS // 2]
            self._highest_median = max(self._highest_median, median)

    def _learn(self, time: datetime, amount: int) -> None:
        """A dip counts as far as the amount has both fallen and risen again, so a steady decline teaches nothing."""
        if not amount:
            self._times_emptied += bool(self.amounts and self.amounts[-1])
            self._nights_since_empty = 0
        if self._dips:
            self._learn_from_recovery(time, amount)
        if amount >= self._peak:
            self._peak = amount
            return
        self._deepest = min(self._deepest, amount / self._peak)
        if amount < self._peak * self._deepest_recovered:
            # A later dip that is as deep makes an earlier one from the same peak redundant.
            self._dips = [dip for dip in self._dips if dip.amount < amount or dip.peak > self._peak]
            self._dips.append(_Dip(time, self._peak, amount))

    def _learn_from_recovery(self, time: datetime, amount: int) -> None:
        open_dips = []
        for dip in self._dips:
            if time - dip.time > _RECOVERY_TIME:
                continue
            if amount > dip.amount:
                self._deepest_recovered = min(self._deepest_recovered, dip.amount / min(dip.peak, amount))
            if dip.amount < dip.peak * self._deepest_recovered:
                open_dips.append(dip)
        self._dips = open_dips


def learn_range(series: Iterable[tuple[Lesson, int]], is_loss: Callable[[Range, int, StoreSize], bool]) -> Range:
    """Return the range of an amount from its nights. `is_loss` tells whether it was what a night was reported for."""
    learned = Range()
    for lesson, amount in series:
        standing = lesson.standing
        is_unusual = standing is Standing.REPORTED or standing is Standing.ACCEPTED
        is_lost = is_unusual and bool(learned.amounts) and is_loss(learned, amount, lesson.store)
        if standing is Standing.REPORTED:
            learned.is_doubted |= is_lost
        elif is_lost:
            learned.accept_loss(lesson.time, amount)
        else:
            learned.add(lesson.time, amount, teaches=standing is not Standing.UNPROVEN)
    return learned


def is_near_highest(rows: int, highest: int) -> bool:
    """Whether a table is usual in any range, which spares learning that of most tables."""
    return rows >= highest * _LEAST_KEPT_WHEN_STEADY and _is_within(rows, highest, TOLERATED_LOSS)


def _is_within(amount: int, level: float, tolerated: float) -> bool:
    return amount >= level * _LEAST_KEPT_SHARE or level - amount <= tolerated
