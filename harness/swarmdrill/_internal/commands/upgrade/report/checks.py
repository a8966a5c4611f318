"""Render the preflight checks for the terminal: first whether to upgrade, then the checks by severity."""

import shutil
from collections.abc import Iterable, Iterator, Sequence

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.text import wrap_to_width
from swarmdrill._internal.commands.upgrade.offline_verdict import judge_checks
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult, RiskMatch, RiskScope
from swarmdrill._internal.commands.upgrade.risks.matching import COVERAGE_CHECK_ID
from swarmdrill._internal.commands.upgrade.risks.target_advice import ADVISED_VERSION_CHECK_ID

RESULT_SYMBOLS = {CheckResult.PASSING: "✓", CheckResult.UNKNOWN: "?", CheckResult.WARNING: "!", CheckResult.ERROR: "✗"}
# A summary only names these risks.
MINOR_SCOPES = (RiskScope.COMMON, RiskScope.CONTENTS, RiskScope.DEFAULT, RiskScope.EXISTING)
_MAX_COLUMNS = 100
_MUST_FIX, _ADDED = message("Must be fixed:"), message("Risks of this upgrade:")
_COMMON = message("Risks of this upgrade for nearly every stack:")
_BY_TAG = message("Risks only for some releases of an image whose tag names no exact one:")
_CONTENTS = message("Regressions that depend on what is inside your images:")
_DEFAULTS = message("Other defaults that change, which a program inside an image may rely on:")
_ADVISED, _EXISTING = message("Advised version:"), message("Already in your current version:")
_GENERAL, _NOT_CHECKED, _PASSED = message("Before any upgrade:"), message("Not checked:"), message("Passed:")


def summarize_minor_risks(risks: Iterable[tuple[str, RiskScope | None]]) -> Iterator[Message]:
    """Yield one line for each of the minor scopes. `risks` has their ids and scopes."""
    distinct = dict.fromkeys(risks)
    if common := [name for name, scope in distinct if scope is RiskScope.COMMON]:
        yield message("For nearly every stack: {rules:,}", rules=common)
    if by_contents := [name for name, scope in distinct if scope is RiskScope.CONTENTS]:
        yield message("Depending on what is inside your images: {rules:,}", rules=by_contents)
    if defaults := [name for name, scope in distinct if scope is RiskScope.DEFAULT]:
        yield message("Other changed defaults: {rules:,}", rules=defaults)
    if existing := [name for name, scope in distinct if scope is RiskScope.EXISTING]:
        yield message("Already in your current version: {rules:,}", rules=existing)


def format_answer(checks: Sequence[Check], target_version: str) -> Iterator[str]:
    """Yield the opening lines, which say whether the upgrade can go ahead. `target_version` may be empty."""
    verdict = _upgrade_verdict(checks, target_version)
    defaults = [check for check in checks if check.scope is RiskScope.DEFAULT]
    if defaults and judge_checks(checks) is ExitStatus.GOOD:
        verdict = message("{verdict} Changed defaults to review: {number}.", verdict=verdict, number=len(defaults))
    yield from _wrap(verdict, first_indent="", indent="  ")


def format_checks(checks: Sequence[Check], *, show_passed: bool = True) -> Iterator[str]:
    """Yield the checks with their advice, under headings and the most severe first.

    Without `show_passed`, the risks that the current version has too are only named, and unmatched ones have no advice.
    """
    headings = [_MUST_FIX, _ADDED, _BY_TAG, _COMMON, _CONTENTS, _DEFAULTS, _ADVISED, _GENERAL]
    headings += [_EXISTING, _NOT_CHECKED, _PASSED] if show_passed else [_NOT_CHECKED]
    for heading in headings:
        section = [each for each in checks if _choose_heading(each) == heading]
        if section:
            yield from ("", localized(heading))
        # Several sources can have the same problem, which is explained once.
        groups: dict[tuple[str, str], list[Check]] = {}
        for check in sorted(section, key=lambda each: each.risk is None):
            groups.setdefault((check.id, check.advice), []).append(check)
        for group in groups.values():
            if heading in (_CONTENTS, _DEFAULTS):
                yield from _format_title(group[0], group[0].finding)
                yield from _wrap(group[0].advice) if show_passed else ()
            else:
                yield from _format_group(group)
    if not show_passed and (existing := [(each.id, each.scope) for each in checks if each.scope is RiskScope.EXISTING]):
        yield from ("", localized(message("Other risks (-v explains them):")))
        for line in summarize_minor_risks(existing):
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
    if any(each.scope is RiskScope.SPECIFIC for each in checks):
        return message(
            "! Nothing is certain to break on Docker {version}. Known risks to review: {number}.",
            version=version,
            number=len({each.id for each in checks if each.scope in (RiskScope.SPECIFIC, RiskScope.COMMON)}),
        )
    if any(each.risk for each in checks):
        return message("✓ Docker {version} adds no known risk that is specific to what was checked.", version=version)
    return message("✓ No known risk of Docker {version} applies to what was checked.", version=version)


def _choose_heading(check: Check) -> Message:
    if check.result is not CheckResult.WARNING:
        return {CheckResult.ERROR: _MUST_FIX, CheckResult.UNKNOWN: _NOT_CHECKED}.get(check.result, _PASSED)
    if not check.risk:
        return _ADVISED if check.id == ADVISED_VERSION_CHECK_ID else _GENERAL
    if check.risk.in_any_upgrade:
        return _GENERAL
    by_scope = {
        RiskScope.COMMON: _COMMON,
        RiskScope.CONTENTS: _CONTENTS,
        RiskScope.DEFAULT: _DEFAULTS,
        RiskScope.EXISTING: _EXISTING,
    }
    return by_scope.get(check.risk.scope, _BY_TAG if check.risk.depends_on_tag else _ADDED)


def _format_group(checks: Sequence[Check]) -> Iterator[str]:
    """Yield a title for each of these checks, and the explanation that they share."""
    for check in checks:
        yield from _format_title(check, _name_affected(check.risk) if check.risk else check.finding)
    if risks := [each.risk for each in checks if each.risk]:
        yield from _wrap(risks[0].symptom)
        if undetermined := dict.fromkeys(value for each in risks for value in each.undetermined):
            yield from _wrap(message("This also depends on {values}.", values=undetermined))
    yield from _wrap(checks[0].advice)


def _name_affected(risk: RiskMatch) -> Message:
    if risk.kind == "network":
        return message("network {names:,}", names=risk.names)
    if risk.kind == "volume":
        return message("volume {names:,}", names=risk.names)
    return message("{names:,}", names=risk.names)


def _format_title(check: Check, title: str) -> list[str]:
    text = f"{RESULT_SYMBOLS[check.result]} {localized(title)} ({check.id}, {localized(check.source)})"
    return _wrap(text, first_indent="  ", indent="    ")


def _wrap(text: str, first_indent: str = "      ", indent: str = "      ") -> list[str]:
    columns = min(shutil.get_terminal_size((_MAX_COLUMNS, 0)).columns, _MAX_COLUMNS)
    # Redact first: a secret that is split over two lines would not be found.
    first, *others = wrap_to_width(redact(localized(text)), columns - len(indent))
    return [first_indent + first, *(indent + line for line in others)] if first else []
