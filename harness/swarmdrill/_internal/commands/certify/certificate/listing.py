"""Read the earlier certificates in a reports directory for `certificates`.

Only the listed fields are parsed: validating and redacting whole certificates takes most of the time otherwise.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from pydantic import ConfigDict, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill._internal.commands.certify.certificate.files import CERTIFICATE_FILE
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.pipeline.outcome import StoredDisaster
from swarmdrill._internal.reports import result_chain
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY
from swarmdrill._internal.request.drill_file import DisasterName
from swarmdrill._internal.request.fields import to_one_line

_PARTIAL = ConfigDict(extra="ignore")


@dataclass(frozen=True, config=_PARTIAL)
class _Times:
    rto: float | None = None
    rpo: float | None = None


@dataclass(frozen=True, config=_PARTIAL)
class ListedDisaster:
    disaster: StoredDisaster
    verdict: DrillVerdict
    measured: tuple[_Times, ...]


@dataclass(frozen=True, config=_PARTIAL)
class _Faults:
    verdict: DrillVerdict


@dataclass(frozen=True, config=_PARTIAL)
class ListedCertificate:
    """A part of a `Certificate`, which describes the fields."""

    name: str
    verdict: DrillVerdict
    issued: datetime
    disasters: tuple[ListedDisaster, ...]
    previous: str = ""
    left_out: tuple[StoredDisaster, ...] = ()
    faults: _Faults | None = None
    faults_left_out: tuple[str, ...] = ()
    missing_proof: tuple[object, ...] = ()
    unproven: tuple[str, ...] = ()


def read_chain(reports: Path, key: Ed25519PublicKey) -> result_chain.Chain[ListedCertificate]:
    adapter = TypeAdapter(ListedCertificate)

    def parse(document: object) -> ListedCertificate:
        certificate = adapter.validate_python(document)
        name = to_one_line(certificate.name)  # earlier versions kept its line breaks
        return certificate if name == certificate.name else replace(certificate, name=name)

    return result_chain.read_chain(reports / HISTORY_DIRECTORY, key, CERTIFICATE_FILE, parse)


def find_last_passes(certificates: Sequence[ListedCertificate]) -> Mapping[str, ListedCertificate | None]:
    """Return each drill's newest passing certificate, or None, by name. `certificates` are sorted oldest first.

    A pass counts only if it skipped no disaster or fault, and tested all disasters of the last pass that skipped none.
    So the first pass after a disaster was removed from the drill file does not count, but the second does.
    """
    newest_pass: dict[str, ListedCertificate | None] = {each.name: None for each in certificates}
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


def age(certificate: result_chain.ChainedResult) -> timedelta:
    return datetime.now(UTC) - certificate.issued
