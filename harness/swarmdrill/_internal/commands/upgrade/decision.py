"""Derive the GO, NO-GO or UNKNOWN decision from the results of a rehearsal (a trial upgrade in a lab).

The command, its JUnit case and the replays all call `decide`.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message, quoted
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.upgrade.failure_risks import SERVICE_CAUSES
from swarmdrill._internal.commands.upgrade.job import StopCause, UpgradeNotes, UpgradeResults
from swarmdrill._internal.commands.upgrade.left_data import RESTART_LOSS_ADVICE
from swarmdrill._internal.commands.upgrade.load import (
    REQUESTS_PER_SECOND,
    RESOLUTION_SECONDS,
    is_overloaded,
)
from swarmdrill._internal.commands.upgrade.mixed_versions import SERVICE_COMMANDS
from swarmdrill._internal.commands.upgrade.outcome import (
    Decision,
    RollbackMethod,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import CheckResult
from swarmdrill._internal.execution.docker_failures import is_secrets_remount_race
from swarmdrill._internal.judge.attribution import difference_finding, is_timeout, timeout_finding
from swarmdrill._internal.judge.causes import pair_with_causes
from swarmdrill._internal.judge.consequences import can_lead_to
from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.findings import list_later_findings
from swarmdrill._internal.judge.missing_proof import find_missing_proof_of_rollback
from swarmdrill._internal.judge.policy import STRICT, Policy
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason, Severity, without_warnings
from swarmdrill._internal.judge.weighing import weigh
from swarmdrill._internal.judge.wording import collect_advice

_CONCLUSIVE_CAUSES = {"members-changed", *DATA_CAUSES}  # an overloaded host cannot explain these
_REPORTED_AS_MISSING_PROOF = {Cause.DATA_NOT_PROVEN, Cause.TRAFFIC_FAILED}
_OUTAGES = {"not-back", *SERVICE_CAUSES}
# The weighing is shared with `certify`, so its pass is called RESTORES. Every other verdict is a NO-GO.
_DECISION_BY_VERDICT = {DrillVerdict.RESTORES: Decision.GO, DrillVerdict.UNKNOWN: Decision.UNKNOWN}
ADVICE_BY_CAUSE = {  # by the cause of a NO-GO
    **{cause.value: cause.advice for cause in Cause},
    "check": message("Fix the failed preflight check before you upgrade."),
    "not-back": message("Read the node's engine log. Check daemon.json and the packages against the new version."),
    "members-changed": message("Keep each node's hostname and swarm directory unchanged during the upgrade."),
    "no-ingress": message("Restart Docker on the node, and check that it rejoins the ingress network."),
    "quorum-lost": message("Upgrade one manager at a time, and wait until it is reachable before you continue."),
    "changed": message("Compare the listed differences with the release notes, and fix them in the lab first."),
    "no-way-back": message(
        "Fix the restore until `swarmdrill certify` passes with the disaster stack-removed. A rollback must "
        "bring back the stack as well as its data."
    ),
    "own-rollback-failed": message("Fix the steps under upgrade.rollback; the transcript has their output."),
    "not-repaired": message("Back up each node's volumes first: an interrupted upgrade may require a new node."),
    "over-limit": message(
        "Upgrade one node at a time, and wait until its services answer again before you continue. Add replicas to "
        "stateless services only, or relax the limit."
    ),
    "majority-stopped": message(
        "Upgrade one manager at a time, and wait until it is reachable before you continue. If the swarm may be "
        "unmanageable meanwhile, declare a maintenance window with `window: true` under `upgrade`."
    ),
    "engine-crashed": message("Look that error up in Docker's issues, and rehearse with a version that fixes it."),
    StopCause.STEP_FAILED.value: message(
        "Fix this step's first error; the transcript has its output. A command that changes the swarm must run on a "
        "manager, and fails during an election, so make the step retry it."
    ),
    StopCause.NODE_NOT_RETURNED.value: message(
        "Undo the change after the node's upgrade, on a manager: `docker node update --availability active NODE` "
        "after a drain or a pause, or `docker node promote NODE` after a demotion."
    ),
    StopCause.LEFT_LOCKED.value: message(
        "Unlock each manager as soon as its Docker has restarted: `echo $UNLOCK_KEY | docker swarm unlock`."
    ),
    StopCause.LEFT_STOPPED.value: message(
        "Start Docker after the installation. To have it start after a reboot, run `systemctl enable docker`."
    ),
    StopCause.NOT_UPGRADED.value: message(
        "Make the procedure install the new packages on every node, and then restart Docker or reboot. "
        "`apt-get upgrade` keeps back a package that needs a new one; `apt-get install` and `dist-upgrade` do not. "
        "The lab's nodes run Debian, so they skip any task that is only for Ubuntu."
    ),
    StopCause.NO_WINDOW.value: message(
        "Leave the stacks in place during the upgrade, or declare a maintenance window with `window: true` under "
        "`upgrade`."
    ),
    StopCause.LEFT_DATA.value: message("Pin each service with local data to the node that holds it."),
    StopCause.RESTART_LOSES_DATA.value: RESTART_LOSS_ADVICE,
}


@dataclass(frozen=True)
class UpgradeVerdict:
    verdict: Decision
    reasons: Sequence[Message]
    causes: Sequence[str]  # the ids of the NO-GO reasons
    consequences: Sequence[Message] = ()  # the `reasons` that probably follow from an earlier one
    advice: Mapping[str, str] = field(default_factory=dict)  # by cause; empty for repeats and consequences
    missing_proof: Sequence[MissingProof] = ()
    warnings: Sequence[Message] = ()
    refusal: Message = NO_MESSAGE  # why the upgrade could not start; if set, there is no decision to report


@dataclass(frozen=True)
class _Failure:
    """A reason for NO-GO, unless an overloaded host explains it."""

    cause: str
    finding: Reason
    lag_seconds: float = 0  # the load generator's lag during its step
    identity: str = ""  # equal for the same failure after different steps; empty if it cannot repeat
    follows_from: str = ""  # the identity of its likely cause

    @property
    def advice(self) -> Message:
        return self.finding.specific_advice or ADVICE_BY_CAUSE[self.cause]


def decide(results: UpgradeResults, policy: Policy) -> UpgradeVerdict:
    """Return NO-GO if there is a finding, else UNKNOWN if the run is in doubt, else GO.

    The result depends on nothing but the arguments.
    """
    ending, session = results.ending, results.session
    start_error = _find_start_error(results)
    if ending.lab_failure:
        decision = _weigh_results(results, policy, message("the lab broke: {problem}", problem=ending.lab_failure))
    else:
        decision = _weigh_results(results, policy, start_error)
    if not any(check.result is CheckResult.ERROR for check in results.checks):  # that is a NO-GO even without a lab
        decision = replace(decision, refusal=start_error)
    # The session's status follows from the decision, unless something other than the upgrade failed.
    is_explained = ending.lab_failure or start_error
    if session and not is_explained and not (ending.is_complete and session.status is decision.verdict.exit_status):
        if session.first_error:
            return _weigh_results(results, policy, message("the lab broke: {problem}", problem=session.first_error))
        return _weigh_results(results, policy, message("the run ended without a result; see the transcript"))
    return decision


def has_no_decision(results: UpgradeResults) -> bool:
    """Whether the session was interrupted or has rejected the request, without an error that explains it."""
    is_aborted = results.session and results.session.status in (ExitStatus.BAD_REQUEST, ExitStatus.INTERRUPTED)
    return bool(is_aborted) and not _find_start_error(results)


def worst_decision(decisions: Iterable[Decision]) -> Decision:
    """Return the decision of several rehearsals. A NO-GO outweighs an unknown result."""
    return max(decisions, key=(Decision.GO, Decision.UNKNOWN, Decision.NO_GO).index)


def _find_start_error(results: UpgradeResults) -> Message:
    """Return why the upgrade could not start, if so. Without a refusal, a failed check of daemon.json explains it."""
    if not results.ending.refusal and results.session and results.session.status is ExitStatus.BAD_REQUEST:
        for check in results.checks:
            if check.id == "daemon-json" and check.result is CheckResult.ERROR:
                return message("before the upgrade: {why}", why=check.finding)
    return results.ending.refusal


def _weigh_results(results: UpgradeResults, policy: Policy, early_end: Message) -> UpgradeVerdict:
    """`early_end` says why the run did not end normally; it is empty if it did."""
    doubts = [early_end] if early_end else []  # the reasons for UNKNOWN
    if not early_end and not results.stop:  # after a stop, the later stages are missing on purpose
        doubts += _find_doubts(results)
    failures: list[_Failure] = []  # the reasons for NO-GO
    for failure in _find_no_go_reasons(results, policy):
        finding, step_lag_seconds = failure.finding, failure.lag_seconds
        # Lag is how far the load generator fell behind its fixed schedule; `late` is its 99th percentile. If that is
        # high for the lab's slowdown factor (`pace`), the host is overloaded, and a timeout is only a doubt.
        worst_lag_seconds = max(step_lag_seconds, results.load.requests.late)
        if is_timeout(finding) and is_overloaded(worst_lag_seconds, results.speed.pace):
            # Report each overload once. `_find_doubts` has already reported that of the whole run.
            if not _was_whole_run_overloaded(results) and _overload_message(step_lag_seconds) not in doubts:
                doubts.append(_overload_message(step_lag_seconds))
            doubts.append(finding.text)
        else:
            failures.append(failure)
    findings = [each.finding for each in failures]
    if not failures:
        doubts += _describe_failed_built_in_rollback(results, policy)
    missing_proof = _assess_proof(results, policy)
    # Doubts count only as gaps, because the lab was ruled out as each failure was recorded.
    weighing = weigh(findings, gaps=doubts, missing_proof=missing_proof)
    decision = _DECISION_BY_VERDICT.get(weighing.verdict, Decision.NO_GO)
    unfinished = [doubt.with_kind(NoteKind.UNFINISHED) for doubt in weighing.doubts]
    groups = _group_by_cause(failures)
    causes = sorted({each.cause for each in failures})
    advice = collect_advice((first.cause, first.advice) for first, *_ in groups)
    return UpgradeVerdict(
        decision,
        reasons=[
            *(each.finding.text for group in groups for each in group),
            *(unfinished if failures else weighing.doubts),
        ],
        causes=causes,
        consequences=tuple(each.finding.text for group in groups for each in group[1:]),
        advice={cause: advice.get(cause, "") for cause in causes},
        missing_proof=missing_proof,
        warnings=[*dict.fromkeys(_find_warnings(results, policy, decision))],
    )


def _assess_proof(results: UpgradeResults, policy: Policy) -> Sequence[MissingProof]:
    """Return what the rollbacks left not proven."""
    missing: list[MissingProof] = []
    for checkpoint in results.notes.checkpoints:
        missing += find_missing_proof_of_rollback(checkpoint)
    if results.notes.restore_ends:
        missing += policy.skipped_steps
    return policy.proof.apply(missing)


def _list_findings_after_upgrade(results: UpgradeResults, policy: Policy) -> list[Reason]:
    return list_later_findings(results.upgrade_checkpoints[-1:], policy, follows_restore=False)


def _find_warnings(results: UpgradeResults, policy: Policy, decision: Decision) -> Iterator[Message]:
    if not (results.stop and results.stop.cause is StopCause.LEFT_DATA):  # else they are the reasons for the stop
        yield from results.notes.left_data.failures.values()
    findings = _list_findings_after_upgrade(results, policy)
    for checkpoint in results.notes.checkpoints:
        if checkpoint.baseline.data.restore_has_begun:
            findings += list_later_findings([checkpoint], policy)
    for finding in findings:
        # A loss that does not cause a NO-GO, such as one after the restore of a later backup, is worth a warning too.
        is_warning = finding.severity is Severity.WARNING or decision is not Decision.NO_GO
        if is_warning and finding.cause not in _REPORTED_AS_MISSING_PROOF:
            yield finding.text


def list_causes_of_no_go(results: UpgradeResults, policy: Policy = STRICT) -> list[Reason]:
    """Return the failures that follow from no other, each with its advice."""
    groups = _group_by_cause([*_find_no_go_reasons(results, policy)])
    return [replace(first.finding, specific_advice=first.advice) for first, *_ in groups]


def _group_by_cause(failures: Sequence[_Failure]) -> list[list[_Failure]]:
    """Return each cause followed by its consequences, without the failures that only repeat an earlier one."""
    groups: list[list[_Failure]] = []
    by_identity: dict[str, list[_Failure]] = {}
    for failure in failures:
        if failure.identity in by_identity:
            continue
        group = by_identity.get(failure.follows_from, [])
        if failure.cause == "over-limit":  # the limits apply to the whole run, so any lasting outage can exceed them
            group = next((each for each in groups if any(one.cause in _OUTAGES for one in each)), [])
        if not group:
            groups.append(group)
        group.append(failure)
        if failure.identity:
            by_identity[failure.identity] = group
    return groups


def _arrange(failed_checks: Sequence[Reason]) -> Iterator[_Failure]:
    """Yield the failures of one observation, each cause before its consequences."""
    identities = {reason: identity for identity, reason in _identify(failed_checks)}
    for reason, cause in pair_with_causes(failed_checks):
        yield _Failure(reason.id, reason, identity=identities[reason], follows_from=identities[cause] if cause else "")


def _identify(failed_checks: Sequence[Reason]) -> Iterator[tuple[str, Reason]]:
    """Give each failure of one observation an identity that outlasts changes of the counts in its text."""
    occurrences = Counter[str]()  # one subject can have several findings with the same cause
    for reason in failed_checks:
        if not reason.subject:
            key = f"{reason.key}/{reason.text}"
        elif reason.cause in SERVICE_CAUSES:
            key = reason.subject
        else:
            key = reason.key
        occurrences[key] += 1
        yield f"{key}/{occurrences[key]}", reason


def _find_no_go_reasons(results: UpgradeResults, policy: Policy) -> Iterator[_Failure]:
    """Yield each NO-GO reason, as often as it was observed.

    An overloaded host can explain a `timeout_finding`, but never a `difference_finding`.
    """
    for check in results.checks:
        if check.result is CheckResult.ERROR:
            text = message("{check}: {found}", check=check.id, found=check.finding)
            yield _Failure("check", difference_finding(text))
    lost_node = ""  # the identity of the failure of a node that did not come back, which ends the steps
    for number, step in enumerate(results.steps, 1):
        title = message("{machines:,} to {version}", machines=step.machines, version=step.version)
        lag_seconds = step.requests.late
        problems = [*_list_problems(step, results.notes.step_failures.get(number, ()))]
        for problem in problems:
            text = message("{who}: {problem}", who=title, problem=problem.finding.text)
            finding = difference_finding(text) if problem.cause in _CONCLUSIVE_CAUSES else timeout_finding(text)
            finding = replace(finding, specific_advice=problem.finding.specific_advice or _advise_on_loss(problem))
            yield replace(problem, finding=finding, lag_seconds=lag_seconds)
        lost_node = next((each.identity for each in problems if each.cause == "not-back"), "")
        if results.lost_quorum(step):
            text = message("{who}: management outage of {seconds:.0f} s", who=title, seconds=step.unmanaged)
            yield _Failure("quorum-lost", timeout_finding(text), lag_seconds, follows_from=lost_node)
    for incident in results.notes.incidents:
        yield _Failure(incident.cause, incident.finding, follows_from=lost_node)
    if stop := results.stop:  # conclusive, because the lab was ruled out before the stop
        for text in stop.reasons:
            yield _Failure(stop.cause.value, replace(difference_finding(text), specific_advice=stop.advice or None))
    # Skip timeouts that a step has already reported. Keep conclusive failures, which overload cannot excuse.
    reported_by_steps = {text for step in results.steps for text in step.findings.values()}
    later_failures = without_warnings(_list_findings_after_upgrade(results, policy))
    for change in _arrange([*results.changes, *later_failures]):  # the differences from the baseline, and timeouts
        if not (is_timeout(change.finding) and change.finding.text in reported_by_steps):
            cause = lost_node if _can_follow_from_lost_node(change.cause) else ""
            yield replace(change, cause="changed", follows_from=change.follows_from or cause)
    # Failed rollbacks and repairs are conclusive: if the lab could explain one, the drill would have ended there.
    if not results.notes.has_built_in_rollback:  # the lab's own backup is no part of the procedure
        for text in _describe_failed_restores(results, policy):
            advice = _advise_on_rollback(results.notes)
            yield _Failure("no-way-back", replace(difference_finding(text), specific_advice=advice))
    for each in results.interruptions:
        if each.problem:
            text = message("{case}, and the repair failed: {why}", case=each.name, why=each.problem)
            yield _Failure("not-repaired", difference_finding(text))
    if not results.load.unmonitored_targets and not _was_whole_run_overloaded(results):  # the measurements are reliable
        lag_seconds = max((step.requests.late for step in results.steps), default=0)
        for text in _find_exceeded_limits(results):
            yield _Failure("over-limit", timeout_finding(text), lag_seconds)


def _advise_on_loss(problem: _Failure) -> Message | None:
    """Return the advice for data that a step lost. The usual advice for its cause is about a restore."""
    is_loss = problem.cause in DATA_CAUSES - {Cause.DATABASE_UNUSABLE, Cause.DATA_WRONG_NODE}
    return RESTART_LOSS_ADVICE if is_loss else None


def _describe_failed_restores(results: UpgradeResults, policy: Policy) -> Iterator[Message]:
    """Yield why each restore of the pre-upgrade backup failed: in its stage, or by what its last checkpoint shows."""
    notes = results.notes
    for number, rollback in enumerate(results.rollbacks, 1):
        restored = notes.checkpoints[: notes.restore_ends.get(number, 0)][-1:]
        failures = without_warnings(list_later_findings(restored, policy))
        if rollback.way is RollbackMethod.BACKUP and (failures or not rollback.works):
            why = join_messages(failure.text for failure in failures) if rollback.works else rollback.found
            yield message("rollback from the backup failed after step {n}: {why}", n=rollback.after, why=why)


def _advise_on_rollback(notes: UpgradeNotes) -> Message | None:
    """Return the advice for a failed restore, unless it is the usual one: to fix the user's restore with `certify`."""
    if notes.rejoined_workers:
        return message(
            "The backup does not have the new node ID of {machines:,}. In your restore, make each such worker leave "
            "the swarm, remove its old entry, join it again and give it its labels.",
            machines=notes.rejoined_workers,
        )
    return None


