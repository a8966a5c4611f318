"""`certify` and `upgrade` on a batch of jobs (drills or version pairs), split into shards and merged again.

The commands are real, and the labs' results are fake. There are three drills (`DRILLS`): blog, shop and wiki.
`run_shard(n)` runs shard n of 2 into the directory `n`, and returns its exit status. Shard 1 has shop, and shard 2 the
others. So `merge 1 2` merges these two directories, into `reports`.

The exit statuses are GOOD (all jobs passed), FAILED (a job failed), BAD_REQUEST (the input was rejected) and LAB_BROKE
(a verdict is missing, for any reason). A drill passes unless a test sets its entry in `verdicts`.

- A batch record (`batch.read`) is in each shard's directory. It has the start time (`began`) and the finished jobs
  by name (`ended`).
- A job's documents are its certificate files.
- A stale shard is too old to count, or was superseded by a later attempt to run it.
- A profile is a file that lists the jobs that a batch must have.
"""

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from fakes.drilled.batches import DRILLS, PAIR_OPTIONS, Verdicts, run_shard, set_up_three_drills
from fakes.drilled.certified import fake_pytest_main
from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.host import facts
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import attempts
from swarmdrill._internal.reports.shards import batch

Capture = pytest.CaptureFixture[str]
BLOG_DRILL, SHOP_DRILL, WIKI_DRILL = DRILLS
DAY_SECONDS = 24 * 3600
DOES_NOT_RESTORE = DrillVerdict.DOES_NOT


@pytest.fixture(autouse=True)
def verdicts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Verdicts:
    """Set up the three drills, and return their verdicts by name, for a test to change."""
    return set_up_three_drills(tmp_path, monkeypatch)


@pytest.fixture
def finished_shards(verdicts: Verdicts) -> None:
    """Run both shards, without merging them."""
    assert run_shard(1) == ExitStatus.GOOD
    assert run_shard(2) == ExitStatus.GOOD


@pytest.fixture
def merged_shards(finished_shards: None) -> None:
    """Run both shards, and merge them into `reports`."""
    assert main(["merge", "1", "2"]) == ExitStatus.GOOD


def test_each_shard_prints_the_same_partition(capsys: Capture) -> None:
    """The partition is the assignment of jobs to shards."""
    assert run_shard(1) == ExitStatus.GOOD
    assert run_shard(2) == ExitStatus.GOOD
    assert main(["merge", "1", "2"]) == ExitStatus.GOOD
    partition_id = batch.read(Path("1")).shard.partition  # from the record that shard 1 left in its directory
    partition = f"partition {partition_id}\n  1/2: shop\n  2/2: blog, wiki\n"
    assert capsys.readouterr().out.count(partition) == 2


@pytest.mark.usefixtures("merged_shards")
def test_each_stack_gets_a_certificate_whose_signature_survives_the_merge() -> None:
    for name in ("blog", "shop", "wiki"):
        assert main(["verify-certificate", f"reports/jobs/{name}"]) == ExitStatus.GOOD
    assert main(["certificates", "--max-age=26h"]) == ExitStatus.GOOD


@pytest.mark.usefixtures("merged_shards")
def test_each_job_gets_its_own_history_in_the_allure_report() -> None:
    """Allure links a test's runs by `historyId`. The fake jobs all write the same one, which must be made distinct."""
    result_files = Path("reports/allure-results").glob("*-result.json")
    history_ids = {json.loads(path.read_bytes())["historyId"] for path in result_files}
    assert len(history_ids) == len(DRILLS)


@pytest.mark.usefixtures("merged_shards")
def test_merge_reports_a_missing_shard_and_drops_its_earlier_documents(capsys: Capture) -> None:
    assert main(["merge", "1"]) == ExitStatus.LAB_BROKE
    assert "missing: wiki, from shard 2/2" in capsys.readouterr().err
    assert not batch.document_digests(Path("reports/jobs/wiki"))


@pytest.mark.usefixtures("merged_shards")
def test_merge_rejects_a_repeated_shard(capsys: Capture) -> None:
    assert main(["merge", "1", "2", "1"]) == ExitStatus.BAD_REQUEST
    assert "shop appears twice" in capsys.readouterr().err


