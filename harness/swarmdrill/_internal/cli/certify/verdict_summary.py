"""Put a certificate's summary under the verdict's line, for `--quiet`, `--json` and the job summary."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.certify.output import (
    list_answers_with_files,
    removed_disasters_message,
)
from swarmdrill._internal.cli.command_result import CommandResult, format_json
from swarmdrill._internal.commands.certify.certificate import sentences
from swarmdrill._internal.commands.certify.certificate.document import CERTIFICATE_ADAPTER, Certificate
from swarmdrill._internal.commands.certify.certificate.summary import below_verdict
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.preflight.checks import Preflight
from swarmdrill._internal.request.drill_file import DisasterName


def summarize_certificate(
    certificate: Certificate, removed_disasters: Sequence[DisasterName], directory: Path, names: Sequence[str] = ()
) -> CommandResult:
    label = sentences.VERDICT_LABELS[certificate.verdict]
    verdict = sentences.qualify_verdict(label, certificate)
    reasons = []
    if removed_disasters:
        reasons.append(removed_disasters_message(removed_disasters))
        if certificate.verdict is DrillVerdict.RESTORES:
            verdict = message("✗ the drill covers less than before")
    json_text = CERTIFICATE_ADAPTER.dump_json(certificate, indent=2).decode()
    answers = below_verdict(list_answers_with_files(certificate, directory, names))
    line = message("{what}: {why}", what=verdict, why=certificate.name)
    return CommandResult(line, reasons, json_text, answers=answers)


def summarize_checks(checks_by_file: Mapping[str, Preflight]) -> CommandResult:
    """Return the result of `--check` for drills that have no errors."""
    drills = []
    for file, checks in checks_by_file.items():
        warnings = [localized(each) for each in checks.warnings]
        substitutions = [localized(each) for each in checks.substitutions]
        drills.append({"file": file, "warnings": warnings, "substitutions": substitutions})
    files = ", ".join(checks_by_file)
    if warning_count := sum(len(checks.warnings) for checks in checks_by_file.values()):
        verdict = message("! {file}: can run, but has warnings ({count})", file=files, count=warning_count)
    else:
        verdict = message("✓ {file}: no problems found", file=files)
    return CommandResult(verdict, json_text=format_json({"drills": drills}))