def _can_follow_from_lost_node(cause: str) -> bool:
    return cause in (Cause.NO_LEADER, Cause.NODES_LOST) or can_lead_to(Cause.NODES_LOST, cause, same_subject=False)


def _list_problems(step: UpgradeStep, failed_checks: Sequence[Reason]) -> Iterator[_Failure]:
    """Yield each problem after a step."""
    yield from _arrange(failed_checks)
    checked_causes = {each.cause.value for each in failed_checks}
    for cause, text in step.findings.items():
        if cause not in checked_causes:
            yield _Failure(cause, timeout_finding(quoted(text)), identity=f"{cause}/{text}")


def _find_exceeded_limits(results: UpgradeResults) -> Iterator[Message]:
    limits, requests = results.plan.request, results.load.requests  # `limits` has --max-outage and --max-failed
    proven_outage = requests.longest_outage_seconds - _outage_margin_seconds(results)  # its lower bound
    if limits.max_outage is not None and proven_outage > limits.max_outage:
        outage, limit = requests.longest_outage_seconds, limits.max_outage
        yield message("a service outage of {seconds:.1f} s exceeds the limit of {most:g} s", seconds=outage, most=limit)
    if limits.max_failed is not None and requests.failed > limits.max_failed:
        yield message("{number} requests failed; the limit is {most}", number=requests.failed, most=limits.max_failed)


