"""The track record: which known troubles the drills reproduce, which shows that they see; `docs/track-record.md`."""

from swarmdrill.report.claims import words
from swarmdrill.report.claims.amounts import amount
from swarmdrill.report.claims.escaping import GENERATED, claim_link, code, link, plain, prose, table
from swarmdrill.results.cells import Cell, ClaimRow, finding_of
from swarmdrill.results.evidence import Counts
from swarmdrill.results.matrix import Matrix

INTRODUCTION = (
    "Publicly reported issues with Swarm backup and restore, and whether the drills reproduce them. Reproducing a "
    "known issue shows that a drill can detect it. k of n: in k of n trials. Outdated: seen only with an earlier "
    "revision of the scenario. All observations are in "
    "[claims.md](claims.md)."
)
FIELD_INTRODUCTION = (
    "Cases from tutorials, threads and runbooks that the registry has as claims. Each says what happens, good or bad. "
    "One more case is about swarmdrill and not about Docker: `make fresh` drills in a path with a space."
)
# What was done in the field, by the claim that says what comes of it.
FIELD_CASES = {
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
    """The page: the same runs give the same bytes."""
    rows = [[_trouble(row), _seen(row), _command(row)] for row in matrix.of_kind("trouble")]
    lines = ["# Track record", "", GENERATED, "", INTRODUCTION, ""]
    lines += table(["known issue", "seen", "command that reproduces it"], rows) if rows else ["There are none yet."]
    if cases := [_case(row) for row in matrix.of_kind("claim") if row.claim.id in FIELD_CASES]:
        lines += ["", "## Reported cases registered as claims", "", FIELD_INTRODUCTION, ""]
        lines += table(["case", "found", "command that drills it"], cases)
    return "\n".join(lines) + "\n"


def _case(row: ClaimRow) -> list[str]:
    """A claim is held or refuted, not reproduced: the trouble of the field can be either."""
    id_ = row.claim.id
    found = [_found(cell, cell.counts) for cell in row.cells if cell.counts.seen]
    found += [f"outdated: {_found(cell, cell.outdated)}" for cell in row.cells if cell.has_changed]
    case = f"{claim_link(id_, 'claims.md')} {FIELD_CASES[id_]}: {prose(row.claim.text)}"
    drilled = [each for cell in row.cells for each in (*cell.scenarios, *cell.former) if each.counts.seen]
    most = max(drilled, key=lambda each: each.counts.seen, default=None)
    return [case, "<br>".join(found) or _why_not(row), code(most.command) if most else "\N{EN DASH}"]


def _found(cell: Cell, counts: Counts) -> str:
    return f"**{words.sign('claim', finding_of(counts)).word}** on {_where(cell)} ({words.tally('claim', counts)})"


def _trouble(row: ClaimRow) -> str:
    return f"{link(row.claim.id, row.claim.url)} {prose(row.claim.text)}"


def _seen(row: ClaimRow) -> str:
    """Where it was seen, then where not, the same of drills that changed since, then why it could not be looked for."""
    today = [(cell, cell.counts) for cell in row.cells]
    former = [(cell, cell.outdated) for cell in row.cells if cell.has_changed]
    parts = [*_looked_for(today), *(f"outdated: {found}" for found in _looked_for(former))]
    return "<br>".join(parts) or _why_not(row)


def _why_not(row: ClaimRow) -> str:
    if row.claim.out_of_reach:
        return f"**out of reach**: {prose(row.claim.out_of_reach)}"
    reasons = dict.fromkeys(cell.reason for cell in row.cells)
    return f"**not tried**: {plain('; '.join(reasons)) or 'no run yet'}"


def _looked_for(cells: list[tuple[Cell, Counts]]) -> list[str]:
    """Where it was seen and how often, and where it was not."""
    seen = [f"{_where(cell)} ({counts.held} of {counts.seen})" for cell, counts in cells if counts.held]
    in_vain = [
        f"{_where(cell)} ({amount(counts.seen, 'trial')})" for cell, counts in cells if counts.seen and not counts.held
    ]
    found = {"**reproduced**": seen, "**not reproduced**": in_vain}
    return [f"{what} on {'; '.join(where)}" for what, where in found.items() if where]


def _where(cell: Cell) -> str:
    return plain(words.column_name(cell.column))


def _command(row: ClaimRow) -> str:
    return next((code(scenario.command) for scenario in row.to_repeat), "\N{EN DASH}")
