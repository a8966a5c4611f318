"""`certify` and `upgrade` on a batch of jobs (drills or version pairs), split into shards and merged again. The
commands are real; the labs' results are fake.

There are three drills (`DRILLS`): blog, shop and wiki. `shard(n)` runs shard n of 2 into the directory `n`, and returns
its exit status. Shard 1 has shop, and shard 2 the others. Exit statuses: 0 passed, 1 failed, 2 bad request, 3 no
verdict, 130 interrupted.
"""

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from fakes.drilled.batches import DRILLS, PAIRS, Verdicts, shard, three_stacks
from fakes.drilled.certified import finding
from swarmdrill._internal.base import programs
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.host import facts
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import attempts
from swarmdrill._internal.reports.fleet import batch

Printed = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def verdicts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Verdicts:
    return three_stacks(tmp_path, monkeypatch)


def test_each_stack_gets_a_certificate_whose_signature_survives_the_merge(capsys: Printed) -> None:
    assert (shard(1), shard(2), main(["merge", "1", "2"])) == (0, 0, 0)
    # Each shard prints the partition: the assignment of jobs to shards, with its id.
    partition = f"partition {batch.read(Path('1')).shard.partition}\n  1/2: shop\n  2/2: blog, wiki\n"
    assert capsys.readouterr().out.count(partition) == 2
    assert [main(["verify-certificate", f"reports/jobs/{name}"]) for name in ("blog", "shop", "wiki")] == [0, 0, 0]
    assert main(["certificates", "--max-age=26h"]) == 0
    results = Path("reports/allure-results").glob("*-result.json")
    assert len({json.loads(path.read_bytes())["historyId"] for path in results}) == 3

    # The merge notices a missing shard, a repeated one, a directory that is no shard, and a changed certificate.
    assert main(["merge", "1"]) == 3
    assert "missing: wiki, from shard 2/2" in capsys.readouterr().err
    assert not batch.document_digests(Path("reports/jobs/wiki"))
    assert main(["merge", "1", "2", "1"]) == 2
    assert "shop appears twice" in capsys.readouterr().err
    assert main(["merge", "1/jobs/shop"]) == 2
    assert "is not a shard" in capsys.readouterr().err
    Path("1/jobs/shop/certificate.json").write_text("{}")
    assert main(["merge", "1", "2"]) == 3
    assert "shop: its documents are missing or were changed" in capsys.readouterr().err


@pytest.mark.parametrize(("verdict", "status"), [(DrillVerdict.DOES_NOT, 1), (DrillVerdict.UNKNOWN, 3)])
def test_bad_verdict_fails_the_batch_but_stops_no_other_job(
    verdicts: Verdicts, verdict: DrillVerdict, status: int
) -> None:
    verdicts["blog"] = verdict
    assert (shard(1), shard(2), main(["merge", "1", "2"])) == (0, status, status)
    assert batch.read(Path("2")).ended["wiki"].status == 0


@pytest.mark.parametrize(
    # In the second run, the job's process exits with `job_exit` (-9: killed) and writes nothing.
    ("job_exit", "batch_status", "merge_status"),
    [(130, 130, 3), (-9, 3, 3), (1, 3, 3), (0, 3, 3), (2, 2, 2)],
)
def test_old_certificate_does_not_count_for_a_job_that_wrote_none(
    monkeypatch: pytest.MonkeyPatch, job_exit: int, batch_status: int, merge_status: int
) -> None:
    argv = ["certify", DRILLS[0], "--shard=1/1", "--reports-dir=1"]
    assert main(argv) == 0
    monkeypatch.setattr(programs, "run_in_foreground", lambda _: job_exit)
    assert (main(argv), main(["merge", "1"])) == (batch_status, merge_status)
    assert not list(Path("reports").rglob("certificate*"))


