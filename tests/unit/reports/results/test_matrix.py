"""Tests for building the claims matrix (a row per claim, a column per lab setup) from stored runs, and for detecting
results that contradict a claim's expected outcome.

A claim is a statement about Docker, such as D1. The registry lists all claims with their expected outcomes. A scenario
is a test that declares some claims, and a trial is one execution of it. A verdict is a trial's outcome for one claim.
A run is a session of trials on one lab setup.

    record(*verdicts, ...)   one trial. Trials with the same `name` belong to the same scenario. `claims` has the ids
                             that the scenario declares. `status` is "passed" by default, or "broken" if the lab failed.
    trials(*scenarios)       several trials, from one tuple per scenario with D1's outcome in each of its trials.
                             `trials((HELD, HELD), (REFUTED,))` is three trials of two scenarios.
    make_claim()             the claim D1, which is expected to hold
    build(claims, runs)      the matrix

A cell's `finding` sums up its trials, and its `reason` says why the claim was not checked, if so. Its `interval` is the
95 % Wilson interval of the share of trials in which the claim holds.
"""

import shlex

import pytest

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
    sample_matrix,
    trials,
)
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.cells import Cell, CellFinding, SetupColumn, version_sort_key
from swarmdrill._internal.reports.results.evidence import MAX_OBSERVATIONS_SHOWN, TrialCounts, rerun_command
from swarmdrill._internal.reports.results.records import ScenarioRecord


def cell_for_trials(*records: ScenarioRecord) -> Cell:
    """Return claim D1's cell in the matrix of a single run with these trials. `record` makes one trial."""
    return only_cell(build([make_claim()], [make_run(*records)]))


class TestCell:
    @pytest.mark.parametrize(
        ("scenarios", "finding", "depends_on_scenario"),
        [
            pytest.param([(HELD, HELD)], CellFinding.HELD, False, id="always held"),
            pytest.param([(REFUTED,)], CellFinding.REFUTED, False, id="refuted"),
            pytest.param([(HELD, REFUTED)], CellFinding.VARIED, False, id="mixed trials"),
            pytest.param([(VARIED,)], CellFinding.VARIED, False, id="varied within a trial"),
            pytest.param([(HELD, HELD), (REFUTED, REFUTED)], CellFinding.VARIED, True, id="scenarios disagree"),
            pytest.param([(HELD, HELD), (HELD, REFUTED)], CellFinding.VARIED, False, id="one scenario is mixed"),
            pytest.param([(HELD, UNKNOWN)], CellFinding.HELD, False, id="unknown trial is ignored"),
            pytest.param([(UNKNOWN,)], CellFinding.NOT_CHECKED, False, id="only unknown"),
        ],
    )
    def test_trials_combine_into_a_finding(
        self, scenarios: list[tuple[Outcome, ...]], finding: CellFinding, depends_on_scenario: bool
    ) -> None:
        """The result depends on the scenario if each scenario is consistent, but they disagree with each other."""
        cell = cell_for_trials(*trials(*scenarios))
        assert cell.finding == finding
        assert cell.depends_on_scenario == depends_on_scenario

    def test_counts_add_up_across_runs(self) -> None:
        runs = [make_run(*trials((HELD, REFUTED)), id=run_id(number)) for number in (1, 2, 3)]
        assert only_cell(build([make_claim()], runs)).counts == TrialCounts(held=3, refuted=3)

    def test_a_run_that_is_stored_twice_counts_once(self) -> None:
        run = make_run(*trials((HELD,)))
        assert only_cell(build([make_claim()], [run, run])).counts == TrialCounts(held=1)

    def test_few_trials_give_a_wide_confidence_interval(self) -> None:
        """One trial that held shows only that the share is above 21 %, and two that it is above 34 %."""
        one_trial = cell_for_trials(*trials((HELD,)))
        assert one_trial.interval == pytest.approx((0.2065, 1), abs=1e-4)
        two_trials = cell_for_trials(*trials((HELD,), (HELD,)))
        assert two_trials.interval == pytest.approx((0.3424, 1), abs=1e-4)

    def test_varying_result_has_an_interval_only_for_a_single_scenario(self) -> None:
        """Each scenario has its own chance that the claim holds, so a share over several would mean nothing."""
        one_scenario = cell_for_trials(*trials((HELD,) * 7 + (REFUTED,) * 5))
        assert one_scenario.interval == pytest.approx((0.3195, 0.8067), abs=1e-4)
        two_scenarios = cell_for_trials(*trials((HELD, REFUTED), (HELD,)))
        assert two_scenarios.interval is None

    def test_broken_and_unknown_trials_are_counted_but_are_not_evidence(self) -> None:
        held, unknown = trials((HELD, UNKNOWN))
        # The broken trial has no verdict. It counts for D1 because its scenario's other trials check D1.
        broken = record(name=held.name, status="broken")
        cell = cell_for_trials(held, unknown, broken)
        assert cell.counts == TrialCounts(held=1, unknown=1, broken=1)
        assert cell.counts.evidence_count == 1
        assert cell.reason == ""

    def test_trial_that_failed_before_the_claim_is_unknown_with_a_reason(self) -> None:
        held = [record(make_verdict("D1", HELD), claims=("D1",))] * 12
        failed = record(claims=("D1",), status="failed", reason="timed out after 90 s")
        cell = cell_for_trials(*held, failed)
        assert cell.finding == CellFinding.HELD
        assert cell.counts == TrialCounts(held=12, unknown=1)
        (unknown,) = (each for each in cell.scenarios[0].observations if each.outcome is UNKNOWN)
        assert unknown.comparisons[0].observed == "the scenario failed before this check: timed out after 90 s"

    def test_a_trial_that_failed_after_one_of_its_verdicts_leaves_the_claim_unknown(self) -> None:
        """A later check might have refuted the claim, so the verdict that held is not enough."""
        failed = record(make_verdict("D1", HELD), claims=("D1",), status="failed", reason="timed out after 90 s")
        assert cell_for_trials(failed).counts == TrialCounts(unknown=1)

    @pytest.mark.parametrize("status", ["failed", "broken", "skipped"])
    def test_scenario_that_once_passed_without_a_verdict_on_a_claim_does_not_count_for_it(self, status: str) -> None:
        """A scenario may declare D1 although only some of its parameter sets check it.

        "drill-a" once passed without a verdict on D1, so it does not check D1. Its unsuccessful trial must therefore
        not count as an attempt at D1. Only "drill-a[other]" counts.
        """
        unsuccessful = record(name="drill-a", claims=("D1",), status=status, reason="timed out")
        passed_without_verdict = record(make_verdict("D2", HELD), name="drill-a", claims=("D1",))
        with_verdict = record(make_verdict("D1", HELD), name="drill-a[other]", claims=("D1",))
        cell = cell_for_trials(unsuccessful, passed_without_verdict, with_verdict)
        assert cell.counts == TrialCounts(held=1)
        assert [each.name for each in cell.scenarios] == [with_verdict.name]


