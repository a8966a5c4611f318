"""The scripts in docs/site build correct tables from stored runs: recovery times, elections, and how often the newest
state survives a restore of only some managers (the odds).

A trial is one execution of a scenario, and a run is one session of trials. A trial is outdated if its scenario has been
revised since. A run's `parallel` is its number of simultaneous labs; the tables call a run with `parallel=0` "alone".
A recovery is "served" once users are served again. A `Timing` has a title, which says how the recovery went, and the
seconds of each phase that ended.

`record(...)` makes a trial's stored record, and `Trial(outcome, factors)` is the measured result inside it.
"""

import ast
import importlib.util
import json
import re
from pathlib import Path
from types import ModuleType

from fakes import ROOT
from fakes.lint import parse
from fakes.stored_runs import make_run, record
from nightly.tables import OLDER as OUTDATED_HEADING, TODAY as CURRENT_HEADING
from swarmdrill._internal.base.statistics import Trial
from swarmdrill._internal.reports.results import store
from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry
from swarmdrill._internal.reports.results.records import StoredRun, Timing, read_run

SITE = ROOT / "docs" / "site"
# A `LedgerEntry` pairs a run with the status of each trial. UNKNOWN means that the trial's source code is unknown.
# These are the statuses of a run with three trials, of which only the first is current.
ONLY_FIRST_TRIAL_CURRENT = (EvidenceStatus.TODAY, EvidenceStatus.OUTDATED, EvidenceStatus.UNKNOWN)
# The outcome of a trial in which service discovery worked promptly after each restart.
PROMPT_DISCOVERY = "whole at once"
# An outcome of a partial restore other than `odds.NEWEST`: the backed-up state won.
OLD_STATE = "the old"


