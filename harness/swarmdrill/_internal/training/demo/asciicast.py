"""Export a demo as a terminal recording (asciicast v2) with a chapter per step, and as captions (WebVTT).

Formats: docs.asciinema.org/manual/asciicast/v2, and w3.org/TR/webvtt1.
"""

import html
import json
from collections.abc import Sequence
from itertools import pairwise

from swarmdrill._internal.base.text import collapse_whitespace
from swarmdrill._internal.training.demo.pages import Page, PageKind

WIDTH, HEIGHT = 110, 32
# Reading time in seconds: a base for each page, plus an amount for each of its lines.
PAGE_SECONDS, LINE_SECONDS = 1.0, 0.6
# Extra time to think about a question before its answer appears.
QUESTION_PAUSE_SECONDS = 4.0


def _page_times(pages: Sequence[Page]) -> list[float]:
    """Return each page's start time, followed by the end time of the last page, in seconds."""
    times = [0.0]
    for page in pages:
        reading_seconds = PAGE_SECONDS + LINE_SECONDS * len(list(page.render_lines(WIDTH)))
        duration = reading_seconds + (QUESTION_PAUSE_SECONDS if page.choices else 0)
        times.append(times[-1] + duration)
    return [round(each, 3) for each in times]


def render_asciicast(title: str, pages: Sequence[Page]) -> str:
    """Return the asciicast file, with one JSON value per line."""
    rows: list[object] = [{"version": 2, "width": WIDTH, "height": HEIGHT, "title": title}]
    for at, page in zip(_page_times(pages), pages, strict=False):
        if page.kind is PageKind.STEP:
            # Event types: "m" is a chapter marker, and "o" is terminal output.
            rows.append([at, "m", page.heading])
        rows.append([at, "o", "".join(f"{line}\r\n" for line in page.render_lines(WIDTH))])
    return "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)


def render_captions(pages: Sequence[Page], recorded_pages: Sequence[Page]) -> str:
    """Return WebVTT captions for `pages`, timed to `recorded_pages`: the same demo, possibly in another language."""
    intervals = pairwise(_page_times(recorded_pages))
    captioned_pages = [page for page in pages if page.heading]
    times = [interval for interval, page in zip(intervals, recorded_pages, strict=True) if page.heading]
    cues = ["WEBVTT\n"]
    for (began, ended), page in zip(times, captioned_pages, strict=True):
        text = "\n".join(map(collapse_whitespace, (page.heading, *page.prose[:1])))  # with the first paragraph, if any
        cues.append(f"{_timestamp(began)} --> {_timestamp(ended)}\n{html.escape(text, quote=False)}\n")
    return "\n".join(cues)


def _timestamp(seconds: float) -> str:
    minutes, rest = divmod(seconds, 60)
    return f"{int(minutes) // 60:02}:{int(minutes) % 60:02}:{rest:06.3f}"
