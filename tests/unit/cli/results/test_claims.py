"""`swarmdrill claims` summarizes what stored test runs found about each claim (a statement about Docker)."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from claims_pages import changes, summary
from claims_pages.__main__ import main as write_pages
from fakes.stored_runs import run_id
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli import main
from swarmdrill._internal.reports.results import scenario_durations, store as results_store
from swarmdrill._internal.reports.results.ledger import current_records
from swarmdrill._internal.reports.results.source_digests import current_digests
from swarmdrill._internal.training.demo import frequencies

FIRST_RUN, SECOND_RUN = run_id(1), run_id(2)


def write_stored_run(directory: Path, id_: str, claim: str = "D1", outcome: str = "held", **run_fields: Any) -> Path:
    """Write a run with one scenario, which found this `outcome` for `claim`. `run_fields` override defaults."""
    run_record = {
        "id": id_,
        "started": "2025-11-10T09:12:44Z",
        "seconds": 900.0,
        "provider": "docker",
        "engine": "26.1.5",
        "managers": 3,
        "workers": 0,
        "parallel": 1,
        "repeat": 1,
        "host": {"system": "Debian 12", "cores": 2, "memory_gib": 7.8, "kernel": "6.1", "engine": "20.10.24"},
        "swarmdrill": "0.1.0",
    }
    scenario = {
        "name": "full-flow",
        "source": current_digests()["full-flow"],
        "title": "A scenario",
        "trial": None,
        "status": "passed",
        "reason": "",
        "seconds": 60.0,
        "waited": 40.0,
        # The lone surrogate cannot be encoded as UTF-8, which must not break the output.
        "verdicts": [{"claim": claim, "outcome": outcome, "expected": "back", "observed": "back \ud800"}],
        "trial_outcome": None,
    }
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / f"{id_}.json"
    document = {"schema": 1, "run": run_record | run_fields, "scenarios": [scenario]}
    path.write_text(json.dumps(document), encoding="utf-8")
    return path


@pytest.fixture
def docs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A docs directory without stored results."""
    (tmp_path / "docs").mkdir()
    shutil.copy(results_store.DOCS / changes.SNAPSHOT_FILE, tmp_path / "docs")
    monkeypatch.setattr(results_store, "DOCS", tmp_path / "docs")
    monkeypatch.setattr(results_store, "COMMITTED_RUNS", tmp_path / "docs" / "results")
    monkeypatch.setattr(scenario_durations, "DURATIONS_FILE", tmp_path / "docs" / "seconds.json")
    monkeypatch.setattr(frequencies, "FREQUENCIES_FILE", tmp_path / "docs" / "shares.json")
    return tmp_path / "docs"


def run_claims(tmp_path: Path, *arguments: str) -> int:
    """Run `swarmdrill claims`. It reads committed runs in tools/runs, and local ones in reports/results."""
    return main.main(["claims", f"--reports-dir={tmp_path / 'reports'}", *arguments])


def read_json(path: Path) -> Any:
    return json.loads(path.read_text(encoding="utf-8"))


