"""A night with a measured loss says so, and the command that it prints accepts it without another restore."""

import json
import os
import shlex
import time
from pathlib import Path

import pytest

from fakes.nightly_job import NightlyJob, write_drill
from fakes.real_backup_evidence import restored
from product import verify_replays
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.judge.reasons import Cause, Reason

GOOD, FAILED, NOT_PROVEN = ExitStatus.GOOD, ExitStatus.FAILED, ExitStatus.LAB_BROKE
ACCEPT = "--accept-size=app_uploads"
ARCHIVE = Path("copy/manager1/uploads.tgz")


@pytest.fixture
def job(tmp_path, monkeypatch, capsys):
    """A job with one good night, whose next restore has lost most of its files."""
    job = NightlyJob(tmp_path, monkeypatch)
    assert job.run() == GOOD
    ARCHIVE.write_text("less")
    job.files, job.restores = 1, 0
    capsys.readouterr()
    return job


def last_result():
    return json.loads(Path("reports/verification.json").read_bytes())


@pytest.mark.parametrize("options", [[], ["--quiet"]])
def test_loss_is_the_headline_and_the_last_line_accepts_it(job, capsys, options):
    assert job.run(*options) == NOT_PROVEN
    printed = capsys.readouterr().out
    assert "app_uploads has shrunk" in next(line for line in printed.splitlines() if line.startswith("!"))
    assert "no verdict" not in printed
    assert "app_uploads has shrunk" in Path("reports/verification.html").read_text()
    _, directory, _, program, *words = shlex.split(printed.splitlines()[-1].partition("accept it: ")[2])
    assert (Path(directory), program) == (Path.cwd(), "swarmdrill")
    assert main(words) == GOOD
    assert job.restores == 1
    assert "was not repeated" in json.dumps(last_result()["notes"])
    assert main(["certificates"]) == GOOD
    ARCHIVE.write_text("next")
    assert job.run() == GOOD


def test_script_that_names_itself_is_the_command(job, capsys, monkeypatch):
    monkeypatch.setenv("SWARMDRILL_COMMAND", "/etc/cron.daily/restore test")
    job.run("--quiet")
    assert capsys.readouterr().out.endswith(f" '/etc/cron.daily/restore test' {ACCEPT}\n")


def forge_result():
    for file in Path("reports/verifications").glob("*.json"):
        if not file.name.endswith(".dsse.json") and b'"request"' in file.read_bytes():
            file.write_bytes(file.read_bytes() + b" ")


@pytest.mark.parametrize(
    "change",
    [
        pytest.param(lambda: os.utime(ARCHIVE, (0, time.time() - 5)), id="time"),
        pytest.param(lambda: ARCHIVE.with_name("other").write_text("x"), id="new file"),
        pytest.param(lambda: write_drill(restore=[{"run": "./other"}]), id="drill"),
        pytest.param(forge_result, id="result"),
    ],
)
def test_accepting_restores_again_after_a_change(job, change):
    job.run()
    change()
    job.run(ACCEPT)
    assert job.restores == 2


@pytest.mark.parametrize(
    ("evidence", "status"),
    [
        pytest.param(restored([Reason(Cause.DATA_EMPTY, message("empty"))]), FAILED, id="failed"),
        pytest.param(restored(doubts=[message("lab")]), NOT_PROVEN, id="lab broke"),
        pytest.param(restored(unproven=["app_uploads"]), NOT_PROVEN, id="not proven"),
    ],
)
def test_accepting_covers_no_other_problem(job, capsys, evidence, status):
    job.evidence = evidence
    assert job.run() == status
    assert (ACCEPT in capsys.readouterr().out) is (status != FAILED)
    assert job.run(ACCEPT) == status
    assert job.restores == 2


def test_unchanged_copy_that_has_become_too_old_is_not_accepted(job, monkeypatch):
    job.run()
    later = time.time() + 27 * 3600
    monkeypatch.setattr(time, "time", lambda: later)
    assert job.run(ACCEPT) == FAILED


def test_accepting_keeps_the_restores_warnings(job):
    job.evidence = restored([Reason(Cause.STEP_FAILED, message("optional"), allowed=True)])
    job.run()
    warnings = last_result()["findings"]
    assert job.run(ACCEPT) == GOOD
    assert (job.restores, len(warnings), last_result()["findings"]) == (1, 1, warnings)


def test_saved_recording_gives_each_runs_verdict(job):
    for options, verdict in (([], "unknown"), ([ACCEPT], "good"), (["--max-age=1s"], "failed")):
        if verdict == "failed":
            os.utime(ARCHIVE, (0, time.time() - 5))
        job.run(*options)
        (run,) = verify_replays.find_runs(Path("reports"))
        assert verify_replays.replay(run.recording) == run.expected
        assert run.expected["verdict"] == verdict


def test_failed_run_accepts_nothing(job):
    job.run()
    ARCHIVE.write_text("other")
    job.evidence = restored([Reason(Cause.DATA_EMPTY, message("empty"))])
    assert job.run(ACCEPT) == FAILED
    for page in ("verification.json", "verifications.html"):
        assert "was accepted" not in Path("reports", page).read_text()
    job.evidence = restored()
    assert [job.run(), job.run(ACCEPT)] == [NOT_PROVEN, GOOD]
