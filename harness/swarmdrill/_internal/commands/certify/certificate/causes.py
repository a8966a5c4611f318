"""Arrange a drill's failures as causes, each with its likely consequences."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from swarmdrill._internal.judge.consequences import can_lead_to
from swarmdrill._internal.judge.failing_tasks import TASK_ADVICE
from swarmdrill._internal.judge.reasons import INHERENT_CAUSES, Cause, Severity, causal_rank
from swarmdrill._internal.pipeline.outcome import StoredReason


@dataclass(frozen=True)
class Finding:
    """Reasons of one kind, which share their advice, and the failures that probably follow from them."""

    reasons: list[StoredReason]
    consequences: list[StoredReason] = field(default_factory=list)

    @property
    def is_warning(self) -> bool:
        return self.reasons[0].severity is Severity.WARNING


def arrange_findings(reasons: Iterable[StoredReason]) -> list[Finding]:
    """Return the findings of one disaster: the backup's failures, the other failures, and then the warnings."""
    findings: dict[tuple[str, Severity, str], Finding] = {}
    for reason in sorted((each for each in reasons if each.id not in INHERENT_CAUSES), key=_report_order):
        if cause := next((each for each in findings.values() if _explains(each, reason)), None):
            cause.consequences.append(reason)
        else:
            findings.setdefault((reason.id, reason.severity, reason.advice), Finding([])).reasons.append(reason)
    return list(findings.values())


def _report_order(reason: StoredReason) -> tuple[bool, bool, int]:
    return reason.severity is Severity.WARNING, reason.at_fault != "backup", causal_rank(reason.id)


def _explains(finding: Finding, effect: StoredReason) -> bool:
    def is_cause(cause: StoredReason) -> bool:
        has_own_diagnosis = effect.advice in TASK_ADVICE.values()
        if has_own_diagnosis and cause.id in (Cause.NOT_SERVING, Cause.SERVICE_DEGRADED):
            return False
        is_same_kind = (cause.id, cause.at_fault, cause.advice) == (effect.id, effect.at_fault, effect.advice)
        are_separate_mistakes = {cause.at_fault, effect.at_fault} == {"backup", "restore"}
        same_subject = bool(cause.subject) and cause.subject == effect.subject
        return not (is_same_kind or are_separate_mistakes) and can_lead_to(
            cause.id, effect.id, same_subject=same_subject
        )

    return effect.severity is not Severity.WARNING and any(map(is_cause, finding.reasons))
