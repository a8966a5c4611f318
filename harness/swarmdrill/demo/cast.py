"""A run as a recording of a terminal (asciicast v2), with a chapter for each step, and its captions (WebVTT).

Formats: docs.asciinema.org/manual/asciicast/v2, and w3.org/TR/webvtt1.
"""

import json
from collections.abc import Sequence
from itertools import accumulate, pairwise

from swarmdrill.base.text import oneline
from swarmdrill.demo.pages import Page, PageKind

WIDTH, HEIGHT = 110, 32
# Seconds that a page stays: to see that there is something new, and to read each line of it.
PAGE_SECONDS, LINE_SECONDS = 1.0, 0.6
# A question stays alone for a while.
THINK_SECONDS = 4.0


def _times(pages: Sequence[Page]) -> list[float]:
    """When each page appears, and when the last one has been read, in seconds from the beginning."""
    stays = (
        PAGE_SECONDS + LINE_SECONDS * len([*page.text(WIDTH)]) + THINK_SECONDS * bool(page.choices) for page in pages
    )
    return [round(each, 3) for each in accumulate(stays, initial=0.0)]


def as_cast(title: str, pages: Sequence[Page]) -> str:
    """The recording, one JSON value a line."""
    rows: list[object] = [{"version": 2, "width": WIDTH, "height": HEIGHT, "title": title}]
    for at, page in zip(_times(pages), pages, strict=False):
        if page.kind is PageKind.STEP:
            rows.append([at, "m", page.heading])
        rows.append([at, "o", "".join(f"{line}\r\n" for line in page.text(WIDTH))])
    return "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)


def as_captions(pages: Sequence[Page], recorded: Sequence[Page]) -> str:
    """The headings of `pages`, at the times of the `recorded` ones: the same story, in this language or another."""
    times = [each for each, page in zip(pairwise(_times(recorded)), recorded, strict=True) if page.heading]
    cues = ["WEBVTT\n"]
    for (began, ended), page in zip(times, (each for each in pages if each.heading), strict=True):
        text = "\n".join(map(oneline, (page.heading, *page.prose[:1])))
        cues.append(f"{_clock(began)} --> {_clock(ended)}\n{_escaped(text)}\n")
    return "\n".join(cues)


def _escaped(text: str) -> str:
    return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")


def _clock(seconds: float) -> str:
    minutes, rest = divmod(seconds, 60)
    return f"{int(minutes) // 60:02}:{int(minutes) % 60:02}:{rest:06.3f}"
