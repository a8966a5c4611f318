"""Tests for the shareable ZIP archive of a failed or broken scenario: its content, size limit and redaction."""

import json
import os
import signal
import subprocess
import sys
import zipfile
from datetime import UTC, datetime
from pathlib import Path

import pytest

from fakes.stored_runs import make_run, record
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.events import Span
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import main
from swarmdrill._internal.reports.event_stream import read_events
from swarmdrill._internal.reports.export import archives
from swarmdrill._internal.reports.results.records import ScenarioRecord, StoredRun, write_run
from swarmdrill._internal.reports.transcript import Transcript

SCRIPT_TAG = "<script>alert(1)</script>"


def write_events(reports: Path, *scenarios: str, log: str = "level=fatal") -> Transcript:
    """Write the events of consecutive scenarios, as one process would.

    Each has the title "Restore", a phase "start every manager", an engine log with `log` and SCRIPT_TAG, and a timing.
    """
    transcript = Transcript(reports)
    unsubscribe = trace.TRACE.subscribe(transcript)
    for name in scenarios:
        trace.emit_scenario_started(name, None, message("Restore"))
        with trace.phase("start every manager"):
            trace.emit_waiting(message("a leader"), message("nobody votes"), 3.0)
            trace.emit_command_finished("manager1", "docker info", exit_status=0, stdout=name, stderr="", duration=0.1)
        trace.observe(message("its engine's log"), f"{log} {SCRIPT_TAG}", machine="manager1")
        trace.emit_timing(
            message("recovery"), [Span(message("elect"), 10, 22.5), Span(message("elect"), 11, 22, "manager1")]
        )
        trace.emit_scenario_finished(name, None, message("Restore"), status="failed")
    unsubscribe()
    return transcript


def recent_run(*records: ScenarioRecord) -> StoredRun:
    """Return a run that started now, so that it matches the events' times."""
    return make_run(*records, started=f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}", seconds=60.0)


def read_archive_files(archive: archives.Archive) -> dict[str, str]:
    with zipfile.ZipFile(archive.file) as zip_file:
        return {Path(name).name: zip_file.read(name).decode() for name in zip_file.namelist()}


def test_each_failed_or_broken_scenario_gets_its_own_events_and_result(tmp_path: Path) -> None:
    write_events(tmp_path, "good", "bad[leader]", "worse")
    run = recent_run(
        record(name="good"), record(name="bad[leader]", status="failed"), record(name="worse", status="broken")
    )
    exported = archives.export(run, tmp_path, tmp_path / "out")
    assert [each.file.name for each in exported] == ["01-bad-leader.zip", "02-worse.zip"]
    files = read_archive_files(exported[0])
    assert sorted(files) == ["events.jsonl", "index.html", "results.json", "transcript.txt"]
    assert [each["name"] for each in json.loads(files["results.json"])["scenarios"]] == ["bad[leader]"]
    assert "worse" not in "".join(files.values())
    for name in ("transcript.txt", "events.jsonl"):
        assert "bad[leader]" in files[name]
    assert "swarmdrill scenarios --scenario=bad " in files["index.html"]  # the command that reruns it
    assert "start every manager" in files["index.html"]
    assert "<svg" in files["index.html"]  # the chart of the timing
    assert "level=fatal" in files["index.html"]
    assert SCRIPT_TAG not in files["index.html"]


def test_events_survive_a_round_trip(tmp_path: Path) -> None:
    """An archive's transcript is rebuilt from parsed events, and must equal the run's own after its header line."""
    first = write_events(tmp_path, "one")
    second = Transcript(tmp_path / "again")
    for event in read_events(first.events_path):
        second(event)  # a transcript is a subscriber: calling it writes the event
    assert second.events_path.read_text() == first.events_path.read_text()
    assert second.text_path.read_text().splitlines()[1:] == first.text_path.read_text().splitlines()[1:]


def test_events_of_a_killed_process_are_exported(tmp_path: Path) -> None:
    events_file = write_events(tmp_path, "bad").events_path
    lines = events_file.read_text().splitlines(keepends=True)
    events_file.write_text("".join(lines[:-1]) + lines[-1][:20])  # the kill truncated the last line
    (archive,) = archives.export(recent_run(record(name="bad", status="broken")), tmp_path, tmp_path / "out")
    assert "start every manager" in read_archive_files(archive)["transcript.txt"]


def test_events_of_another_run_are_ignored(tmp_path: Path) -> None:
    write_events(tmp_path, "bad")
    older = make_run(record(name="bad", status="failed"), started="2026-01-01T00:00:00Z")
    (archive,) = archives.export(older, tmp_path, tmp_path / "out")
    files = read_archive_files(archive)
    assert sorted(files) == ["index.html", "results.json"]
    assert "No steps are available" in files["index.html"]


@pytest.mark.parametrize(
    ("kilobytes", "omission_note"),
    [(3000, ""), (800, "events.jsonl was omitted"), (300, "the start of the transcript")],
    ids=["everything fits", "events omitted", "transcript cut too"],
)
def test_archive_is_shrunk_to_the_size_limit(tmp_path: Path, kilobytes: int, omission_note: str) -> None:
    """The log has 400 kB of random data, which cannot be compressed. It is both in the events and in the transcript.

    So 800 kB are too little for both files, and 300 kB even for one.
    """
    write_events(tmp_path, "bad", log=os.urandom(400_000).hex(" ", 40))
    (archive,) = archives.export(
        recent_run(record(name="bad", status="failed")), tmp_path, tmp_path / "out", max_bytes=kilobytes * 1000
    )
    assert archive.file.stat().st_size <= kilobytes * 1000
    assert omission_note in str(archive)  # the line that the command prints for this archive
    assert "Restore: failed" in read_archive_files(archive)["transcript.txt"]  # the end is always kept


