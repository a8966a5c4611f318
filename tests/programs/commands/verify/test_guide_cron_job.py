"""Run the cron job of docs/verify.md, with the real rsync and a stand-in for swarmdrill."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from fakes.guide_cron_job import install_cron_job
from fakes.programs import script

pytestmark = pytest.mark.skipif(not shutil.which("rsync"), reason="needs rsync")

SWARMDRILL = """
printf '%s\\n' "$@" > "$HOME/arguments"
echo "$RESTIC_PASSWORD" > "$HOME/password"
echo "$SWARMDRILL_COMMAND --accept-size=db"
exit "$STATUS"
"""


@pytest.fixture
def job(tmp_path: Path) -> Path:
    job = install_cron_job(tmp_path)
    script(tmp_path / "usr/local/bin/swarmdrill", SWARMDRILL)
    return job


def run(command: str, home: Path, status: int = 0) -> subprocess.CompletedProcess[str]:
    environment = {"PATH": os.defpath, "HOME": str(home), "STATUS": str(status)}
    return subprocess.run(["sh", "-c", command], cwd=home, env=environment, capture_output=True, text=True)


def test_good_night_fetches_the_backup_and_prints_nothing(job: Path, tmp_path: Path) -> None:
    night = run(str(job), tmp_path)
    assert (night.returncode, night.stdout, night.stderr) == (0, "", "")
    assert (tmp_path / "var/backups/copy/dump.sql").read_text() == "last night"
    assert (tmp_path / "password").read_text() == "hunter2\n"


@pytest.mark.parametrize("status", [1, 2, 3])
def test_bad_night_is_mailed_with_its_exit_code(job: Path, tmp_path: Path, status: int) -> None:
    night = run(f"./{job.relative_to(tmp_path)}", tmp_path, status)
    assert (night.returncode, night.stdout) == (status, f"{job} --accept-size=db\n")


def test_mailed_command_accepts_the_copy_that_was_reported(job: Path, tmp_path: Path) -> None:
    mail = run(str(job), tmp_path, status=3).stdout
    (tmp_path / "server/dump.sql").write_text("a newer backup")
    morning = run(mail.splitlines()[-1], tmp_path)
    assert morning.returncode == 0
    assert morning.stdout, "the operator sees the result"
    assert (tmp_path / "arguments").read_text().splitlines()[-1] == "--accept-size=db"
    assert (tmp_path / "var/backups/copy/dump.sql").read_text() == "last night"


def test_other_arguments_are_passed_on_after_a_fetch(job: Path, tmp_path: Path) -> None:
    assert run(f"{job} --exclude='old *'", tmp_path).returncode == 0
    assert (tmp_path / "arguments").read_text().splitlines()[-1] == "--exclude=old *"
    assert (tmp_path / "var/backups/copy/dump.sql").exists()


def test_failed_fetch_is_mailed_and_tests_nothing(job: Path, tmp_path: Path) -> None:
    shutil.rmtree(tmp_path / "server")
    night = run(str(job), tmp_path)
    assert night.returncode != 0
    assert re.search("^rsync", night.stderr)
    assert not (tmp_path / "arguments").exists()
