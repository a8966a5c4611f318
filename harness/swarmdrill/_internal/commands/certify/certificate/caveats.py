"""List what qualifies a certificate's verdict, for its summary.

An assumption is help that the lab gave the restore, such as supplying images. A substitution is a change that lets a
stack run in the lab, such as a stand-in: a stub in place of an image. A gap is something that the drill did not prove.
"""

import re
from collections.abc import Iterable, Iterator, Sequence

from swarmdrill._internal.base.messages import Message, Value, from_stored_text, kind_of, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.certify.certificate import sentences
from swarmdrill._internal.commands.certify.certificate.document import Certificate, DisasterResult
from swarmdrill._internal.explain.step_errors import without_harmless_errors
from swarmdrill._internal.judge.coverage import worst_rows
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict
from swarmdrill._internal.judge.results import LOAD_BALANCING, Coverage, CoverageRow, NotChecked
from swarmdrill._internal.judge.wording import (
    append_omitted_count,
    describe_substitution,
    is_routine_change,
    not_checked_lines,
    select_relevant,
    summarize_load_balancing,
)
from swarmdrill._internal.pipeline.outcome import StepErrors
from swarmdrill._internal.reports.answer import AnswerRow, Label, fix_rows, is_for_page_only, with_id
from swarmdrill._internal.request.declared import why_bind_unsupported
from swarmdrill._internal.request.drill_file import CustomName

_MAX_NAMES = 6
_MAX_PARTS = 3  # of one store, such as its tables
_SEVERE_LINE = re.compile(r"\b(error|fatal|panic)\b", re.IGNORECASE)


def caveat_rows(certificate: Certificate) -> Iterator[AnswerRow]:
    """Yield the warnings, assumptions and notable substitutions, and the names of what was not tested."""
    results = certificate.disasters
    findings = (each for result in results for each in sentences.findings_of(certificate, result))
    explained = {(each.cause.value, each.name) for each in certificate.missing_proof}
    warnings = (reason for each in findings if each.is_warning for reason in each.reasons)
    for group in sentences.group_reasons(each for each in warnings if (each.id, each.subject) not in explained):
        yield from Label.WARNING.rows(with_id(sentences.with_machine(each), each.id) for each in group)
        yield from fix_rows(reason.advice for reason in group)
    seen_after_disasters = {(reason.id, reason.text) for reason in certificate.reasons}
    for warning in certificate.faults.warnings if certificate.faults else ():
        if (warning.id, warning.text) not in seen_after_disasters:
            yield Label.WARNING, with_id(warning.text, warning.id)
            yield from fix_rows([warning.advice])
    passed = [result for result in results if result.verdict is DrillVerdict.RESTORES]
    ignored_errors = [errors for result in passed for errors in result.step_errors]
    if certificate.faults and not certificate.faults.findings:
        ignored_errors += certificate.faults.step_errors
    yield from Label.WARNING.rows(_summarize_step_errors(without_harmless_errors(ignored_errors)))
    docker_failures = (line for result in results for line in result.docker)
    yield from Label.WARNING.rows(message("{name}: {why}", name="docker", why=line) for line in docker_failures)
    yield from Label.NOTE.rows(_describe_lost_quorum(certificate))
    # The page has sections for all remarks and substitutions.
    remarks = (remark for result in results for remark in result.remarks)
    yield from Label.NOTE.rows(remark for remark in remarks if not is_for_page_only(remark))
    yield from Label.NOTE.rows(certificate.assumptions)
    changes = certificate.substitutions
    yield from Label.NOTE.rows(describe_substitution(change) for change in changes if not is_routine_change(change))
    if not results:
        yield from Label.NOTE.rows(summarize_load_balancing(changes))
    yield from Label.NOTE.rows(_describe_gaps(certificate))


def _summarize_step_errors(step_errors: Iterable[StepErrors]) -> Iterator[Message]:
    """Yield one line about the errors of drills that passed. It quotes the most severe, and prefers the restore's."""
    printed = dict.fromkeys((errors.phase, line) for errors in step_errors for line in errors.lines)
    if printed:
        phase, line = max(printed, key=lambda each: (bool(_SEVERE_LINE.search(each[1])), each[0] == "restore"))
        text = message("a {phase} step printed: {line}", phase=phase, line=line)
        yield append_omitted_count(text, len(printed) - 1)


def _describe_lost_quorum(certificate: Certificate) -> Iterator[str]:
    """Say so if the backup cost the quorum. With one manager, every cold backup does."""
    loss = next((each for each in certificate.reasons if each.id == Cause.QUORUM_LOST), None)
    if loss and certificate.lab.get("managers") != "1":
        yield with_id(message("The backup stops the quorum: {why}.", why=loss.text), loss.id)


