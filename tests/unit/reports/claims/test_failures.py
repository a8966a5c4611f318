"""Tests for two lists that keep "Unexpected: 0" on the claims pages from misleading: the failed trials, and the
"uncompared" results, which have too few trials to compare with earlier ones.

`record` makes one trial, `make_run` a stored run of trials, and `build` the matrix from claims and runs. A cell is one
claim on one lab setup.
"""

import pytest

from claims_pages import markdown
from fakes.stored_runs import (
    HELD,
    REFUTED,
    UNKNOWN,
    VARIED,
    build,
    make_claim,
    make_run,
    make_verdict,
    only_cell,
    record,
    run_id,
)
from swarmdrill._internal.reports.claims import html
from swarmdrill._internal.reports.results.claims import Provenance
from swarmdrill._internal.reports.results.records import ScenarioRecord


def test_failure_without_a_verdict_appears_in_markdown_and_html() -> None:
    current = make_run(
        record(make_verdict("D1", HELD)),
        record(name="drill-b", status="failed", reason="nobody was served"),
        record(name="drill-c", status="broken", reason="the disk is full"),
        record(name="drill-d", status="skipped", reason="no snapshots"),
    )
    outdated_run = make_run(record(status="failed", reason="of other sources"), id=run_id(2))
    matrix = build([make_claim()], [current], outdated=[outdated_run])
    for page in (markdown.as_markdown(matrix), html.as_html(matrix)):
        for part in (
            "Current evidence: 3 trials, of which 1 failed and 1 broke",
            "nobody was served",
            "the disk is full",
        ):
            assert part in page
    assert [each.name for _, each in matrix.failures] == ["drill-b", "drill-c"]


def test_outdated_failure_is_still_counted() -> None:
    outdated_run = make_run(record(status="failed", reason="of other sources"), id=run_id(2))
    matrix = build([make_claim()], [make_run(record(make_verdict("D1", HELD)))], outdated=[outdated_run])
    for page in (markdown.as_markdown(matrix), html.as_html(matrix)):
        assert "0 failed and 0 broke; outdated evidence: 1 trial, of which 1 failed and 0 broke" in page


def test_failures_section_is_omitted_without_failures() -> None:
    matrix = build([make_claim()], [make_run(record(make_verdict("D1", HELD)))])
    assert "failed or broke" not in markdown.as_markdown(matrix) + html.as_html(matrix)


@pytest.mark.parametrize(
    ("reference_trials", "is_uncompared"),
    [
        pytest.param([record(make_verdict("D1", REFUTED))] * 4, False, id="enough trials, another outcome"),
        pytest.param([record(make_verdict("D1", HELD))] * 4, False, id="enough trials, the same outcome"),
        # 0 of 1 against 4 of 4 has p = 0.2, which is not significant.
        pytest.param([record(make_verdict("D1", REFUTED))], True, id="only one trial"),
        pytest.param([record(make_verdict("D1", UNKNOWN))], True, id="no verdict"),
        pytest.param([record(make_verdict("D1", REFUTED), name="drill-b")] * 4, True, id="another scenario"),
    ],
)
def test_cell_without_enough_reference_trials_is_marked_uncompared(
    reference_trials: list[ScenarioRecord], is_uncompared: bool
) -> None:
    """A claim that varies is compared with the same scenario's trials in the runs that it cites: the reference."""
    reference = make_run(*reference_trials, id=run_id(1))
    claim = make_claim(expected=VARIED, written=Provenance(runs=(reference.run.id,)))
    current = make_run(*[record(make_verdict("D1", HELD))] * 4, id=run_id(2))
    matrix = build([claim], [current], outdated=[reference])
    assert only_cell(matrix).has_too_few_to_compare is is_uncompared
    notice = "1 cell expected to vary; 1 of these cannot be compared with earlier results"
    for page in (markdown.as_markdown(matrix), html.as_html(matrix)):
        assert (notice in page) is is_uncompared
