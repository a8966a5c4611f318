"""A session's files are redacted again at its end, whichever library wrote them."""

from pathlib import Path

from swarmdrill._internal.pytestplugin.record.secrets import redact_session_files

TOKEN = f"SWMTKN-1-{'3f' * 25}-{'9k2' * 8}z"
# allure-pytest names each result with a random UUID.
RESULT_UUID = "0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f"


def test_only_this_sessions_files_are_redacted(tmp_path: Path) -> None:
    results, junit = tmp_path / "allure-results", tmp_path / "elsewhere.xml"
    results.mkdir()
    session_files = [
        results / f"{RESULT_UUID}-result.json",
        tmp_path / "events-gw1.jsonl",
        tmp_path / "transcript.txt",
        junit,
    ]
    (results / "site").mkdir()
    earlier_result = results / f"{RESULT_UUID.replace('0', 'f')}-result.json"
    other_files = [tmp_path / "another.xml", results / "notes.txt", results / "site" / "a-result.json", earlier_result]
    for path in (*session_files, *other_files):
        path.write_text(TOKEN)
    redact_session_files(results, tmp_path, str(junit), preexisting_results={earlier_result})
    assert [path.read_text() for path in session_files] == ["SWMTKN-[redacted]"] * 4
    assert [path.read_text() for path in other_files] == [TOKEN] * 4


def test_missing_files_are_ignored(tmp_path: Path) -> None:
    redact_session_files(tmp_path / "none", tmp_path, str(tmp_path / "none.xml"))
    redact_session_files(tmp_path / "none", tmp_path, junit_path=None)
    assert list(tmp_path.iterdir()) == []
