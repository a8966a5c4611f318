"""Redact secrets from a session's files and terminal output."""

from collections.abc import Set
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import redaction
from swarmdrill._internal.reports import owned_files


def redact_session_files(
    allure_dir: Path, reports_dir: Path, junit_path: str | None, preexisting_results: Set[Path] = frozenset()
) -> None:
    """Redact the session's Allure results, transcripts and JUnit file, in case a secret got past the first redaction.

    Other files in `reports_dir` are skipped, because another session's JUnit file may have keys as test names.
    So are `preexisting_results`: the files already in `allure_dir`, which may be the user's (`--alluredir`).
    """
    redaction.redact_files(path for path in owned_files.allure_files(allure_dir) if path not in preexisting_results)
    junit_files = [Path(junit_path)] if junit_path else []
    for path in (*owned_files.list_streams(reports_dir), *junit_files):
        if path.is_file():
            redaction.redact_file(path)


def redact_report(report: Any) -> None:
    """Redact what pytest prints itself: the traceback and the captured output."""
    if report.failed:
        redacted = redaction.redact(report.longreprtext)
        if redacted != report.longreprtext:
            report.longrepr = redacted
    report.sections = [(title, redaction.redact(text)) for title, text in report.sections]
