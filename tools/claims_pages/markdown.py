"""Render the claims matrix as Markdown: a row per claim (a statement about Swarm), and a column per lab setup.

A trial is one run of a scenario, and is outdated if the scenario or claim has changed since. Evidence is the trials
that reached a verdict. A cell is one claim on one lab setup.
Each claim has an expected outcome (held, refuted or varies). `_LEGEND` explains how results are compared with it.
"""

from collections.abc import Iterator

from claims_pages import changes, escaping, run_tables
from claims_pages.escaping import claim_link, code, escape_prose, escape_text, table
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.settings import PROCEDURES
from swarmdrill._internal.reports.claims import labels, runs
from swarmdrill._internal.reports.claims.labels import slug
from swarmdrill._internal.reports.claims.plurals import pluralize
from swarmdrill._internal.reports.results.cells import Cell, ClaimRow, SetupColumn
from swarmdrill._internal.reports.results.evidence import REFERENCE_FROM, REFERENCE_UNTIL, ScenarioEvidence
from swarmdrill._internal.reports.results.matrix import Matrix

_LEGEND = (
    "✓ held: every trial confirmed the claim. ✗ refuted: every trial contradicted it. ~ varies: only some confirmed "
    "it. 95 %: the confidence interval of that share. By scenario: the scenarios disagree. "
    "\N{EN DASH} not checked: there is no current evidence; the claim's section says why. Outdated: from an earlier "
    "revision ([runs](#runs)). "
    "**Unexpected** is what differs from the expectation in the "
    "[registry](../harness/swarmdrill/_internal/reports/results/claims.toml). "
    "A claim that is expected to vary is unexpected where a scenario's share differs from its share in the runs that "
    "the expectation rests on (Fisher's exact test, two-sided, p below 0.05). Later trials are also compared with "
    f"the campaign from {REFERENCE_FROM} until {REFERENCE_UNTIL}: two tests, so a false alarm has up to 10 %. "
    "Only the same engine and machines count, and few trials seldom differ. "
    "1 unknown: one more trial came to no verdict. A scenario that broke because a machine or the host failed is no "
    "evidence. Engines are Debian's builds of Docker, with Debian's libraries: Docker's own may differ."
)


def as_markdown(matrix: Matrix, snapshot: changes.ClaimsSnapshot | None = None) -> str:
    """Render the page, with the changes since `snapshot` if one is given."""
    lines = ["# Which advice holds", "", escaping.GENERATED_NOTICE, "", *_summary_lines(matrix), "", _LEGEND, ""]
    lines += [
        "The scenarios that reproduce known issues are in [track-record.md](track-record.md). `make claims` makes "
        "the same as a page to search and filter, and as JSON.",
        "",
    ]
    for kind, heading in labels.HEADINGS.items():
        if rows := matrix.rows_of_kind(kind):
            lines += [f"## {heading}", "", *_matrix_table(matrix, rows), ""]
    if version_changes := [column for column in matrix.columns if column.is_version_change]:
        lines += ["## Across Docker versions", "", *_version_change_table(matrix, version_changes), ""]
    if matrix.failures:
        lines += ["## Trials that failed or broke", "", *run_tables.failures_section(matrix), ""]
    if snapshot:
        lines += ["## What changed", "", *changes.changes_section(matrix, snapshot), ""]
    lines += ["## Evidence", ""]
    for row in matrix.rows:
        lines += [*_evidence_section(matrix, row), ""]
    lines += ["## Runs", "", *run_tables.runs_section(matrix)]
    return "\n".join(lines) + "\n"


