"""Real backups in which fresh files hide old data, and one whose old files are harmless. The lab is replaced.

Each directory of `old_data` has a drill without patterns, its backup, and a script that lists the files' ages.
The plain SQL dumps that a script lists are generated.
"""

import json
import os
import re
import shutil
import time
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from fakes.real_backup_evidence import restored
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.verify.drill import disk_space, request
from swarmdrill._internal.commands.verify.drill.run import RealBackupOutcome
from swarmdrill._internal.lab.machines.build import packages
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.request.stacks.images import Source

NOW, HOUR = datetime(2027, 1, 5, 12, tzinfo=UTC).timestamp(), 3600


def write_dump(file, dumped_at):
    """Write a PostgreSQL dump of a shop that has had 40 orders a day since December 1."""
    times = range(int(datetime(2026, 12, 1, tzinfo=UTC).timestamp()), int(dumped_at), 24 * HOUR // 40)
    rows = [f"{number}\t{datetime.fromtimestamp(placed, UTC)}" for number, placed in enumerate(times, 1)]
    lines = [
        "--\n-- PostgreSQL database dump\n--",
        "CREATE TABLE public.orders (id integer NOT NULL, placed timestamp with time zone);",
        "COPY public.orders (id, placed) FROM stdin;",
        *rows,
        "\\.",
        "--\n-- PostgreSQL database dump complete\n--",
    ]
    file.write_text("\n".join(lines) + "\n")


class Case:
    def __init__(self, directory, monkeypatch, capsys):
        self._directory, self._monkeypatch, self._capsys = directory, monkeypatch, capsys
        self.labs, self.output = 0, ""

    def load(self, name):
        source = Path(__file__).with_name("old_data") / name
        self._monkeypatch.chdir(shutil.copytree(source, self._directory / name))
        Path("pytest.toml").write_text("[pytest]\n")
        for hours, file in re.findall(r"touch -d '-(\d+) hours' (\S+)", Path("set-times.sh").read_text()):
            if file.endswith(".sql") and not Path(file).exists():
                write_dump(Path(file), NOW - int(hours) * HOUR)
            os.utime(file, (0, NOW - int(hours) * HOUR))

    def add(self, line):
        drill = Path("drill.yaml")
        drill.write_text(drill.read_text().replace("data:\n", f"data:\n  {line}\n"))

    def verify(self, *options, opens=""):
        """Return the exit code. The restore succeeds, and opens the files that have `opens` in their names."""

        def restore(job, *_):
            self.labs += 1
            unopened = frozenset(file.path for file in job.request.watched_files if opens not in file.name)
            job.results.append(
                RealBackupOutcome(restored(), unopened_files=unopened, query_times={"newest order": NOW - 11 * HOUR})
            )
            return ExitStatus.GOOD

        self._monkeypatch.setattr(launcher, "run_job", restore)
        status = main(
            ["verify", "--drill=drill.yaml", "--metrics=metrics", "--reports-dir=reports", *options, "backup"]
        )
        self.output = " ".join(self._capsys.readouterr().out.split())
        return status

    @property
    def age_in_hours(self):
        metric = re.search(r"(?m)^swarmdrill_verify_backup_timestamp_seconds.* (\S+)$", Path("metrics").read_text())
        return metric and (NOW - float(metric[1])) / HOUR

    @property
    def junit_verdict(self):
        """The tags of the JUnit cases that the command itself has added for its verdict."""
        results = ElementTree.parse("reports/junit/scenarios.xml").findall(".//testcase/*")
        return [result.tag for result in results if result.tag != "skipped"]

    @property
    def reports(self):
        return "".join(file.read_text(errors="replace") for file in Path("reports").rglob("*") if file.is_file())

    @property
    def private_log(self):
        return Path(json.loads(Path("reports/verification.json").read_bytes())["private_log"]).read_text()

    @property
    def findings(self):
        return [finding["id"] for finding in json.loads(Path("reports/verification.json").read_bytes())["findings"]]


@pytest.fixture
def case(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr(Containers, "require", lambda _: None)
    monkeypatch.setattr(Containers, "storage_directories", lambda _: [tmp_path])
    monkeypatch.setattr(request.ImageSources, "source_of", lambda *_: Source.ARCHIVE)
    monkeypatch.setattr(disk_space.shutil, "disk_usage", lambda _: SimpleNamespace(free=10**11))
    monkeypatch.setattr(time, "time", lambda: NOW)
    monkeypatch.setattr(packages, "require_apt", lambda: None)
    return Case(tmp_path, monkeypatch, capsys)


@pytest.mark.parametrize(
    ("name", "lines"),
    [
        ("restore-takes-old-dump", ['`backup_files: {db: "dump_*.sql", uploads: "uploads_*.tar.gz"}`']),
        ("old-dump-in-fresh-bundle", ['{db: "backup-*.tar.gz/db/shop.sql", uploads: "backup-*.tar.gz"}']),
        ("fetched-with-retired-dumps", ['`backup_files: {uploads: "files/uploads_*.tar.gz"}`']),
    ],
)
def test_drill_without_evidence_gets_its_lines_and_no_lab(case, name, lines):
    case.load(name)
    assert (case.verify(), case.labs, case.age_in_hours) == (3, 0, None)
    assert case.junit_verdict == ["error"]
    assert [line for line in lines if line not in case.output] == []
    assert [line for line in lines if line not in case.private_log] == []
    assert ".tar.gz" not in case.reports


def test_lifted_limit_needs_no_evidence_and_says_so(case):
    case.load("restore-takes-old-dump")
    assert case.verify("--max-age=any") == 0
    assert "restores the application (age not checked: database app_db, app_uploads)" in case.output


def test_restore_that_takes_an_old_dump_is_not_proven(case):
    case.load("restore-takes-old-dump")
    case.add('backup_files: {uploads: "uploads_*.tar.gz", db: "dump_*.sql"}')
    assert (case.verify(opens="31-12-2026"), case.age_in_hours) == (3, 129)
    assert re.search(r"opened dump_\*.sql in backup/manager1 \(match \d of \d, from 2026-12-31 ", case.output)
    assert "dump_31-12-2026_03_00_00.sql" in case.private_log
    assert "dump_31-12" not in case.reports
    assert (case.verify(opens="05-01-2027"), case.age_in_hours) == (0, 9)
    assert "restores the application (age known only from file times: database app_db)" in case.output


@pytest.mark.parametrize(
    ("pattern", "status", "findings"), [("backup-*.tar.gz/db/shop.sql", 1, ["stale-backup"]), ("backup-*", 3, [])]
)
def test_old_dump_in_a_fresh_bundle_does_not_pass(case, pattern, status, findings):
    case.load("old-dump-in-fresh-bundle")
    case.add(f'backup_files: {{uploads: "backup-*.tar.gz", db: "{pattern}"}}')
    assert (case.verify(opens="2027-01-05"), case.findings) == (status, findings)
    assert case.junit_verdict == ["failure" if findings else "error"]
    assert case.age_in_hours > 20 * 24 if findings else case.age_in_hours is None


def test_retired_dumps_that_the_restore_fetches_get_a_note(case):
    case.load("fetched-with-retired-dumps")
    case.add('backup_files: {uploads: "files/uploads_*.tar.gz"}')
    assert (case.verify(), case.age_in_hours) == (0, 11)
    assert "are not judged unless data.backup_files names them" in case.output
    for name in ("before-upgrade.sql.gz", "daily_wiki_2026-12-01"):
        assert (name in case.private_log, name in case.reports) == (True, False)


@pytest.mark.parametrize(
    ("files", "status", "shown"), [("{}", 3, '"uploads/**"'), ('{uploads: "*.pdf"}', 0, "restores the application")]
)
def test_no_report_names_an_upload(case, files, status, shown):
    case.load("fetched-with-retired-dumps")
    case.add(f"backup_files: {files}")
    (archive, *_) = Path("backup").rglob("uploads_*")
    uploads = archive.with_name("uploads") / "staff"
    uploads.mkdir(parents=True)
    shutil.make_archive(str(uploads / "PRIVATE-payslips"), "zip", archive.parent.parent, "files/uploads")
    (uploads / "PRIVATE-sick-note.pdf").write_bytes(b"%PDF-1.4\n\0")
    for file in uploads.iterdir():
        os.utime(file, (0, NOW - HOUR))
    assert case.verify() == status
    assert shown in case.output
    assert "PRIVATE" not in case.reports + case.output
