"""The scripts in docs/site build correct tables from stored runs: recovery times, elections, and how often the newest
state survives a restore of only some managers (the odds).

Outdated trials are of an earlier scenario revision. `parallel=0` is a run with one lab at a time. Tests lower
`SIMULATED` and `SIMULATED_AHEAD`, the numbers of simulated restarts, to run faster.
"""

import ast
import importlib.util
import json
import re
from pathlib import Path
from types import ModuleType

from campaign.tables import OLDER, TODAY
from fakes import ROOT
from fakes.lint import parse
from fakes.stored_runs import make_run, record
from swarmdrill._internal.base.statistics import Trial
from swarmdrill._internal.reports.results import store
from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry
from swarmdrill._internal.reports.results.records import Timing, read_run

SITE = ROOT / "docs" / "site"


def import_site_script(name: str) -> ModuleType:
    spec = importlib.util.spec_from_file_location(name, SITE / f"{name}.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def test_every_harness_module_has_a_docstring() -> None:
    def lacks_docstring(path: Path) -> bool:
        return not ast.get_docstring(parse(path.read_text(encoding="utf-8")))

    assert [str(path) for path in (ROOT / "harness").rglob("*.py") if lacks_docstring(path)] == []


def test_odds_page_matches_the_stored_trials() -> None:
    odds = import_site_script("restore_odds")
    trials = odds.trials_to_plot(store.load_ledger([store.COMMITTED_RUNS]))[1]
    assert json.loads(odds.NUMBERS.read_text(encoding="utf-8")) == odds.plot_points(trials), "run: make pages"
    page = odds.PAGE.read_text(encoding="utf-8")
    for point in odds.plot_points(trials):
        assert "| **{restored} of {managers}** | {newest} of {trials} |".format(**point) in page


def test_every_restore_trial_with_an_outcome_counts() -> None:
    odds = import_site_script("restore_odds")
    outcomes = [Trial("the newest state", {}), Trial("the old state", {}), None]
    cases = ("restore-some[2 of 3, not the leader]", "restore-some[3 of 5]", "restore-one[leader]")
    runs = [make_run(*(record(name=name, trial_outcome=trial) for name in cases for trial in outcomes))]
    trials = odds.collect_trials(runs)
    assert odds.plot_points(trials) == [
        {"managers": 3, "restored": 2, "newest": 1, "trials": 2},
        {"managers": 5, "restored": 3, "newest": 1, "trials": 2},
    ]


def test_odds_are_split_by_docker_version_and_by_whether_other_labs_ran() -> None:
    odds = import_site_script("restore_odds")
    vars(odds)["SIMULATED"] = 10
    won, lost = (record(name="restore-some[2 of 3]", trial_outcome=Trial(o, {})) for o in (odds.NEWEST, "the old"))
    runs = [make_run(won, parallel=0), make_run(lost, parallel=4), make_run(lost, parallel=4, engine="28.5.2")]
    shown = odds.table(odds.collect_trials(runs))
    for row in ("alone | 1 of 1", "beside other clusters | 0 of 2", "on 26.1.5 | 1 of 2", "on 28.5.2 | 0 of 1"):
        assert f"| 2 of 3, {row} |" in shown


def test_outdated_odds_are_not_pooled_with_current_ones() -> None:
    odds = import_site_script("restore_odds")
    vars(odds)["SIMULATED"] = 10
    won, lost = (record(name="restore-some[2 of 3]", trial_outcome=Trial(o, {})) for o in (odds.NEWEST, "the old"))
    # The three trials are current, outdated and of unknown sources, in that order.
    entries = [LedgerEntry(make_run(won, lost, lost, parallel=4), tuple(EvidenceStatus))]
    today = odds.page(f"{odds.BEGIN}\n{odds.END}", entries)
    for part in ("| **2 of 3** | 1 of 1 |", "| 2 of 3, alone | no trial |", "Fewer trials"):
        assert part in today
    assert OLDER not in today
    assert [each.newest for each in odds.trials_to_plot(entries)[1]] == [True]


def test_outdated_times_are_not_pooled_with_current_ones() -> None:
    times = import_site_script("recovery_times")
    trials = [record(name=times.SCENARIO, times=(Timing(times.TITLE, {"served": s}),)) for s in (10.0, 50.0, 70.0)]
    # The three trials are current, outdated and of unknown sources, in that order.
    restores = times.page([LedgerEntry(make_run(*trials), tuple(EvidenceStatus))]).partition("## After a backup")[0]
    # `TODAY` and `OLDER` head the current and the outdated results, each followed by its number of trials.
    today, older = restores.split(f"{OLDER}: 2.")
    for part in (f"{TODAY}: 1.", "10 s (10 to 10)", "Fewer trials"):
        assert part in today
    assert "60 s (50 to 70)" in older


def test_runs_with_a_random_delay_have_their_own_rows() -> None:
    times = import_site_script("recovery_times")
    seen = (Trial("whole at once", factors) for factors in ({}, {"delay before the restore": "0 to 10 s"}))
    assert (
        len(times.group_recoveries([make_run(record(name=times.SCENARIO, trial_outcome=each)) for each in seen])) == 2
    )


def test_recovery_times_cover_only_restores_after_which_users_were_served() -> None:
    times = import_site_script("recovery_times")
    # A timing's title tells how the recovery went: normally (TITLE), after an overlay cleanup (HELPED), or UNSERVED.
    timings = [Timing(times.TITLE, {"served": 40.0}), Timing(times.HELPED, {"served": 200.0})]
    timings += [Timing(title, {"stop": 1.0}) for title in (times.UNSERVED, times.TITLE, "recovery after the backup")]
    trials = [record(name=times.SCENARIO, times=(each,)) for each in timings]
    # Columns: trials, needed overlay cleanup, not served, not timed, median time (range).
    assert "| 5 | 1 | 2 | 1 | 120 s (40 to 200) |" in times.table(times.group_recoveries([make_run(*trials)]))
    assert "| 1 | 0 | 1 | 0 | \N{EN DASH} |" in times.table(times.group_recoveries([make_run(trials[2])]))


def test_backup_recovery_is_timed_separately() -> None:
    times = import_site_script("recovery_times")
    both = Timing("recovery after the backup, with networks to be freed", {"served": 90.0}), Timing(times.TITLE, {})
    stored = make_run(record(name=times.SCENARIO, times=both))
    assert "| 1 | 1 | 0 | 0 | 90 s (90 to 90) |" in times.table(times.group_recoveries([stored], times.BACKUP))


def test_partial_run_is_labelled() -> None:
    """A run is partial if it has under 90 % of the scenarios of the largest earlier run, here 68 of 100. A run of fewer
    than 50 scenarios gets no row.
    """
    runs = import_site_script("catalogue_runs")
    stored = [make_run(*[record()] * number) for number in (60, 100, 68, 95, 49)]
    assert [" (a part) " in row for row in runs.rows(stored)] == [False, False, True, False]


def test_each_restart_order_has_its_own_row() -> None:
    times = import_site_script("recovery_times")
    trials = [record(name=name) for name in (times.SCENARIO, f"{times.ORDERS}[workers restarted]")]
    assert [kind[1] for kind in times.group_recoveries([make_run(*trials)])] == [
        "3 and 2",
        "3 and 2, workers restarted",
    ]


def test_restarts_of_all_machines_are_counted_with_their_runs() -> None:
    times = import_site_script("recovery_times")
    whole = record(name=times.WORKERS_TOO, trial_outcome=Trial("whole at once", {}))
    stored = make_run(whole, whole, record(name=times.WORKERS_TOO, status="failed"))
    for part in ("| whole at once | 2 |", "failed | 1 |", f"(results/{stored.run.id}.json)"):
        assert part in times.restart_table([stored])


def test_timeline_picture_matches_the_linked_run() -> None:
    times = import_site_script("recovery_times")
    shown = (store.DOCS / "recovery.md").read_text(encoding="utf-8")
    ((picture, run),) = re.findall(r"\((images/\S+\.svg)\).*?\((results/\S+\.json)\)", shown, re.DOTALL)
    (trial,) = (each for each in read_run(SITE.parent / run).scenarios if each.name == times.SCENARIO)
    assert f"{times.TITLE}: {trial.times[-1].seconds:.1f} s" in (SITE.parent / picture).read_text(encoding="utf-8")


def test_election_tables_match_the_stored_runs() -> None:
    odds = import_site_script("restore_odds")
    shown = odds.PAGE.read_text(encoding="utf-8")
    assert shown == odds.elections_page(shown, store.load_ledger([store.COMMITTED_RUNS])), "run: make pages"


def test_a_lost_vote_request_and_a_late_start_show_in_their_row() -> None:
    odds = import_site_script("restore_odds")
    # A serialized `ElectionTimeline`: per manager, its state and then events as "milliseconds KIND term peer".
    first_two_managers = "leaders a\na old, 0 START 2, 11000 CANDIDATE 3\nb old, 0 START 2, 11010 VOTED 3 a\nc newest, "
    answered, unanswered = (
        record(name="restore-some[2 of 3]", trial_outcome=Trial("the old", {}, details=first_two_managers + third))
        for third in ("0 START 3, 11010 REFUSED 3 a", "9000 START 3")
    )
    shown = odds.elections_table(
        odds.collect_trials([make_run(answered, parallel=0), make_run(unanswered, parallel=4)])
    )
    # Columns: managers, trials, start skew, trials with a large skew, unanswered vote requests, three waits.
    assert "| 3, alone | 1 | 0.0 s (0.0 to 0.0) | 0 | 0 of 2 | 11.0 s (11.0 to 11.0) | 11.0 s | 12.0 s |" in shown
    assert "| 3, beside other clusters | 1 | 9.0 s (9.0 to 9.0) | 1 | 1 of 2 |" in shown


def test_trial_with_a_timeline_is_simulated_with_its_recorded_start_times() -> None:
    """The manager with the newest state starts 9.5 s before the others, and so wins every simulated restart."""
    odds = import_site_script("restore_odds")
    vars(odds)["SIMULATED_AHEAD"] = 20
    details = "leaders a\na newest, 0 START 3\nb old, 9500 START 2\nc old, 9600 START 2"
    run = make_run(record(name="restore-some[2 of 3]", trial_outcome=Trial(odds.NEWEST, {}, details=details)))
    assert odds.simulate_trial(*odds.collect_trials([run])) == 1
