"""Render two Markdown tables of the claims pages: failed trials, and all stored runs."""

from claims_pages.escaping import code, escape_text, table
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports.claims.runs import (
    CURRENT_TRIAL_RULE,
    FAILURES_EXPLANATION,
    describe_commit,
    describe_evidence_status,
    describe_other_procedures,
)
from swarmdrill._internal.reports.results.ledger import LedgerEntry
from swarmdrill._internal.reports.results.matrix import Matrix

_RUNS_HEADER = ["run", "commit", "load at start", "scenarios", "failed", "broken", "current evidence"]


def runs_section(matrix: Matrix) -> list[str]:
    if not matrix.ledger:
        return [CURRENT_TRIAL_RULE]
    rows = [_run_row(entry, matrix.procedure) for entry in matrix.ledger]  # the ledger has one entry per stored run
    return [CURRENT_TRIAL_RULE, "", *table(_RUNS_HEADER, rows)]


def failures_section(matrix: Matrix) -> list[str]:
    """Return the section of current trials that failed or broke, newest last."""
    rows = [[code(trial.name), code(run.id), trial.status, escape_text(trial.reason)] for run, trial in matrix.failures]
    return [FAILURES_EXPLANATION, "", *table(["scenario", "run", "ended", "why"], rows)]


def _run_row(entry: LedgerEntry, procedure: str) -> list[str]:
    run, scenarios = entry.stored.run, entry.stored.scenarios
    others = describe_other_procedures([entry], procedure)
    load = message("not known") if run.load is None else f"{run.load:g}"
    return [
        code(run.id) + (f" (left out: {escape_text(others)})" if others else ""),
        escape_text(describe_commit(entry)),
        load,
        str(len(scenarios)),
        str(entry.count_with_status("failed")),
        str(entry.count_with_status("broken")),
        escape_text(describe_evidence_status(entry)),
    ]
