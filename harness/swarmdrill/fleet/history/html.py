"""The grid as one HTML page, without a script and without a network."""

from swarmdrill.base.languages import spoken
from swarmdrill.base.messages import said
from swarmdrill.fleet.history.grid import Grid, RowKind
from swarmdrill.report import templates
from swarmdrill.results.cases import recalled_title

# Each outcome has a sign as well: colours alone say nothing to everybody.
SIGNS = {
    "held": "✓",
    "passed": "✓",
    "refuted": "✗",
    "failed": "✗",
    "varied": "~",
    "reproduced": said("●"),
    "not reproduced": said("○"),
    "unknown": "?",
    "broken": "!",
    "skipped": said("\N{EN DASH}"),
}
TITLE = said("swarmdrill: run history")


def as_html(grid: Grid) -> str:
    """The page: the same runs give the same bytes."""
    page = templates.environment("swarmdrill.fleet.history", "page", spoken()).get_template("history.html")
    return page.render(grid=grid, kinds=list(RowKind), signs=SIGNS, title=TITLE, recalled_title=recalled_title)