def import_site_script(name: str) -> ModuleType:
    """Import a fresh copy of docs/site/NAME.py, so that a test can change its constants without affecting others."""
    spec = importlib.util.spec_from_file_location(name, SITE / f"{name}.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


recovery_times = import_site_script("recovery_times")
# The ids of the scenarios that the page of recovery times reports on.
TIMED_RESTORE_SCENARIO = recovery_times.SCENARIO  # times a backup and a restore
RESTART_ORDER_SCENARIO = recovery_times.ORDERS  # restarts the machines in different orders after a restore
RESTART_ALL_SCENARIO = recovery_times.WORKERS_TOO  # restarts all machines, including the workers
# The titles of a `Timing` after a restore.
NORMAL_RECOVERY = recovery_times.TITLE
RECOVERY_AFTER_OVERLAY_CLEANUP = recovery_times.HELPED  # stale network interfaces had to be removed first
UNFINISHED_RECOVERY = recovery_times.UNSERVED


def recovery_table(run: StoredRun, after: str = recovery_times.RESTORE) -> str:
    """Return the Markdown table of the run's recovery times after the restore, or after the backup."""
    return recovery_times.table(recovery_times.group_recoveries([run], after))


def timed_restore(*timings: Timing):
    """Return the record of a trial that timed these recoveries."""
    return record(name=TIMED_RESTORE_SCENARIO, times=timings)


def partial_restore(outcome: str, **trial_fields: str):
    """Return the record of a trial that restored two of three managers. `outcome` says which state won."""
    return record(name="restore-some[2 of 3]", trial_outcome=Trial(outcome, {}, **trial_fields))


def test_every_harness_module_has_a_docstring() -> None:
    def lacks_docstring(path: Path) -> bool:
        return not ast.get_docstring(parse(path.read_text(encoding="utf-8")))

    assert [str(path) for path in (ROOT / "harness").rglob("*.py") if lacks_docstring(path)] == []


def test_odds_page_matches_the_stored_trials() -> None:
    odds = import_site_script("restore_odds")
    _title, trials = odds.trials_to_plot(store.load_ledger([store.COMMITTED_RUNS]))
    assert json.loads(odds.NUMBERS.read_text(encoding="utf-8")) == odds.plot_points(trials), "run: make pages"
    page = odds.PAGE.read_text(encoding="utf-8")
    for point in odds.plot_points(trials):
        assert "| **{restored} of {managers}** | {newest} of {trials} |".format(**point) in page


def test_every_restore_trial_with_an_outcome_counts() -> None:
    """Each case has three trials, of which one has no outcome. `restore-one` is another scenario, and is ignored."""
    odds = import_site_script("restore_odds")
    outcomes = [Trial("the newest state", {}), Trial("the old state", {}), None]
    cases = ("restore-some[2 of 3, not the leader]", "restore-some[3 of 5]", "restore-one[leader]")
    records = [record(name=name, trial_outcome=trial) for name in cases for trial in outcomes]
    trials = odds.collect_trials([make_run(*records)])
    # `newest` counts the trials that the newest state won.
    assert odds.plot_points(trials) == [
        {"managers": 3, "restored": 2, "newest": 1, "trials": 2},
        {"managers": 5, "restored": 3, "newest": 1, "trials": 2},
    ]


def test_odds_are_split_by_docker_version_and_by_whether_other_labs_ran() -> None:
    odds = import_site_script("restore_odds")
    odds.SIMULATED = 10  # simulate fewer restarts, to save time
    newest_won, old_won = partial_restore(odds.NEWEST), partial_restore(OLD_STATE)
    runs = [
        make_run(newest_won, parallel=0),
        make_run(old_won, parallel=4),
        make_run(old_won, parallel=4, engine="28.5.2"),
    ]
    markdown = odds.table(odds.collect_trials(runs))
    # A row reads: "restored managers, subset of the trials | how often the newest state won".
    for row in ("alone | 1 of 1", "beside other clusters | 0 of 2", "on 26.1.5 | 1 of 2", "on 28.5.2 | 0 of 1"):
        assert f"| 2 of 3, {row} |" in markdown


def test_outdated_odds_are_not_pooled_with_current_ones() -> None:
    odds = import_site_script("restore_odds")
    odds.SIMULATED = 10  # simulate fewer restarts, to save time
    newest_won, old_won = partial_restore(odds.NEWEST), partial_restore(OLD_STATE)
    entries = [LedgerEntry(make_run(newest_won, old_won, old_won, parallel=4), ONLY_FIRST_TRIAL_CURRENT)]
    page = odds.page(f"{odds.BEGIN}\n{odds.END}", entries)
    # Only the first trial is current. A row reads: "restored managers | how often the newest state won".
    assert "| **2 of 3** | 1 of 1 |" in page
    assert page.count("2 of 3") == 1  # no row is empty or repeats that one
    assert OUTDATED_HEADING not in page
    _title, plotted = odds.trials_to_plot(entries)
    (plotted_trial,) = plotted
    assert plotted_trial.newest is True  # the newest state won, so this is the first trial


def test_outdated_times_are_not_pooled_with_current_ones() -> None:
    trials = [timed_restore(Timing(NORMAL_RECOVERY, {"served": seconds})) for seconds in (10.0, 50.0, 70.0)]
    page = recovery_times.page([LedgerEntry(make_run(*trials), ONLY_FIRST_TRIAL_CURRENT)])
    restores, _, _backups = page.partition("## After a backup")
    # Each heading is followed by its number of trials. The trial with UNKNOWN status (70 s) counts as outdated.
    current_section, outdated_section = restores.split(f"{OUTDATED_HEADING}: 2.")
    for part in (f"{CURRENT_HEADING}: 1.", "10 s (10 to 10)"):
        assert part in current_section
    # A time reads "median (range)".
    assert "60 s (50 to 70)" in outdated_section


def test_runs_with_a_random_delay_have_their_own_rows() -> None:
    undelayed = Trial(PROMPT_DISCOVERY, {})
    delayed = Trial(PROMPT_DISCOVERY, {"delay before the restore": "0 to 10 s"})
    runs = [make_run(record(name=TIMED_RESTORE_SCENARIO, trial_outcome=trial)) for trial in (undelayed, delayed)]
    assert len(recovery_times.group_recoveries(runs)) == 2


def test_recovery_times_cover_only_restores_after_which_users_were_served() -> None:
    normal = Timing(NORMAL_RECOVERY, {"served": 40.0})
    after_overlay_cleanup = Timing(RECOVERY_AFTER_OVERLAY_CLEANUP, {"served": 200.0})
    gave_up = Timing(UNFINISHED_RECOVERY, {"stop": 1.0})
    never_served = Timing(NORMAL_RECOVERY, {"stop": 1.0})  # the earliest runs used the normal title for this too
    backup_only = Timing("recovery after the backup", {"stop": 1.0})  # its restore counts as not timed
    timings = (normal, after_overlay_cleanup, gave_up, never_served, backup_only)
    trials = [timed_restore(timing) for timing in timings]
    # Columns: trials, needed overlay cleanup, not served, not timed, median time (range).
    # Only `normal` and `after_overlay_cleanup` were served, so the median is that of 40 s and 200 s.
    assert "| 5 | 1 | 2 | 1 | 120 s (40 to 200) |" in recovery_table(make_run(*trials))
    unserved_run = make_run(timed_restore(gave_up))
    assert "| 1 | 0 | 1 | 0 | \N{EN DASH} |" in recovery_table(unserved_run)


def test_backup_recovery_is_timed_separately() -> None:
    # The title says that this recovery needed overlay cleanup: the removal of stale network interfaces.
    after_backup = Timing("recovery after the backup, with networks to be freed", {"served": 90.0})
    after_restore = Timing(NORMAL_RECOVERY, {})
    stored = make_run(timed_restore(after_backup, after_restore))
    # Columns: trials, needed overlay cleanup, not served, not timed, median time (range).
    assert "| 1 | 1 | 0 | 0 | 90 s (90 to 90) |" in recovery_table(stored, after=recovery_times.BACKUP)


def test_partial_run_is_labelled() -> None:
    """A run is partial if it has under 90 % of the scenarios of the largest earlier run, here 68 of 100. A run of fewer
    than 50 scenarios gets no row.
    """
    catalogue_runs = import_site_script("catalogue_runs")
    scenario_counts = (60, 100, 68, 95, 49)  # oldest run first
    runs = [make_run(*[record()] * count) for count in scenario_counts]
    partial_label = " (a part) "
    is_partial_by_row = [partial_label in row for row in catalogue_runs.rows(runs)]
    assert is_partial_by_row == [False, False, True, False]


def test_each_restart_order_has_its_own_row() -> None:
    trials = [record(name=name) for name in (TIMED_RESTORE_SCENARIO, f"{RESTART_ORDER_SCENARIO}[workers restarted]")]
    # In a row's key, `members` has the numbers of managers and workers, and any special restart order.
    labels = [members for _engine, members, _load in recovery_times.group_recoveries([make_run(*trials)])]
    assert labels == ["3 and 2", "3 and 2, workers restarted"]


def test_restarts_of_all_machines_are_counted_with_their_runs() -> None:
    recovered = record(name=RESTART_ALL_SCENARIO, trial_outcome=Trial(PROMPT_DISCOVERY, {}))
    stored = make_run(recovered, recovered, record(name=RESTART_ALL_SCENARIO, status="failed"))
    for part in (f"| {PROMPT_DISCOVERY} | 2 |", "failed | 1 |", f"(results/{stored.run.id}.json)"):
        assert part in recovery_times.restart_table([stored])


def test_timeline_picture_matches_the_linked_run() -> None:
    markdown = (store.DOCS / "evidence" / "recovery.md").read_text(encoding="utf-8")
    # The page has one picture, followed by a link to the stored run that it shows.
    ((picture, run),) = re.findall(r"\(\.\./(images/\S+\.svg)\).*?\(\.\./(\S+\.json\.gz)\)", markdown, re.DOTALL)
    (trial,) = (each for each in read_run(SITE.parent / run).scenarios if each.name == TIMED_RESTORE_SCENARIO)
    restore_timing = trial.times[-1]
    svg = (SITE.parent / picture).read_text(encoding="utf-8")
    assert f"{NORMAL_RECOVERY}: {restore_timing.seconds:.1f} s" in svg


def test_election_tables_match_the_stored_runs() -> None:
    odds = import_site_script("restore_odds")
    markdown = odds.PAGE.read_text(encoding="utf-8")
    assert markdown == odds.elections_page(markdown, store.load_ledger([store.COMMITTED_RUNS])), "run: make pages"


def test_a_lost_vote_request_and_a_late_start_show_in_their_row() -> None:
    odds = import_site_script("restore_odds")
    # Serialized `ElectionTimeline`s of the managers a, b and c. After the line that names the leader, each manager has
    # a line with its state and its events, written as "milliseconds KIND term peer".
    a_wins_with_vote_of_b = (
        "leaders a\n"
        "a old, 0 START 2, 11000 CANDIDATE 3\n"  # after 11 s, a asks b and c for their votes
        "b old, 0 START 2, 11010 VOTED 3 a\n"
    )
    c_refuses_its_vote = "c newest, 0 START 3, 11010 REFUSED 3 a"
    c_starts_late_and_never_answers = "c newest, 9000 START 3"
    answered = partial_restore(OLD_STATE, details=a_wins_with_vote_of_b + c_refuses_its_vote)
    unanswered = partial_restore(OLD_STATE, details=a_wins_with_vote_of_b + c_starts_late_and_never_answers)
    markdown = odds.elections_table(
        odds.collect_trials([make_run(answered, parallel=0), make_run(unanswered, parallel=4)])
    )
    # The two runs differ in `parallel`, so each trial has its own row. The skew is the spread of the start times.
    # Columns: managers, trials, start skew, trials with a large skew, unanswered vote requests, and the wait for
    # the first candidacy: its median (range), its mean, and the simulation's mean.
    assert "| 3, alone | 1 | 0.0 s (0.0 to 0.0) | 0 | 0 of 2 | 11.0 s (11.0 to 11.0) | 11.0 s | 12.0 s |" in markdown
    # Here c starts 9 s late, and leaves one of a's two vote requests unanswered.
    assert "| 3, beside other clusters | 1 | 9.0 s (9.0 to 9.0) | 1 | 1 of 2 |" in markdown


def test_trial_with_a_timeline_is_simulated_with_its_recorded_start_times() -> None:
    """The manager with the newest state starts 9.5 s before the others, and so wins every simulated restart."""
    odds = import_site_script("restore_odds")
    odds.SIMULATED_AHEAD = 20  # simulate fewer restarts, to save time
    # The timeline has the format that the test above describes.
    details = "leaders a\na newest, 0 START 3\nb old, 9500 START 2\nc old, 9600 START 2"
    run = make_run(partial_restore(odds.NEWEST, details=details))
    (trial,) = odds.collect_trials([run])
    assert odds.simulate_trial(trial) == 1  # the share of restarts that the newest state wins


def test_complete_counts_replace_those_that_lack_deleted_runs():
    deleted_runs = import_site_script("deleted_runs")
    stored = store.load_matrix([store.COMMITTED_RUNS])

    published = deleted_runs.without_partial_counts(stored)

    changed = [(old, new) for old, new in zip(stored.rows, published.rows, strict=True) if old != new]
    assert {old.claim.id for old, _ in changed} == set(deleted_runs.COMPLETE_COUNTS)
    assert all([cell.counts for cell in old.cells] == [cell.counts for cell in new.cells] for old, new in changed)
    assert "| R11 | 9 of 19 (26.1.5) |" in deleted_runs.render_section()