def _outage_margin_seconds(results: UpgradeResults) -> float:
    """Return the margin of error of a measured outage: the longest stall plus the longest gap between two requests."""
    longest_gap = results.load.requests.gap
    return _longest_stall_seconds(results) + (longest_gap if longest_gap > RESOLUTION_SECONDS else 0.0)


def _longest_stall_seconds(results: UpgradeResults) -> float:
    """Return the load generator's longest stall (its maximum lag), or 0 if it is too short to measure."""
    max_lag = results.load.requests.latest  # `latest` is the greatest lag, not the most recent
    return max_lag if max_lag > RESOLUTION_SECONDS else 0.0


def _is_near_a_limit(results: UpgradeResults) -> bool:
    """Whether a gap in the measurement could change the result of --max-outage or --max-failed."""
    limits, requests = results.plan.request, results.load.requests
    margin_seconds = _outage_margin_seconds(results)
    if not margin_seconds:
        return False
    if limits.max_outage is not None and abs(requests.longest_outage_seconds - limits.max_outage) <= margin_seconds:
        return True
    # --max-failed may be met now, but be exceeded if the requests that a stall held back had failed.
    baseline = results.notes.baseline
    requests_per_second = baseline.rate if baseline else REQUESTS_PER_SECOND
    unsent_requests = _longest_stall_seconds(results) * requests_per_second
    return limits.max_failed is not None and 0 <= limits.max_failed - requests.failed < unsent_requests


