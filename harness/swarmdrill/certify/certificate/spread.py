"""Median and range of a figure over several trials, of which some may be known only as "more than"."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill.drill.figures import Figure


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
