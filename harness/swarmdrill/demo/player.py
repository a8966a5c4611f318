"""Pages one after another, at the pace of whoever looks: on, back, or to the end."""

import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, said
from swarmdrill.demo.story import Page

KEYS = said("Enter: on   b: back   q: end")
_BACK, _END = "b", "q"


@dataclass(frozen=True)
class Pace:
    """When the next page is shown: after `seconds`, or after a key press if `seconds` is None."""

    seconds: float | None
    language: str

    def wait(self, ask: Callable[[], str] = input) -> str:
        """Wait as long as that; return what was typed."""
        if self.seconds is not None:
            time.sleep(self.seconds)
            return ""
        try:
            return ask().strip().lower()
        except EOFError:
            return _END


def say(text: str) -> None:
    """On the terminal, at once."""
    print(text, flush=True)


def show(page: Page, pace: Pace) -> str:
    """One page, its question first; return what was typed after it."""
    for line in page.before:
        say(line)
    if page.question:
        say(f"? {page.question}")
        if (typed := pace.wait()) in (_BACK, _END):
            return typed
    for line in (*page.lines, *page.answer):
        say(line)
    return pace.wait()


def play(title: Message, pages: Sequence[Page], pace: Pace) -> None:
    """Show all pages. A viewer who turns the pages with keys can also go back."""
    say(f"== {translated(title, pace.language)} ==")
    if pace.seconds is None:
        say(translated(KEYS, pace.language))
    number = 0
    while number < len(pages):
        typed = show(pages[number], pace)
        if typed == _END:
            return
        number = max(number - 1, 0) if typed == _BACK else number + 1


def is_watched() -> bool:
    """Whether somebody can press a key."""
    return sys.stdin.isatty() and sys.stdout.isatty()
