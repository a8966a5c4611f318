"""What the pictures of a chronicle have in common: boxes with labels, and the colours of states."""

from dataclasses import dataclass

from swarmdrill.base.text import columns
from swarmdrill.report.timeline import COLOURS, LETTER


@dataclass(frozen=True)
class DrawnBox:
    """A rectangle in pixels. `style` is a class of `chronicle.css`; `labels` are tried in turn, the longest first."""

    left: float
    top: float
    width: float
    height: float
    style: str
    labels: tuple[str, ...] = ()
    colour: str = ""

    @property
    def label(self) -> str:
        """The first that fits; empty where none does."""
        return next((each for each in self.labels if pixels(each) + 5 <= self.width), "")


def pixels(text: str) -> float:
    """About how wide a text is."""
    return columns(text) * LETTER


def colour_of(state: str) -> str:
    """The colour of a state by its letter. The letter is always shown too: there are only eight colours."""
    return COLOURS[(ord(state[0]) - ord("B")) % len(COLOURS)]
