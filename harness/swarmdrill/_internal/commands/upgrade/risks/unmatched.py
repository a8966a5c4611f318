"""List the changed defaults and regressions that can affect what no rule sees, such as a program inside an image."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult, RiskMatch, RiskScope
from swarmdrill._internal.commands.upgrade.risks.matching import CURRENT_VERSION_UNKNOWN, format_advice
from swarmdrill._internal.commands.upgrade.risks.rules import Rule, RuleSet
from swarmdrill._internal.host.tools import parse_version


def list_unmatched_risks(
    rule_set: RuleSet, current_versions: Sequence[str], target: str, checks: Sequence[Check]
) -> Iterator[Check]:
    """Yield those that are not among `checks`. If the current versions are unknown, any default may be new."""
    reported = {check.id for check in checks}
    current = [version for version in current_versions if version]
    for rule in rule_set.rules.values():
        if not rule.when or rule.id in reported:
            continue
        if rule.changes_default and _is_crossed(rule_set, rule, current, target):
            undetermined = () if current else (CURRENT_VERSION_UNKNOWN,)
            risk = RiskMatch(rule.kind, (), rule.symptom, undetermined, RiskScope.DEFAULT)
        elif rule.depends_on_contents and rule_set.is_affected(rule, target) is not False:
            risk = RiskMatch(rule.kind, (), rule.symptom, scope=RiskScope.CONTENTS)
        else:
            continue
        yield Check(rule.id, CheckResult.WARNING, quoted(rule.symptom), format_advice(rule), f"Docker {target}", risk)


def _is_crossed(rule_set: RuleSet, rule: Rule, current: Sequence[str], target: str) -> bool:
    if rule_set.is_affected(rule, target) is False:
        return False
    older = [version for version in current if parse_version(version) < parse_version(target)]
    return not current or any(not rule_set.is_affected(rule, version) for version in older)