def _summary_lines(matrix: Matrix) -> list[str]:
    is_default_procedure = matrix.procedure == PROCEDURES[0]
    hint = " Select another with: `--procedure`." if is_default_procedure else ""
    lines = [f"- **Procedure: {escape_text(matrix.procedure)}.** Only its results are shown.{hint}"]
    other_procedures = runs.describe_other_procedures(matrix.ledger, matrix.procedure)  # `ledger`: all stored runs
    if other_procedures:
        lines.append(f"- **Left out:** {escape_text(other_procedures)}.")
    for kind, heading in labels.HEADINGS.items():
        rows = matrix.rows_of_kind(kind)
        lines.append(f"- **{heading}: {len(rows)}.** {labels.summarize_findings(rows, kind).capitalize() or 'None'}.")
    unexpected = [row for row in matrix.rows if row.unexpected]
    checked_count = sum(row.has_evidence for row in matrix.rows)
    links = f" {', '.join(claim_link(row.claim.id) for row in unexpected)}." if unexpected else ""
    uncompared = labels.describe_uncompared(matrix)  # a sentence on varying claims that have too few trials to judge
    line = f"- **Unexpected: {len(unexpected)}** of {checked_count} that were checked.{links} {uncompared}"
    lines.append(line.rstrip())
    if matrix.runs:  # the runs with current evidence
        reasons = " [Current ones, with reasons](#trials-that-failed-or-broke)." if matrix.failures else ""
        lines.append(f"- **{labels.describe_failures(matrix)}.**{reasons}")
    if never_varied_rows := [row for row in matrix.rows if row.never_varied]:
        names = ", ".join(claim_link(row.claim.id) for row in never_varied_rows)
        lines.append(f"- **Expected to vary, but constant so far: {len(never_varied_rows)}.** {names}.")
    return [*lines, _describe_runs(matrix, has_other_procedures=bool(other_procedures))]


def _describe_runs(matrix: Matrix, *, has_other_procedures: bool) -> str:
    if matrix.runs:  # the runs with current evidence, oldest first
        first = escape_text(labels.run_date(matrix.runs[0].run))
        last = escape_text(labels.run_date(matrix.runs[-1].run))
        dates = first if first == last else f"{first} to {last}"
        return f"- **Runs with current evidence: {len(matrix.runs)}**, {dates}; [all {len(matrix.ledger)}](#runs)."
    if has_other_procedures:
        return "- **There is no current evidence for this procedure.** [All runs](#runs)."
    if matrix.ledger:  # all stored runs, including outdated ones
        run_count = pluralize(len(matrix.ledger), "stored run")
        return f"- **There is no current evidence**: what [{run_count}](#runs) found is outdated."
    return "- **Runs: none** is stored yet."


def _matrix_table(matrix: Matrix, rows: tuple[ClaimRow, ...]) -> list[str]:
    columns = [column for column in matrix.columns if not column.is_version_change]  # omit upgrades and downgrades
    headers = ["id", "statement", *(escape_text(labels.column_name(column)) for column in columns)]
    body = []
    for row in rows:
        results = [_describe_cell(row, cell) for cell in row.cells if not cell.column.is_version_change]
        counterexamples = changes.counterexample_links(row)
        statement = escape_prose(row.claim.text) + (f"<br>({counterexamples})" if counterexamples else "")
        body.append([claim_link(row.claim.id), statement, *results])
    return table(headers, body)


def _version_change_table(matrix: Matrix, columns: list[SetupColumn]) -> list[str]:
    """Return the table of claims checked across an engine upgrade or downgrade, transposed because they are few."""
    checked = [row for row in matrix.rows if _has_evidence_in(row, columns)]
    headers = ["engines", *(claim_link(row.claim.id) for row in checked)]
    cells = {(row.claim.id, cell.column): _describe_cell(row, cell) for row in checked for cell in row.cells}
    body = [
        [escape_text(labels.column_name(column)), *(cells[row.claim.id, column] for row in checked)]
        for column in columns
    ]
    return table(headers, body)


def _has_evidence_in(row: ClaimRow, columns: list[SetupColumn]) -> bool:
    cells = (cell for cell in row.cells if cell.column in columns)
    return any(cell.counts.evidence_count or cell.outdated_counts.evidence_count for cell in cells)


def _describe_cell(row: ClaimRow, cell: Cell) -> str:
    """Return e.g. "~ varies, held in 7 of 12" with the interval. The symbol links to the evidence."""
    text = claim_link(row.claim.id, text=str(labels.finding_sign(row.claim.kind, cell.finding)))
    if cell.counts.evidence_count:
        text += f", {labels.format_counts(row.claim.kind, cell.counts)}"
    elif not cell.outdated_counts.evidence_count and labels.short_reason(cell):  # why it was never checked
        text += f" ({escape_text(labels.short_reason(cell))})"
    if interval := labels.describe_interval(cell):
        text += f" ({interval})"
    notes = [labels.describe_workarounds(cell.workarounds), labels.describe_unknown(cell.counts)]
    notes.append(labels.describe_outdated(row.claim.kind, cell))
    for note in filter(None, notes):
        text += f"; {escape_text(note)}"
    return text + (" **unexpected**" if cell.unexpected else "")