class TestUnexpected:
    @pytest.mark.parametrize(
        ("expected", "scenarios", "unexpected"),
        [
            pytest.param(HELD, [(HELD,)], False, id="held as expected"),
            pytest.param(HELD, [(REFUTED,)], True, id="refuted instead of held"),
            pytest.param(HELD, [(HELD, REFUTED)], True, id="mixed trials instead of held"),
            pytest.param(HELD, [(HELD,), (REFUTED,)], True, id="scenarios disagree instead of held"),
            pytest.param(HELD, [(UNKNOWN,)], False, id="not checked"),
            pytest.param(REFUTED, [(REFUTED,)], False, id="refuted as expected"),
            pytest.param(REFUTED, [(HELD,)], True, id="held instead of refuted"),
            pytest.param(REFUTED, [(REFUTED, HELD)], True, id="mixed trials instead of refuted"),
            pytest.param(REFUTED, [(REFUTED,), (HELD,)], True, id="scenarios disagree instead of refuted"),
            pytest.param(VARIED, [(HELD, REFUTED)], False, id="varied as expected"),
            pytest.param(VARIED, [(HELD,)], False, id="may vary but held"),
            pytest.param(UNKNOWN, [(REFUTED,)], False, id="no expectation"),
        ],
    )
    def test_result_that_contradicts_the_registry_is_unexpected(
        self, expected: Outcome, scenarios: list[tuple[Outcome, ...]], unexpected: bool
    ) -> None:
        matrix = build([make_claim(expected=expected)], [make_run(*trials(*scenarios))])
        assert only_cell(matrix).unexpected is unexpected
        assert matrix.rows[0].unexpected is unexpected

    def test_expectation_depends_on_the_engine_version(self) -> None:
        claim = make_claim(expected=HELD, expected_on={"20.10.5": REFUTED})
        runs = [make_run(*trials((REFUTED,)), id=run_id(1, engine), engine=engine) for engine in ("20.10.5", "26.1.5")]
        old_engine_cell, new_engine_cell = build([claim], runs).rows[0].cells
        assert not old_engine_cell.unexpected
        assert new_engine_cell.unexpected