def _was_whole_run_overloaded(results: UpgradeResults) -> bool:
    return is_overloaded(results.load.requests.late, results.speed.pace)


def _overload_message(lag_seconds: float) -> Message:
    return message("requests were late by {seconds:.2f} s: this host is overloaded", seconds=lag_seconds)


def _describe_failed_built_in_rollback(results: UpgradeResults, policy: Policy) -> Iterator[Message]:
    """Yield why a failed rollback from the lab's own backup prevents a GO. It is no reason for a NO-GO."""
    if results.notes.has_built_in_rollback and (failed_restores := [*_describe_failed_restores(results, policy)]):
        yield from failed_restores
        yield message(
            "That rollback used the lab's own backup of the managers' state, so it says nothing about your procedure. "
            "Do not rely on such a backup to undo this upgrade. To test your own, add it to the drill."
        )


def _find_doubts(results: UpgradeResults) -> Iterator[Message]:
    """Yield each reason why the run cannot give a GO, even if nothing failed."""
    moves = results.plan.request.moves  # the planned steps
    if len(results.steps) < len(moves):
        yield message("only {number} of {planned} steps were completed", number=len(results.steps), planned=len(moves))
    if not results.plan.swarm_size.is_complete_plan(moves):
        yield message("the plan does not upgrade every node")
    elif len(results.steps) == len(moves):
        # A service command that fails after the last step gives UNKNOWN: one attempt is too few for a NO-GO.
        for call in results.steps[-1].calls:  # the management commands that were tried
            # The secrets remount race, a known Docker bug, is reported separately; a later task has run since.
            if call.problem and call.name in SERVICE_COMMANDS and not is_secrets_remount_race(call.problem):
                yield message("after the last step, {call}: {problem}", call=call.name, problem=call.problem)
    if not results.load.requests.sent:
        yield message("no requests were sent during the upgrade")
    if results.load.unmonitored_targets:
        yield message("monitoring stopped early for {names:,}", names=results.load.unmonitored_targets)
    has_own_rollback_failed = any(each.is_own and not each.works for each in results.rollbacks)
    if not has_own_rollback_failed and not any(each.way is RollbackMethod.BACKUP for each in results.rollbacks):
        yield message("the pre-upgrade backup was not restored")
    if results.ending.early_end_reason:
        yield message("--depth=full ended early: {why}", why=results.ending.early_end_reason)
    if _was_whole_run_overloaded(results):
        yield _overload_message(results.load.requests.late)
    elif _is_near_a_limit(results):
        margin = _outage_margin_seconds(results)
        yield message("no request was sent for {seconds:.1f} s, so the limit could not be checked", seconds=margin)
    unchecked = (each for each in results.checks if each.is_requested_but_unchecked)
    yield from (message("{check}: {found}", check=each.id, found=each.finding) for each in unchecked)
