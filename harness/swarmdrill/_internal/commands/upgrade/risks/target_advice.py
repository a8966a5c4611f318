"""Advise one Docker version for all the risks that a later release fixes."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, RiskScope
from swarmdrill._internal.commands.upgrade.risks.rules import RuleSet
from swarmdrill._internal.host.tools import parse_version


def check_with_advice(rule_set: RuleSet, target: str, check_version: Callable[[str], Iterable[Check]]) -> list[Check]:
    """Return the checks of the target. Each specific risk that a release fixes advises the same version.

    That version is checked in turn, so that the advice does not lead into the next fixed regression.
    """
    checks = list(check_version(target))
    advised, remaining = target, checks
    while fixes := _list_fixes(rule_set, remaining, advised):
        advised = max(fixes, key=parse_version)
        remaining = list(check_version(advised))

    earliest = max(_list_fixes(rule_set, checks, target), key=parse_version, default=target)

    def add_advice(check: Check) -> Check:
        advice = check.advice
        if earliest != advised:
            advice = message(
                "Docker {version} also fixes this, but has another known risk. {advice}",
                version=earliest,
                advice=advice,
            )
        text = message(
            "Use Docker {version} instead, which has the known fixes for what was checked. {advice}",
            version=advised,
            advice=advice,
        )
        return replace(check, advice=text, risk=check.risk and replace(check.risk, advised_version=advised))

    return [add_advice(each) if _list_fixes(rule_set, [each], target) else each for each in checks]


def find_advised_version(checks: Sequence[Check]) -> str:
    """Return the version that the checks of one target advise instead of it; empty if they advise none."""
    return next((each.risk.advised_version for each in checks if each.risk and each.risk.advised_version), "")


def _list_fixes(rule_set: RuleSet, checks: Sequence[Check], version: str) -> list[str]:
    """Return, for each specific risk that has one, the first fix after `version`."""
    fixes = []
    for check in (each for each in checks if each.scope is RiskScope.SPECIFIC):
        later = [each for each in rule_set.rules[check.id].fixed_in if parse_version(each) > parse_version(version)]
        fixes += sorted(later, key=parse_version)[:1]
    return fixes