def test_stacks_have_separate_results_and_need_distinct_names(verdicts: Verdicts, capsys: Printed) -> None:
    verdicts["blog"] = DrillVerdict.DOES_NOT
    assert (main(["certify", *DRILLS[:2]]), main(["certificates", "--max-age=26h"]), main(["history"])) == (1, 1, 0)
    history = Path("reports/history/history.json").read_text()
    assert ("procedure[blog]" in history, "procedure[shop]" in history) == (True, True)
    Path(DRILLS[1]).write_text(Path(DRILLS[0]).read_text())
    assert main(["certify", *DRILLS]) == 2
    assert "uses the same name" in capsys.readouterr().err
    assert not batch.document_digests(Path("reports/jobs/shop"))


def test_missing_or_stale_shard_fails_the_merge(capsys: Printed) -> None:
    Path("2").mkdir()
    assert (shard(1), main(["merge", "1", "2"])) == (0, 3)
    assert 'errors="3"' in Path("reports/junit/no-verdict.xml").read_text()
    assert (shard(2), main(["merge", "1", "2"]), list(Path("reports/junit").iterdir())) == (0, 0, [])
    old = batch.read(Path("2"))
    batch.write(replace(old, began=old.began - 24 * 3600), Path("2"))
    assert main(["merge", "1", "2", "--max-age=2d"]) == 3
    assert "24 h older" in capsys.readouterr().err


def test_stale_shards_are_missing_and_hide_no_failure(verdicts: Verdicts) -> None:
    merge = ["merge", "1", "2"]
    assert (shard(1), shard(2)) == (0, 0)
    # A rejected rerun makes the shard's earlier result stale.
    assert (shard(2, "--managers=x"), main(merge)) == (2, 3)
    assert shard(2) == 0
    # Shards from two weeks ago count only with a larger --max-age.
    for place in map(Path, "12"):
        old = batch.read(place)
        batch.write(replace(old, began=old.began - 14 * 86400, version="older"), place)
        (place / attempts.FILE).unlink()
    assert (main(merge), main([*merge, "--max-age=3w"])) == (2, 0)
    verdicts["shop"] = DrillVerdict.DOES_NOT
    # The new shard's failure outranks the other shard's absence.
    assert (shard(1), main(merge)) == (1, 1)


def test_shards_with_another_stack_or_commit_are_rejected(monkeypatch: pytest.MonkeyPatch, capsys: Printed) -> None:
    shard(2)
    Path("wiki/compose.yaml").write_text("services: {other: {image: nginx}}\n")
    assert (shard(1), main(["merge", "1", "2"])) == (0, 2)
    assert "are from different runs (wiki: " in capsys.readouterr().err
    monkeypatch.setattr(facts, "read_source_tree", lambda _: {"commit": "decade", "clean": True})
    assert (shard(1), main(["merge", "1", "2"])) == (0, 2)
    assert "decade versus c0ffee" in capsys.readouterr().err
    assert not Path("reports").exists()


def profile(*jobs: str) -> str:
    """Write a profile that requires these jobs, and return the option that selects it."""
    Path("nightly.toml").write_text(f"jobs = {json.dumps(jobs)}\n")
    return "--profile=nightly.toml"


def test_job_that_the_profile_requires_but_the_batch_lacks_fails_each_shard_and_the_merge(
    verdicts: Verdicts, capsys: Printed
) -> None:
    argv = profile("blog", "gone")
    assert (shard(1, argv), shard(2, argv), main(["merge", "1", "2"])) == (2, 2, 2)
    assert capsys.readouterr().err.count("the profile requires the job gone,") == 3
    assert all("job gone" in Path(place, "junit/no-verdict.xml").read_text() for place in ("1", "2", "reports"))
    assert len(list(Path("reports").glob("jobs/*/certificate.json"))) == 3
    verdicts["shop"] = DrillVerdict.DOES_NOT
    # A failed drill outranks the missing job.
    assert (shard(1, argv), main(["merge", "1", "2"])) == (1, 1)
    # Shards with different profiles cannot be merged.
    assert (shard(1), main(["merge", "1", "2"])) == (1, 2)
    assert "profile: none versus blog, gone" in capsys.readouterr().err


