"""One run of a scenario (a trial) may judge a claim several times. These tests cover which verdict counts, including
when the trial ends early.

`through` says whether the scenario ran to its end. An id with "#" is a known issue: HELD means that it was reproduced,
and REFUTED that it was absent. A verdict of None means that the trial is no evidence for the claim.
"""

from dataclasses import replace

import pytest

from fakes.stored_runs import HELD, REFUTED, UNKNOWN, VARIED, make_verdict, record
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.precedence import trial_verdict


@pytest.mark.parametrize(
    ("outcomes", "verdict"),
    [
        ((HELD, HELD), HELD),
        ((HELD, REFUTED, HELD), REFUTED),
        ((UNKNOWN, REFUTED), REFUTED),
        ((HELD, UNKNOWN), UNKNOWN),
        ((VARIED, UNKNOWN), UNKNOWN),
        ((HELD, VARIED), VARIED),
        ((), None),
    ],
)
def test_the_worst_verdict_decides(outcomes: tuple[Outcome, ...], verdict: Outcome | None) -> None:
    trial = record(*(make_verdict("D1", outcome) for outcome in outcomes), make_verdict("D2", REFUTED))
    assert trial_verdict("D1", trial) == verdict


@pytest.mark.parametrize("status", ["broken", "skipped"])
def test_broken_or_skipped_trial_is_not_evidence(status: str) -> None:
    assert trial_verdict("D1", record(make_verdict("D1", HELD), status=status)) is None


def test_verdict_counts_if_the_lab_broke_after_the_scenario_finished() -> None:
    """Only the tear-down broke, after all verdicts were given."""
    assert trial_verdict("D1", record(make_verdict("D1", HELD), status="broken", through=True)) is HELD


def test_refutation_counts_even_if_the_lab_broke_afterwards() -> None:
    """A refutation often leaves a cluster that the reset then fails on."""
    assert trial_verdict("D1", record(make_verdict("D1", REFUTED), status="broken", through=False)) is REFUTED


def test_unfinished_trial_confirms_no_claim() -> None:
    failed = record(make_verdict("D1", HELD), make_verdict("D2", REFUTED), status="failed", through=False)
    assert trial_verdict("D1", failed) is UNKNOWN
    assert trial_verdict("D2", failed) is REFUTED
    assert trial_verdict("D1", replace(failed, through=True)) is HELD, (
        "a finished trial confirms D1 although D2 was refuted"
    )


def test_early_failure_leaves_declared_claims_unknown() -> None:
    failed = replace(record(make_verdict("D2", HELD), status="failed"), claims=("D1", "D2"))
    assert trial_verdict("D1", failed) is UNKNOWN
    assert trial_verdict("D2", failed) is UNKNOWN
    assert trial_verdict("D3", failed) is None
    assert trial_verdict("D1", replace(failed, status="passed")) is None


def test_known_issue_is_absent_only_if_the_trial_finished() -> None:
    """The issue was checked after the backup, but the lab broke before the restore."""
    trial = record(make_verdict("libnetwork#1765", REFUTED), status="broken", through=False)
    assert trial_verdict("libnetwork#1765", trial) is None
    assert trial_verdict("libnetwork#1765", replace(trial, status="failed")) is UNKNOWN
    assert trial_verdict("libnetwork#1765", replace(trial, status="passed", through=True)) is REFUTED
    reproduced = replace(trial, verdicts=(*trial.verdicts, make_verdict("libnetwork#1765", HELD)))
    assert trial_verdict("libnetwork#1765", reproduced) is HELD


def test_absence_of_an_expected_issue_always_counts() -> None:
    """claims.toml expects moby#30059 to be reproduced, so its absence counts even in an unfinished trial."""
    absent = record(make_verdict("moby#30059", REFUTED), status="failed", through=False)
    assert trial_verdict("moby#30059", absent) is REFUTED


def test_version_specific_expectation_applies_only_to_that_engine() -> None:
    """claims.toml expects moby#37175 on 20.10.24 and nowhere else."""
    absent = record(make_verdict("moby#37175", REFUTED), status="failed", through=False)
    assert trial_verdict("moby#37175", absent, engine="20.10.24") is REFUTED
    assert trial_verdict("moby#37175", absent, engine="26.1.5") is UNKNOWN
    # The trial's own engine overrides the run's.
    assert trial_verdict("moby#37175", replace(absent, engine="20.10.24"), engine="26.1.5") is REFUTED
    assert trial_verdict("moby#37175", absent) is REFUTED, (
        "with an unknown engine, the expectations of all versions apply"
    )
