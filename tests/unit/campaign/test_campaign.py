"""Counting a campaign's missing trials, and dividing them among pytest sessions.

A trial is one run of one scenario. A claim is a statement about Docker, such as "D1", and a verdict is one trial's
result for one claim. A campaign runs trials until it has stored as many as its profile requires. A `Column` is the
profile's requirement for one provider and engine:

- `trials`: the number of trials of each scenario.
- `verdicts`: the number of verdicts on each claim.
- `varying`: the number of verdicts on each claim whose outcome varies between runs.

The verdicts that a claim lacks are divided evenly among the scenarios that judge it, rounding up. A scenario's missing
trials are its largest such share, or what it lacks of `trials` if that is more.

COLUMN requires 3 trials of each scenario, and 20 verdicts on a varying claim. So a result of 3 means that no stored
trial counted.

`record` builds one trial, and `make_run` a stored run of several trials. A trial's `claims` are those that its scenario
declares, whether or not the trial gave a verdict on them. Its `source` is the digest of the scenario's code at the
time: "new" is current and "old" is outdated.
"""

import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from campaign import profile
from campaign.__main__ import selection_arguments
from campaign.planning import MissingTrials, SessionPlan, find_missing_trials, plan_session, speedup
from campaign.profile import Column
from fakes import ROOT
from fakes.stored_runs import HELD, REFUTED, UNKNOWN, make_run, make_verdict, record, run_id
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.results.ledger import CurrentSources, LedgerEntry, classify_runs
from swarmdrill._internal.reports.results.names import scenario_id_of
from swarmdrill._internal.reports.results.records import ScenarioRecord, StoredRun, Verdict
from swarmdrill._internal.reports.results.scenario_durations import shipped_durations
from swarmdrill._internal.reports.results.source_digests import current_digests

# Both scenarios' current code has the digest "new".
DIGESTS = CurrentSources(digests={"drill-a": "new", "drill-b": "new"}, digests_by_commit={})
# The duration of one trial, in seconds.
SECONDS_BY_SCENARIO = {"drill-a": 60.0, "drill-b[leader]": 30.0}
COLUMN = Column("docker", "26.1.5", trials=3, varying=20)
# A real claim whose outcome is expected to vary.
VARYING_CLAIM = "R11"


def ledger_of(*runs: StoredRun) -> tuple[LedgerEntry, ...]:
    """Return the ledger entries of these runs, classified against the test's scenario digests."""
    return classify_runs(runs, DIGESTS)


def trial_with_held_claim(scenario: str, claim: str) -> ScenarioRecord:
    """Return a current trial of a scenario that declares `claim` and found that it held."""
    return record(make_verdict(claim, HELD), name=scenario, source="new", claims=(claim,))


def missing_trials(entries: tuple[LedgerEntry, ...], column: Column = COLUMN) -> dict[str, int]:
    """Return the number of trials that `column` still requires, by scenario."""
    return {each.name: each.trials for each in find_missing_trials(column, SECONDS_BY_SCENARIO, entries, all_claims())}


def test_all_trials_are_missing_without_stored_runs() -> None:
    assert missing_trials(()) == {"drill-a": 3, "drill-b[leader]": 3}


def test_current_trials_count_whatever_their_verdict() -> None:
    passed = record(make_verdict("D1", HELD), name="drill-a", source="new", status="passed")
    failed = record(make_verdict("D1", REFUTED), name="drill-a", source="new", status="failed")
    entries = ledger_of(make_run(passed, id=run_id(0)), make_run(failed, id=run_id(1)))
    assert missing_trials(entries) == {"drill-b[leader]": 3, "drill-a": 1}  # drill-a has 2 of its 3 trials


@pytest.mark.parametrize(
    "trial_fields",
    [
        pytest.param({"source": "old"}, id="outdated"),
        pytest.param({"source": "new", "status": "broken"}, id="broken"),
        pytest.param({"source": "new", "status": "skipped"}, id="skipped"),
        pytest.param({"source": "new", "procedure": "hot"}, id="another procedure"),
    ],
)
def test_outdated_broken_skipped_and_other_procedures_trials_do_not_count(trial_fields: dict[str, str]) -> None:
    assert missing_trials(ledger_of(make_run(record(name="drill-a", **trial_fields))))["drill-a"] == 3


def test_trials_on_another_engine_do_not_count() -> None:
    assert missing_trials(ledger_of(make_run(record(name="drill-a", source="new"), engine="28.5.2")))["drill-a"] == 3


def test_varying_claim_needs_more_trials() -> None:
    """drill-a alone judges the claim, and has given one of its 20 verdicts. drill-b needs only the usual 3 trials."""
    entries = ledger_of(make_run(trial_with_held_claim("drill-a", VARYING_CLAIM)))
    assert missing_trials(entries) == {"drill-a": COLUMN.varying - 1, "drill-b[leader]": 3}