@pytest.mark.usefixtures("merged_shards")
def test_merge_rejects_a_directory_that_is_not_a_shard(capsys: Capture) -> None:
    assert main(["merge", "1/jobs/shop"]) == ExitStatus.BAD_REQUEST
    assert "is not a shard" in capsys.readouterr().err


@pytest.mark.usefixtures("merged_shards")
def test_merge_reports_a_changed_certificate(capsys: Capture) -> None:
    Path("1/jobs/shop/certificate.json").write_text("{}")
    assert main(["merge", "1", "2"]) == ExitStatus.LAB_BROKE
    assert "shop: its documents are missing or were changed" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("verdict", "status"),
    [(DOES_NOT_RESTORE, ExitStatus.FAILED), (DrillVerdict.UNKNOWN, ExitStatus.LAB_BROKE)],
    ids=["does not restore", "unknown"],
)
def test_bad_verdict_fails_the_batch_but_stops_no_other_job(
    verdicts: Verdicts, verdict: DrillVerdict, status: int
) -> None:
    verdicts["blog"] = verdict
    assert run_shard(1) == ExitStatus.GOOD
    assert run_shard(2) == status
    assert main(["merge", "1", "2"]) == status
    assert batch.read(Path("2")).ended["wiki"].status == ExitStatus.GOOD  # wiki shares shard 2 with blog, and still ran


@pytest.mark.parametrize(
    ("job_exit", "batch_status", "merge_status"),
    [
        pytest.param(130, ExitStatus.INTERRUPTED, ExitStatus.LAB_BROKE, id="interrupted"),
        pytest.param(-9, ExitStatus.LAB_BROKE, ExitStatus.LAB_BROKE, id="killed"),
        pytest.param(1, ExitStatus.LAB_BROKE, ExitStatus.LAB_BROKE, id="failed"),
        pytest.param(0, ExitStatus.LAB_BROKE, ExitStatus.LAB_BROKE, id="passed"),
        pytest.param(2, ExitStatus.BAD_REQUEST, ExitStatus.BAD_REQUEST, id="rejected"),
    ],
)
def test_old_certificate_does_not_count_for_a_job_that_wrote_none(
    monkeypatch: pytest.MonkeyPatch, job_exit: int, batch_status: int, merge_status: int
) -> None:
    """A first run leaves a certificate. In the second, the job's process exits with `job_exit` and writes nothing.

    Without a new certificate, even the statuses 0 (passed) and 1 (failed) are no verdict (LAB_BROKE).
    `batch_status` is the exit status of the second run, and `merge_status` that of merging its directory.
    """
    argv = ["certify", BLOG_DRILL, "--shard=1/1", "--reports-dir=1"]
    assert main(argv) == ExitStatus.GOOD
    monkeypatch.setattr(programs, "run_in_foreground", lambda _: job_exit)
    assert main(argv) == batch_status
    assert main(["merge", "1"]) == merge_status
    assert not list(Path("reports").rglob("certificate*"))


def test_drills_have_separate_histories(verdicts: Verdicts) -> None:
    verdicts["blog"] = DOES_NOT_RESTORE
    assert main(["certify", BLOG_DRILL, SHOP_DRILL]) == ExitStatus.FAILED
    # shop's pass does not make up for blog's failure.
    assert main(["certificates", "--max-age=26h"]) == ExitStatus.FAILED
    assert main(["history"]) == ExitStatus.GOOD
    history = Path("reports/history/history.json").read_text()
    assert "procedure[blog]" in history
    assert "procedure[shop]" in history


def test_drills_with_the_same_name_are_rejected_and_earlier_documents_are_dropped(
    verdicts: Verdicts, capsys: Capture
) -> None:
    verdicts["blog"] = DOES_NOT_RESTORE
    assert main(["certify", BLOG_DRILL, SHOP_DRILL]) == ExitStatus.FAILED  # leaves a certificate for shop
    # The copy gives shop's drill file the `name` of blog's.
    Path(SHOP_DRILL).write_text(Path(BLOG_DRILL).read_text())
    assert main(["certify", *DRILLS]) == ExitStatus.BAD_REQUEST
    assert "uses the same name" in capsys.readouterr().err
    assert not batch.document_digests(Path("reports/jobs/shop"))


