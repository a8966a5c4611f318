"""`claims` and `history` read compressed runs as they read the plain ones that a session writes."""

import gzip
import json
from pathlib import Path

import pytest

from fakes.stored_runs import make_run, record, run_id
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.reports.results.records import write_run

pytestmark = pytest.mark.parametrize("command", ["claims", "history"])


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))
    Path("pytest.toml").write_text("[pytest]\n", encoding="utf-8")


def write_plain_run(number: int) -> Path:
    return write_run(make_run(record(name="full-flow"), id=run_id(number)), Path("runs"))


def compress(run: Path) -> Path:
    compressed = run.with_suffix(".json.gz")
    compressed.write_bytes(gzip.compress(run.read_bytes()))
    return compressed


def run_command(command: str) -> int:
    return main([command, "--results=runs", "--out=out"])


def read_report(command: str) -> object:
    assert run_command(command) == ExitStatus.GOOD
    return json.loads(Path(f"out/{command}.json").read_text(encoding="utf-8"))


def test_compression_changes_no_report(command: str) -> None:
    compressed, in_both_forms, _plain = map(write_plain_run, (1, 2, 3))
    expected = read_report(command)
    assert run_id(1) in json.dumps(expected)
    compress(compressed)
    compressed.unlink()
    compress(in_both_forms)
    assert read_report(command) == expected


@pytest.mark.parametrize("damage", ["cut", "garbled", "not compressed"])
def test_damaged_file_is_named(command: str, damage: str, capsys: pytest.CaptureFixture[str]) -> None:
    run = write_plain_run(1)
    file = compress(run)
    content = file.read_bytes()
    damaged = {"cut": content[:-20], "garbled": content[:10] + b"\xff" * 20, "not compressed": run.read_bytes()}
    file.write_bytes(damaged[damage])
    run.unlink()
    assert run_command(command) == ExitStatus.BAD_REQUEST
    assert f"{file.name} cannot be read" in capsys.readouterr().err