def test_profile_applies_even_with_a_single_drill_file(monkeypatch: pytest.MonkeyPatch, capsys: Printed) -> None:
    monkeypatch.setenv("SWARMDRILL_PROFILE", "nightly.toml")
    profile("blog", "wiki")
    assert main(["certify", DRILLS[0]]) == 2
    assert "requires the job wiki" in capsys.readouterr().err
    assert (main(["certify", *DRILLS[::2]]), main(["merge", "reports", "--reports-dir=all"])) == (0, 0)


def test_matrix_plan_puts_the_longest_pair_first_and_checks_the_profile(capsys: Printed) -> None:
    argv = ["upgrade", "--plan", profile("26.1.5-to-20.10.5")]
    assert main([*argv, "--from=26.1.5", "--to=28.5.2"]) == 2
    assert "requires the job 26.1.5-to-20.10.5" in capsys.readouterr().out
    assert main([*argv, "--pair=26.1.5,20.10.24", "--pair=26.1.5,20.10.5", "--shard=1/2"]) == 0
    assert "1/2: 26.1.5-to-20.10.5\n" in capsys.readouterr().out


def test_dropped_disaster_is_detected_against_an_earlier_single_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """`blog` never had that disaster, and is not compared with the certificate of `shop`."""
    monkeypatch.setattr(pytest, "main", finding(DrillVerdict.RESTORES))
    assert main(["certify", DRILLS[1]]) == 0
    Path(DRILLS[1]).write_text(Path(DRILLS[1]).read_text().replace(", swarm-left", ""))
    assert main(["certify", *DRILLS[:2]]) == 1
    assert {name: job.status for name, job in batch.read(Path("reports")).ended.items()} == {"blog": 0, "shop": 1}
    assert main(["certificates"]) == 0


def test_rejected_shard_in_a_used_directory_hides_no_failure(verdicts: Verdicts, capsys: Printed) -> None:
    verdicts["blog"] = DrillVerdict.DOES_NOT
    assert (shard(1), shard(1, "--disaster=none"), shard(2), main(["merge", "1", "2"])) == (0, 2, 1, 1)
    assert "missing: shop, from shard 1/2" in capsys.readouterr().err


def test_matrix_runs_each_pair_and_seed_once_and_fails_on_a_no_go(
    monkeypatch: pytest.MonkeyPatch, capsys: Printed
) -> None:
    commands = []

    def job(command: Sequence[str]) -> int:
        assert main([*command[3:], "--plan"]) == 0
        # Omit `python -m swarmdrill`, and the last three options, which include the job's reports directory.
        commands.append(tuple(command[3:-3]))
        reports = Path(command[-2].removeprefix("--reports-dir="))
        reports.mkdir(parents=True)
        (reports / "upgrade.json").write_text("{}")
        is_no_go = {"--to=28.5.2", "--seed=1"} <= set(command)
        return int(is_no_go)

    monkeypatch.setattr(programs, "run_in_foreground", job)
    for number in (1, 2):
        monkeypatch.setenv("SWARMDRILL_SHARD", f"{number}/2")
        main(["upgrade", *PAIRS, "--order=random", "--trials=2", f"--reports-dir={number}"])
    assert len(commands) == len(set(commands)) == 4
    capsys.readouterr()
    assert main(["merge", "1", "2"]) == 1
    assert "✗ 26.1.5-to-28.5.2-seed-1: failed" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("command_line", "expected"),
    [
        (("certify", *DRILLS, "--shard=6/5"), "as 2/5"),
        (("certify", *DRILLS, "--shard=1/4"), "more shards than jobs"),
        (("certify", *DRILLS, DRILLS[0]), "duplicate job name blog"),
        (("certify", *DRILLS, "absent.yaml"), "absent.yaml"),
        (("certify", *DRILLS, "--profile=pytest.toml"), "pytest.toml: jobs"),
        (("upgrade", "--pair=26.1.5"), "expected two versions"),
        (("upgrade", *PAIRS, "--pair=26.1.5,99"), "99"),
        (("upgrade", *PAIRS, "--to=28.5.2"), "not both"),
    ],
)
def test_bad_input_gives_a_one_line_error_before_any_job(
    command_line: Sequence[str], expected: str, capsys: Printed
) -> None:
    assert main(command_line) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert expected in line
    assert not Path("reports").exists()