def test_committed_and_local_runs_are_combined(tmp_path: Path, docs: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_stored_run(docs / "results", FIRST_RUN)
    write_stored_run(tmp_path / "reports" / "results", SECOND_RUN, engine="28.5.2")
    assert run_claims(tmp_path) == ExitStatus.GOOD
    out = tmp_path / "reports" / "claims"
    assert [run["id"] for run in read_json(out / "claims.json")["runs"]] == [FIRST_RUN, SECOND_RUN]
    assert (out / "index.html").read_text(encoding="utf-8").startswith("<!doctype html>")
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "2 stored runs"
    assert lines[-2:] == [str(out / "index.html"), str(out / "claims.json")]
    assert not (docs / "claims.md").exists()


def test_docs_use_only_committed_runs(tmp_path: Path, docs: Path) -> None:
    write_stored_run(docs / "results", FIRST_RUN)
    write_stored_run(tmp_path / "reports" / "results", SECOND_RUN, engine="28.5.2")
    write_pages()
    page = (docs / "claims.md").read_text(encoding="utf-8")
    assert "26.1.5, containers" in page
    assert "28.5.2, containers" not in page
    assert (docs / "track-record.md").exists()
    assert read_json(docs / "seconds.json")["docker"] == {"full-flow": 60}


def test_results_option_replaces_the_default_directories(tmp_path: Path, docs: Path) -> None:
    write_stored_run(docs / "results", FIRST_RUN)
    write_stored_run(tmp_path / "one", FIRST_RUN)
    write_stored_run(tmp_path / "two", SECOND_RUN)
    out = tmp_path / "out"
    options = [f"--results={tmp_path / name}" for name in ("one", "two")]
    assert run_claims(tmp_path, *options, f"--out={out}") == ExitStatus.GOOD
    assert [run["id"] for run in read_json(out / "claims.json")["runs"]] == [FIRST_RUN, SECOND_RUN]


def test_succeeds_without_any_run(tmp_path: Path, docs: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run_claims(tmp_path) == ExitStatus.GOOD
    assert capsys.readouterr().out.startswith("0 stored runs\n")


def test_unexpected_outcomes_and_unregistered_claims_are_reported(
    tmp_path: Path, docs: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_stored_run(docs / "results", FIRST_RUN, outcome="refuted")
    write_stored_run(docs / "results", SECOND_RUN, claim="X99")
    assert run_claims(tmp_path) == ExitStatus.GOOD
    printed = capsys.readouterr()
    assert "unexpected: D1 on Debian's 26.1.5, containers" in printed.out
    assert printed.err == "unregistered claims, left out: X99\n"


@pytest.mark.parametrize("text", ["", "[]", '{"schema": 99}', '{"schema": 1, "run": {}}'])
def test_invalid_run_file_is_rejected_by_name(
    tmp_path: Path, docs: Path, text: str, capsys: pytest.CaptureFixture[str]
) -> None:
    write_stored_run(docs / "results", FIRST_RUN)
    (docs / "results" / "bad.json").write_text(text)
    assert run_claims(tmp_path) == ExitStatus.BAD_REQUEST
    assert "bad.json" in capsys.readouterr().err


def test_missing_results_directory_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run_claims(tmp_path, f"--results={tmp_path / 'none'}") == ExitStatus.BAD_REQUEST
    assert "there is no such directory" in capsys.readouterr().err


def test_the_summary_counts_refutations_and_marks_them_unexpected(tmp_path: Path, docs: Path) -> None:
    write_stored_run(docs / "results", FIRST_RUN)
    write_stored_run(docs / "results", SECOND_RUN, outcome="refuted", engine="28.5.2")
    write_pages()
    (row,) = (line for line in (docs / "claims.md").read_text(encoding="utf-8").splitlines() if 'id="D1"' in line)
    # D1 held in one run and was refuted in the other.
    assert row.endswith("**unexpected** | 1 of 2 |")


def test_the_committed_summary_is_current() -> None:
    matrix = results_store.load_matrix([results_store.COMMITTED_RUNS])
    expected = summary.as_markdown(matrix)
    assert expected.count("<a id=") == len(matrix.rows)
    assert (results_store.DOCS / "claims.md").read_text(encoding="utf-8") == expected, "run: make pages"


def test_shipped_durations_and_frequencies_match_the_stored_runs() -> None:
    """After changing tools/runs, run `make pages`."""
    assert scenario_durations.DURATIONS_FILE.read_text(encoding="utf-8") == scenario_durations.generate_durations_json(
        results_store.COMMITTED_RUNS
    )
    records = current_records(results_store.load_ledger([results_store.COMMITTED_RUNS]))
    assert frequencies.FREQUENCIES_FILE.read_text(encoding="utf-8") == frequencies.frequencies_as_json(records)


@pytest.mark.parametrize("name", ["index.html", "claims.json"])
def test_foreign_output_file_is_not_overwritten(
    tmp_path: Path, docs: Path, name: str, capsys: pytest.CaptureFixture[str]
) -> None:
    write_stored_run(docs / "results", FIRST_RUN)
    out = tmp_path / "site"
    for _ in range(2):
        assert run_claims(tmp_path, f"--out={out}") == ExitStatus.GOOD, "the command may overwrite its own files"
    (out / name).write_text("mine", encoding="utf-8")
    assert run_claims(tmp_path, f"--out={out}") == ExitStatus.BAD_REQUEST
    assert (out / name).read_text(encoding="utf-8") == "mine"
    assert f"{out / name} was not written by swarmdrill" in capsys.readouterr().err


def test_report_does_not_overwrite_a_foreign_page(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    page = tmp_path / "reports" / "html" / "index.html"
    page.parent.mkdir(parents=True)
    page.write_text("mine", encoding="utf-8")
    assert main.main(["report", f"--reports-dir={tmp_path / 'reports'}"]) == ExitStatus.BAD_REQUEST
    assert page.read_text(encoding="utf-8") == "mine"
    assert f"{page} was not written by swarmdrill" in capsys.readouterr().err
