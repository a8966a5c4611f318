"""A real backup of a shop, whose state, uploads and dump can each be flawed alone. The lab is replaced.

`old_and_cut` holds the drill and its backup. The dump ends after 60 % of its bytes, unless a test completes it.
The keys belong to a lab that no longer exists, and its certificates expire in April 2027, so the clock is fixed.
"""

import gzip
import json
import os
import shutil
import signal
import time
import zlib
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.real_backup_evidence import restored
from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, quoted
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.verify.drill import disk_space, request, states
from swarmdrill._internal.commands.verify.drill.checks import check_steps
from swarmdrill._internal.commands.verify.drill.run import RealBackupOutcome
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.request.stacks.images import Source

NOW, DAY = datetime(2027, 1, 4, 14, tzinfo=UTC).timestamp(), 86400
STATE, UPLOADS = "backup/manager1/swarm-2026-12-25.tar.gz", "backup/worker1/uploads-2026-12-05.tar.gz"
DUMP = "backup/worker1/shop-2027-01-04.sql.gz"
CUT_DUMP_OUTPUT = "\ngzip: /srv/backup/shop-2027-01-04.sql.gz: unexpected end of file\n"  # as on a lab
UNFINISHED = (
    "shop-*.sql.gz in backup/worker1 (match 1 of 1, from 2027-01-04 14:00 UTC) is an unfinished dump: "
    "it is empty, or lacks the closing line of the dump or of a table"
)


def repack_dump(ending):
    """Replace the cut dump with a valid gzip file of its readable part and `ending`."""
    readable = zlib.decompressobj(wbits=31).decompress(Path(DUMP).read_bytes())
    Path(DUMP).write_bytes(gzip.compress(readable + ending))


@pytest.fixture
def verify(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(Path(__file__).with_name("old_and_cut"), tmp_path / "shop"))
    Path("pytest.toml").write_text("[pytest]\n")
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr(Containers, "require", lambda _: None)
    monkeypatch.setattr(Containers, "storage_directories", lambda _: [tmp_path])
    monkeypatch.setattr(request.ImageSources, "source_of", lambda *_: Source.ARCHIVE)
    monkeypatch.setattr(disk_space.shutil, "disk_usage", lambda _: SimpleNamespace(free=10**11))
    monkeypatch.setattr(states, "datetime", SimpleNamespace(now=lambda zone: datetime.fromtimestamp(time.time(), zone)))

    def verify(ages, *options, output="", now=NOW, ending=b"\n-- PostgreSQL database dump complete\n", unopened=()):
        """Return the exit code and the findings' texts. `ages` are in days, and the last step prints `output`."""

        def restore(job, *_):
            step = job.request.drill.spec.restore[-1]
            run = StepRun("restore", "worker1", step, CommandExit(0, NO_MESSAGE, output), 0, 1)
            unopened_files = frozenset(each.path for each in job.request.watched_files if str(each.path) in unopened)
            job.results.append(RealBackupOutcome(restored(check_steps([run])), unopened_files=unopened_files))
            return ExitStatus.GOOD

        if output != CUT_DUMP_OUTPUT:
            repack_dump(ending)
        monkeypatch.setattr(time, "time", lambda: now)
        monkeypatch.setattr(launcher, "run_job", restore)
        for file in (STATE, UPLOADS, DUMP):
            os.utime(file, (0, now - ages.get(file, 0) * DAY))
        reports = f"--reports-dir={tmp_path}/reports"
        status = main(
            ["verify", "--drill=drill.yaml", "--max-age=26h", "--metrics=metrics", reports, *options, "backup"]
        )
        result = json.loads((tmp_path / "reports/verification.json").read_bytes())
        return status, [each["text"] for each in result["findings"]]

    return verify


def backup_time_metric():
    (line,) = (
        each for each in Path("metrics").read_text().splitlines() if each.startswith("swarmdrill_verify_backup_ti")
    )
    return float(line.split()[-1])


def test_backup_without_the_flaws_is_good(verify):
    assert verify({}) == (ExitStatus.GOOD, [])


@pytest.mark.parametrize(
    ("file", "days", "shown"), [(STATE, 10, STATE), (UPLOADS, 30, "uploads-*.tar.gz"), (DUMP, 2, "shop-*.sql.gz")]
)
def test_one_old_part_fails_and_sets_the_metric(verify, file, days, shown):
    status, (finding,) = verify({file: days})
    assert status == ExitStatus.FAILED
    assert shown in finding
    assert backup_time_metric() == NOW - days * DAY