def test_missing_shard_fails_the_merge_until_it_has_run() -> None:
    Path("2").mkdir()  # shard 2 has not run
    assert run_shard(1) == ExitStatus.GOOD
    assert main(["merge", "1", "2"]) == ExitStatus.LAB_BROKE
    # A merge without a verdict writes the reasons as JUnit errors, so that CI shows them.
    # There are three: the directory without a record, and its two missing jobs.
    assert 'errors="3"' in Path("reports/junit/no-verdict.xml").read_text()
    # Once the shard has run, the merge passes and removes those JUnit errors.
    assert run_shard(2) == ExitStatus.GOOD
    assert main(["merge", "1", "2"]) == ExitStatus.GOOD
    assert list(Path("reports/junit").iterdir()) == []


@pytest.mark.usefixtures("merged_shards")
def test_shard_that_began_a_day_before_the_other_is_stale_even_within_max_age(capsys: Capture) -> None:
    """--max-age admits both shards, but their start times are too far apart for one run."""
    record = batch.read(Path("2"))
    batch.write(replace(record, began=record.began - DAY_SECONDS), Path("2"))
    assert main(["merge", "1", "2", "--max-age=2d"]) == ExitStatus.LAB_BROKE
    assert "24 h older" in capsys.readouterr().err


@pytest.mark.usefixtures("finished_shards")
def test_rejected_rerun_makes_the_shards_earlier_result_stale() -> None:
    """The invalid option ends the rerun before any job. The shard then has no verdict until it runs properly."""
    assert run_shard(2, "--managers=x") == ExitStatus.BAD_REQUEST
    assert main(["merge", "1", "2"]) == ExitStatus.LAB_BROKE
    assert run_shard(2) == ExitStatus.GOOD
    assert main(["merge", "1", "2"]) == ExitStatus.GOOD


def backdate_by_two_weeks(shard_directory: Path) -> None:
    """Make a shard look as if an older version of swarmdrill had run it two weeks ago."""
    record = batch.read(shard_directory)
    batch.write(replace(record, began=record.began - 14 * DAY_SECONDS, version="older"), shard_directory)
    (shard_directory / attempts.ATTEMPT_FILE).unlink()  # it still records today's attempt


@pytest.mark.usefixtures("finished_shards")
def test_old_shards_need_a_larger_max_age() -> None:
    backdate_by_two_weeks(Path("1"))
    backdate_by_two_weeks(Path("2"))
    assert main(["merge", "1", "2"]) == ExitStatus.BAD_REQUEST  # both are stale, so there is nothing to merge
    assert main(["merge", "1", "2", "--max-age=3w"]) == ExitStatus.GOOD


@pytest.mark.usefixtures("finished_shards")
def test_old_shard_hides_no_failure_of_a_new_one(verdicts: Verdicts) -> None:
    backdate_by_two_weeks(Path("1"))
    backdate_by_two_weeks(Path("2"))
    assert main(["merge", "1", "2", "--max-age=3w"]) == ExitStatus.GOOD
    # Shard 1 runs again and fails. Shard 2 is still stale and so counts as missing, but the failure decides the status.
    verdicts["shop"] = DOES_NOT_RESTORE
    assert run_shard(1) == ExitStatus.FAILED
    assert main(["merge", "1", "2"]) == ExitStatus.FAILED


