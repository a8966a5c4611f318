"""Rule out the lab and known Docker failures before reporting a failed step, rollback or repair."""

import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message, quoted
from swarmdrill._internal.commands.upgrade import load
from swarmdrill._internal.commands.upgrade.job import UpgradeResults
from swarmdrill._internal.commands.upgrade.outcome import UpgradeStep
from swarmdrill._internal.execution.health import find_overloaded_machines, read_drill_health, require_healthy_lab
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.attribution import TIMEOUT_CAUSES, find_culprit, is_timeout, timeout_finding
from swarmdrill._internal.judge.reasons import Cause, Reason, without_warnings
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pipeline.context import Deployment

# A failed backup or restore step may be a timeout too, of the user's script or of the Docker client.
_MAY_BE_TIMEOUTS = {*TIMEOUT_CAUSES, Cause.STEP_FAILED}
# The closest `Cause` for the ids in `UpgradeStep.findings` that are not causes. `not-back`: a node did not recover.
_STEP_CAUSES = {
    "not-back": Cause.NODES_LOST,
    "no-ingress": Cause.NETWORK_BROKEN,
    "members-changed": Cause.OBJECTS_CHANGED,
}


def step_reasons(step: UpgradeStep, failed_checks: Sequence[Reason]) -> list[Reason]:
    """Return the failed checks, followed by a `Reason` for each finding of the step that has a different cause."""
    reported_causes = {each.cause.value for each in failed_checks}
    reasons = list(failed_checks)
    for finding_id, text in step.findings.items():
        if finding_id not in reported_causes:
            reasons.append(Reason(_STEP_CAUSES.get(finding_id) or Cause(finding_id), quoted(text)))
    return reasons


def require_upgrade_at_fault(cluster: Cluster, step: UpgradeStep, results_so_far: UpgradeResults) -> None:
    """Raise LabBroken if the upgrade step failed, but the lab or a known Docker bug explains its failure."""
    checkpoints = results_so_far.notes.checkpoints
    failed_checks = checkpoints[-1].assess().failures if step.failures and checkpoints else ()
    reasons = step_reasons(step, failed_checks) or list(_outages_as_timeouts(step, results_so_far))
    if reasons:
        require_healthy_lab(cluster, [each.text for each in reasons], reasons=reasons)


def _outages_as_timeouts(step: UpgradeStep, results_so_far: UpgradeResults) -> Iterator[Reason]:
    """Yield each limit that the step's outages exceeded as a timeout, so that an overloaded host can explain it."""
    limits = results_so_far.plan.request
    total_failed = sum(each.requests.failed for each in (*results_so_far.steps, step))
    if results_so_far.lost_quorum(step):
        yield timeout_finding(message("management outage {unmanaged:.1f} s", unmanaged=step.unmanaged))
    outage_seconds = step.requests.longest_outage_seconds
    if limits.max_outage is not None and outage_seconds > limits.max_outage:
        yield timeout_finding(message("service outage {longest:.1f} s", longest=outage_seconds))
    if limits.max_failed is not None and step.requests.failed and total_failed > limits.max_failed:
        text = message("{number} requests failed; the limit is {most}", number=total_failed, most=limits.max_failed)
        yield timeout_finding(text)


def rollback_failures(findings: Sequence[Reason]) -> list[Reason]:
    """Return the failures of a rollback's backup or restore. Those that a slow host can cause become timeouts."""
    failures = without_warnings(findings)
    return [timeout_finding(each.text) if each.cause in _MAY_BE_TIMEOUTS else each for each in failures]


def require_restore_at_fault(cluster: Cluster, findings: Sequence[Reason], step_runs: Sequence[StepRun]) -> None:
    """Raise LabBroken if a failed restore, whose steps are `step_runs`, is attributed to the lab or to Docker."""
    failures = without_warnings(findings)
    if not failures:
        return
    health = read_drill_health(cluster, findings, step_runs)
    if lab_or_docker_faults := find_culprit({each.cause for each in failures}, health).explanation:
        raise LabBroken(join_messages([*lab_or_docker_faults, *(each.text for each in failures)]))


@dataclass(frozen=True)
class OverloadGuard:
    """Checks that a failure was not caused by a broken or slow lab."""

    deployment: Deployment
    slowdown: float  # the lab's slowdown factor
    lag_seconds: float  # how far the load generator was behind schedule during the upgrade

    def confirm_failures(self, failures: Sequence[Reason], since: float) -> str:
        """Return the failures as one line, or "" if none. `since` is the Unix time when their test began.

        Raises LabBroken if an engine was killed, or if all are timeouts and the host was overloaded.
        """
        if not failures:
            return ""
        require_healthy_lab(self.deployment.context.cluster, [each.text for each in failures])
        text = message("{problems:;}", problems=[each.text for each in failures])
        overload = self._describe_overload(since) if all(map(is_timeout, failures)) else None
        if overload:
            raise LabBroken(message("{problems:;}", problems=[overload, text]))
        return text

    def _describe_overload(self, since: float) -> Message | None:
        context = self.deployment.context
        requests = load.summarize_requests(context.monitor, self.deployment.required_responses, since, time.time())
        lag_seconds = max(self.lag_seconds, requests.late)  # `late` is the load generator's lag during this test
        if load.is_overloaded(lag_seconds, self.slowdown):
            return message("requests were late by {seconds:.2f} s: this host is overloaded", seconds=lag_seconds)
        if busy := find_overloaded_machines(context.cluster):
            return message("overloaded nodes: {machines:,}; the cause may be this host or the procedure", machines=busy)
        return None
