"""`swarmdrill merge` combines the results of shards (a run's parallel CI jobs). Its exit status is never better than
any shard's, and results left by an earlier run never count as current.

"a" and "b" are the reports directories of two shards. A merge writes to "reports" unless told otherwise.
"""

from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import count
from pathlib import Path

import pytest

from fakes.pytest_runs import drill as run_session
from fakes.stored_runs import make_run, record, run_id
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.reports import attempts
from swarmdrill._internal.reports.results.records import CHECKPOINTS_DIR, write_run

JUNIT = "junit/scenarios.xml"
# swarmdrill's exit statuses. REFUSED is a request that cannot be carried out, and NO_VERDICT a run that proves nothing.
# If shards disagree, the merge exits with the first of FAILED, NO_VERDICT, REFUSED and PASSED that applies to any.
PASSED, FAILED, REFUSED, NO_VERDICT, INTERRUPTED = 0, 1, 2, 3, 130


@pytest.fixture(autouse=True)
def _command_line(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run each test in an empty project directory, without generating the HTML report."""
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    Path("pytest.toml").write_text("[pytest]\n", encoding="utf-8")
    monkeypatch.setattr("swarmdrill._internal.reports.allure.page.generate", lambda *_: Path("index.html"))


def unused_run_id() -> str:
    """Return the first run id that no stored run below the current directory has."""
    return next(id_ for id_ in map(run_id, count(1)) if not any(Path().rglob(f"{id_}.json")))


def run_fake_drill(name: str, status: str = "passed", exit_status: int = PASSED, days_ago: int = 0) -> None:
    """Run `swarmdrill scenarios` with a fake session that stores one scenario in the directory `name`.

    The scenario is called `name` too, so a failure in shard "a" is reported as "a failed there". `status` is the
    scenario's result, and `exit_status` is that of the command.
    """

    def session(*_: object) -> int:
        started = f"{datetime.now(UTC) - timedelta(days=days_ago):%Y-%m-%dT%H:%M:%SZ}"
        # Runs of different days get different commits. Today's is "0".
        run = make_run(record(name=name, status=status), id=unused_run_id(), started=started, commit=str(days_ago))
        write_run(run, Path(name, "results"))
        Path(name, "events.jsonl").write_text('{"event": "x"}\n')
        Path(name, "junit").mkdir(exist_ok=True)
        Path(name, JUNIT).write_text('<testsuite name="swarmdrill"><testcase/></testsuite>')
        return exit_status

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("swarmdrill._internal.cli.scenarios.scenarios.run", session)
        assert main(["scenarios", f"--reports-dir={name}"]) == exit_status


@pytest.mark.parametrize(
    ("exit_status", "merge_status"),
    [(FAILED, FAILED), (REFUSED, REFUSED), (NO_VERDICT, NO_VERDICT), (INTERRUPTED, NO_VERDICT)],
    ids=["failed", "refused", "no verdict", "interrupted"],
)
def test_merge_reflects_a_shards_exit_status(exit_status: int, merge_status: int) -> None:
    """Every scenario passes, but shard a's command exits with an error. The merge passes that status on, except that
    an interrupted shard counts as incomplete.
    """
    run_fake_drill("a", exit_status=exit_status)
    run_fake_drill("b")
    assert main(["merge", "a", "b"]) == merge_status
    # JUnit shows a failed shard as a failure, and any other problem as an error in a file of its own.
    if merge_status == FAILED:
        file, tag = JUNIT, "failure"
    else:
        file, tag = "junit/no-verdict.xml", "error"
    assert f'<{tag} message="a: the last command exited with status {exit_status}' in Path("reports", file).read_text()
    # A successful rerun of the shard clears its status.
    run_fake_drill("a")
    assert main(["merge", "a", "b"]) == PASSED


@pytest.mark.parametrize("bad_option", ["--managers=x", "--lang=x", "--shard=3/2", "--hosts=absent.toml", "--engine"])
def test_previous_run_does_not_count_for_a_command_that_failed_early(bad_option: str) -> None:
    """Shard a passes, and is then rerun with a bad option. That leaves it without results, so only b has a verdict."""
    run_fake_drill("a")
    run_fake_drill("b")
    with suppress(SystemExit):
        main(["scenarios", "--reports-dir", "a", "--shard=1/2", bad_option])
    assert main(["merge", "a", "b"]) == NO_VERDICT
    assert not Path("a", JUNIT).exists()


def test_results_stay_valid_after_drill_help() -> None:
    run_fake_drill("a")
    with pytest.raises(SystemExit):
        main(["scenarios", "--reports-dir=a", "--shard=1/2", "--help"])
    assert main(["merge", "a"]) == PASSED


def test_merge_is_refused_if_the_record_of_the_last_command_is_damaged() -> None:
    """Without that record, the stored run may be an earlier command's. No usable run is left to merge."""
    run_fake_drill("a")
    Path("a", attempts.ATTEMPT_FILE).write_text("")
    assert main(["merge", "a"]) == REFUSED


def test_old_run_is_rejected_unless_max_age_allows_it() -> None:
    run_fake_drill("a", days_ago=14)
    assert main(["merge", "a", "--max-age=3w"]) == PASSED
    assert main(["merge", "a"]) == REFUSED  # the default limit is 20 hours, which leaves nothing to merge
    # The refused merge also invalidated the first one's results in "reports", so they cannot be merged further.
    assert main(["merge", "reports", "--reports-dir=c", "--max-age=3w"]) == REFUSED
    assert not Path("reports", JUNIT).exists()


def test_failed_shard_outranks_a_run_that_is_too_old() -> None:
    run_fake_drill("a", days_ago=14)
    run_fake_drill("b", status="failed", exit_status=FAILED)
    assert main(["merge", "a", "b"]) == FAILED


@pytest.mark.parametrize(
    ("status", "absent_shards", "exit_status"),
    [("failed", (), FAILED), ("passed", ("gone",), NO_VERDICT), ("passed", (), PASSED)],
    ids=["failed shard", "absent shard", "all passed"],
)
def test_merging_already_merged_results_gives_the_same_status(
    status: str, absent_shards: tuple[str, ...], exit_status: int
) -> None:
    """Shards are merged into "ab", which is then merged alone. "gone" does not exist, so its verdict is missing."""
    run_fake_drill("a", status)
    run_fake_drill("b")
    for _ in range(2):  # repeating the merges must not duplicate any result
        assert main(["merge", "a", "b", *absent_shards, "--reports-dir=ab"]) == exit_status
        assert main(["merge", "ab"]) == exit_status
    assert Path("reports", JUNIT).read_text().count("<testcase") == 2  # one scenario per shard
    assert {path.name for path in Path("reports").glob("events*")} == {f"events-{run_id(n)}.jsonl" for n in (1, 2)}


def write_checkpoint(name: str, status: str, minutes_ago: int = 1, run_number: int = 9, commit: str = "0") -> None:
    """Write a checkpoint, the partial results that a killed drill leaves, into the directory `name`.

    Runs are ordered by their ids, so a greater `run_number` is newer. `minutes_ago` has no effect on that order.
    """
    started = f"{datetime.now(UTC) - timedelta(minutes=minutes_ago):%Y-%m-%dT%H:%M:%SZ}"
    run = make_run(record(name=name, status=status), id=run_id(run_number), started=started, commit=commit)
    write_run(run, Path(name, "results", CHECKPOINTS_DIR))


@pytest.mark.parametrize(
    ("status", "minutes_ago", "exit_status"),
    [("failed", 1, FAILED), ("passed", 1, NO_VERDICT), ("broken", 1, NO_VERDICT), ("failed", 24 * 60, NO_VERDICT)],
    ids=["recent failure", "recent pass", "recent broken lab", "day-old failure"],
)
def test_recent_failure_before_a_kill_is_reported_as_a_failure(status: str, minutes_ago: int, exit_status: int) -> None:
    """A killed shard is incomplete, so it cannot pass. A failure in its checkpoint still counts, unless it is older
    than the default --max-age of 20 hours.
    """
    write_checkpoint("a", status, minutes_ago)
    run_fake_drill("b")
    assert main(["merge", "a", "b"]) == exit_status
    junit_has_failure = '<failure message="a: a failed there' in Path("reports", JUNIT).read_text()
    assert junit_has_failure == (exit_status == FAILED)


def test_failure_saved_by_a_killed_drill_counts_until_a_new_drill_reuses_the_reports_dir() -> None:
    write_checkpoint("a", "failed")
    run_fake_drill("b")
    # A failure is enough for a merge, even without a complete run, and it carries over into the next merge.
    assert main(["merge", "a", "--reports-dir=alone"]) == FAILED
    assert main(["merge", "alone", "b"]) == FAILED
    # Even a drill that is refused replaces the killed one, and leaves the shard without a verdict.
    assert main(["scenarios", "--reports-dir=a", "--managers=x"]) == REFUSED
    assert main(["merge", "a", "b"]) == NO_VERDICT
    run_fake_drill("a")
    assert main(["merge", "a", "b"]) == PASSED


def test_only_the_newest_results_of_a_shard_count() -> None:
    run_fake_drill("b")
    # Of two checkpoints, the newer one (with the greater run number) counts.
    write_checkpoint("a", "passed", run_number=5)
    write_checkpoint("a", "failed", run_number=6)
    assert main(["merge", "a", "b"]) == FAILED
    # If that is from another commit than b's run, the shards do not belong together, and the merge is refused.
    write_checkpoint("a", "failed", run_number=7, commit="another")
    assert main(["merge", "a", "b"]) == REFUSED
    # A later complete run replaces all checkpoints.
    now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
    write_run(make_run(record(name="a"), id=run_id(8), started=now, commit="0"), Path("a/results"))
    assert main(["merge", "a", "b"]) == PASSED


def test_failure_before_a_kill_appears_in_terminal_github_summary_and_export(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "page.md")
    run_fake_drill("a")
    attempts.record_start("scenarios", Path("a"))  # a second drill starts, saves a failure and is killed
    write_checkpoint("a", "failed", minutes_ago=0)
    run_fake_drill("b")
    assert main(["merge", "a", "b"]) == FAILED
    assert "a failed there" in capsys.readouterr().err
    # The totals ("1 passed") count only b's scenario, so the failure must be named before them.
    text_above_totals, _, _ = Path("page.md").read_text().partition("1 passed")
    assert "a failed there" in text_above_totals
    # `export` refuses to archive a killed run, whose files may still contain secrets. It only names the failure.
    assert main(["export", "--reports-dir=a"]) == REFUSED
    assert "a failed there" in capsys.readouterr().out
    # The merged results have only b's complete run. Their export succeeds, and mentions that the merge failed.
    assert main(["export"]) == PASSED
    assert "exited with status 1" in capsys.readouterr().out


@pytest.mark.parametrize("file", [JUNIT, f"results/{run_id(1)}.json"])
@pytest.mark.parametrize(("status", "exit_status"), [("failed", FAILED), ("passed", NO_VERDICT)])
def test_truncated_file_is_reported_and_does_not_hide_a_failure(file: str, status: str, exit_status: int) -> None:
    """A file of shard a is emptied, which costs a its verdict. Shard b is intact, and its scenario has `status`."""
    run_fake_drill("a")
    run_fake_drill("b", status)
    Path("a", file).write_text("")
    assert main(["merge", "a", "b"]) == exit_status
    assert f"a/{file}" in Path("reports/junit/no-verdict.xml").read_text()


@pytest.mark.session
@pytest.mark.nightly
def test_merge_sees_exit_status_and_early_failure_of_plain_pytest(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "test_bad.py").write_text("import nope\n")
    session = run_session(tmp_path, "test_bad.py", "-k", "some", "--shard=1/1", "--continue-on-collection-errors")
    assert session.status == pytest.ExitCode.TESTS_FAILED
    # Unlike swarmdrill's FAILED, pytest's TESTS_FAILED may also mean a broken lab or, as here, an import error.
    # No scenario failed, so the merge counts it as a missing verdict.
    assert main(["merge", str(session.reports)]) == NO_VERDICT
    # A second session fails on a bad option. It supersedes the first but stores no results, so there is nothing to
    # merge.
    run_session(tmp_path, "--shard=1/1", "--managers=x")
    assert main(["merge", str(session.reports)]) == REFUSED
    assert "a later run ended without storing" in capsys.readouterr().err