class TestNotChecked:
    def test_reason_names_why_the_scenario_was_skipped(self) -> None:
        # In the sample, D4's scenario did not run in the first column, was skipped in the second and ran in the third.
        (d4,) = (row for row in sample_matrix().rows if row.claim.id == "D4")
        assert [cell.reason for cell in d4.cells] == [
            "no scenario that checks it was run here",
            "scenario skipped: provider docker has no snapshots",
            "",
        ]

    def test_reason_says_that_the_claim_did_not_arise_on_this_engine(self) -> None:
        runs = [
            make_run(record(make_verdict("D1", HELD)), engine="20.10.24"),
            make_run(record(), record(), id=run_id(2)),
        ]
        # The first column is 20.10.24. On the default engine, the same scenario passes twice without a verdict.
        _, cell = build([make_claim()], runs).rows[0].cells
        assert cell.reason == "did not arise: its scenarios passed 2 times without reaching it"

    def test_skipped_scenario_gives_the_reason_for_the_claims_that_it_declares(self) -> None:
        skipped = record(claims=("D1",), status="skipped", reason="no snapshots here")
        cell = cell_for_trials(skipped)
        assert cell.reason == "scenario skipped: no snapshots here"

    def test_reason_names_why_the_lab_broke(self) -> None:
        broken = record(make_verdict("D1", HELD), status="broken", reason="manager2 did not boot")
        cell = cell_for_trials(broken, broken)
        assert cell.reason == "tried 2 times without a result: manager2 did not boot"

    def test_reason_quotes_an_unknown_verdict(self) -> None:
        cell = cell_for_trials(record(make_verdict("D1", UNKNOWN, "no answer"), status="failed"))
        assert cell.reason == "tried 1 time without a result: no answer"

    def test_reason_names_a_failure_before_the_claim(self) -> None:
        failed = record(make_verdict("D2", HELD), claims=("D1", "D2"), status="failed", reason="timed out after 90 s")
        cell = cell_for_trials(failed)
        assert cell.finding == CellFinding.NOT_CHECKED
        assert cell.counts == TrialCounts(unknown=1)
        assert cell.reason == "tried 1 time without a result: timed out after 90 s"

    def test_reason_says_why_the_claim_is_out_of_reach(self) -> None:
        cell = only_cell(build([make_claim(out_of_reach="no such host")], [make_run(record())]))
        assert cell.reason == "out of reach: no such host"

    def test_claim_is_not_checked_without_runs(self) -> None:
        matrix = build([make_claim()], [])
        assert matrix.columns == ()
        assert matrix.runs == ()
        assert matrix.rows[0].cells == ()
        assert matrix.rows[0].finding is CellFinding.NOT_CHECKED


class TestOrder:
    def test_columns_are_sorted_by_version_then_provider(self) -> None:
        pairs = [("26.1.5", "libvirt"), ("26.1.5", "docker"), ("20.10.24", "docker"), ("20.10.5", "other")]
        runs = [
            make_run(record(), id=run_id(1, engine, provider), engine=engine, provider=provider)
            for engine, provider in pairs
        ]
        assert build([], runs).columns == (
            SetupColumn("20.10.5", "other"),
            SetupColumn("20.10.24", "docker"),
            SetupColumn("26.1.5", "docker"),
            SetupColumn("26.1.5", "libvirt"),
        )

    def test_non_numeric_versions_can_be_sorted(self) -> None:
        ordered = sorted(["28.5.2", "28.5.2-rc1", "master", "9.0"], key=version_sort_key)
        assert ordered == ["master", "9.0", "28.5.2", "28.5.2-rc1"]

    def test_claims_precede_known_issues_in_registry_order(self) -> None:
        ids = [row.claim.id for row in sample_matrix().rows]
        # The ids that start with moby# are the sample's known issues.
        assert ids == ["D1", "D2", "D3", "D4", "moby#1", "moby#2", "moby#3", "moby#4"]

    def test_result_that_differs_between_versions_varies(self) -> None:
        runs = [
            make_run(*trials((HELD,)), id=run_id(1, "1"), engine="1"),
            make_run(*trials((REFUTED,)), id=run_id(1, "2"), engine="2"),
        ]
        assert build([make_claim()], runs).rows[0].finding is CellFinding.VARIED

    def test_unregistered_claim_ids_are_listed(self) -> None:
        trial = record(make_verdict("D1", HELD), make_verdict("X9", HELD))
        assert build([make_claim()], [make_run(trial)]).unregistered_claims == ("X9",)


