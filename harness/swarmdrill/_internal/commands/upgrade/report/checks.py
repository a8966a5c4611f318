"""Render the preflight checks for the terminal: first whether to upgrade, then the checks by severity."""

import shutil
from collections.abc import Iterable, Iterator, Sequence

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.text import wrap_to_width
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult, RiskMatch, RiskScope
from swarmdrill._internal.commands.upgrade.risks.matching import COVERAGE_CHECK_ID

RESULT_SYMBOLS = {CheckResult.PASSING: "✓", CheckResult.UNKNOWN: "?", CheckResult.WARNING: "!", CheckResult.ERROR: "✗"}
MINOR_SCOPES = (RiskScope.COMMON, RiskScope.EXISTING)  # a summary only names these risks
_MAX_COLUMNS = 100
_MUST_FIX, _AFFECTED = message("Must be fixed:"), message("May be affected:")
_WHOLE_SWARM = message("For the whole swarm:")
_GENERAL, _NOT_CHECKED, _PASSED = message("Before any upgrade:"), message("Not checked:"), message("Passed:")
_HEADING_BY_SCOPE = {
    RiskScope.COMMON: message("For nearly every stack:"),
    RiskScope.EXISTING: message("Already in your current version:"),
}


def summarize_minor_risks(risks: Iterable[tuple[str, RiskScope | None]]) -> Iterator[Message]:
    """Yield one line for the common risks and one for the existing ones. `risks` has their ids and scopes."""
    distinct = dict.fromkeys(risks)
    if common := [name for name, scope in distinct if scope is RiskScope.COMMON]:
        yield message("For nearly every stack: {rules:,}", rules=common)
    if existing := [name for name, scope in distinct if scope is RiskScope.EXISTING]:
        yield message("Already in your current version: {rules:,}", rules=existing)


def exit_status(checks: Sequence[Check]) -> ExitStatus:
    """Return FAILED on an error; LAB_BROKE (unknown) if a requested check did not run or no rules cover the target."""
    if any(each.result is CheckResult.ERROR for each in checks):
        return ExitStatus.FAILED
    is_unknown = any(each.is_requested_but_unchecked or each.id == COVERAGE_CHECK_ID for each in checks)
    return ExitStatus.LAB_BROKE if is_unknown else ExitStatus.GOOD


def format_answer(checks: Sequence[Check], target_version: str) -> Iterator[str]:
    """Yield the opening lines, which say whether the upgrade can go ahead. `target_version` may be empty."""
    yield from _wrap(_upgrade_verdict(checks, target_version), first_indent="", indent="  ")


def format_checks(checks: Sequence[Check], *, show_passed: bool = True) -> Iterator[str]:
    """Yield the checks with their advice, under headings and the most severe first.

    Without `show_passed`, minor risks are only named.
    """
    detailed = [each for each in checks if show_passed or each.scope not in MINOR_SCOPES]
    problem_headings = [_MUST_FIX, _AFFECTED, _WHOLE_SWARM, *_HEADING_BY_SCOPE.values(), _GENERAL, _NOT_CHECKED]
    headings = [*problem_headings, _PASSED] if show_passed else problem_headings
    for heading in headings:
        if section := [each for each in detailed if _choose_heading(each) == heading]:
            yield from ("", localized(heading))
        for check in section:
            if check.risk:
                yield from _format_risk(check, check.risk)
            else:
                yield from (*_format_title(check, check.finding), *_wrap(check.advice))
    if len(detailed) < len(checks):
        yield from ("", localized(message("Other risks (-v explains them):")))
        for line in summarize_minor_risks((each.id, each.scope) for each in checks):
            yield from _wrap(line, first_indent="  ", indent="    ")


def _upgrade_verdict(checks: Sequence[Check], version: str) -> Message:
    if errors := [each for each in checks if each.result is CheckResult.ERROR]:
        if not version:
            return message("✗ Do not upgrade yet. Problems to fix first: {number}.", number=len(errors))
        return message(
            "✗ Do not upgrade to Docker {version} yet. Problems to fix first: {number}.",
            version=version,
            number=len(errors),
        )
    if not version:
        return message("✓ The general checks found nothing that blocks an upgrade.")
    if gaps := [each.finding for each in checks if each.id == COVERAGE_CHECK_ID]:  # the rules do not cover `version`
        return message("? Docker {version} may have unknown risks: {reason}.", version=version, reason=gaps[0])
    if unchecked := [each.id for each in checks if each.is_requested_but_unchecked]:
        return message(
            "? No answer for Docker {version}, because these checks could not run: {checks:,}.",
            version=version,
            checks=unchecked,
        )
    if risks := [each for each in checks if each.scope is RiskScope.SPECIFIC]:
        return message(
            "! Nothing is certain to break on Docker {version}. Known risks to review: {number}.",
            version=version,
            number=len(risks),
        )
    if any(each.risk for each in checks):
        return message("✓ Docker {version} adds no known risk that is specific to what was checked.", version=version)
    return message("✓ No known risk of Docker {version} applies to what was checked.", version=version)


def _choose_heading(check: Check) -> Message:
    if check.result is not CheckResult.WARNING:
        return {CheckResult.ERROR: _MUST_FIX, CheckResult.UNKNOWN: _NOT_CHECKED}.get(check.result, _PASSED)
    if not check.risk:
        return _GENERAL
    if check.risk.scope in MINOR_SCOPES:
        return _HEADING_BY_SCOPE[check.risk.scope]
    return _WHOLE_SWARM if check.risk.kind == "swarm" else _AFFECTED


def _format_risk(check: Check, risk: RiskMatch) -> Iterator[str]:
    names = message("{names:,}", names=risk.names)
    if risk.kind == "network":
        names = message("network {names:,}", names=risk.names)
    elif risk.kind == "volume":
        names = message("volume {names:,}", names=risk.names)
    yield from _format_title(check, names)
    yield from _wrap(risk.symptom)
    if risk.undetermined:
        yield from _wrap(message("This also depends on {values}.", values=risk.undetermined))
    yield from _wrap(check.advice)


def _format_title(check: Check, title: str) -> list[str]:
    text = f"{RESULT_SYMBOLS[check.result]} {localized(title)} ({check.id}, {localized(check.source)})"
    return _wrap(text, first_indent="  ", indent="    ")


def _wrap(text: str, first_indent: str = "      ", indent: str = "      ") -> list[str]:
    columns = min(shutil.get_terminal_size((_MAX_COLUMNS, 0)).columns, _MAX_COLUMNS)
    # Redact first: a secret that is split over two lines would not be found.
    first, *others = wrap_to_width(redact(localized(text)), columns - len(indent))
    return [first_indent + first, *(indent + line for line in others)] if first else []
