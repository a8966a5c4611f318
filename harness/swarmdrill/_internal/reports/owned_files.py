"""Recognize the files that swarmdrill wrote in a reports directory, so that it replaces or removes only those.

A stream is an event file or a transcript. A signature is a pattern in a file's content that shows who wrote it.
`reports` is the reports directory, and `results` the Allure results directory. `results` is None if the user chose that
directory, which is then left alone. The `require_` functions raise UsageProblem if another program's file is there.
"""

import json
import re
from collections.abc import Iterable, Iterator
from datetime import datetime
from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import LANGUAGES, translated
from swarmdrill._internal.base.messages import message

RUN_ID_PATTERN = r"\d{8}T\d{6}Z-.+-[0-9a-f]{6}"  # see `reports.results.records.new_run_id`
# The file names and first characters of each process's streams (`reports.transcript`). After a merge, the names include
# the run id (`reports.shards.merged_files`).
_STREAMS = (
    (re.compile(rf"events(-{RUN_ID_PATTERN})?(-gw\d+)?\.jsonl"), '{"event": "'),
    (re.compile(rf"transcript(-{RUN_ID_PATTERN})?(-gw\d+)?\.txt"), "Times are UTC. Began "),
)
# The files of `reports.allure.session` and of allure-pytest (allure-commons 2.16, model2.py and logger.py).
_CATEGORIES_FILE = "categories.json"
SESSION_FILES = ("environment.properties", "executor.json", _CATEGORIES_FILE)
_ALLURE_FILE_NAME = re.compile(
    rf"{'|'.join(map(re.escape, SESSION_FILES))}"
    r"|[0-9a-f-]{36}-(result\.json|container\.json|attachment\b.*)(\.tmp)?"
)
_OWN_CATEGORY_WORD = "swarmdrill"  # only this project's categories contain it, in qualified exception names
_REPORT_TITLE = re.compile(r"<title>\s*swarmdrill\s*</title>")
JUNIT_SUITE_NAME = "swarmdrill"  # pytest's `junit_suite_name` in a drill; a merge appends the shard number
_JUNIT_SIGNATURE = re.compile(rf'<testsuite name="{JUNIT_SUITE_NAME}(?P<shard> \d+)*"')
_CLAIMS_TITLE = message("Docker Swarm backups: which advice holds?")
_HISTORY_SIGNATURE = re.compile(r'\A{\s*"schema": \d+,\s*"stored": \d+,\s*"runs": ')
_CLAIMS_SIGNATURE = re.compile(r'\A{\s*"schema": \d+,\s*"columns": ')
_OBSERVATIONS_SIGNATURE = re.compile(r'\A\[({"checkpoints": |]$)')
# The signatures of certificates and upgrade reports by file suffix, longest suffix first.
_DOCUMENT_SIGNATURES = {
    ".dsse.json": re.compile(r'\A{"payload":"[^"]+","payloadType":"application/vnd\.in-toto\+json"'),
    ".json": re.compile(r'\A{\s*"format": "(urn:swarmdrill:|swarmdrill\.)'),
    ".html": re.compile('<meta name="generator" content="swarmdrill">'),
    ".svg": re.compile("<metadata>swarmdrill</metadata>"),
    ".md": re.compile(r"\A<!-- made by swarmdrill -->"),
}
_START_TIME_LINE = re.compile(r"Times are UTC\. Began (\d{4}-\d\d-\d\d \d\d:\d\d:\d\d)\.")
_HEAD_LENGTH = 1000  # a file's title or first line is within this many characters


def require_no_foreign_files(reports: Path, results: Path | None) -> None:
    """Raise UsageProblem if a run would replace files that swarmdrill did not write. Changes nothing."""
    for path, prefix in _find_streams(reports):
        if not _is_own_stream(path, prefix):
            raise _foreign_file_error(path, "--reports-dir", reports)
    require_own_page(reports)
    if results is not None and results.exists() and not _is_own_results_dir(results):
        raise _foreign_file_error(results, "--reports-dir", reports)


def require_own_page(reports: Path) -> None:  # the page is the HTML report
    _require_signature(reports / "html" / "index.html", _REPORT_TITLE, "--reports-dir", reports)


def require_own_html(path: Path, option: str) -> None:
    _require_signature(path, _DOCUMENT_SIGNATURES[".html"], option, path if option != "--reports-dir" else path.parent)


def junit_file_path(reports: Path) -> Path:
    """Return the path of `swarmdrill scenarios`'s JUnit file. Raises UsageProblem if an unrelated file is there."""
    path = reports / "junit" / "scenarios.xml"
    _require_signature(path, _JUNIT_SIGNATURE, "--reports-dir", reports)
    return path


def _title_in_any_language(title: str) -> re.Pattern[str]:
    return re.compile("|".join(f"<title>{re.escape(translated(title, each))}</title>" for each in LANGUAGES))


def require_own_claims(out: Path) -> None:
    _require_signature(out / "index.html", _title_in_any_language(_CLAIMS_TITLE), "--out", out)
    _require_signature(out / "claims.json", _CLAIMS_SIGNATURE, "--out", out)


def require_own_history(out: Path, title: str) -> None:
    _require_signature(out / "index.html", _title_in_any_language(title), "--out", out)
    _require_signature(out / "history.json", _HISTORY_SIGNATURE, "--out", out)


