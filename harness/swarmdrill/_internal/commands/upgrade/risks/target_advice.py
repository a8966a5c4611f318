"""Advise one Docker version for all the risks that a later release fixes."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult, RiskScope
from swarmdrill._internal.commands.upgrade.risks.patterns import range_bounds
from swarmdrill._internal.commands.upgrade.risks.rules import RuleSet
from swarmdrill._internal.host.tools import parse_version

ADVISED_VERSION_CHECK_ID = "advised-version"


def check_with_advice(
    rule_set: RuleSet, target: str, check_version: Callable[[str], Iterable[Check]], current: Sequence[str] = ()
) -> list[Check]:
    """Return the checks of the target, and one more that advises a version if a release fixes specific risks.

    That is the newest known version that has none of them and adds no other, or else the one with the fewest. The
    advice for a downgrade stays below the `current` versions.
    """
    checks = list(check_version(target))
    risks = _list_specific_risks(checks)
    fixable = [name for name in risks if _select_newer(rule_set.rules[name].fixed_in, than=target)]
    if not fixable:
        return checks
    unavoidable = risks.keys() - fixable
    candidates = _select_newer(_list_known_versions(rule_set), than=target)
    for version in _select_newer(current, than=target):
        candidates = [candidate for candidate in candidates if parse_version(candidate) < parse_version(version)]

    advised, fewest = target, _count_risks(risks, unavoidable, risks)
    remaining = risks
    for candidate in candidates:
        found = _list_specific_risks(check_version(candidate))
        if (count := _count_risks(found, unavoidable, risks)) < fewest:
            advised, fewest, remaining = candidate, count, found
        if not any(fewest):
            break
    fixed = [name for name in fixable if name not in remaining]
    if not fixed:
        return checks

    finding = message("Docker {version} fixes {rules}", version=advised, rules=fixed)
    advice = message(
        "Use Docker {version} instead, the newest version without a known regression for what was checked.",
        version=advised,
    )
    if any(fewest):
        advice = message("Use Docker {version} instead, which has the fewest known risks.", version=advised)
    for number, check in enumerate(checks):
        if check.risk and check.id in fixed:
            checks[number] = replace(check, risk=replace(check.risk, advised_version=advised))
    return [*checks, Check(ADVISED_VERSION_CHECK_ID, CheckResult.WARNING, finding, advice, f"Docker {target}")]


def find_advised_version(checks: Sequence[Check]) -> str:
    """Return the version that the checks of one target advise instead of it; empty if they advise none."""
    return next((each.risk.advised_version for each in checks if each.risk and each.risk.advised_version), "")


def _list_specific_risks(checks: Iterable[Check]) -> dict[str, bool]:
    """Return whether each specific risk is certain, by its id."""
    risks: dict[str, bool] = {}
    for check in checks:
        if check.scope is RiskScope.SPECIFIC:
            risks[check.id] = risks.get(check.id, False) or check.result is CheckResult.ERROR
    return risks


def _count_risks(risks: dict[str, bool], unavoidable: set[str], target_risks: dict[str, bool]) -> tuple[int, int]:
    """Count the certain and the possible risks, apart from those that the target has and no release fixes."""
    counted = [certain for name, certain in risks.items() if name not in unavoidable or certain > target_risks[name]]
    return counted.count(True), counted.count(False)


def _list_known_versions(rule_set: RuleSet) -> set[str]:
    """Return the releases that the rules name."""
    versions: set[str] = set()
    for rule in rule_set.rules.values():
        versions.update(rule.fixed_in)
    for shipped in rule_set.runtimes.values():
        versions.update(shipped)
    for covered in rule_set.covered_versions:
        versions.update(range_bounds(covered))
    return {version for version in versions if len(parse_version(version)) == 3}


def _select_newer(versions: Iterable[str], *, than: str) -> list[str]:
    """Return the versions after `than`, the newest first."""
    newer = [version for version in versions if parse_version(version) > parse_version(than)]
    return sorted(newer, key=parse_version, reverse=True)
