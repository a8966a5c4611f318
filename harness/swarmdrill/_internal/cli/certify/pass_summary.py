"""Summarize a passing certificate in a few lines. The certificate's HTML page has the rest."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, from_stored_text, join_messages, message, quoted
from swarmdrill._internal.commands.certify.certificate import faults, sentences
from swarmdrill._internal.commands.certify.certificate.document import STAND_IN_CAVEAT, Certificate
from swarmdrill._internal.judge.coverage import worst_rows
from swarmdrill._internal.judge.faults.names import CheckStatus
from swarmdrill._internal.judge.results import Coverage

# With the verdict, and the paths of the certificate and the Allure report, a pass has ten lines.
MAX_LINES = 7
_MAX_NAMES = 6


def summarize_pass(certificate: Certificate) -> list[Message]:
    """Return at most `MAX_LINES` lines. Every assumption and substitution is shown, and the id of every warning."""
    measured = [*sentences.describe_recovery_times(certificate), *_passed_faults(certificate)]
    gaps, substitutions = [*_gaps(certificate)], list[Message]()
    if certificate.substitutions:
        substitutions.append(message("substituted: {what}", what=join_messages(map(quoted, certificate.substitutions))))
    assumptions, warnings = [*map(quoted, certificate.assumptions)], [*_warnings(certificate)]
    # Reserve one line each for assumptions and warnings. Spare lines go to an outage, then warnings, then assumptions.
    spare_lines = MAX_LINES - len(measured) - len(gaps) - len(substitutions) - bool(assumptions) - bool(warnings)
    if outages := [*sentences.describe_backup_outages(certificate.disasters)][:spare_lines]:
        spare_lines -= 1
    warnings = _fit_warnings(warnings, spare_lines + 1)
    spare_lines -= len(warnings[1:])  # the first one had a reserved line
    if len(assumptions) > spare_lines + 1:
        assumptions = [*assumptions[:spare_lines], join_messages(assumptions[spare_lines:])]
    return [*measured, *outages, *assumptions, *substitutions, *(line for _, line in warnings), *gaps]


def _passed_faults(certificate: Certificate) -> Iterator[Message]:
    if report := certificate.faults:
        passed = [each.value for each in report.table() if faults.overall_status(report, each) is CheckStatus.HOLDS]
        yield message("faults passed: {names:,}", names=passed)


def _warnings(certificate: Certificate) -> Iterator[tuple[Message, Message]]:
    """Yield a short name and a line for each kind of warning, and for the notes."""
    for first, *others in sentences.group_reasons(certificate.reasons):
        repeats = {each.text for each in others} - {first.text}
        line = sentences.with_remainder(sentences.describe_reason(first), len(repeats))
        yield quoted(first.id), message("warning: {reason}", reason=line)
    if notes := [*dict.fromkeys(line for each in certificate.disasters for line in (*each.remarks, *each.docker))]:
        line = sentences.with_remainder(quoted(notes[0]), len(notes) - 1)
        yield message("notes on the run"), message("note: {note}", note=line)


def _fit_warnings(warnings: list[tuple[Message, Message]], lines: int) -> list[tuple[Message, Message]]:
    """Shorten the (name, line) pairs to `lines` pairs. The last line then only names the remaining warnings."""
    if len(warnings) <= lines:
        return warnings
    names = [name for name, _ in warnings[lines - 1 :]]
    return [*warnings[: lines - 1], (names[0], message("warnings in the certificate: {names:,}", names=names))]


def _gaps(certificate: Certificate) -> Iterator[Message]:
    """Yield one line with whatever this run did not test or could not check."""
    rows = worst_rows(row for each in certificate.disasters for row in each.coverage)  # one row per item
    unchecked = [message("your own programs (stand-ins ran)")] if STAND_IN_CAVEAT in certificate.does_not_prove else []
    unchecked += (from_stored_text(item.what) for each in certificate.disasters for item in each.not_checked)
    unchecked += (
        message("{kind} {name}", kind=each.kind, name=each.name) for each in rows if each.status is Coverage.NOT_CHECKED
    )
    if report := certificate.faults:
        unchecked += (
            message("fault {fault}", fault=fault.value)
            for fault, row in report.table().items()
            if faults.overall_status(report, fault) is not CheckStatus.HOLDS or CheckStatus.NOT_CHECKED in row.values()
        )
    # The assumptions already name the images that the lab supplies.
    not_exercised = [
        f"{each.kind} {each.name}" for each in rows if each.status is Coverage.NOT_EXERCISED and each.kind != "image"
    ]
    not_exercised += report.not_exercised if report else ()
    left_out = [each.value for each in (*certificate.left_out, *certificate.faults_left_out)]
    # Not tested: left out of this run. Not checked: the result is unknown. Not exercised: the run never relied on it.
    parts = [
        *([message("not tested in this run: {names}", names=_shorten(left_out))] if left_out else []),
        *([message("not checked: {names}", names=_shorten(unchecked))] if unchecked else []),
        *([message("not exercised: {names}", names=_shorten(not_exercised))] if not_exercised else []),
    ]
    if parts:
        yield join_messages(parts)


def _shorten(names: Sequence[str]) -> Message:
    distinct = [*dict.fromkeys(names)]
    return sentences.with_remainder(message("{each:,}", each=distinct[:_MAX_NAMES]), len(distinct[_MAX_NAMES:]))
