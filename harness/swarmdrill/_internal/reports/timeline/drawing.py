"""Provide the parts that the timeline's SVG pictures share: labelled boxes, text widths and swarm state colours."""

from dataclasses import dataclass

from swarmdrill._internal.base.text import display_width
from swarmdrill._internal.reports.timing_chart import CHARACTER_WIDTH, COLOURS


@dataclass(frozen=True)
class SvgBox:
    """A rectangle in pixels. `style` is a class in `chronicle.css`; `labels` are alternatives, longest first."""

    left: float
    top: float
    width: float
    height: float
    style: str
    labels: tuple[str, ...] = ()
    colour: str = ""

    @property
    def label(self) -> str:
        """The first label that fits, or ""."""
        return next((each for each in self.labels if text_width(each) + 5 <= self.width), "")


def text_width(text: str) -> float:
    """Estimate the width of a text in pixels."""
    return display_width(text) * CHARACTER_WIDTH


def state_colour(state: str) -> str:
    """Return the colour for the letter that labels a swarm state. Colours repeat, so the letter is shown too."""
    return COLOURS[(ord(state[0]) - ord("B")) % len(COLOURS)]  # B gets the first colour