@pytest.fixture
def _temporary_state_dir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))


@pytest.mark.usefixtures("_temporary_state_dir")
def test_command_fails_without_a_stored_run(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main.main(["export", f"--reports-dir={tmp_path}"]) == ExitStatus.BAD_REQUEST
    assert "no stored run found" in capsys.readouterr().err


@pytest.mark.usefixtures("_temporary_state_dir")
def test_command_exports_passed_scenarios_only_with_all(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_events(tmp_path, "good")
    stored = recent_run(record(name="good", title="Good one"))
    write_run(stored, tmp_path / "results")
    assert main.main(["export", f"--reports-dir={tmp_path}"]) == 0
    assert "no scenario failed or broke" in capsys.readouterr().out
    assert main.main(["export", f"--reports-dir={tmp_path}", "--all"]) == 0
    assert capsys.readouterr().out == f"Good one: {tmp_path / 'export' / stored.run.id / '01-good.zip'}\n"


def test_oversized_page_is_shortened(tmp_path: Path) -> None:
    # 100 kB of random data exceed the limit even in the HTML page alone. Only the log's end is kept.
    write_events(tmp_path, "bad", log=os.urandom(100_000).hex("\n", 40) + " last words")
    (archive,) = archives.export(
        recent_run(record(name="bad", status="failed")), tmp_path, tmp_path / "out", max_bytes=40_000
    )
    assert archive.file.stat().st_size <= 40_000
    files = read_archive_files(archive)
    assert "last words" in files["index.html"]
    assert "last words" in files["transcript.txt"]
    assert "too large" in files["left-out.txt"]


def test_unreachable_size_limit_is_reported_and_leaves_no_file(tmp_path: Path) -> None:
    with pytest.raises(UsageProblem, match="exceeds 100 bytes"):
        archives.export(recent_run(record(name="bad", status="failed")), tmp_path, tmp_path / "out", max_bytes=100)
    assert not [*(tmp_path / "out").iterdir()]


@pytest.mark.parametrize(
    "partial_line",
    [b'{"event": "ScenarioStarted", "na', '{"event": "復'.encode()[:-1]],
    ids=["within a scenario's first event", "within a UTF-8 character"],
)
def test_stream_truncated_mid_line_is_exported(tmp_path: Path, partial_line: bytes) -> None:
    events_file = write_events(tmp_path, "bad").events_path
    events_file.write_bytes(events_file.read_bytes() + partial_line)
    (archive,) = archives.export(recent_run(record(name="bad", status="broken")), tmp_path, tmp_path / "out")
    assert "start every manager" in read_archive_files(archive)["transcript.txt"]


@pytest.mark.parametrize(
    "secret",
    [
        f"SWMTKN-1-{'a' * 50}-{'1a2b3' * 5}",
        f"SWMKEY-1-{'1a2b3' * 8}abc",
        "-----BEGIN EC {0}-----\n1a2b31a2b3\n-----END EC {0}-----".format("PRIVATE KEY"),
        "Key: 0x1a2b31a2b3",
    ],
    ids=["join token", "unlock key", "private key", "network key"],
)
def test_planted_secret_is_redacted_in_every_file(tmp_path: Path, secret: str) -> None:
    events_file = write_events(tmp_path, "bad", log="PLANTED").events_path
    # Events are redacted when they are created, so the secret has to be planted in the file afterwards.
    escaped_secret = json.dumps(secret)[1:-1]  # without the quotes
    events_file.write_text(events_file.read_text().replace("PLANTED", escaped_secret))
    (archive,) = archives.export(
        recent_run(record(name="bad", status="failed", reason=secret)), tmp_path, tmp_path / "out"
    )
    for text in read_archive_files(archive).values():
        assert "1a2b31a2b3" not in text  # every secret above contains this
        assert "redacted" in text


@pytest.mark.nightly
@pytest.mark.session
@pytest.mark.usefixtures("_temporary_state_dir")
def test_kill_before_the_archive_gets_its_name_leaves_no_archive(tmp_path: Path) -> None:
    write_events(tmp_path, "bad")
    write_run(recent_run(record(name="bad", status="failed")), tmp_path / "results")
    # The program kills itself when the finished archive would get its name: its audit hook sees that rename.
    program = """
import os, sys
from swarmdrill._internal.cli.main import main
sys.addaudithook(lambda act, args: act == "os.rename" and ".zip" in str(args) and os.kill(os.getpid(), 9))
main()
"""
    process = subprocess.run([sys.executable, "-c", program, "export", f"--reports-dir={tmp_path}"], check=False)
    assert process.returncode == -signal.SIGKILL
    assert [path.suffix for path in tmp_path.glob("export/*/*")] == [".tmp"]


def test_a_second_export_replaces_the_first(tmp_path: Path) -> None:
    for reason in ("first reason", "second reason"):
        (archive,) = archives.export(recent_run(record(status="failed", reason=reason)), tmp_path, tmp_path / "out")
        assert reason in read_archive_files(archive)["index.html"]
        assert [*(tmp_path / "out").iterdir()] == [archive.file]
