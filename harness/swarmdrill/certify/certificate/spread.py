"""Median and range of a figure over several trials, of which some may be known only as "more than"."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill.base.messages import Message, said
from swarmdrill.certify.outcome import Costs, Outage


@dataclass(frozen=True, order=True)
class Figure:
    """Seconds. Where nobody saw the end, `is_exceeded` says that the true figure is higher."""

    seconds: float
    is_exceeded: bool = False

    @property
    def in_words(self) -> Message:
        """A plain number only where it was measured to its end."""
        if math.isinf(self.seconds):
            return said("without a limit (no change came back)")
        if self.is_exceeded:
            return said("more than {seconds:.1f} s", seconds=self.seconds)
        return said("{seconds:.1f} s", seconds=self.seconds)


@dataclass(frozen=True)
class Spread:
    """The median of a figure, its lowest and its highest value."""

    median: Figure
    lowest: Figure
    highest: Figure


def spread(figures: Sequence[Figure | None], trials: int) -> Spread | None:
    """Median and range; None unless each of the trials has the figure."""
    known = sorted(each for each in figures if each is not None)
    if not known or len(known) != trials:
        return None

    def at(lower: int, upper: int) -> Figure:
        # A figure that is exceeded may belong at any higher place, and so it moves all those after it.
        is_exceeded = any(each.is_exceeded for each in known[: upper + 1])
        return Figure((known[lower].seconds + known[upper].seconds) / 2, is_exceeded)

    return Spread(at((trials - 1) // 2, trials // 2), at(0, 0), at(trials - 1, trials - 1))


def rto(costs: Costs) -> Figure | None:
    """How long the recovery took, or how long it was waited for."""
    if costs.rto is not None:
        return Figure(costs.rto)
    return None if costs.more_than is None else Figure(costs.more_than, is_exceeded=True)


def rpo(costs: Costs) -> Figure | None:
    """How old the last change was that came back; infinite where none did."""
    if costs.rpo is not None:
        return Figure(costs.rpo)
    return Figure(math.inf) if costs.changes_lost else None


def longest(outage: Outage | None) -> Figure | None:
    """The longest time without an answer."""
    return Figure(outage.longest, is_exceeded=not outage.ended) if outage else None