@pytest.mark.parametrize(
    ("second_verdict", "expected_missing"),
    [
        (make_verdict(VARYING_CLAIM, UNKNOWN), {"drill-a": 10, "drill-b[leader]": 10}),  # 19 / 2, rounded up
        (make_verdict(VARYING_CLAIM, REFUTED), {"drill-a": 9, "drill-b[leader]": 9}),  # 18 / 2
        # Drill-b does not judge the varying claim, so drill-a must supply all 19 verdicts.
        (make_verdict("D1", HELD), {"drill-a": 19, "drill-b[leader]": 2}),  # drill-b lacks only 2 of its 3 trials
    ],
    ids=[
        "an unknown verdict is no trial",
        "a refutation counts too",
        "a scenario without a verdict on the claim has no share",
    ],
)
def test_the_scenarios_of_a_claim_share_its_trials(second_verdict: Verdict, expected_missing: dict[str, int]) -> None:
    """The claim needs 20 verdicts, and drill-a has given one. drill-b's only trial gives `second_verdict`."""
    first_trial = trial_with_held_claim("drill-a", VARYING_CLAIM)
    second_trial = record(second_verdict, name="drill-b[leader]", source="new", claims=(VARYING_CLAIM,))
    entries = ledger_of(make_run(first_trial, second_trial))
    assert missing_trials(entries) == expected_missing


@pytest.mark.parametrize(
    ("second_claim", "expected_missing"),
    [
        ("D1", {"drill-a": 1, "drill-b[leader]": 1}),  # D1 lacks 1 of 3 verdicts, and half of that is rounded up
        (VARYING_CLAIM, {"drill-b[leader]": 19, "drill-a": 2}),  # it lacks 19 of 20 verdicts, and D1 lacks 2 of 3
    ],
    ids=["two scenarios share a claim", "each has its own, and one varies"],
)
def test_each_claim_needs_its_number_of_verdicts(second_claim: str, expected_missing: dict[str, int]) -> None:
    """Each scenario has given one verdict: drill-a on D1, and drill-b on the claim `second_claim`."""
    trials = [trial_with_held_claim("drill-a", "D1"), trial_with_held_claim("drill-b[leader]", second_claim)]
    column = Column("docker", "26.1.5", trials=1, verdicts=3, varying=20)
    assert missing_trials(ledger_of(make_run(*trials)), column) == expected_missing


def test_a_claim_with_enough_verdicts_needs_no_further_trial_of_any_scenario() -> None:
    names = ("drill-a", "drill-a", "drill-b[leader]")  # together, the 3 verdicts that D1 needs
    trials = [trial_with_held_claim(name, "D1") for name in names]
    assert missing_trials(ledger_of(make_run(*trials)), Column("docker", "26.1.5", trials=1, verdicts=3)) == {}


@pytest.mark.parametrize(("stored_trials", "expected_missing"), [(1, {"drill-a": 2}), (3, {})])
def test_scenario_that_switches_engines_needs_one_trial_per_required_verdict(
    stored_trials: int, expected_missing: dict[str, int]
) -> None:
    """Its verdicts are stored under the pair of versions, so they never count for the column's own engine.

    It is therefore complete after `verdicts` trials, although D1 still has no verdict on 26.1.5.
    """
    trial = record(make_verdict("D1", HELD), name="drill-a", source="new", claims=("D1",), engine="20.10.24 to 26.1.5")
    column = Column("docker", "26.1.5", trials=1, verdicts=3, only=("drill-a",))
    assert missing_trials(ledger_of(make_run(*[trial] * stored_trials)), column) == expected_missing


def test_claim_that_no_trial_judges_requires_no_extra_trials() -> None:
    """Both scenarios declare the varying claim, but passed three times without judging it. More trials cannot help."""
    trials = [
        record(make_verdict("D1", HELD), name=name, source="new", claims=(VARYING_CLAIM,))
        for name in SECONDS_BY_SCENARIO
    ] * 3
    assert missing_trials(ledger_of(make_run(*trials))) == {}


def test_outdated_trials_reveal_a_scenarios_varying_claims() -> None:
    """The outdated verdict does not count, but the trial shows that drill-a judges a claim that needs 20."""
    entries = ledger_of(
        make_run(record(make_verdict(VARYING_CLAIM, HELD), name="drill-a", source="old", claims=(VARYING_CLAIM,)))
    )
    assert missing_trials(entries)["drill-a"] == 20


def test_column_can_be_limited_to_some_scenarios() -> None:
    for name in ("drill-b", "drill-b[leader]"):
        assert missing_trials((), Column("docker", "26.1.5", trials=1, only=(name,))) == {"drill-b[leader]": 1}


