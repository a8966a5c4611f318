"""Format a certificate (a drill's signed verdict on the recovery from each disaster) for the terminal."""

from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.text import collapse_whitespace
from swarmdrill._internal.cli.certify.pass_summary import summarize_pass
from swarmdrill._internal.cli.printing import print_to_stderr
from swarmdrill._internal.commands.certify.certificate import faults, files, sentences
from swarmdrill._internal.commands.certify.certificate.document import Certificate, DisasterResult
from swarmdrill._internal.commands.certify.certificate.explanation import explain_findings, summarize_step_errors
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.judge.results import Coverage
from swarmdrill._internal.judge.wording import coverage_lines, not_checked_lines
from swarmdrill._internal.pipeline.outcome import Costs
from swarmdrill._internal.pipeline.request.drill_file import DisasterName
from swarmdrill._internal.reports import owned_files

_MARKS = {
    DrillVerdict.RESTORES: "✓",
    DrillVerdict.WITH_LOSSES: "✗",
    DrillVerdict.DOES_NOT: "✗",
    DrillVerdict.UNKNOWN: "!",
}


def format_certificate(certificate: Certificate, directory: Path, language: str = "en") -> str:
    """Return a short summary of a pass. Other verdicts come with each disaster's findings and their likely cause."""
    qualified = sentences.qualify_verdict(certificate.verdict.value, certificate.unproven, certificate.gaps)
    verdict = translated(qualified, language)
    if certificate.verdict is DrillVerdict.RESTORES:
        lines = [f"✓ {certificate.name}: {verdict}"]
        details = summarize_pass(certificate)
    else:
        lines = [*_result_lines(certificate, language), f"{_MARKS[certificate.verdict]} {verdict}"]
        details = [*map(quoted, certificate.assumptions), *_transcript_lines(certificate, directory)]
    details.append(message("certificate: {file}", file=directory / files.PAGE_FILE))
    return "\n".join([*lines, *(f"  {collapse_whitespace(translated(each, language))}" for each in details)])


def _result_lines(certificate: Certificate, language: str) -> Iterator[str]:
    translate = partial(translated, language=language)
    yield translate(message("certificate: {name}", name=certificate.name))
    for result in certificate.disasters:
        verdict = translate(sentences.qualify_verdict(result.verdict.value, result.unproven))
        yield f"  {_MARKS[result.verdict]} {result.disaster.value}: {verdict}"
        yield from (f"      {translate(line)}" for line in _detail_lines(certificate, result))
    if certificate.faults:
        for depth, line in faults.terminal_lines(certificate.faults):
            indent = 4 + 2 * depth if depth else 2  # details start to the right of their fault's mark
            yield " " * indent + translate(line)
    for each in certificate.left_out:
        yield f"  - {translate(message('{disaster}: not tested in this run', disaster=each.value))}"
    yield from (f"  {translate(each)}" for each in substitution_lines(certificate.substitutions))


def _transcript_lines(certificate: Certificate, directory: Path) -> Iterator[Message]:
    """Name the transcripts of the labs that did not pass; all transcripts if it is unknown which ones those are."""
    file_names = [each.transcript for each in certificate.disasters if each.verdict is not DrillVerdict.RESTORES]
    paths = [directory / name for name in dict.fromkeys(file_names)]
    has_failed_faults = certificate.faults and certificate.faults.verdict is not DrillVerdict.RESTORES
    if has_failed_faults or not all(file_names):
        paths = sorted(path for path in owned_files.list_streams(directory) if path.suffix == ".txt")
    if paths:
        yield message("every command and its output: {files:,}", files=paths)


def substitution_lines(substitutions: Sequence[str]) -> list[Message]:
    """Return a line for each part of the drill that the lab replaced."""
    return [message("substituted: {what}", what=each) for each in substitutions]


def print_warnings(warnings: Sequence[Message]) -> None:
    for each in warnings:
        print_to_stderr(message("warning: {reason}", reason=each))


def removed_disasters_message(disasters: Sequence[DisasterName]) -> Message:
    """Explain why a run fails despite a passing certificate: it covers less than the previous one."""
    return message(
        "disasters were removed from the drill since its last passing certificate: {disasters:,}. If that is "
        "intended, run it again.",
        disasters=[each.value for each in disasters],
    )


def _detail_lines(certificate: Certificate, result: DisasterResult) -> Iterator[Message]:
    yield from (message("cause: {why}", why=cause) for cause in result.unknown_causes)
    reasons = (each for each in certificate.reasons if each.disaster == result.disaster)
    if result.verdict is DrillVerdict.RESTORES:
        yield from explain_findings(reasons, step_errors=())
        yield from summarize_step_errors(result.step_errors)
    else:
        yield from explain_findings(reasons, result.step_errors)
    # An unchecked item gets its own line below, so leave it out of the coverage lines.
    unchecked = {each.what for each in result.not_checked}
    rows = [
        row
        for row in result.coverage
        if row.status is not Coverage.NOT_CHECKED or f"{row.kind} {row.name}" not in unchecked
    ]
    yield from coverage_lines(rows)
    yield from not_checked_lines(result.not_checked)
    yield from (message("{name}: {why}", name="docker", why=line) for line in result.docker)
    yield from map(quoted, result.remarks)
    yield from sentences.trial_summary(result)
    for costs in result.measured:  # one for each trial
        yield from _recovery_lines(costs)
    yield from sentences.describe_backup_outages([result])


def _recovery_lines(costs: Costs) -> Iterator[Message]:
    # `rto` is the recovery time. Without probes, `services` is None and the recovery ends when the services run.
    if costs.rto is not None and costs.services:
        yield message("users were served again {seconds:.1f} s after the restore began", seconds=costs.rto)
    elif costs.rto is not None:
        yield message("services were running again {seconds:.1f} s after the restore began", seconds=costs.rto)
    elif costs.more_than is not None:  # how long the drill waited in vain
        yield message(
            "the stack had not recovered when the verdict was reached, after {seconds:.0f} s", seconds=costs.more_than
        )
