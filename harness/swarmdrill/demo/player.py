"""Pages one after another as plain text, at the pace of whoever looks: on, back, or to any step."""

import re
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice

from swarmdrill.base.languages import localized
from swarmdrill.base.messages import Message, said
from swarmdrill.demo.pages import INDENT, Page, PageKind
from swarmdrill.report.chronicle.scenes import Machines

KEYS = said("Enter: next   1, 2, ...: answer   b: back   s12: go to [s12]   q: quit")


@dataclass(frozen=True)
class ShownLab:
    """The lab of a story that goes on now: what its machines are, and how a shell is opened on one, if at all."""

    machines: Callable[[], Machines]
    shell: Callable[[str], Message] | None


class Reel:
    """The pages of a story and a place in them. A page is made when it is first needed, and kept."""

    def __init__(self, pages: Iterator[Page]) -> None:
        self._coming = pages
        self.pages: list[Page] = []
        self.place = -1
        # The number that was chosen at each question, by its place.
        self._chosen: dict[int, int] = {}

    @property
    def page(self) -> Page:
        """The one at the place."""
        return self.pages[self.place]

    def on(self) -> bool:
        """Go to the next page, which may take as long as a step of a drill; False where there is none."""
        if self.place + 1 == len(self.pages):
            self.pages += islice(self._coming, 1)
        if has_next := self.place + 1 < len(self.pages):
            self.place += 1
        return has_next

    def back(self) -> None:
        """Go to the page before. Nothing is undone in a lab."""
        self.place = max(self.place - 1, min(self.place, 0))

    def seek(self, step: int) -> bool:
        """Go to where a step begins, or to the last page if there are fewer; False where there is no page at all."""
        self.place = -1
        while self.on() and self.page.step < step:
            pass
        return self.place >= 0

    def choose(self, number: int) -> bool:
        """Answer the question of this page; False where it has no such choice."""
        if is_there := self.place >= 0 and 0 < number <= len(self.page.choices):
            self._chosen[self.place] = number
        return is_there

    def text(self, place: int, width: int) -> list[str]:
        """The lines of a page. An answer says whether the choice at its question was right."""
        questions, asked = [], -1
        # A step can have questions of its own between a question about it and that one's answer.
        for at, page in enumerate(self.pages[: place + 1]):
            if page.kind is PageKind.QUESTION:
                questions.append(at)
            asked = questions.pop() if page.kind is PageKind.ANSWER else -1
        mark = self.pages[place].marked(self._chosen.get(asked, 0))
        return [*self.pages[place].text(width), *([INDENT + localized(mark)] if mark else [])]


def play(reel: Reel, seconds: float | None, first: int = 0) -> None:
    """Show the pages from step `first` on: each for `seconds`, or until a line is typed if that is None."""
    if seconds is None:
        print(localized(KEYS), flush=True)
    goes_on = reel.seek(first)
    while goes_on:
        print(*reel.text(reel.place, shutil.get_terminal_size((110, 30)).columns), sep="\n", flush=True)
        if seconds is None:
            goes_on = _as_typed(reel)
        else:
            time.sleep(seconds)
            goes_on = reel.on()


def _as_typed(reel: Reel) -> bool:
    """Go where the next line that means something says; False to end."""
    for line in iter(sys.stdin.readline, ""):
        typed = line.strip().lower()
        if typed == "q":
            break
        if typed == "b":
            reel.back()
            return True
        if step := re.fullmatch(r"s *(\d{1,6})", typed):
            return reel.seek(int(step[1]))
        if not typed or (re.fullmatch(r"\d", typed) and reel.choose(int(typed))):
            return reel.on()
        print(localized(KEYS), flush=True)
    return False
