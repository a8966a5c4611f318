"""`verify --drill` as a job that runs for a year: runs without a verdict, `--check`, `--quiet` and a night's page."""

import json
import os
import re
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from fakes.nightly_job import NightlyJob, read_verdicts, write_drill
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.certify.certificate import listing
from swarmdrill._internal.commands.verify.drill.verdict import Judgement
from swarmdrill._internal.commands.verify.history import starts, store
from swarmdrill._internal.judge.proof import MissingProof, Ruling

GOOD, FAILED, BAD_REQUEST = ExitStatus.GOOD, ExitStatus.FAILED, ExitStatus.BAD_REQUEST
REPORTS = Path("reports")


@pytest.fixture
def job(tmp_path, monkeypatch):
    return NightlyJob(tmp_path, monkeypatch)


def snapshot():
    return {path: path.read_bytes() for path in (*REPORTS.rglob("*"), Path("verify.prom")) if path.is_file()}


class TestRunWithoutVerdict:
    def test_another_drill_does_not_bring_the_old_pass_back(self, job):
        write_drill("other.yaml", name="other")
        assert job.run() == job.run(drill="other.yaml") == GOOD
        assert main(["verify", "--drill=drill.yaml", "no-such-copy"]) == BAD_REQUEST
        assert read_verdicts() == (FAILED, {"shop": "unknown", "other": "good"})
        assert job.run(drill="other.yaml") == GOOD
        assert read_verdicts() == (FAILED, {"shop": "unknown", "other": "good"})
        assert job.run() == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good", "other": "good"})

    def test_another_swarm_of_the_same_drill_does_not_either(self, job):
        def verify(host, *options):
            write_drill(lab={"managers": 1, "nodes": {"manager1": {"hostname": host}}})
            return job.run(*options, backup=host)

        assert [verify("big"), verify("small"), verify("big", "--timeout-scale=x")] == [GOOD, GOOD, BAD_REQUEST]
        assert verify("small") == GOOD
        assert read_verdicts() == (FAILED, {"shop": "unknown"})
        assert verify("big") == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good"})

    @pytest.mark.parametrize(
        "option", ["--timeout-scale=x", "--no-such-option", "--lang=tlh", "--key", "--drill=absent.yaml", "--drill"]
    )
    def test_wrong_option_counts_until_the_next_result(self, job, option):
        assert job.run() == GOOD
        assert job.run(option) == BAD_REQUEST
        assert read_verdicts() == (FAILED, {"shop": "unknown"})
        assert re.findall(r'verdict="(\w+)"} 1', Path("verify.prom").read_text()) == ["unknown"]
        assert job.run() == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good"})

    def test_help_is_no_run(self, job):
        job.run()
        before = snapshot()
        assert job.run("--help") == GOOD
        assert snapshot() == before

    def test_refused_command_leaves_a_foreign_file_alone(self, job):
        Path("verify.prom").write_text("mine")
        assert job.run("--no-such-option") == BAD_REQUEST
        assert Path("verify.prom").read_text() == "mine"

    def test_run_that_is_going_on_only_warns(self, job):
        job.run()
        with starts.marking(REPORTS, store.locate(Path("drill.yaml"), Path("copy"), REPORTS)):
            assert read_verdicts() == (GOOD, {"shop": "good"})
            assert main(["certificates", "--require-latest"]) == FAILED
        assert read_verdicts() == (FAILED, {"shop": "unknown"})

    def test_marker_of_an_earlier_version_counts(self, job):
        job.run()
        marker = REPORTS / "swarmdrill-last-verification.txt"
        marker.write_text(next((REPORTS / "verifications").iterdir()).name.partition("-")[0])
        assert read_verdicts() == (GOOD, {"shop": "good"})
        marker.write_text(f"{datetime.now(UTC) + timedelta(seconds=2):%Y%m%dT%H%M%SZ}")
        assert read_verdicts() == (FAILED, {"shop": "unknown"})

    @pytest.mark.parametrize(
        ("hours", "options", "expected"),
        [
            (25, (), (GOOD, {"shop": "good"})),
            (27, (), (FAILED, {"shop": "unknown"})),
            (27, ("--max-age=8d",), (GOOD, {"shop": "good"})),
            (9999, ("--max-age=any",), (GOOD, {"shop": "good"})),
        ],
    )
    def test_pass_expires_after_a_night(self, job, monkeypatch, hours, options, expected):
        job.run()
        monkeypatch.setattr(listing, "age", lambda _: timedelta(hours=hours))
        assert read_verdicts(*options) == expected