def remove_documents(reports: Path, names: Iterable[str], option: str = "--reports-dir") -> None:
    """Remove the named documents of the previous command.

    If swarmdrill did not write one of them, this removes nothing and raises UsageProblem, which suggests `option`.
    """
    paths = [reports / name for name in names]
    existing = [path for path in paths if path.exists() or path.is_symlink()]
    for path in existing:
        signature = _document_signature(path.name)
        content = path.read_text(encoding="utf-8", errors="replace") if path.is_file() else None
        is_own = content is not None and (content == "" or signature.search(content))  # a kill can leave it empty
        if path.is_symlink() or not is_own:
            raise _foreign_file_error(path, option, reports)
    for path in existing:
        path.unlink()


def _document_signature(name: str) -> re.Pattern[str]:
    if name.startswith("observations"):
        return _OBSERVATIONS_SIGNATURE
    return next(signature for suffix, signature in _DOCUMENT_SIGNATURES.items() if name.endswith(suffix))


def _require_signature(path: Path, signature: re.Pattern[str], option: str, directory: Path) -> None:
    """Raise UsageProblem if `path` exists and its beginning does not match `signature`."""
    if path.is_file() and not path.stat().st_size:  # an empty file may be a truncated page, and has nothing to lose
        return
    if path.exists() and not signature.search(_read_head(path)):
        raise _foreign_file_error(path, option, directory)


def remove_last_run(reports: Path, results: Path | None) -> None:
    """Remove the last run's event streams, transcripts and Allure results. Files of other programs stay."""
    for path, prefix in _find_streams(reports):
        if _is_own_stream(path, prefix):
            path.unlink()
    if results is not None and results.is_dir() and _is_own_results_dir(results):
        for path in allure_files(results):
            path.unlink()


def remove_test_reports(reports: Path) -> None:
    """Remove the last run's JUnit files, Allure results and page. Files of other programs stay."""
    for path in (reports / "junit").glob("*.xml"):
        signature = _JUNIT_SIGNATURE.search(_read_head(path))
        # Remove only a merge's files (with a shard number) and a drill's own, not a copy under another name.
        is_own = signature and (signature["shard"] or path.name == "scenarios.xml")
        is_cut_by_full_disk = path.name == "scenarios.xml" and path.is_file() and not path.stat().st_size
        if is_own or is_cut_by_full_disk:
            path.unlink()
    results = reports / "allure-results"
    if _is_own_results_dir(results):
        for path in existing_results(results):  # keeps the `SESSION_FILES`, whose categories mark the directory as ours
            path.unlink()
    remove_page(reports)


def remove_page(reports: Path) -> None:
    """Remove the last run's HTML report, which would otherwise outlast a run that ends without one."""
    page = reports / "html" / "index.html"
    if _REPORT_TITLE.search(_read_head(page)):
        page.unlink()


def allure_files(results: Path) -> list[Path]:
    """Return the files directly in an Allure results directory whose names match those that a session writes."""
    entries = sorted(results.iterdir()) if results.is_dir() else ()
    return [path for path in entries if _ALLURE_FILE_NAME.fullmatch(path.name) and path.is_file()]


def existing_results(results: Path) -> frozenset[Path]:
    """Return the existing results and attachments. Their names are random, so a new session never overwrites them."""
    return frozenset(path for path in allure_files(results) if path.name not in SESSION_FILES)


def list_streams(reports: Path) -> list[Path]:
    return [path for path, _ in _find_streams(reports)]


def read_start_times(reports: Path, *, include_merged: bool = True) -> list[float]:
    """Return when each process of the last run started, in epoch seconds. `include_merged` adds merged streams."""
    streams = (path for path in list_streams(reports) if include_merged or not stream_run_id(path))
    heads = (_START_TIME_LINE.match(_read_head(path)) for path in streams)
    return [datetime.strptime(f"{match[1]} +0000", "%Y-%m-%d %H:%M:%S %z").timestamp() for match in heads if match]


def stream_run_id(stream: Path) -> str:
    """Return the run id in a stream's file name. Empty unless the stream was merged."""
    match = re.search(RUN_ID_PATTERN, stream.name)
    return match[0] if match else ""


def has_own_streams(directory: Path) -> bool:
    """Return whether a run has written its events or its transcript to this directory."""
    return any(_is_own_stream(path, prefix) for path, prefix in _find_streams(directory))


def _find_streams(reports: Path) -> Iterator[tuple[Path, str]]:
    """Yield each file that is named like a stream, with the text that such a stream starts with."""
    for path in sorted(reports.iterdir()) if reports.is_dir() else ():
        for name, prefix in _STREAMS:
            if name.fullmatch(path.name):
                yield path, prefix


def _is_own_stream(path: Path, prefix: str) -> bool:
    """Whether a regular file starts with `prefix`, or was truncated within it because the run was killed at once."""
    if path.is_symlink() or not path.is_file():
        return False
    head = _read_head(path)
    return head.startswith(prefix) or prefix.startswith(head)


def _is_own_results_dir(results: Path) -> bool:
    """Whether an Allure results directory is empty or has swarmdrill's categories."""
    if not results.is_dir():
        return False
    if not any(results.iterdir()):
        return True
    try:
        categories = json.loads((results / _CATEGORIES_FILE).read_text(encoding="utf-8"))
        return any(_OWN_CATEGORY_WORD in category["messageRegex"] for category in categories)
    except OSError, ValueError, TypeError, KeyError:
        return False


def _read_head(path: Path) -> str:
    if not path.is_file():
        return ""
    with path.open(encoding="utf-8", errors="replace") as file:
        return file.read(_HEAD_LENGTH)


def _foreign_file_error(path: Path, option: str, directory: Path) -> UsageProblem:
    problem = message(
        "{path} was not written by swarmdrill and would be overwritten: move it, or use a {option} other than "
        "{directory}",
        path=path,
        option=option,
        directory=directory,
    )
    return UsageProblem(problem)
