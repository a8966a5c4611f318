"""Build the "What changed" section, which compares the results of claims (statements about Docker) with earlier ones.

The earlier results are a snapshot of the claims page. The current ones are in the matrix, which has a row for each
claim and a column for each lab setup. A finding is the combined result of the trials (runs) that tested a claim.
"""

from collections.abc import Mapping
from pathlib import Path

from pydantic import TypeAdapter
from pydantic.dataclasses import dataclass

from claims_pages.escaping import claim_link, code, escape_prose, escape_text, table
from swarmdrill._internal.base.serialization import FORBID_UNKNOWN_FIELDS, read_toml
from swarmdrill._internal.base.wording import current_wording
from swarmdrill._internal.reports.claims import labels
from swarmdrill._internal.reports.results.cells import CellFinding, ClaimRow
from swarmdrill._internal.reports.results.evidence import TrialCounts
from swarmdrill._internal.reports.results.matrix import Matrix

SNAPSHOT_FILE = "claims-before.toml"  # the snapshot, beside docs/claims.md
_EMPTY_CELL = "\N{EN DASH}"


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class SnapshotClaim:
    """A claim's earlier result across all lab setups. `held` counts the trials in which it held."""

    kind: str
    finding: CellFinding
    held: int
    trials: int
    text: str


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class ClaimsSnapshot:
    """The saved results of an earlier claims page, by claim id. `commit` is the commit that generated the page."""

    commit: str
    date: str
    claims: Mapping[str, SnapshotClaim]


def read_claims_snapshot(docs: Path) -> ClaimsSnapshot:
    """Read the snapshot in the directory `docs`. Raises UsageProblem if it is invalid."""
    return read_toml(docs / SNAPSHOT_FILE, TypeAdapter(ClaimsSnapshot))


def changes_section(matrix: Matrix, snapshot: ClaimsSnapshot) -> list[str]:
    """Return the "What changed" section: a row for each claim on either page, dropped claims last."""
    current = {row.claim.id: row for row in matrix.rows}
    rows = [_table_row(row, snapshot.claims.get(id_)) for id_, row in current.items()]
    dropped = [
        [escape_text(id_), _describe_earlier(earlier), _EMPTY_CELL, f"dropped: {escape_prose(earlier.text)}"]
        for id_, earlier in snapshot.claims.items()
        if id_ not in current
    ]
    added = current.keys() - snapshot.claims.keys()
    introduction = (
        f"Against this page at commit {code(snapshot.commit)} of {escape_text(snapshot.date)}, before the checks were "
        f"corrected ([{SNAPSHOT_FILE}]({SNAPSHOT_FILE})): {len(added)} added, {len(dropped)} dropped. "
        "Both sides count all engines and machines together, unless the current results differ consistently by "
        "version. Only current evidence counts as now. A finding can change because its scenario is stricter, its "
        "claim was reworded, or other trials were drilled."
    )
    return [introduction, "", *table(["claim", "was", "is now", "change"], [*rows, *dropped])]


def _table_row(row: ClaimRow, earlier: SnapshotClaim | None) -> list[str]:
    remarks = [_describe_change(row, earlier), "**unexpected**" if row.unexpected else "", counterexample_links(row)]
    if earlier and row.claim.text != current_wording(earlier.text):
        remarks.append(f"reworded from: {escape_prose(earlier.text)}")
    change = "; ".join(remark for remark in remarks if remark)
    before = _describe_earlier(earlier) if earlier else _EMPTY_CELL
    return [claim_link(row.claim.id), before, _describe_current(row), change]


def counterexample_links(row: ClaimRow) -> str:
    """If the claim was narrowed to exclude counterexamples, link to the claims that cover them. Else return ""."""
    counterexample_claim_ids = row.claim.written.narrowed
    links = ", ".join(map(claim_link, counterexample_claim_ids))
    return f"**narrowed after the observation**: see {links}" if links else ""


def _describe_change(row: ClaimRow, earlier: SnapshotClaim | None) -> str:
    if earlier is None:
        return "added"
    if not row.has_evidence:
        return "never checked" if earlier.finding is CellFinding.NOT_CHECKED else "not checked again"
    return "same finding" if row.finding is earlier.finding else "**another finding**"


def _describe_current(row: ClaimRow) -> str:
    """Describe the current result as one total, or per lab setup if the setup alone determines the result."""
    kind = row.claim.kind
    tested_cells = [cell for cell in row.cells if cell.counts.evidence_count]
    if row.finding is CellFinding.VARIED and all(cell.counts.is_unanimous for cell in tested_cells):
        lines = [
            f"{_describe_finding(kind, cell.finding, cell.counts)} on {labels.column_name(cell.column)}"
            for cell in tested_cells
        ]
    else:
        lines = [_describe_finding(kind, row.finding, sum((cell.counts for cell in tested_cells), TrialCounts()))]
    return "<br>".join(escape_text(line) for line in (*lines, labels.describe_workarounds(row.workarounds)) if line)


def _describe_earlier(earlier: SnapshotClaim) -> str:
    counts = TrialCounts(held=earlier.held, refuted=earlier.trials - earlier.held)
    return _describe_finding(earlier.kind, earlier.finding, counts)


def _describe_finding(kind: str, finding: CellFinding, counts: TrialCounts) -> str:
    word = labels.finding_sign(kind, finding).word  # such as "held" or "reproduced"
    return f"{word}, {labels.format_counts(kind, counts)}" if counts.evidence_count else word
