"""If a claim is expected to hold only in some runs, the runs in tools/runs must show it both held and refuted.

A claim is a statement about Docker that scenarios check. The matrix has a row per claim, built from the stored runs.
"""

from fakes.stored_runs import REFUTED, VARIED, build, make_claim, make_run, make_verdict, record
from swarmdrill._internal.reports.claims import labels
from swarmdrill._internal.reports.results import store


def test_claims_expected_to_vary_have_shown_both_outcomes() -> None:
    constant_claims = [row.claim.id for row in store.load_matrix([store.COMMITTED_RUNS]).rows if row.never_varied]
    assert constant_claims == [], "store a run with the opposite outcome, or expect the outcome that was observed"


def test_single_observed_outcome_is_reported_with_its_count() -> None:
    """The claim is expected to vary, but its only evidence is an outdated run (of older code) with two refutations."""
    refuted_trial = record(make_verdict("D1", REFUTED))
    (row,) = build([make_claim(expected=VARIED)], stored=[], outdated=[make_run(refuted_trial, refuted_trial)]).rows
    assert "All stored trials, including outdated ones: refuted, 2 of 2" in labels.describe_provenance(row)
    assert "The variation is assumed" in labels.describe_provenance(row)
