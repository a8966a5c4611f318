"""Tell which preflight warnings a rehearsal has answered by measuring what they predict."""

from swarmdrill._internal.commands.upgrade.job import UpgradeResults
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.preflight.facts import LAB_SOURCE

_DOWNTIME_CHECKS = ("quorum", "replicas", "constraints")
_RESTART_RULES = ("anonymous-volume", "restart-policy")
_TASK_LIMIT_RULES = ("open-files-limit", "containerd-open-files")


def is_settled(check: Check, results: UpgradeResults) -> bool:
    """Whether the results say more than the warning does. A risk that the lab escaped by chance is not settled."""
    notes = results.notes
    if check.result is not CheckResult.WARNING:
        return False
    if check.risk is None:
        return check.id in _DOWNTIME_CHECKS and check.source == LAB_SOURCE and bool(notes.downtime)
    services = set(check.risk.services)
    if check.id == "local-volume-unpinned":  # a Compose file does not say how many nodes meet a constraint
        pins = [other for other in results.checks if other.source == LAB_SOURCE and other.pinned_services]
        return any(services.issubset(pin.pinned_services) for pin in pins)
    if check.id in _TASK_LIMIT_RULES:
        changes = notes.tasks.changes if notes.tasks else ()
        return any(change.subject == "open files" and services.issubset(change.services) for change in changes)
    if check.id in _RESTART_RULES and not results.plan.is_swarm_copy:  # a copy may run stand-ins for the images
        return results.comparison.is_complete and services.issubset(seen.service for seen in notes.downtime)
    return False
