"""Render `docs/claims.md`, with one row for each claim. The built site shows each claim's evidence instead."""

import re

from claims_pages.escaping import GENERATED_NOTICE, escape_prose, escape_text, table
from swarmdrill._internal.reports.claims import labels
from swarmdrill._internal.reports.results.cells import ClaimRow
from swarmdrill._internal.reports.results.matrix import Matrix

_DOCUMENTED_CLAIM = re.compile(r"D\d+")
_COLUMNS = ["ID", "Statement", "Result", "Trials"]
_INTRODUCTION = (
    "A claim is a statement about Swarm that scenarios test. These come from the tutorial behind "
    "[the documented procedure](documented-procedure.md). *Trials* counts how often the statement was true, over all "
    "Docker versions, including trials that needed a [workaround](docker-behaviour.md#services-and-networks)."
)
_OTHER_CLAIMS = (
    "These claims are published advice, reported bugs and this project's own predictions. "
    "[`claims.toml`](../harness/swarmdrill/_internal/reports/results/claims.toml) has their sources. "
    "For the results by Docker version, run `swarmdrill claims` or [build the site](../CONTRIBUTING.md#documentation)."
)


def as_markdown(matrix: Matrix) -> str:
    """Return one row per claim, the documented procedure's first, with the same anchors as the full page."""
    documented = [_table_row(row) for row in matrix.rows if _DOCUMENTED_CLAIM.fullmatch(row.claim.id)]
    others = [_table_row(row) for row in matrix.rows if not _DOCUMENTED_CLAIM.fullmatch(row.claim.id)]
    lines = ["# Claims", "", GENERATED_NOTICE, "", _INTRODUCTION, "", *table(_COLUMNS, documented), ""]
    lines += ["## Other claims", "", _OTHER_CLAIMS, "", *table(_COLUMNS, others), ""]
    lab_setups = [escape_text(labels.column_name(column)) for column in matrix.columns if not column.is_version_change]
    if lab_setups:
        lines.append(f"Stored runs cover: {'; '.join(lab_setups)}.")
    return "\n".join(lines) + "\n"


def _table_row(row: ClaimRow) -> list[str]:
    claim = row.claim
    held = sum(cell.counts.held for cell in row.cells)
    trials = sum(cell.counts.evidence_count for cell in row.cells)  # only those with a verdict
    exception_ids = claim.written.narrowed  # the claims that cover this one's counterexamples
    exceptions = f" (Exceptions: {escape_text(', '.join(exception_ids))}.)" if exception_ids else ""
    result = str(labels.finding_sign(claim.kind, row.finding)) + (" (in hindsight)" if claim.written.hindsight else "")
    return [
        f'<a id="{labels.slug(claim.id)}"></a>{claim.id}',
        escape_prose(claim.text) + exceptions,
        result + (" **unexpected**" if row.unexpected else ""),
        f"{held} of {trials}" if trials else "",
    ]
