"""Render a certificate's files, and read the history: the earlier certificates in a reports directory."""

import hashlib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from pydantic import ValidationError

from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.serialization import describe_validation_error
from swarmdrill._internal.commands.certify.certificate import page
from swarmdrill._internal.commands.certify.certificate.document import CERTIFICATE_ADAPTER, Certificate
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import evidence, signature
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY, SIGNATURE_SUFFIX, Documents, ResultFiles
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


def read_certificate_history(
    directory: Path, key: Ed25519PublicKey
) -> tuple[Sequence[Certificate], Sequence[Message], Sequence[Message]]:
    """Read the earlier certificates in `directory`. Return those signed with `key` (oldest first), the problems
    (changed or missing certificates), and a note on each certificate signed with another key.
    """
    certificates, problems, other_key_notes = [], [], []
    stored_digests = set()  # of all certificates, whichever key signed them; used to find missing predecessors
    for path in sorted((directory / HISTORY_DIRECTORY).glob(f"*{SIGNATURE_SUFFIX}")):
        json_file = path.with_name(f"{path.name.removesuffix(SIGNATURE_SUFFIX)}.json")
        json_digest = hashlib.sha256(json_file.read_bytes()).hexdigest() if json_file.exists() else None
        try:
            statement = signature.verify_envelope(path.read_bytes(), key)
            certificates.append(_with_current_name(CERTIFICATE_ADAPTER.validate_python(statement.certificate)))
        except signature.SignedWithOtherKey as error:
            other_key_notes.append(message("{file}: {why}", file=path, why=summarize_error(error)))
            stored_digests.add(json_digest or "")  # unverified, but a later certificate may refer to it
        except signature.NotAuthentic as error:
            problems.append(message("{file}: {why}", file=path, why=summarize_error(error)))
        except ValidationError as invalid:
            why = describe_validation_error(invalid)
            problems.append(message("{file} is not a certificate: {problem}", file=path, problem=why))
        else:  # the envelope holds the certificate and the signed digest of each of its files
            signed_digest = statement.digests.get(CERTIFICATE_FILE, "")
            stored_digests.add(signed_digest)
            if json_digest is not None and json_digest != signed_digest:
                problems.append(message("{file} does not match its signature", file=json_file))
    unsigned = [path for path in _history_files(directory) if not path.with_suffix(SIGNATURE_SUFFIX).exists()]
    problems += [message("{file} has no signature file", file=path) for path in unsigned]
    # Sort by the signed time, not by name: a file can be renamed.
    certificates.sort(key=lambda each: each.issued)
    return certificates, [*problems, *find_chain_gaps(certificates, stored_digests)], other_key_notes


def _with_current_name(certificate: Certificate) -> Certificate:
    """Earlier versions kept the line breaks in a drill's name, which identifies the drill in the history."""
    return replace(certificate, name=to_one_line(certificate.name))


def find_chain_gaps(certificates: Sequence[Certificate], digests: Collection[str]) -> Iterator[Message]:
    """Report each certificate that is missing between two others. `previous` holds a predecessor's digest.

    `certificates` have one signer and are sorted oldest first. `digests` are of all stored ones, whoever signed them.
    """
    # The predecessors of the oldest certificates (several, if issued at once) may have been pruned. That is no gap.
    may_be_pruned = {each.previous for each in certificates if each.issued == certificates[0].issued}
    for each in certificates:
        if each.previous and each.previous not in digests and each.previous not in may_be_pruned:
            yield message(
                "the certificate issued on {issued} refers to a predecessor that was removed or replaced (SHA-256 "
                "{digest})",
                issued=f"{each.issued:%Y-%m-%d %H:%M}",
                digest=each.previous,
            )


def latest_certificate_digest(directory: Path) -> str:
    """Return the SHA-256 of the newest certificate in the history; empty if there is none."""
    paths = _history_files(directory)
    return hashlib.sha256(paths[-1].read_bytes()).hexdigest() if paths else ""


def _history_files(directory: Path) -> Sequence[Path]:
    """Return the history's certificate files, oldest first."""
    files = (directory / HISTORY_DIRECTORY).glob("*.json")
    return sorted(path for path in files if not path.name.endswith(SIGNATURE_SUFFIX))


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
    paths = [path for each in directories for path in _history_files(each)]
    for path in sorted(paths, key=lambda path: path.name, reverse=True):  # a name starts with the time of issue
        with suppress(ValidationError):  # skip invalid files
            yield _with_current_name(CERTIFICATE_ADAPTER.validate_json(path.read_bytes()))


def find_last_passes(certificates: Sequence[Certificate]) -> Mapping[str, Certificate | None]:
    """Return each drill's newest passing certificate, or None, by name. `certificates` are sorted oldest first.

    A pass counts only if it skipped no disaster or fault, and tested all disasters of the last pass that skipped none.
    So the first pass after a disaster was removed from the drill file does not count, but the second does.
    """
    newest_pass: dict[str, Certificate | None] = {each.name: None for each in certificates}
    required_disasters: dict[str, set[DisasterName]] = {}
    for certificate in (each for each in certificates if each.verdict is DrillVerdict.RESTORES):
        disasters = {each.disaster for each in certificate.disasters}
        has_omissions = certificate.left_out or certificate.faults_left_out
        covers_required = disasters >= required_disasters.get(certificate.name, set())
        is_eligible = bool(disasters) and covers_required and not has_omissions
        if is_eligible and age(certificate) > timedelta(0):  # one dated in the future would satisfy any --max-age
            newest_pass[certificate.name] = certificate
        if not certificate.left_out:  # it skipped no disaster, so it sets the requirement for later passes
            required_disasters[certificate.name] = disasters
    return newest_pass


def age(certificate: Certificate) -> timedelta:
    return datetime.now(UTC) - certificate.issued