def test_cut_dump_fails_although_its_step_exits_0(verify):
    finding = "restore: `restore.3 (restore.sh)` exited 0, but its output shows that the backup is damaged"
    assert verify({}, output=CUT_DUMP_OUTPUT) == (ExitStatus.FAILED, [UNFINISHED, finding])


def test_unfinished_dump_in_a_valid_gzip_file_fails(verify):
    assert verify({}, ending=b"") == (ExitStatus.FAILED, [UNFINISHED])


def test_newest_dump_must_be_complete_even_if_the_restore_does_not_open_it(verify):
    assert verify({}, ending=b"", unopened=[DUMP]) == (ExitStatus.FAILED, [UNFINISHED])


def test_restore_that_opens_an_older_state_is_not_proven(verify, capsys):
    older = Path(STATE.replace("12-25", "12-31"))
    older.write_bytes(Path(STATE).read_bytes() + bytes(512))
    os.utime(older, (0, NOW - 5 * DAY))
    assert verify({}, unopened=[STATE]) == (ExitStatus.LAB_BROKE, [])
    assert "The restore opened swarm-*.tar.gz in backup/manager1 (match 2 of 2" in capsys.readouterr().out
    assert backup_time_metric() == NOW - 5 * DAY


def test_unfinished_dump_can_be_excluded(verify):
    assert verify({}, "--exclude=shop-*", ending=b"") == (ExitStatus.GOOD, [])


def test_unfinished_dump_of_an_earlier_night_does_not_count(verify):
    earlier = shutil.copy(DUMP, DUMP.replace("01-04", "01-03"))
    os.utime(earlier, (0, NOW - DAY))
    assert verify({}) == (ExitStatus.GOOD, [])


def test_all_three_flaws_are_named_as_separate_causes(verify, capsys):
    status, findings = verify({STATE: 10, UPLOADS: 30}, output=CUT_DUMP_OUTPUT)
    assert (status, len(findings)) == (ExitStatus.FAILED, 4)  # both the dump and its step show the cut
    assert capsys.readouterr().out.count("  Fail  ") == 4


def test_old_state_in_a_fresh_archive_fails(verify):
    status, (finding,) = verify({}, now=NOW + 10 * DAY)
    assert status == ExitStatus.FAILED
    assert "The newest swarm state" in finding


def test_old_state_passes_if_its_job_now_encrypts(verify):
    encrypted = Path("backup/manager1/swarm-2027-01-04.tar.gz.age")
    encrypted.write_text("age-encryption.org/v1\n")
    os.utime(encrypted, (0, NOW))
    assert verify({STATE: 10}) == (ExitStatus.GOOD, [])


def test_excluded_parts_may_be_old(verify):
    assert verify({STATE: 10, UPLOADS: 30}, "--exclude=swarm-*", "--exclude=uploads-*") == (ExitStatus.GOOD, [])


@pytest.mark.parametrize(("ages", "expected"), [({STATE: 10}, 1), ({UPLOADS: 10}, 1), ({}, 3)])
def test_old_part_fails_even_without_a_lab(verify, monkeypatch, ages, expected):
    def refuse(_):
        raise LabBroken(quoted("Docker does not run"))

    monkeypatch.setattr(Containers, "require", refuse)
    assert verify(ages)[0] == expected


def test_encrypted_state_is_not_skipped_in_silence(verify, capsys):
    assert verify({}) == (ExitStatus.GOOD, [])
    assert "No swarm state" not in capsys.readouterr().out
    Path(STATE).write_bytes(b"age-encryption.org/v1\n" + bytes(range(256)))
    assert verify({}) == (ExitStatus.GOOD, [])
    assert "No swarm state could be inspected" in capsys.readouterr().out


def test_sigterm_before_the_lab_leaves_no_earlier_good(verify, monkeypatch):
    assert verify({}) == (ExitStatus.GOOD, [])
    monkeypatch.setattr(states, "find_newest_states", lambda *_: signal.raise_signal(signal.SIGTERM))
    with pytest.raises(FileNotFoundError):  # the earlier result is gone too
        verify({})
    verdicts = [
        line for line in Path("metrics").read_text().splitlines() if "verdict=" in line and line.endswith("1.0")
    ]
    assert verdicts == ['swarmdrill_verify_verdict{file="metrics",verdict="unknown"} 1.0']
