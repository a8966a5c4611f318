"""Lay out the calendar and the charts of the year's page, in the coordinates of their SVG elements."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta

WIDTH, HEIGHT = 460, 150
LEFT, RIGHT, TOP, BOTTOM = 72, 448, 10, 126  # the edges of a chart's plot
_CELL = 17
_CALENDAR_TOP = 18
_MAX_DATE_LABELS = 4


@dataclass(frozen=True)
class Mark:
    """A point of a chart, a cell of the calendar or a label. `style` is its CSS class."""

    x: float
    y: float
    text: str = ""
    style: str = ""


@dataclass(frozen=True)
class Chart:
    title: str
    latest: str
    points: Sequence[Mark]
    levels: Sequence[Mark]
    dates: Sequence[Mark]


@dataclass(frozen=True)
class Calendar:
    width: int
    days: Sequence[Mark]
    months: Sequence[Mark]


@dataclass(frozen=True)
class Reading:
    time: datetime
    value: float
    style: str


def plot(
    title: str, readings: Sequence[Reading], period: tuple[datetime, datetime], describe: Callable[[float], str]
) -> Chart:
    """Lay out one or more readings, oldest first. The scale starts at zero, so that a loss appears in proportion."""
    began, ended = period
    length = max(ended - began, timedelta(days=1))
    top = _round_up(max(reading.value for reading in readings))

    def locate(time: datetime, value: float) -> tuple[float, float]:
        x = LEFT + (RIGHT - LEFT) * ((time - began) / length)
        return round(x, 1), round(BOTTOM - (BOTTOM - TOP) * value / top, 1)

    points = []
    for reading in readings:
        points.append(Mark(*locate(reading.time, reading.value), style=reading.style))
    levels = [Mark(*locate(began, value), describe(value)) for value in (0, top / 2, top)]
    steps = min(length.days, _MAX_DATE_LABELS - 1)
    times = [began + length * step / steps for step in range(steps + 1)]
    dates = [Mark(*locate(time, 0), f"{time:%Y-%m-%d}") for time in times]
    return Chart(title, describe(readings[-1].value), points, levels, dates)


def _round_up(value: float) -> float:
    """Return a round number that is at least `value`, and whose half is whole."""
    if value <= 2:
        return 2
    magnitude = 10 ** math.floor(math.log10(value))
    factors = (1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10) if magnitude > 10 else (1, 2, 4, 6, 8, 10)
    return next(float(factor * magnitude) for factor in factors if factor * magnitude >= value)


def lay_out_calendar(days: Mapping[date, tuple[str, str]]) -> Calendar:
    """Give each week a column, from Monday to Sunday. `days` has the tooltip and the style of one or more dates."""
    first, last = min(days), max(days)
    monday = first - timedelta(days=first.weekday())

    def column(day: date) -> int:
        return (day - monday).days // 7 * _CELL

    cells = [Mark(column(day), _CALENDAR_TOP + day.weekday() * _CELL, *days[day]) for day in sorted(days)]
    months = [Mark(column(day), 0, f"{day:%Y-%m}") for day in _list_labelled_days(first, last)]
    return Calendar(column(last) + 4 * _CELL, cells, months)


def _list_labelled_days(first: date, last: date) -> Iterator[date]:
    """Yield the first day of each month, and the very first one if its label has room."""
    if 1 < first.day <= 7 or (first.day > 1 and (first.year, first.month) == (last.year, last.month)):
        yield first
    for number in range((last - first).days + 1):
        if (day := first + timedelta(days=number)).day == 1:
            yield day
