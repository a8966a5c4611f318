"""Summarize a passing certificate (a drill's signed result) in a few lines. Its HTML page has the rest.

An assumption is help that the lab gave the restore, such as supplying images. A substitution is a change that lets a
stack run in the lab, such as a stand-in: a stub in place of an image. A gap is something that the drill did not prove.
"""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, from_stored_text, join_messages, message, quoted
from swarmdrill._internal.commands.certify.certificate import faults, sentences
from swarmdrill._internal.commands.certify.certificate.document import STAND_IN_CAVEAT, Certificate
from swarmdrill._internal.commands.certify.certificate.explanation import summarize_step_errors
from swarmdrill._internal.judge.coverage import worst_rows
from swarmdrill._internal.judge.faults.names import CheckStatus
from swarmdrill._internal.judge.results import Coverage, CoverageRow

# Three more lines (the verdict, and the paths of the certificate and the Allure report) make ten in all.
MAX_LINES = 7
_MAX_NAMES = 6


def summarize_pass(certificate: Certificate) -> list[Message]:
    """Return at most `MAX_LINES` lines. Every assumption and substitution is shown, and the id of every warning."""
    results = [*sentences.describe_recovery_times(certificate), *_describe_passed_faults(certificate)]
    gaps = [*_describe_gaps(certificate)]
    substituted = join_messages(map(quoted, certificate.substitutions))
    substitutions = [message("substituted: {what}", what=substituted)] if certificate.substitutions else []
    assumptions = [*map(quoted, certificate.assumptions)]
    warnings = [*_list_warnings(certificate)]
    errors = [*summarize_step_errors(each for result in certificate.disasters for each in result.step_errors)]
    # Assumptions and warnings can each shrink to one line, and measurements can be dropped. The rest is always shown.
    minimum_lines = [*results, *errors, *gaps, *substitutions, *assumptions[:1], *warnings[:1]]
    spare_lines = MAX_LINES - len(minimum_lines)  # these go to outages, then to warnings, then to assumptions
    outages = [*_describe_databases(certificate), *sentences.describe_backup_outages(certificate.disasters)][
        :spare_lines
    ]
    spare_lines -= len(outages)
    warning_lines = _fit_warnings(warnings, max_lines=1 + spare_lines)
    spare_lines -= len(warning_lines[1:])  # the first one is among the minimum lines
    if len(assumptions) > 1 + spare_lines:  # join all that do not fit into one last line
        assumptions = [*assumptions[:spare_lines], join_messages(assumptions[spare_lines:])]
    return [*results, *outages, *assumptions, *substitutions, *warning_lines, *errors, *gaps]


def _describe_databases(certificate: Certificate) -> Iterator[Message]:
    """Yield one line, with each database's oldest recovery point in any disaster."""
    results = sorted(
        (each for result in certificate.disasters for each in result.databases),
        key=lambda each: each.recovery_point or 0,
    )
    if by_name := {each.name: each for each in results}:
        yield join_messages(by_name[name].describe() for name in sorted(by_name))


def _describe_passed_faults(certificate: Certificate) -> Iterator[Message]:
    if report := certificate.faults:  # disruptions of the backup, from `--fault` or the drill file
        passed = [fault.value for fault in report.table() if faults.overall_status(report, fault) is CheckStatus.HOLDS]
        if passed:
            yield message("faults passed: {names:,}", names=passed)


def _list_warnings(certificate: Certificate) -> Iterator[tuple[Message, Message]]:
    """Yield a short name and a line for each kind of warning, and for the notes on the run and on Docker."""
    for first, *others in sentences.group_reasons(certificate.reasons):  # a pass has no reasons other than warnings
        other_texts = {each.text for each in others} - {first.text}
        line = sentences.append_omitted_count(sentences.describe_reason(first), len(other_texts))
        yield quoted(first.id), message("warning: {reason}", reason=line)
    all_notes = (note for result in certificate.disasters for note in (*result.remarks, *result.docker))
    if distinct_notes := list(dict.fromkeys(all_notes)):
        line = sentences.append_omitted_count(quoted(distinct_notes[0]), len(distinct_notes) - 1)
        yield message("notes on the run"), message("note: {note}", note=line)


def _fit_warnings(warnings: list[tuple[Message, Message]], max_lines: int) -> list[Message]:
    """Return the lines of the (name, line) pairs. If there are too many, the last line only names the rest."""
    lines = [line for _, line in warnings]
    if len(lines) <= max_lines:
        return lines
    remaining_names = [name for name, _ in warnings[max_lines - 1 :]]
    return [*lines[: max_lines - 1], message("warnings in the certificate: {names:,}", names=remaining_names)]


def _describe_gaps(certificate: Certificate) -> Iterator[Message]:
    """Yield one line naming what was skipped, has an unknown result, or was not exercised (no restore proved it)."""
    # A coverage row says how well one item, such as a volume, was tested. Keep each item's worst row of all disasters.
    rows = worst_rows(row for each in certificate.disasters for row in each.coverage)
    unchecked = [*_list_unchecked(certificate, rows)]
    non_image_rows = [row for row in rows if row.kind != "image"]  # the assumptions already name the supplied images
    not_exercised = [f"{row.kind} {row.name}" for row in non_image_rows if row.status is Coverage.NOT_EXERCISED]
    if certificate.faults:
        not_exercised += certificate.faults.not_exercised
    left_out = [each.value for each in (*certificate.left_out, *certificate.faults_left_out)]
    parts = [message("not tested in this run: {names}", names=_abbreviate(left_out))] if left_out else []
    if unchecked:
        parts.append(message("not checked: {names}", names=_abbreviate(unchecked)))
    if not_exercised:
        parts.append(message("not exercised: {names}", names=_abbreviate(not_exercised)))
    if parts:
        yield join_messages(parts)


def _list_unchecked(certificate: Certificate, rows: Sequence[CoverageRow]) -> Iterator[Message]:
    if STAND_IN_CAVEAT in certificate.does_not_prove:
        yield message("your own programs (stand-ins ran)")
    restored = {f"{row.kind} {row.name}" for row in rows if row.status is Coverage.RESTORED}
    for disaster in certificate.disasters:
        for item in disaster.not_checked:
            if item.what in restored:  # its other files were compared
                yield message("the changing files in {name}", name=item.what)
            else:
                yield from_stored_text(item.what)
    for row in rows:
        if row.status is Coverage.NOT_CHECKED:
            yield message("{kind} {name}", kind=row.kind, name=row.name)
    if report := certificate.faults:
        for fault, status_by_property in report.table().items():  # a property is a promise, such as a safe restore
            has_passed = faults.overall_status(report, fault) is CheckStatus.HOLDS
            if not has_passed or CheckStatus.NOT_CHECKED in status_by_property.values():
                yield message("fault {fault}", fault=fault.value)


def _abbreviate(names: Sequence[str]) -> Message:
    distinct = [*dict.fromkeys(names)]
    return sentences.append_omitted_count(message("{each:,}", each=distinct[:_MAX_NAMES]), len(distinct[_MAX_NAMES:]))
