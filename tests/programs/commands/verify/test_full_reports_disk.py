"""`verify --drill` on a real file system that is full or read-only. The lab is faked."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from fakes.nightly_job import NightlyJob, read_verdicts
from swarmdrill._internal.base.errors import ExitStatus

GOOD, FAILED = ExitStatus.GOOD, ExitStatus.FAILED
REPORTS = Path("reports")
PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")


@pytest.fixture
def job(tmp_path, monkeypatch):
    """A job that has had one good night, and whose reports directory is a small tmpfs."""
    reports = tmp_path / REPORTS
    reports.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", f"-osize={256 * PAGE_BYTES}", "tmpfs", reports]).returncode:
        pytest.skip("mounting a tmpfs needs root")
    try:
        job = NightlyJob(tmp_path, monkeypatch)
        assert job.run() == GOOD
        yield job
    finally:
        subprocess.run(["umount", "--lazy", reports], check=True)


def fill(free_pages):
    for path in REPORTS.glob("verification*.*"):  # the next run would free their pages
        path.unlink()
    status = os.statvfs(REPORTS)
    (REPORTS / "filler").write_bytes(b"x" * (status.f_bavail - free_pages) * status.f_frsize)


def test_chain_gets_a_whole_result_or_none(job):
    statuses = []
    while GOOD not in statuses:
        results = len([*(REPORTS / "verifications").iterdir()])
        fill(free_pages=len(statuses))
        statuses.append(job.run())
        (REPORTS / "filler").unlink()
        is_signed = statuses[-1] == GOOD
        assert len([*(REPORTS / "verifications").iterdir()]) == results + 2 * is_signed
        assert read_verdicts() == ((GOOD, {"shop": "good"}) if is_signed else (FAILED, {"shop": "unknown"}))
        assert ('verdict="good"} 1' in Path("verify.prom").read_text()) is is_signed
        assert job.run() == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good"})
    assert set(statuses[:-1]) == {ExitStatus.LAB_BROKE}


def test_metrics_on_the_full_disk_lose_their_pass(job):
    metrics = REPORTS / "verify.prom"
    shutil.copy("verify.prom", metrics)
    fill(free_pages=0)
    assert job.run(f"--metrics={metrics}") != GOOD
    assert 'verdict="unknown"} 1' in metrics.read_text()


def test_read_only_disk_leaves_only_the_age_of_the_last_pass(job):
    subprocess.run(["mount", "-oremount,ro", REPORTS], check=True)
    assert job.run() == ExitStatus.BAD_REQUEST
    assert 'verdict="unknown"} 1' in Path("verify.prom").read_text()
    assert read_verdicts("--max-age=0.01s") == (FAILED, {"shop": "unknown"})