def _describe_gaps(certificate: Certificate) -> Iterator[Message]:
    """Yield a line each for what was skipped, has an unknown result, or was not tested (the disasters spared it)."""
    # A coverage row says how well one item, such as a volume, was tested. Keep each item's worst row of all disasters.
    rows = worst_rows(row for each in certificate.disasters for row in each.coverage)
    items = dict.fromkeys(_list_unchecked(certificate, rows))
    yield from not_checked_lines(each for each in items if isinstance(each, NotChecked))
    unchecked = [each for each in items if isinstance(each, Message)]
    # A path of the node's system, such as Docker's socket, is no data. Only the page's table lists it.
    system_rows = [row for row in rows if row.kind == "bind" and why_bind_unsupported(row.name)]
    rows = tuple(row for row in rows if row not in system_rows)
    non_image_rows = [row for row in rows if row.kind != "image"]  # the assumptions already name the supplied images
    untested = _name_rows(non_image_rows, Coverage.NOT_EXERCISED)
    if certificate.faults:
        untested += certificate.faults.not_exercised
    left_out = [each.value for each in (*certificate.left_out, *certificate.faults_left_out)]
    if left_out:
        yield message("not tested in this run: {names}", names=_abbreviate(left_out))
    if unchecked:
        yield message("not checked: {names}", names=_abbreviate(unchecked))
    if names := [each for each in _name_rows(rows, Coverage.NOT_CHECKED) if each not in certificate.unproven]:
        yield message("not proven: {name}", name=_abbreviate(names))
    if names := [each for each in untested if each not in certificate.unproven]:
        yield message("not tested: {names}", names=_abbreviate(names))
    # An auditor must see what the user chose to exclude. A store with a detail is exempt by its nature instead, and
    # the assumptions already name one that holds the backup.
    assumed = {word.rstrip(",") for assumption in certificate.assumptions for word in assumption.split()}
    chosen = [row for row in non_image_rows if not row.detail and row.name not in assumed]
    if names := _name_rows(chosen, Coverage.EXCLUDED):
        yield message("not tested (excluded): {names}", names=_abbreviate(names))
    if objects := certificate.untested_objects:
        yield message("not tested: losing the swarm's state, which alone has {names}", names=_abbreviate(objects))
    tested_by = [each.disaster for each in certificate.disasters if _name_rows(each.coverage, Coverage.RESTORED)]
    if tested_by and all(isinstance(each, CustomName) for each in tested_by):
        yield message("Your own disasters test only the data that they destroy. volumes-lost tests all of it.")


def _name_rows(rows: Iterable[CoverageRow], status: Coverage) -> list[str]:
    return [f"{row.kind} {row.name}" for row in rows if row.status is status]


def _list_unchecked(certificate: Certificate, rows: Sequence[CoverageRow]) -> Iterator[Message | NotChecked]:
    """Yield what was not checked: only its name if that says enough, and otherwise with the reason."""
    if certificate.has_stand_ins:
        yield message("your own programs (stand-ins ran)")
    restored = {f"{row.kind} {row.name}" for row in rows if row.status is Coverage.RESTORED}
    for disaster in certificate.disasters:
        for item in _select_unchecked(certificate, disaster):
            if item.what in restored:  # its other files were compared
                yield message("the changing files in {name}", name=item.what)
            elif kind_of(item.what) is NoteKind.LOAD_BALANCING and disaster.verdict is DrillVerdict.RESTORES:
                yield LOAD_BALANCING
            else:
                yield NotChecked(_shorten_lists(from_stored_text(item.what)), item.why)


def _select_unchecked(certificate: Certificate, result: DisasterResult) -> Sequence[NotChecked]:
    # The lab adapts only the stack files to its kernel, so another service may need what the kernel lacks.
    has_other_services = any(name.startswith("service") for name in result.only_in_state)
    return select_relevant(result.not_checked, certificate.substitutions, needs_ipvs=has_other_services)


def _shorten_lists(text: Message) -> Message:
    """Abridge the lists in a message. The certificate has them whole."""

    def shorten(value: Value) -> Value:
        if isinstance(value, tuple) and len(value) > _MAX_PARTS + 1:
            return (*value[:_MAX_PARTS], message("and {number} more", number=len(value) - _MAX_PARTS))
        return value

    return Message(text.key, {name: shorten(value) for name, value in text.args.items()})


def _abbreviate(names: Sequence[str]) -> Message:
    distinct = [*dict.fromkeys(names)]
    return append_omitted_count(message("{each:,}", each=distinct[:_MAX_NAMES]), len(distinct[_MAX_NAMES:]))
