"""What is evidence of today and what is not, what varies, and where two engines are one experiment."""

import pytest

from pretended.stored_runs import HELD, REFUTED, VARIED, a_claim, a_run, build, only_cell, record, run_id, says, trials
from swarmdrill.base.events import Outcome
from swarmdrill.results.cells import CellFinding, Column
from swarmdrill.results.claims import Written
from swarmdrill.results.evidence import Counts


class TestVaries:
    """A claim that is expected to vary: it needs both faces, and keeps to the share of the runs that it rests on."""

    RESTING = a_run(*trials((HELD,) * 10 + (REFUTED,) * 10), id=run_id(1))

    @pytest.mark.parametrize(
        ("today", "strange"),
        [((HELD,), False), ((HELD,) * 3, False), ((HELD,) * 20, True), ((HELD, REFUTED) * 5, False)],
    )
    def test_another_share_than_that_of_the_runs_it_rests_on(self, today: tuple[Outcome, ...], strange: bool) -> None:
        claim = a_claim(expected=VARIED, written=Written(runs=(run_id(1),)))
        later = a_run(*trials(today), id=run_id(2))
        for matrix in (build([claim], [later], outdated=[self.RESTING]), build([claim], [self.RESTING, later])):
            assert only_cell(matrix).unexpected is strange
        assert not only_cell(build([a_claim(expected=VARIED)], [self.RESTING, later])).unexpected

    @pytest.mark.parametrize(("held", "strange"), [(2, True), (3, False), (15, False), (16, True)])
    def test_shares_differ_although_their_intervals_overlap(self, held: int, strange: bool) -> None:
        claim = a_claim(expected=VARIED, written=Written(runs=(run_id(1),)))
        resting = a_run(*trials((HELD,) * 9 + (REFUTED,) * 11), id=run_id(1))
        later = a_run(*trials((HELD,) * held + (REFUTED,) * (20 - held)), id=run_id(2))
        assert only_cell(build([claim], [later], outdated=[resting])).unexpected is strange

    @pytest.mark.parametrize(
        ("reference", "later", "strange"),
        [("2026-12-26", "2027-01-01", True), ("2026-12-24", "2027-01-01", False), ("2026-12-26", "2026-12-24", False)],
        ids=["a later share", "an older run is no reference", "an older run is not compared"],
    )
    @pytest.mark.parametrize("rests_on", [(), (run_id(0),)], ids=["on no run", "on one trial"])
    def test_the_first_campaign_stands_in_for_runs_that_are_too_few(
        self, rests_on: tuple[str, ...], reference: str, later: str, strange: bool
    ) -> None:
        claim = a_claim(expected=VARIED, written=Written(runs=rests_on))
        one = a_run(*trials((HELD,)), id=run_id(0))
        first = a_run(*trials((HELD, REFUTED) * 10), id=run_id(1), started=f"{reference}T12:00:00Z")
        second = a_run(*trials((HELD,) * 20), id=run_id(2), started=f"{later}T12:00:00Z")
        for matrix in (build([claim], [one, first, second]), build([claim], [second], outdated=[one, first])):
            assert only_cell(matrix).unexpected is strange

    def test_the_first_campaign_does_not_overrule_the_runs_that_it_rests_on(self) -> None:
        claim = a_claim(expected=VARIED, written=Written(runs=(run_id(1),)))
        campaign = a_run(*trials((HELD,) * 20), id=run_id(2), started="2026-12-26T12:00:00Z")
        later = a_run(*trials((HELD,) * 20), id=run_id(3), started="2027-01-01T12:00:00Z")
        assert only_cell(build([claim], [self.RESTING, campaign, later])).unexpected

    def test_it_was_never_seen_to(self) -> None:
        claim, held, refuted = (
            a_claim(expected=VARIED),
            a_run(*trials((HELD,))),
            a_run(*trials((REFUTED,)), id=run_id(2)),
        )
        assert build([claim], [held]).rows[0].never_varied
        assert build([claim], []).rows[0].never_varied
        assert not build([claim], [held, refuted]).rows[0].never_varied
        assert not build([claim], [held], outdated=[refuted]).rows[0].never_varied
        assert not build([a_claim()], [held]).rows[0].never_varied


class TestOutdated:
    def test_it_is_no_evidence_of_today(self) -> None:
        old = a_run(*trials((REFUTED,)), id=run_id(2))
        cell = only_cell(build([a_claim()], [a_run(*trials((HELD,)))], outdated=[old]))
        assert (cell.counts, cell.outdated, cell.unexpected) == (Counts(held=1), Counts(refuted=1), False)

    def test_where_there_is_nothing_else_the_claim_is_not_checked(self) -> None:
        cell = only_cell(build([a_claim()], [], outdated=[a_run(*trials((HELD,)))]))
        assert (cell.finding, cell.counts.seen) == (CellFinding.NOT_CHECKED, 0)
        assert cell.reason == "outdated evidence only: its scenarios changed since"


class TestExchangedEngines:
    def test_runs_of_two_versions_that_exchange_the_same_are_one_column(self) -> None:
        trial = record(says("D1", HELD), engine="26.1.5 to 28.5.2")
        runs = [a_run(trial, id=run_id(1, engine), engine=engine) for engine in ("26.1.5", "28.5.2")]
        matrix = build([a_claim()], runs)
        assert matrix.columns == (Column("26.1.5 to 28.5.2", "docker"),)
        assert only_cell(matrix).counts == Counts(held=2)

    def test_they_come_after_single_ones(self) -> None:
        engines = ("", "20.10.5 to 26.1.5")
        found = build([], [a_run(*(record(engine=engine) for engine in engines))]).columns
        assert [column.engine for column in found] == ["26.1.5", "20.10.5 to 26.1.5"]
