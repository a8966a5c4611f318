"""Reduce the results of `upgrade` that need no lab to a verdict and reasons, for `--quiet`, `--json` and CI."""

from collections.abc import Mapping, Sequence

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.text import collapse_whitespace
from swarmdrill._internal.cli.command_result import CommandResult, format_json
from swarmdrill._internal.commands.upgrade.offline_verdict import judge_checks
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.report.checks import (
    MINOR_SCOPES,
    RESULT_SYMBOLS,
    format_answer,
    summarize_minor_risks,
)

_PROBLEM_RESULTS_WORST_FIRST = (CheckResult.ERROR, CheckResult.WARNING, CheckResult.UNKNOWN)


def summarize_checks(checks: Sequence[Check], target_version: str, terminal_text: str) -> CommandResult:
    answer = collapse_whitespace(" ".join(format_answer(checks, target_version)))
    added_first = sorted(checks, key=lambda each: not each.risk or each.risk.in_any_upgrade)
    reasons = [
        f"{RESULT_SYMBOLS[result]} {each.id}, {localized(each.source)}: {localized(each.finding)}"
        for result in _PROBLEM_RESULTS_WORST_FIRST
        for each in added_first
        if each.result is result and each.scope not in MINOR_SCOPES
    ]
    reasons += summarize_minor_risks((each.id, each.scope) for each in checks)
    document = {
        "exit_code": int(judge_checks(checks)),
        "target": target_version or None,
        "checks": [*map(_as_json, checks)],
    }
    return CommandResult(answer, reasons, format_json(document), terminal_text)


def summarize_plan(lines: Sequence[str], fields: Mapping[str, object]) -> CommandResult:
    return CommandResult(message("plan only; nothing was tested"), lines, format_json({**fields, "plan": lines}))


def _as_json(check: Check) -> Mapping[str, object]:
    """Return the fields that upgrade.json has for a check, and the names of the objects that a risk affects."""
    texts = {"found": check.finding, "advice": check.advice, "of": check.source}
    return {
        "id": check.id,
        "result": check.result.value,
        **{name: redact(str(text)) for name, text in texts.items()},
        "affected": list(check.risk.names) if check.risk else [],
        "scope": check.scope,
    }
