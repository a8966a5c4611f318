"""Render the history grid as one HTML page that needs no scripts or network."""

from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports import templates
from swarmdrill._internal.reports.history.grid import Grid, RowKind
from swarmdrill._internal.reports.results.trial_groups import translatable_title

# Each outcome has a symbol, for readers who cannot tell the colours apart.
OUTCOME_SYMBOLS = {
    "held": "✓",
    "passed": "✓",
    "refuted": "✗",
    "failed": "✗",
    "varied": "~",
    "reproduced": message("●"),
    "not reproduced": message("○"),
    "unknown": "?",
    "broken": "!",
    "skipped": message("\N{EN DASH}"),
}
TITLE = message("swarmdrill: run history")


def as_html(grid: Grid) -> str:
    environment = templates.create_environment("swarmdrill._internal.reports.history", "page", current_language())
    page = environment.get_template("history.html")
    return page.render(
        grid=grid, kinds=list(RowKind), signs=OUTCOME_SYMBOLS, title=TITLE, recalled_title=translatable_title
    )
