"""Keep the files that a signed result refers to for as long as that result is in the reports directory.

Every run replaces the transcripts and the Allure report, so a certificate refers to copies of them. A result refers to
its observations by their SHA-256.
"""

import hashlib
import json
import shutil
from contextlib import suppress
from pathlib import Path

from swarmdrill._internal.judge import recording
from swarmdrill._internal.reports import owned_files

CERTIFICATE_EVIDENCE = "certificate-evidence"  # the directory of the copies
_CERTIFICATE_FILE = "certificate.json"
_SIGNED_FILES = (_CERTIFICATE_FILE, "upgrade.json", "verification.json")
ALLURE_REPORT = "html/index.html"


def copy_for_certificate(reports: Path) -> None:
    """Copy the last run's transcripts and Allure report. Raises UsageProblem if a foreign file is in the way."""
    target = reports / CERTIFICATE_EVIDENCE
    owned_files.require_no_foreign_files(target, results=None)
    transcripts = [path for path in owned_files.list_streams(reports) if path.suffix == ".txt"]
    for source in (*transcripts, reports / ALLURE_REPORT):
        if source.is_file():
            copy = target / source.relative_to(reports)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, copy)


def remove_unreferenced(reports: Path) -> None:
    """Remove the evidence that no signed result refers to. Raises UsageProblem for another program's file."""
    signed_digests = _read_signed_digests(reports)
    unreferenced = []
    for path in recording.list_observation_files(reports):
        if not path.is_file() or _digest(path) not in signed_digests:
            unreferenced.append(path.name)
    owned_files.remove_documents(reports, unreferenced)
    if not (reports / _CERTIFICATE_FILE).exists():
        _remove_copies(reports / CERTIFICATE_EVIDENCE)


def find_observations(reports: Path, digest: str) -> Path | None:
    """Return the observations file that has this SHA-256, if there is one."""
    for path in recording.list_observation_files(reports):
        if path.is_file() and _digest(path) == digest:
            return path
    return None


def _read_signed_digests(reports: Path) -> set[str]:
    digests = set()
    for name in _SIGNED_FILES:
        with suppress(OSError, ValueError, KeyError, TypeError):  # it is absent, damaged or another program's
            digests.add(json.loads((reports / name).read_bytes())["observations"])
    return digests


def _remove_copies(directory: Path) -> None:
    owned_files.remove_last_run(directory, results=None)
    owned_files.remove_page(directory)
    for emptied in ((directory / ALLURE_REPORT).parent, directory):
        with suppress(OSError):  # it is absent, or has other files
            emptied.rmdir()


def _digest(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()
