"""Group a replay's pages into screenfuls, so that one key press shows as much as the terminal holds."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.training.demo.pages import Page, PageKind


def fill_screens(pages: Iterable[Page], width: int, height: int) -> Iterator[Page]:
    """Yield the pages, of which only the last on each screen pauses. A question always ends its screen.

    This reads ahead, so it does not suit a live drill, whose steps must wait for the presenter.
    """
    screen: list[Page] = []
    for block in _inseparable_blocks(_without_repeated_commentary(pages)):
        rows = sum(len(list(page.render_lines(width))) for page in _as_one_screen([*screen, *block]))
        if screen and (rows >= height or screen[-1].kind is PageKind.QUESTION):
            yield from _as_one_screen(screen)
            screen = []
        screen += block
    yield from _as_one_screen(screen)


def _without_repeated_commentary(pages: Iterable[Page]) -> Iterator[Page]:
    seen: set[tuple[str, ...]] = set()
    for page in pages:
        yield replace(page, prose=()) if page.kind is PageKind.STEP and page.prose in seen else page
        seen.add(page.prose)


def _inseparable_blocks(pages: Iterable[Page]) -> Iterator[list[Page]]:
    """Yield the runs of pages that share a screen: a step with its result, and the ending with its lesson."""
    block: list[Page] = []
    for page in pages:
        block.append(page)
        if page.kind not in (PageKind.STEP, PageKind.ENDING):
            yield block
            block = []
    if block:
        yield block


def _as_one_screen(pages: Sequence[Page]) -> Iterator[Page]:
    """Yield the pages with only the latest table of the machines, which takes over the legends of the earlier ones."""
    latest_table = max((index for index, page in enumerate(pages) if page.table), default=None)
    legend = tuple(line for page in pages for line in page.legend)
    for index, page in enumerate(pages):
        shown = replace(page, legend=legend) if index == latest_table else replace(page, table=(), legend=())
        yield replace(shown, pauses=index == len(pages) - 1)