def _evidence_section(matrix: Matrix, row: ClaimRow) -> list[str]:
    """Return a claim's section: source, expectation, current and outdated evidence, and where it is unchecked."""
    claim = row.claim
    lines = [f'### <a id="{slug(claim.id)}"></a>{escape_text(claim.id)}', "", escape_prose(claim.text), ""]
    source = escaping.link(claim.source, claim.url)
    because = f" {escape_prose(claim.because)}" if claim.because else ""
    lines.append(f"Source: {source}. Expected: {labels.describe_expectation(row, matrix.engines)}.{because}")
    if provenance := labels.describe_provenance(row):  # what the expectation is based on
        lines += ["", escape_text(provenance)]
    if claim.out_of_reach:  # the reason why no scenario can check the claim
        lines += ["", f"Out of reach: {escape_prose(claim.out_of_reach)}"]
    uncompared = [labels.column_name(cell.column) for cell in row.cells if cell.has_too_few_to_compare]
    if uncompared:
        where = escape_text("; ".join(uncompared))
        lines += ["", f"Not compared on {where}: the trials are too few, or are the reference for later ones."]
    evidence = [(cell, scenario) for cell in row.cells for scenario in cell.scenarios if scenario.counts.evidence_count]
    headers = ["on", "scenario", "found", "observed, newest first"]
    if evidence:
        lines += ["", *table(headers, [_evidence_row(row, cell, scenario) for cell, scenario in evidence])]
        lines += ["", "Repeat it:", "", "```sh", *_rerun_commands(row, [scenario for _, scenario in evidence]), "```"]
    outdated = ((cell, each) for cell in row.cells for each in cell.outdated_scenarios if each.counts.evidence_count)
    outdated_rows = [_evidence_row(row, cell, scenario) for cell, scenario in outdated]
    if outdated_rows:
        lines += ["", "Outdated, from an earlier revision:", "", *table(headers, outdated_rows)]
    return lines if claim.out_of_reach else [*lines, *_not_checked_lines(row)]


def _rerun_commands(row: ClaimRow, scenarios: list[ScenarioEvidence]) -> list[str]:
    """Return one command per scenario. A scenario has a command for each lab setup, so choose the best to repeat."""
    best_by_name: dict[str, str] = {}
    for candidate in row.rerun_candidates:  # sorted, best first
        best_by_name.setdefault(candidate.name, " ".join(candidate.command.split()))
    return [best_by_name[name] for name in dict.fromkeys(each.name for each in scenarios)]


def _not_checked_lines(row: ClaimRow) -> Iterator[str]:
    """Yield a paragraph per reason for missing evidence. Omit version changes, and cells with outdated evidence."""
    columns_by_reason: dict[str, list[str]] = {}
    for cell in row.cells:
        if cell.reason and not cell.column.is_version_change and not cell.outdated_counts.evidence_count:
            columns_by_reason.setdefault(cell.reason, []).append(labels.column_name(cell.column))
    for reason, columns in columns_by_reason.items():
        yield from ("", f"Not checked on {escape_text('; '.join(columns))}: {escape_prose(reason)}.")


def _evidence_row(row: ClaimRow, cell: Cell, scenario: ScenarioEvidence) -> list[str]:
    kind = row.claim.kind
    # Show only the newest observation of each outcome. The HTML page and the JSON have the others.
    newest_by_outcome: dict[Outcome, str] = {}
    for observation in scenario.observations:  # grouped by outcome, newest first
        if observation.outcome is not Outcome.UNKNOWN:
            word = labels.outcome_word(kind, observation.outcome)
            observed = escape_text("; ".join(comparison.observed for comparison in observation.comparisons))
            date = escape_text(labels.run_date(observation.run))
            newest_by_outcome.setdefault(observation.outcome, f"{word}: {observed} ({date})")
    name = f"{escape_text(scenario.title or scenario.name)}<br>{code(scenario.name)}"
    notes = labels.describe_workarounds(scenario.workarounds), labels.describe_unknown(scenario.counts)
    result = "; ".join(filter(None, [labels.describe_result(kind, scenario.counts), *notes]))
    return [escape_text(labels.column_name(cell.column)), name, result, "<br>".join(newest_by_outcome.values())]