def test_parallel_trials_do_not_count_for_a_column_that_must_run_alone() -> None:
    alone = Column("docker", "26.1.5", trials=3, alone=True)
    trial = record(name="drill-a", source="new")
    entries = ledger_of(make_run(trial, id=run_id(1), parallel=1), make_run(trial, id=run_id(4), parallel=4))
    assert missing_trials(entries, alone)["drill-a"] == 2  # of 3, because only the run with one cluster counts
    assert missing_trials(entries)["drill-a"] == 1  # an ordinary column counts both runs


def test_failed_trial_without_a_verdict_counts() -> None:
    assert missing_trials(ledger_of(make_run(record(name="drill-a", source="new", status="failed"))))["drill-a"] == 2


@pytest.mark.parametrize(
    # The session's time limit, the trials that it takes (one letter each), and their total seconds.
    ("seconds", "trials", "planned_seconds"),
    [
        pytest.param(10, "a", 60, id="nothing fits, so one trial is taken anyway"),
        pytest.param(99, "a", 60, id="one second short of a second trial"),
        pytest.param(100, "ab", 100, id="two trials fit exactly"),
        pytest.param(199, "abc", 140, id="the second round must start with a, which does not fit"),
        pytest.param(240, "abcab", 240, id="two rounds fit exactly"),
        pytest.param(9999, "abcaba", 300, id="all missing trials fit"),
    ],
)
def test_session_takes_the_trials_that_fit_but_at_least_one(seconds: int, trials: str, planned_seconds: int) -> None:
    """Trials are taken in rounds (abc, ab, a), so each scenario gets one before any gets a second."""
    missing = [
        MissingTrials("a", trials=3, seconds=60.0),
        MissingTrials("b", trials=2, seconds=40.0),
        MissingTrials("c", trials=1, seconds=40.0),
    ]
    plan = plan_session(missing, seconds)
    assert plan == SessionPlan(Counter(trials), planned_seconds)


@pytest.mark.session
def test_pytest_selects_the_planned_number_of_trials_per_scenario() -> None:
    plan = SessionPlan({"full-flow": 1, "restore-some[3 of 5]": 3, "restore-some[4 of 5]": 2}, 0.0)
    command = [sys.executable, "-m", "pytest", "scenarios", "--collect-only", "--quiet", *selection_arguments(plan)]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert listed.count("::test_full_flow[") == 1
    assert listed.count("[3 of 5-") == 3
    assert listed.count("[4 of 5-") == 2
    assert listed.count("::") == 6, "nothing else is selected"


def test_speedup_comes_from_the_newest_comparable_runs() -> None:
    """A run's speedup is its trials' total duration divided by its own, when `parallel` clusters share the work.

    The estimate is the median of the last three comparable runs (here run 4), or without any, the number of clusters.
    """

    def run(number: int, seconds: float, *, trials: int = 8, parallel: int = 2) -> StoredRun:
        return make_run(*[record(name="drill-a")] * trials, id=run_id(number), seconds=seconds, parallel=parallel)

    broken = make_run(*[record(name="drill-a", status="broken")] * 8, id=run_id(7), seconds=1.0, parallel=2)
    # Not comparable: broken trials, fewer than four trials per cluster, and another number of clusters.
    incomparable = broken, run(8, seconds=1.0, trials=7), run(9, seconds=1.0, trials=12, parallel=3)
    clusters = 2
    assert speedup("docker", clusters, SECONDS_BY_SCENARIO, ledger_of(*incomparable)) == clusters
    older = run(1, seconds=1.0), run(2, seconds=1.0)
    newest = run(3, seconds=960.0), run(4, seconds=320.0), run(5, seconds=240.0)  # speedups 0.5, 1.5 and 2
    entries = ledger_of(*older, *newest, *incomparable)
    speedup_of_run_4 = 8 * 60 / 320  # eight 60 s trials in 320 s
    assert speedup("docker", clusters, SECONDS_BY_SCENARIO, entries) == speedup_of_run_4
    assert speedup("libvirt", clusters, SECONDS_BY_SCENARIO, entries) == clusters  # all the runs are on docker


def test_profile_names_only_existing_scenarios_and_engines() -> None:
    for column in profile.columns():
        assert column.engine in releases.builtin_releases()
        assert set(map(scenario_id_of, column.only)) <= current_digests().keys()
        parametrized_names = {name for name in column.only if name != scenario_id_of(name)}
        assert parametrized_names <= shipped_durations(column.provider).keys()


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "column: Field required"),
        ('[[column]]\nprovider = "docker"\nengine = "26.1.5"\ntrials = 0', "column.0.trials: "),
        ("[[column]", "line 1"),
    ],
    ids=["no column", "zero trials", "invalid TOML"],
)
def test_a_bad_profile_is_refused_in_one_line(tmp_path: Path, text: str, reason: str) -> None:
    path = tmp_path / "profile.toml"
    path.write_text(text, encoding="utf-8")
    with pytest.raises(UsageProblem, match=reason) as refused:
        profile.columns(path)
    assert "\n" not in str(refused.value)
