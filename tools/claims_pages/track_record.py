"""Render `docs/track-record.md`: the known issues that the drills reproduce, as proof that they detect real faults.

A matrix row is a claim or a known issue (kind "trouble"). Each of its cells counts the trials on one lab setup, and
`evidence_count` those with a verdict. Trials are outdated if the scenario or the claim has changed since.
"""

from claims_pages import escaping
from claims_pages.escaping import claim_link, code, escape_prose, escape_text, table
from swarmdrill._internal.reports.claims import labels
from swarmdrill._internal.reports.claims.plurals import pluralize
from swarmdrill._internal.reports.results.cells import Cell, ClaimRow, classify_counts
from swarmdrill._internal.reports.results.evidence import TrialCounts
from swarmdrill._internal.reports.results.matrix import Matrix

INTRODUCTION = (
    "Publicly reported issues with Swarm backup and restore, and whether the drills reproduce them. Reproducing a "
    "known issue shows that a drill can detect it. k of n: in k of n trials. Outdated: seen only with an earlier "
    "revision of the scenario. All observations are in [claims.md](claims.md)."
)
USER_CASES_INTRODUCTION = (
    "Cases from tutorials, threads and runbooks that the registry has as claims. Each says what happens, good or bad. "
    "One more case is about swarmdrill and not about Docker: `make fresh` drills in a path with a space."
)
# Cases that users reported from the field, by the id of the claim that states their outcome.
USER_REPORTED_CASES = {
    "R10": "discovery after a restart",
    "R11": "workers restarted together with the managers",
    "R13": "a tutorial's paths",
    "R14": "two addresses",
    "R15": "a wiped data root",
    "R16": "constraints",
    "R17": "the old address added as a workaround",
    "R18": "that workaround removed",
    "R19": "a clone beside production",
    "R20": "a downgrade with unknown fields",
}


def as_markdown(matrix: Matrix) -> str:
    issues = matrix.rows_of_kind("trouble")
    rows = [[_describe_issue(row), _describe_results(row), _rerun_command(row)] for row in issues]
    lines = ["# Track record", "", escaping.GENERATED_NOTICE, "", INTRODUCTION, ""]
    lines += table(["known issue", "seen", "command that reproduces it"], rows) if rows else ["There are none yet."]
    if cases := [_user_case_row(row) for row in matrix.rows_of_kind("claim") if row.claim.id in USER_REPORTED_CASES]:
        lines += ["", "## Reported cases registered as claims", "", USER_CASES_INTRODUCTION, ""]
        lines += table(["case", "found", "command that drills it"], cases)
    return "\n".join(lines) + "\n"


def _user_case_row(row: ClaimRow) -> list[str]:
    """Return the case, its results and a command to rerun it. Even "refuted" may confirm the user's report."""
    findings = [_describe_finding(cell, cell.counts) for cell in row.cells if cell.counts.evidence_count]
    outdated = (cell for cell in row.cells if cell.differs_from_outdated)
    findings += [f"outdated: {_describe_finding(cell, cell.outdated_counts)}" for cell in outdated]
    link = claim_link(row.claim.id, "claims.md")
    case = f"{link} {USER_REPORTED_CASES[row.claim.id]}: {escape_prose(row.claim.text)}"
    scenarios = [scenario for cell in row.cells for scenario in (*cell.scenarios, *cell.outdated_scenarios)]
    with_verdicts = [scenario for scenario in scenarios if scenario.counts.evidence_count]
    most_tried = max(with_verdicts, key=lambda scenario: scenario.counts.evidence_count, default=None)
    results = "<br>".join(findings) or _explain_not_tried(row)
    return [case, results, code(most_tried.command) if most_tried else "\N{EN DASH}"]


def _describe_finding(cell: Cell, counts: TrialCounts) -> str:
    word = labels.finding_sign("claim", classify_counts(counts)).word
    return f"**{word}** on {_column_name(cell)} ({labels.format_counts('claim', counts)})"


def _describe_issue(row: ClaimRow) -> str:
    return f"{escaping.link(row.claim.id, row.claim.url)} {escape_prose(row.claim.text)}"


def _describe_results(row: ClaimRow) -> str:
    """Describe where an issue was reproduced and where not, outdated results last, or else why it was not tried."""
    current = [(cell, cell.counts) for cell in row.cells]
    outdated = [(cell, cell.outdated_counts) for cell in row.cells if cell.differs_from_outdated]
    parts = [*_describe_reproductions(current), *(f"outdated: {line}" for line in _describe_reproductions(outdated))]
    return "<br>".join(parts) or _explain_not_tried(row)


def _explain_not_tried(row: ClaimRow) -> str:
    if row.claim.out_of_reach:
        return f"**out of reach**: {escape_prose(row.claim.out_of_reach)}"
    reasons = dict.fromkeys(cell.reason for cell in row.cells)
    return f"**not tried**: {escape_text('; '.join(reasons)) or 'no run yet'}"


def _describe_reproductions(cells: list[tuple[Cell, TrialCounts]]) -> list[str]:
    """List the lab setups that reproduced the issue (its claim `held`), with counts, and those that did not."""
    reproduced = [
        f"{_column_name(cell)} ({counts.held} of {counts.evidence_count})" for cell, counts in cells if counts.held
    ]
    not_reproduced = [
        f"{_column_name(cell)} ({pluralize(counts.evidence_count, 'trial')})"
        for cell, counts in cells
        if counts.evidence_count and not counts.held
    ]
    columns_by_result = {"**reproduced**": reproduced, "**not reproduced**": not_reproduced}
    return [f"{result} on {'; '.join(columns)}" for result, columns in columns_by_result.items() if columns]


def _column_name(cell: Cell) -> str:
    return escape_text(labels.column_name(cell.column))


def _rerun_command(row: ClaimRow) -> str:
    return next((code(scenario.command) for scenario in row.rerun_candidates), "\N{EN DASH}")