class TestCheck:
    def test_good_request_boots_no_lab_and_changes_nothing(self, job, capsys):
        job.run()
        before = snapshot()
        capsys.readouterr()
        assert job.run("--check") == GOOD
        assert capsys.readouterr().out == "✓ drill.yaml: no problems found\n"
        assert (snapshot(), job.restores) == (before, 1)

    @pytest.mark.parametrize(
        ("data", "option", "error"),
        [
            ({"backup_files": {}}, "--max-age=26h", "backup_files"),
            ({"exclude": []}, "--max-age=26h", "cache"),
            ({}, "--env=UNSET_PASSWORD", "not set"),
            ({}, "--accept-size=upload", "--accept-size"),
            ({}, "--key=compose.yaml", "not a private key"),
            ({}, "--timeout-scale=x", "--timeout-scale"),
        ],
    )
    def test_mistake_exits_2_and_leaves_the_last_verdict(self, job, capsys, data, option, error):
        job.run()
        before = snapshot()
        write_drill(data=data)
        assert job.run("--check", option) == BAD_REQUEST
        assert error in capsys.readouterr().err
        assert snapshot() == before

    def test_old_copy_is_only_a_warning(self, job, capsys):
        job.run()
        os.utime("copy/manager1/uploads.tgz", (1e9, 1e9))
        capsys.readouterr()
        assert job.run("--check", "--json") == GOOD
        (drill,) = json.loads(capsys.readouterr().out)["drills"]
        assert any("older than 26h" in warning for warning in drill["warnings"])

    def test_needs_a_drill(self, job):
        assert main(["verify", "--check", "copy"]) == BAD_REQUEST


def test_quiet_prints_the_verdict_first_and_last(job, capsys):
    assert job.run("--quiet") == GOOD
    first, *_, last = capsys.readouterr().out.splitlines()
    assert first == last
    assert first.startswith("✓")


def test_metrics_have_each_stores_size_and_count_accepted_data(job):
    accepted = MissingProof(
        "app_uploads", message("It has rows, but so can a new installation"), ruling=Ruling.ACCEPTED
    )
    job.judgement = Judgement(missing_proof=[accepted])
    assert job.run() == GOOD
    metrics = Path("verify.prom").read_text()
    assert 'swarmdrill_verify_store_files{file="verify.prom",store="app_uploads"} 5.0' in metrics
    assert 'swarmdrill_verify_store_bytes{file="verify.prom",store="app_uploads"} 700.0' in metrics
    assert 'swarmdrill_verify_unproven{file="verify.prom"} 1.0' in metrics


def test_page_names_the_restored_file_the_exclusions_and_the_placeholders(job):
    write_drill(data={"backup_files": {"uploads": "uploads*.tgz"}, "ignore": ["*.<b>"]})
    job.run()
    Path("copy/manager1/uploads-before.tgz").write_text("data")
    os.utime("copy/manager1/uploads-before.tgz", (time.time() - 86400,) * 2)
    job.unopened = "uploads-before.tgz"
    assert job.run() == GOOD
    page = (REPORTS / "verification.html").read_text()
    for name in ("copy/manager1/uploads.tgz", "app_cache", "api_key", "*.&lt;b&gt;"):
        assert re.search(f"<code>[^<]*{re.escape(name)}</code>", page)
    assert "uploads-before" not in page


def test_page_does_not_name_files_that_only_a_wildcard_matches(job):
    write_drill(data={"backup_files": {"uploads": "files/**"}})
    Path("copy/manager1/files").mkdir(parents=True)
    Path("copy/manager1/files/alice-passport.jpg").write_text("data")
    assert job.run() == GOOD
    assert "files/**" in (REPORTS / "verification.html").read_text()
    assert not any(b"alice" in content for content in snapshot().values())


def test_each_run_updates_the_page_of_the_year_unless_the_file_is_foreign(job, capsys):
    page = REPORTS / "verifications.html"
    job.run()
    job.run()
    assert "good: <strong>2</strong>" in page.read_text()
    assert main(["certificates", "--page=year.html"]) == GOOD
    assert "good: <strong>2</strong>" in Path("year.html").read_text()
    page.write_text("mine")
    assert job.run() == GOOD
    assert "verifications.html is out of date" in capsys.readouterr().err
    assert main(["certificates", f"--page={page}"]) == BAD_REQUEST
    assert page.read_text() == "mine"