class TestQuotedObservations:
    """A cell quotes what its trials observed, up to a limit. `unlisted_trials` counts the trials beyond that limit."""

    def test_identical_observations_are_merged_under_the_newest_run(self) -> None:
        trial = record(make_verdict("D1", HELD, observed="back"))
        runs = [
            make_run(trial, id=run_id(2), started="2025-12-01T00:00:00Z"),
            make_run(trial, id=run_id(1), started="2025-11-01T00:00:00Z"),
        ]
        (scenario,) = only_cell(build([make_claim()], runs)).scenarios
        (observation,) = scenario.observations
        assert observation.trial_count == 2
        assert observation.run.id == run_id(2)
        assert scenario.unlisted_trials == 0

    def test_newest_observations_are_kept_with_refutations_first(self) -> None:
        held = [
            record(make_verdict("D1", HELD, f"back after {number} s")) for number in range(MAX_OBSERVATIONS_SHOWN + 2)
        ]
        cell = cell_for_trials(*held, record(make_verdict("D1", REFUTED, "gone")))
        (scenario,) = cell.scenarios
        observed = [observation.comparisons[0].observed for observation in scenario.observations]
        newest_first = [trial.verdicts[0].observed for trial in reversed(held)]
        assert observed == ["gone", *newest_first[:MAX_OBSERVATIONS_SHOWN]]
        assert scenario.unlisted_trials == 2

    def test_only_deciding_verdicts_are_shown(self) -> None:
        """One refutation decides the trial, so the verdict that held is left out."""
        cell = cell_for_trials(record(make_verdict("D1", HELD, "a"), make_verdict("D1", REFUTED, "b")))
        (observation,) = cell.scenarios[0].observations
        assert [pair.observed for pair in observation.comparisons] == ["b"]


class TestCommand:
    """The report shows a command that runs a scenario again."""

    def test_command_reproduces_the_lab_setup(self) -> None:
        run = make_run(provider="libvirt", engine="28.5.2", managers=5, workers=2).run
        assert shlex.split(rerun_command(run, "drill-a[2 of $x'`]")) == [
            ".venv/bin/pytest",
            "scenarios",
            "--scenario=drill-a[2 of $x'`]",
            "--engine=28.5.2",
            "--provider=libvirt",
            "--managers=5",
            "--workers=2",
        ]

    def test_command_omits_default_options(self) -> None:
        assert rerun_command(make_run().run, "a", procedure="hot").endswith(" --engine=26.1.5 --procedure=hot")
        assert rerun_command(make_run().run, "a::b") == ".venv/bin/pytest scenarios --scenario=a::b --engine=26.1.5"


class TestProcedure:
    """A matrix covers one backup procedure. The default one is "document".

    A scenario without a procedure, or with its own, counts for every procedure.
    """

    HELD_WITH_DEFAULT = record(make_verdict("D1", HELD), procedure="document")
    HELD_WITHOUT_PROCEDURE = record(make_verdict("D1", HELD), name="drill-b")
    REFUTED_WITH_NIGHTLY = record(make_verdict("D1", REFUTED), procedure="nightly")
    RUNS = (make_run(HELD_WITH_DEFAULT, HELD_WITHOUT_PROCEDURE), make_run(REFUTED_WITH_NIGHTLY, id=run_id(2)))

    def test_other_procedure_is_not_evidence_for_the_default_one(self) -> None:
        matrix = build([make_claim()], self.RUNS)
        assert only_cell(matrix).finding == CellFinding.HELD
        # Both trials of run 1 count. Run 2 has only the other procedure, and is left out.
        assert only_cell(matrix).counts.held == 2
        assert [stored.run.id for stored in matrix.runs] == [run_id(1)]

    def test_selected_procedure_uses_its_own_results(self) -> None:
        counts = only_cell(build([make_claim()], self.RUNS, procedure="nightly")).counts
        assert counts.held == 1  # HELD_WITHOUT_PROCEDURE
        assert counts.refuted == 1  # REFUTED_WITH_NIGHTLY