def test_shards_with_another_stack_or_commit_are_rejected(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    run_shard(2)

    # Shard 1 runs after a change to a stack.
    Path("wiki/compose.yaml").write_text("services: {other: {image: nginx}}\n")
    assert run_shard(1) == ExitStatus.GOOD
    assert main(["merge", "1", "2"]) == ExitStatus.BAD_REQUEST
    assert "are from different runs (wiki: " in capsys.readouterr().err

    # Shard 1 runs once more, at the commit "decade".
    monkeypatch.setattr(facts, "read_source_tree", lambda _: {"commit": "decade", "clean": True})
    assert run_shard(1) == ExitStatus.GOOD
    assert main(["merge", "1", "2"]) == ExitStatus.BAD_REQUEST
    assert "decade versus c0ffee" in capsys.readouterr().err  # c0ffee is the fakes' default commit
    assert not Path("reports").exists()


def write_profile(*jobs: str) -> str:
    """Write a profile that requires these jobs, and return the option that selects it."""
    Path("nightly.toml").write_text(f"jobs = {json.dumps(jobs)}\n")
    return "--profile=nightly.toml"


def test_job_that_the_profile_requires_but_the_batch_lacks_fails_each_shard_and_the_merge(
    verdicts: Verdicts, capsys: Capture
) -> None:
    profile_option = write_profile("blog", "gone")  # there is no drill called "gone"
    assert run_shard(1, profile_option) == ExitStatus.BAD_REQUEST
    assert run_shard(2, profile_option) == ExitStatus.BAD_REQUEST
    assert main(["merge", "1", "2"]) == ExitStatus.BAD_REQUEST
    assert capsys.readouterr().err.count("the profile requires the job gone,") == 3  # each shard and the merge
    for directory in ("1", "2", "reports"):
        assert "job gone" in Path(directory, "junit/no-verdict.xml").read_text()
    assert len(list(Path("reports").glob("jobs/*/certificate.json"))) == len(DRILLS)  # the other jobs still ran

    # A failed drill outranks the missing job.
    verdicts["shop"] = DOES_NOT_RESTORE
    assert run_shard(1, profile_option) == ExitStatus.FAILED
    assert main(["merge", "1", "2"]) == ExitStatus.FAILED

    # Shard 1 runs again without the profile. Shards with different profiles cannot be merged.
    assert run_shard(1) == ExitStatus.FAILED
    assert main(["merge", "1", "2"]) == ExitStatus.BAD_REQUEST
    assert "profile: none versus blog, gone" in capsys.readouterr().err


def test_profile_applies_even_with_a_single_drill_file(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    monkeypatch.setenv("SWARMDRILL_PROFILE", "nightly.toml")
    write_profile("blog", "wiki")
    # The profile requires blog and wiki, so blog alone is rejected.
    assert main(["certify", BLOG_DRILL]) == ExitStatus.BAD_REQUEST
    assert "requires the job wiki" in capsys.readouterr().err
    assert main(["certify", BLOG_DRILL, WIKI_DRILL]) == ExitStatus.GOOD
    assert main(["merge", "reports", "--reports-dir=all"]) == ExitStatus.GOOD


def test_matrix_plan_is_rejected_if_it_lacks_a_pair_of_the_profile(capsys: Capture) -> None:
    """A matrix is a batch of upgrades. The profile requires another version pair than --from and --to give."""
    profile_option = write_profile("26.1.5-to-20.10.5")
    assert main(["upgrade", "--plan", profile_option, "--from=26.1.5", "--to=28.5.2"]) == ExitStatus.BAD_REQUEST
    assert "requires the job 26.1.5-to-20.10.5" in capsys.readouterr().out


def test_matrix_plan_puts_the_longest_pair_in_the_first_shard(capsys: Capture) -> None:
    """The change to 20.10.5 is estimated to take longer than the one to 20.10.24."""
    profile_option = write_profile("26.1.5-to-20.10.5")
    pair_options = ["--pair=26.1.5,20.10.24", "--pair=26.1.5,20.10.5"]
    assert main(["upgrade", "--plan", profile_option, *pair_options, "--shard=1/2"]) == ExitStatus.GOOD
    assert "1/2: 26.1.5-to-20.10.5\n" in capsys.readouterr().out


def test_dropped_disaster_is_detected_against_an_earlier_single_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """A drill fails if it drops a disaster that its last passing certificate had, even one from outside a batch.

    Here `shop` drops `swarm-left`. `blog` never had that disaster, so it passes.
    """
    monkeypatch.setattr(pytest, "main", fake_pytest_main(DrillVerdict.RESTORES))
    assert main(["certify", SHOP_DRILL]) == ExitStatus.GOOD
    Path(SHOP_DRILL).write_text(Path(SHOP_DRILL).read_text().replace(", swarm-left", ""))
    assert main(["certify", BLOG_DRILL, SHOP_DRILL]) == ExitStatus.FAILED
    finished_jobs = batch.read(Path("reports")).ended
    status_by_job = {name: job.status for name, job in finished_jobs.items()}
    assert status_by_job == {"blog": ExitStatus.GOOD, "shop": ExitStatus.FAILED}
    assert main(["certificates"]) == ExitStatus.FAILED  # the run failed, although both certificates say "restores"


def test_rejected_shard_in_a_used_directory_hides_no_failure(verdicts: Verdicts, capsys: Capture) -> None:
    """Shard 1 passes, but its rerun is rejected. The merge counts it as missing, and reports shard 2's failure."""
    verdicts["blog"] = DOES_NOT_RESTORE
    assert run_shard(1) == ExitStatus.GOOD
    assert run_shard(1, "--disaster=none") == ExitStatus.BAD_REQUEST
    assert run_shard(2) == ExitStatus.FAILED
    assert main(["merge", "1", "2"]) == ExitStatus.FAILED
    assert "missing: shop, from shard 1/2" in capsys.readouterr().err


def test_matrix_runs_each_pair_and_seed_once_and_fails_on_a_no_go(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    """A matrix is a batch of upgrades: here two version pairs, each in two random orders (seeds).

    One of the four jobs is a no-go, that is, its upgrade fails.
    """
    commands = []

    def run_fake_job(command: Sequence[str]) -> int:
        """Check that the job's command line is valid, record it, and write an empty result."""
        arguments = command[3:]  # without `python -m swarmdrill`
        assert main([*arguments, "--plan"]) == ExitStatus.GOOD
        # The batch appends three options to the job's own arguments: a setting, --reports-dir and --lang.
        *job_arguments, _setting, reports_option, _language = arguments
        commands.append(tuple(job_arguments))
        reports = Path(reports_option.removeprefix("--reports-dir="))
        reports.mkdir(parents=True)
        (reports / "upgrade.json").write_text("{}")
        is_no_go = {"--to=28.5.2", "--seed=1"} <= set(command)
        return ExitStatus.FAILED if is_no_go else ExitStatus.GOOD

    monkeypatch.setattr(programs, "run_in_foreground", run_fake_job)
    for number in (1, 2):
        monkeypatch.setenv("SWARMDRILL_SHARD", f"{number}/2")
        main(["upgrade", *PAIR_OPTIONS, "--order=random", "--trials=2", f"--reports-dir={number}"])
    assert len(commands) == len(set(commands)) == 4  # two pairs, two seeds each
    capsys.readouterr()  # discard the output of the shards
    assert main(["merge", "1", "2"]) == ExitStatus.FAILED
    assert "✗ 26.1.5-to-28.5.2-seed-1: failed" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("command_line", "expected"),
    [
        (("certify", *DRILLS, "--shard=6/5"), "as 2/5"),
        (("certify", *DRILLS, "--shard=1/4"), "more shards than jobs"),
        (("certify", *DRILLS, BLOG_DRILL), "duplicate job name blog"),
        (("certify", *DRILLS, "absent.yaml"), "absent.yaml"),
        (("certify", *DRILLS, "--profile=pytest.toml"), "pytest.toml: jobs"),
        (("upgrade", "--pair=26.1.5"), "expected two versions"),
        (("upgrade", *PAIR_OPTIONS, "--pair=26.1.5,99"), "99"),
        (("upgrade", *PAIR_OPTIONS, "--to=28.5.2"), "not both"),
    ],
    ids=[
        "shard out of range",
        "too many shards",
        "repeated drill",
        "missing drill",
        "profile without jobs",
        "pair with one version",
        "unknown version",
        "--pair with --to",
    ],
)
def test_bad_input_gives_a_one_line_error_before_any_job(
    command_line: Sequence[str], expected: str, capsys: Capture
) -> None:
    assert main(command_line) == ExitStatus.BAD_REQUEST
    (line,) = capsys.readouterr().err.splitlines()
    assert expected in line
    assert not Path("reports").exists()
