"""What was timed, to look at: a table of its parts, and a picture with a lane for each machine."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING

from swarmdrill.base.events import Span, Timed
from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, said
from swarmdrill.base.text import aligned, columns
from swarmdrill.report import templates

if TYPE_CHECKING:
    from jinja2 import Template

# Of the picture, in pixels: its text is 12 high.
WIDTH, LABELS, LANE, BAR, HEAD = 960, 110, 28, 18, 44
LETTER = 6.6
MOST_TICKS = 10
# Okabe and Ito's palette, which stays apart for the colour-blind; black text can be read on each.
COLOURS = ("#e69f00", "#56b4e9", "#f0e442", "#cc79a7", "#9ad0b9", "#d9a384", "#8fb4d9", "#c9c9c9")


@dataclass(frozen=True)
class TimelineBar:
    """A part in its lane: its position in pixels, its colour, its label and its description."""

    left: float
    width: float
    colour: str
    label: str
    told: Message


@dataclass(frozen=True)
class Lane:
    """The bars of one machine, or of the whole, and how far from the top they are, in pixels."""

    name: str
    top: int
    bars: tuple[TimelineBar, ...]


def table(event: Timed, say: Callable[[Message], str] = str) -> list[str]:
    """A line for each part: its name, how long it took, and when it ended, counted from the beginning.

    `say` makes a text of each, in whatever language.
    """
    if not event.whole:
        return []
    began = event.whole[0].began
    rows = [
        (
            say(span.what),
            say(said("{seconds:7.1f} s", seconds=span.seconds)),
            say(said("at {end:6.1f} s", end=span.ended - began)),
        )
        for span in event.whole
    ]
    return aligned(rows)


def svg(event: Timed, language: str = "en") -> str:
    """The picture: the whole in the first lane, each machine in one of its own, seconds from the beginning below."""
    event = replace(
        event, spans=tuple(replace(s, what=said("{text}", text=translated(s.what, language))) for s in event.spans)
    )
    began, ended = _limits(event)
    seconds = ended - began or 1.0
    scale = (WIDTH - LABELS - 10) / seconds
    step = tick_step(seconds)
    drawn, colours = lanes(event, scale), _colours(event)
    return picture("timeline.svg", language).render(
        title=said("{title}: {seconds:.1f} s", title=event.title, seconds=event.seconds),
        lanes=drawn,
        ticks=[(round(LABELS + at * step * scale, 1), at * step) for at in range(int(seconds / step) + 1)],
        colours=colours,
        width=WIDTH,
        bar=BAR,
        bottom=HEAD + LANE * len(drawn),
        legend=WIDTH / max(len(colours), 1),
    )


def lanes(event: Timed, scale: float) -> tuple[Lane, ...]:
    """That of the whole and those of the machines; a second is `scale` pixels long."""
    (began, _), colours = _limits(event), _colours(event)

    def bar(span: Span) -> TimelineBar:
        width = span.seconds * scale
        return TimelineBar(
            left=round(LABELS + (span.began - began) * scale, 1),
            width=round(max(width, 1), 1),
            colour=colours[span.what],
            label=span.what if columns(span.what) * LETTER < width - 6 else "",
            told=said("{what}: {seconds:.1f} s", what=span.what, seconds=span.seconds),
        )

    names = dict.fromkeys(["", *sorted(span.machine for span in event.spans)])
    return tuple(
        Lane(name or said("swarm"), HEAD + LANE * at, tuple(bar(span) for span in event.spans if span.machine == name))
        for at, name in enumerate(names)
    )


def _limits(event: Timed) -> tuple[float, float]:
    """When the first part began and the last one ended."""
    return min((s.began for s in event.spans), default=0.0), max((s.ended for s in event.spans), default=0.0)


def _colours(event: Timed) -> dict[str, str]:
    """The colour of each part, by its name."""
    names = dict.fromkeys(str(span.what) for span in event.spans)
    return {name: COLOURS[number % len(COLOURS)] for number, name in enumerate(names)}


def tick_step(seconds: float) -> int:
    """The distance of the ticks below the picture, in whole seconds: 1, 2, 5, 10, 20, ..."""
    step, factors = 1, (2, 2.5, 2)
    for factor in factors * 9:
        if seconds / step <= MOST_TICKS:
            break
        step = round(step * factor)
    return step


@cache
def picture(name: str, language: str) -> "Template":
    """A template of `pictures/`."""
    return templates.environment("swarmdrill.report", "pictures", language).get_template(name)
