"""Render a certificate's files, and read the history: the earlier certificates in a reports directory."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from pydantic import ValidationError

from swarmdrill._internal.commands.certify.certificate import page
from swarmdrill._internal.commands.certify.certificate.document import CERTIFICATE_ADAPTER, Certificate
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import evidence, result_chain, signature
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY, Documents, ResultFiles
from swarmdrill._internal.request.drill_file import DisasterName
from swarmdrill._internal.request.fields import to_one_line

CERTIFICATE_FILE = "certificate.json"
PAGE_FILE = "certificate.html"
BADGE_FILE = "certificate.svg"
FILES = ResultFiles(signature.CERTIFICATE_PREDICATE, CERTIFICATE_FILE, (PAGE_FILE, BADGE_FILE))


def render(certificate: Certificate, directory: Path, language: str = "en") -> Documents:
    """Return the JSON, page and badge for the reports in `directory`. The history keeps a copy of the JSON."""
    has_report = (directory / evidence.ALLURE_REPORT).is_file()
    contents = {
        CERTIFICATE_FILE: CERTIFICATE_ADAPTER.dump_json(certificate, indent=2) + b"\n",
        PAGE_FILE: page.render(certificate, language, has_report=has_report).encode(),
        BADGE_FILE: page.render_badge(certificate).encode(),
    }
    return Documents(FILES, contents, archived_at=certificate.issued, links_to_transcripts=True)


def _with_current_name(certificate: Certificate) -> Certificate:
    """Earlier versions kept the line breaks in a drill's name, which identifies the drill in the history."""
    return replace(certificate, name=to_one_line(certificate.name))


def latest_certificate_digest(directory: Path) -> str:
    """Return the SHA-256 of the newest certificate in the history; empty if there is none."""
    return result_chain.latest_digest(directory / HISTORY_DIRECTORY)


def find_removed_disasters(
    certificates: Iterable[Certificate], *directories: Path
) -> Mapping[str, Sequence[DisasterName]]:
    """Return, by drill name, the disasters removed from each drill since its last complete pass in `directories`.

    A complete pass has the verdict RESTORES, and skipped none of the drill file's disasters (`left_out`).
    """
    pending_by_name = {each.name: each for each in certificates}  # those whose last complete pass is not found yet
    removed = {}
    for earlier in _read_newest_first(directories):
        if not pending_by_name:
            break
        current = pending_by_name.get(earlier.name)
        if current is None or earlier == current or earlier.issued > current.issued:  # not a predecessor
            continue
        if earlier.verdict is DrillVerdict.RESTORES and not earlier.left_out:
            still_listed = {each.disaster for each in current.disasters} | set(current.left_out)
            removed[earlier.name] = [each.disaster for each in earlier.disasters if each.disaster not in still_listed]
            del pending_by_name[earlier.name]
    return removed


def _read_newest_first(directories: Iterable[Path]) -> Iterator[Certificate]:
    paths = [path for reports in directories for path in result_chain.list_results(reports / HISTORY_DIRECTORY)]
    for path in sorted(paths, key=lambda path: path.name, reverse=True):  # a name starts with the time of issue
        with suppress(ValidationError):  # skip invalid files
            yield _with_current_name(CERTIFICATE_ADAPTER.validate_json(path.read_bytes()))
