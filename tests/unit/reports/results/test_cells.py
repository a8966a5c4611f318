"""Tests for claims matrix cells (one claim on one lab setup): varying outcomes, outdated trials, version changes.

A claim is a statement about Docker, and a trial is one run of a scenario that checks it. A stored run is a test
session, which can have many trials. A trial is outdated if its scenario has changed since, and otherwise current.

`trials` makes one scenario's trials with the given outcomes for claim D1, and `record` makes a single trial.
`build` makes the matrix from claims, current runs and `outdated` runs.
"""

import pytest

from fakes.stored_runs import (
    HELD,
    REFUTED,
    VARIED,
    build,
    make_claim,
    make_run,
    make_verdict,
    only_cell,
    record,
    run_id,
    trials,
)
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.cells import CellFinding, SetupColumn
from swarmdrill._internal.reports.results.claims import Provenance
from swarmdrill._internal.reports.results.evidence import TrialCounts

# Dates relative to the first campaign, which `TestVaries` explains.
BEFORE_CAMPAIGN = "2026-12-24"
IN_CAMPAIGN = "2026-12-26"
AFTER_CAMPAIGN = "2027-01-01"


class TestVaries:
    """A claim that is expected to vary holds in some share of its trials. Its cell is `unexpected` if that share
    differs significantly in either of two comparisons:

    1. The reference runs, which the claim cites in `written.runs`, against all other current trials.
    2. The first campaign, a fixed set of all runs from 2026-12-25 18:00 to 2026-12-27, against all later trials.
    """

    REFERENCE_RUN = make_run(*trials((HELD,) * 10 + (REFUTED,) * 10), id=run_id(1))

    @pytest.mark.parametrize(
        ("current", "unexpected"),
        [((HELD,), False), ((HELD,) * 3, False), ((HELD,) * 20, True), ((HELD, REFUTED) * 5, False)],
        ids=["1 of 1 held", "3 of 3 held", "20 of 20 held", "5 of 10 held"],
    )
    def test_share_that_differs_from_the_reference_runs_is_unexpected(
        self, current: tuple[Outcome, ...], unexpected: bool
    ) -> None:
        """The reference held in 10 of 20. One or three successes in a row can be chance, but twenty cannot."""
        claim = make_claim(expected=VARIED, written=Provenance(runs=(run_id(1),)))
        later = make_run(*trials(current), id=run_id(2))
        # The reference run counts whether it is outdated or current.
        for matrix in (
            build([claim], [later], outdated=[self.REFERENCE_RUN]),
            build([claim], [self.REFERENCE_RUN, later]),
        ):
            assert only_cell(matrix).unexpected is unexpected
        # A claim that cites no reference run has nothing to differ from.
        assert not only_cell(build([make_claim(expected=VARIED)], [self.REFERENCE_RUN, later])).unexpected

    @pytest.mark.parametrize(("held", "unexpected"), [(2, True), (3, False), (15, False), (16, True)])
    def test_share_is_unexpected_only_if_it_differs_significantly(self, held: int, unexpected: bool) -> None:
        """Against a reference of 9 in 20, anything from 3 to 15 in 20 is within chance."""
        claim = make_claim(expected=VARIED, written=Provenance(runs=(run_id(1),)))
        reference_run = make_run(*trials((HELD,) * 9 + (REFUTED,) * 11), id=run_id(1))
        later = make_run(*trials((HELD,) * held + (REFUTED,) * (20 - held)), id=run_id(2))
        assert only_cell(build([claim], [later], outdated=[reference_run])).unexpected is unexpected

    @pytest.mark.parametrize(
        ("mixed_run_date", "all_held_run_date", "unexpected"),
        [
            (IN_CAMPAIGN, AFTER_CAMPAIGN, True),
            (BEFORE_CAMPAIGN, AFTER_CAMPAIGN, False),
            (IN_CAMPAIGN, BEFORE_CAMPAIGN, False),
        ],
        ids=[
            "later run differs from the campaign",
            "run before the campaign is no reference",
            "run before the campaign is not compared",
        ],
    )
    @pytest.mark.parametrize(
        "reference_ids", [(), (run_id(0),)], ids=["claim cites no run", "claim cites a single trial"]
    )
    def test_first_campaign_is_the_reference_if_other_trials_are_too_few(
        self, reference_ids: tuple[str, ...], mixed_run_date: str, all_held_run_date: str, unexpected: bool
    ) -> None:
        """The claim cites at most one trial, which is too few to differ from, so only the campaign can matter.

        The shares of 10 in 20 (mixed) and 20 in 20 differ, but are compared only if the mixed run is in the campaign
        and the other is after it.
        """
        claim = make_claim(expected=VARIED, written=Provenance(runs=reference_ids))
        single_trial = make_run(*trials((HELD,)), id=run_id(0))
        mixed = make_run(*trials((HELD, REFUTED) * 10), id=run_id(1), started=f"{mixed_run_date}T12:00:00Z")
        all_held = make_run(*trials((HELD,) * 20), id=run_id(2), started=f"{all_held_run_date}T12:00:00Z")
        all_current = build([claim], [single_trial, mixed, all_held])
        assert only_cell(all_current).unexpected is unexpected
        partly_outdated = build([claim], [all_held], outdated=[single_trial, mixed])
        assert only_cell(partly_outdated).unexpected is unexpected

    def test_first_campaign_does_not_overrule_the_reference_runs(self) -> None:
        """The later run agrees with the campaign (20 of 20), but both differ from the reference run (10 of 20)."""
        claim = make_claim(expected=VARIED, written=Provenance(runs=(run_id(1),)))
        campaign = make_run(*trials((HELD,) * 20), id=run_id(2), started=f"{IN_CAMPAIGN}T12:00:00Z")
        later = make_run(*trials((HELD,) * 20), id=run_id(3), started=f"{AFTER_CAMPAIGN}T12:00:00Z")
        assert only_cell(build([claim], [self.REFERENCE_RUN, campaign, later])).unexpected

    def test_claim_is_marked_never_varied_until_both_outcomes_are_stored(self) -> None:
        claim = make_claim(expected=VARIED)
        held, refuted = make_run(*trials((HELD,))), make_run(*trials((REFUTED,)), id=run_id(2))
        assert build([claim], [held]).rows[0].never_varied
        assert build([claim], []).rows[0].never_varied
        assert not build([claim], [held, refuted]).rows[0].never_varied
        assert not build([claim], [held], outdated=[refuted]).rows[0].never_varied
        assert not build([make_claim()], [held]).rows[0].never_varied


