"""Render the claims matrix (each claim's results by engine version) as one HTML page that works without scripts.

A claim is a statement about Swarm, a trial is one run that tests it, and a finding is the combined result of trials.
"""

import base64
import hashlib
from dataclasses import dataclass
from functools import cache

from jinja2 import Environment
from markupsafe import Markup

from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import from_stored_text, message
from swarmdrill._internal.reports import templates
from swarmdrill._internal.reports.claims import labels, runs
from swarmdrill._internal.reports.claims.labels import slug
from swarmdrill._internal.reports.claims.plurals import pluralize
from swarmdrill._internal.reports.results.cells import Cell, CellFinding, ClaimRow
from swarmdrill._internal.reports.results.evidence import ScenarioEvidence
from swarmdrill._internal.reports.results.matrix import Matrix
from swarmdrill._internal.reports.results.trial_groups import translatable_title

# The key for `pluralize`, by kind of claim. A "trouble" is a known issue.
NOUNS = {"claim": "claim", "trouble": "known trouble"}
LEGEND = {
    "claim": {
        CellFinding.HELD: message("every trial confirmed the claim"),
        CellFinding.REFUTED: message("every trial contradicted the claim"),
        CellFinding.VARIED: message(
            'only some trials confirmed the claim. The range is a {level} confidence interval. "By scenario" means '
            "that scenarios disagreed; see the evidence",
            level="95 %",
        ),
        CellFinding.NOT_CHECKED: message(
            "there is no current evidence, for the reason shown. Outdated results are from an earlier revision of "
            "the scenario"
        ),
    },
    "trouble": {
        CellFinding.HELD: message("every trial reproduced the reported issue"),
        CellFinding.REFUTED: message("no trial reproduced it"),
        CellFinding.VARIED: message("some trials reproduced it"),
    },
}


@dataclass(frozen=True)
class FilterButton:
    """A button that shows only the rows with one finding. `value` selects the rows, and `classes` are CSS classes."""

    value: str
    text: str
    classes: str


def as_html(matrix: Matrix) -> str:
    environment = _environment(current_language())
    style, script = _read_asset(environment, "style.css"), _read_asset(environment, "filter.js")
    # Allow only this style and script: nothing is fetched, and no recorded text can run as code.
    policy = f"default-src 'none'; style-src {_csp_hash(style)}; script-src {_csp_hash(script)}"
    return environment.get_template("page.html").render(
        matrix=matrix, policy=policy, style=style, script=script, pills=_filter_buttons()
    )


@cache
def _environment(language: str) -> Environment:
    environment = templates.create_environment("swarmdrill._internal.reports.claims", "page", language)
    environment.filters["slug"] = slug
    environment.globals |= {
        "words": labels,
        "amount": pluralize,
        "slug": slug,
        "NOUNS": NOUNS,
        "LEGEND": LEGEND,
        "FAILURES": runs.FAILURES_EXPLANATION,
        "NOT_CHECKED": CellFinding.NOT_CHECKED,
        "anchor_of": cell_anchor,
        "recalled_title": translatable_title,
        "why": explain_row,
        "amount_of_evidence": describe_evidence,
        "at_engine": cells_for_engine,
        "groups": group_by_finding,
        "silent": describe_inconclusive,
        "standing": runs.describe_evidence_status,
        "left_out": runs.describe_other_procedures,
        "commit_of": runs.describe_commit,
    }
    return environment


def _read_asset(environment: Environment, name: str) -> Markup:
    """Return a packaged style sheet or script, to be embedded without escaping."""
    assert environment.loader is not None
    source, _, _ = environment.loader.get_source(environment, name)
    return Markup(source)


def _csp_hash(text: str) -> str:
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def _filter_buttons() -> list[FilterButton]:
    buttons = [FilterButton(value="", text=message("all"), classes="")]
    for kind in labels.HEADINGS:
        for finding in CellFinding:
            if finding is not CellFinding.NOT_CHECKED:
                text = labels.finding_sign(kind, finding).text
                buttons.append(FilterButton(f"{kind}-{finding.value}", text, f"{kind} {finding.value}"))
    not_checked = slug(CellFinding.NOT_CHECKED.value)
    text = labels.finding_sign("claim", CellFinding.NOT_CHECKED).text
    return [*buttons, FilterButton(not_checked, text, not_checked)]


def cell_anchor(row: ClaimRow, cell: Cell) -> str:
    return slug(row.claim.id, cell.column.engine, cell.column.provider)


def explain_row(row: ClaimRow) -> str:
    """Return a row's short explanation: the rationale if the result is as expected, or why it cannot be checked."""
    if row.finding is CellFinding.NOT_CHECKED:
        return row.claim.out_of_reach
    return "" if row.unexpected else row.claim.because


def describe_evidence(row: ClaimRow) -> str:
    """Return e.g. "12 trials in 3 scenarios", or "none yet"."""
    scenarios = {scenario.name for cell in row.cells for scenario in cell.scenarios if scenario.counts.evidence_count}
    trials = sum(cell.counts.evidence_count for cell in row.cells)
    if not trials:
        return message("none yet")
    scenario_count = pluralize(len(scenarios), "scenario")
    return message("{trials} in {scenarios}", trials=pluralize(trials, "trial"), scenarios=scenario_count)


def cells_for_engine(row: ClaimRow, engine: str) -> list[Cell]:
    return [cell for cell in row.cells if cell.column.heading == engine]


def group_by_finding(cells: list[Cell]) -> list[list[Cell]]:
    """Group the cells with current evidence by finding. Fall back to outdated evidence, then to the first cell."""
    with_current = [cell for cell in cells if cell.counts.evidence_count]
    with_outdated = [cell for cell in cells if cell.outdated_counts.evidence_count]
    groups: dict[tuple[CellFinding, bool], list[Cell]] = {}
    for cell in with_current or with_outdated or cells[:1]:
        groups.setdefault((cell.finding, cell.unexpected), []).append(cell)
    return list(groups.values())


def describe_inconclusive(scenario: ScenarioEvidence) -> list[str]:
    """Describe the scenario's trials that are not evidence, by status: `2 broken`."""
    counts = scenario.counts
    count_by_status = {"unknown": counts.unknown, "broken": counts.broken, "skipped": counts.skipped}
    return [
        message("{number} {status}", number=count, status=from_stored_text(status))
        for status, count in count_by_status.items()
        if count
    ]