class TestOutdated:
    def test_outdated_trials_are_counted_separately(self) -> None:
        old = make_run(*trials((REFUTED,)), id=run_id(2))
        cell = only_cell(build([make_claim()], [make_run(*trials((HELD,)))], outdated=[old]))
        assert cell.counts == TrialCounts(held=1)
        assert cell.outdated_counts == TrialCounts(refuted=1)
        assert cell.unexpected is False

    def test_claim_with_only_outdated_trials_is_not_checked(self) -> None:
        cell = only_cell(build([make_claim()], [], outdated=[make_run(*trials((HELD,)))]))
        assert cell.finding == CellFinding.NOT_CHECKED
        assert cell.counts.evidence_count == 0
        assert cell.reason == "outdated evidence only: its scenarios changed since"


class TestVersionChanges:
    def test_same_version_change_from_different_runs_shares_a_column(self) -> None:
        trial = record(make_verdict("D1", HELD), engine="26.1.5 to 28.5.2")
        runs = [make_run(trial, id=run_id(1, engine), engine=engine) for engine in ("26.1.5", "28.5.2")]
        matrix = build([make_claim()], runs)
        assert matrix.columns == (SetupColumn("26.1.5 to 28.5.2", "docker"),)
        assert only_cell(matrix).counts == TrialCounts(held=2)

    def test_version_changes_come_after_single_versions(self) -> None:
        engines = ("", "20.10.5 to 26.1.5")  # a trial without an engine gets its run's, which is 26.1.5
        columns = build([], [make_run(*(record(engine=engine) for engine in engines))]).columns
        assert [column.engine for column in columns] == ["26.1.5", "20.10.5 to 26.1.5"]
