"""Derive the GO, NO-GO or UNKNOWN decision from the results of a rehearsal (a trial upgrade in a lab)."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import reduce

import swarmdrill
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, quoted
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.upgrade.failure_risks import SERVICE_CAUSES, describe_matching_risks
from swarmdrill._internal.commands.upgrade.images import describe_image_assumptions
from swarmdrill._internal.commands.upgrade.job import StopCause, UpgradeNotes, UpgradeResults
from swarmdrill._internal.commands.upgrade.left_data import RESTART_LOSS_ADVICE
from swarmdrill._internal.commands.upgrade.load import (
    REQUESTS_PER_SECOND,
    RESOLUTION_SECONDS,
    is_overloaded,
)
from swarmdrill._internal.commands.upgrade.mixed_versions import SERVICE_COMMANDS
from swarmdrill._internal.commands.upgrade.outcome import (
    FORMAT,
    Decision,
    Procedure,
    RollbackMethod,
    StoredCheck,
    UpgradeOutcome,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import FROM_VERSION_CHECK_ID, CheckResult
from swarmdrill._internal.commands.upgrade.request import Depth
from swarmdrill._internal.commands.upgrade.settled import is_settled
from swarmdrill._internal.execution.docker_failures import is_secrets_remount_race
from swarmdrill._internal.judge.attribution import difference_finding, is_timeout, timeout_finding
from swarmdrill._internal.judge.causes import pair_with_causes
from swarmdrill._internal.judge.consequences import can_lead_to
from swarmdrill._internal.judge.coverage import build_coverage_table
from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.data_warnings import find_data_warnings, find_failed_traffic
from swarmdrill._internal.judge.old_entries import find_old_entry_warnings
from swarmdrill._internal.judge.partial_losses import find_partial_losses
from swarmdrill._internal.judge.plain_containers import find_container_warnings
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill._internal.judge.weighing import weigh
from swarmdrill._internal.judge.wording import collect_advice
from swarmdrill._internal.lab.machines import daemon_json
from swarmdrill._internal.pipeline.recovery import list_not_checked

_CONCLUSIVE_CAUSES = {"members-changed", *DATA_CAUSES}  # an overloaded host cannot explain these
_OUTAGES = {"not-back", *SERVICE_CAUSES}
# The weighing is shared with `certify`, so its pass is called RESTORES. Every other verdict is a NO-GO.
_DECISION_BY_VERDICT = {DrillVerdict.RESTORES: Decision.GO, DrillVerdict.UNKNOWN: Decision.UNKNOWN}
NEVER_COVERED = (
    message("failed requests to services without an HTTP probe").with_kind(NoteKind.OUT_OF_SCOPE),
    message("timing on your own hardware (all times are from the lab)").with_kind(NoteKind.OUT_OF_SCOPE),
)
_EARLIER_ROLLBACKS = message("rollback from earlier steps (--depth=full)").with_kind(NoteKind.FULL_DEPTH)
NEEDS_FULL_DEPTH = (
    _EARLIER_ROLLBACKS,
    message("restoring a mid-upgrade or post-upgrade backup on the old version (--depth=full)").with_kind(
        NoteKind.FULL_DEPTH
    ),
    message("interrupted upgrades (--depth=full)").with_kind(NoteKind.FULL_DEPTH),
)
DAEMON_JSON_NOT_COVERED = message("your daemon configuration (--daemon-json)").with_kind(NoteKind.OUT_OF_SCOPE)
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


@dataclass(frozen=True)
class RunMetadata:
    """A rehearsal's lab, inputs and duration. Each field is copied to the field of that name in `UpgradeOutcome`."""

    lab: Mapping[str, str]
    repeat: str
    seconds: float
    engines: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str] = field(default_factory=dict)
    previous: str = ""
    observations: str = ""
    procedure: Procedure = field(default_factory=Procedure)
    hosts: Mapping[str, str] = field(default_factory=dict)


def decide(results: UpgradeResults, lab_failure: Message = NO_MESSAGE) -> UpgradeVerdict:
    """Return NO-GO if there is a finding, else UNKNOWN if the run is in doubt (as after a `lab_failure`), else GO."""
    doubts = [lab_failure] if lab_failure else []  # the reasons for UNKNOWN
    if not lab_failure and not results.stop:  # after a stop, the later stages are missing on purpose
        doubts += _find_doubts(results)
    failures: list[_Failure] = []  # the reasons for NO-GO
    for failure in _find_no_go_reasons(results):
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
        doubts += _describe_failed_built_in_rollback(results)
    # Doubts count only as gaps, because the lab was ruled out as each failure was recorded.
    weighing = weigh(findings, gaps=doubts, missing_proof=results.notes.missing_proof)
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
    )


def list_causes_of_no_go(results: UpgradeResults) -> list[Reason]:
    """Return the failures that follow from no other, each with its advice."""
    groups = _group_by_cause([*_find_no_go_reasons(results)])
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


def _collect_advice(results: UpgradeResults, decision: UpgradeVerdict) -> dict[str, str]:
    """Return the known risks of the failing services, then the advice for each cause of a NO-GO."""
    risks = describe_matching_risks(results) if decision.verdict is Decision.NO_GO else {}
    by_cause = {each: decision.advice.get(each, ADVICE_BY_CAUSE[each]) for each in decision.causes}
    return {**risks, **by_cause}


def build_outcome(results: UpgradeResults, decision: UpgradeVerdict, metadata: RunMetadata) -> UpgradeOutcome:
    request, notes = results.plan.request, results.notes
    after_upgrade = results.comparison.checkpoint
    # The checkpoints up to the end of the upgrade. Later ones belong to the rollbacks.
    upgrade_checkpoints = notes.checkpoints[: notes.checkpoints.index(after_upgrade) + 1] if after_upgrade else []
    return UpgradeOutcome(
        format=FORMAT,
        name=message("Docker {versions:,}", versions=reduce(_format_version_change, request.versions)),
        verdict=decision.verdict,
        reasons=list(decision.reasons),
        causes=decision.causes,
        consequences=list(decision.consequences),
        issued=datetime.now(UTC).replace(microsecond=0),
        swarmdrill=swarmdrill.__version__,
        versions=list(request.versions),
        engines={name: _describe_engine(source, notes.runtimes.get(name)) for name, source in metadata.engines.items()},
        order=request.order,
        seed=request.seed,
        moves=request.describe_moves(),
        depth=request.depth.value,
        lab=dict(metadata.lab),
        files=dict(metadata.files),
        previous=metadata.previous,
        observations=metadata.observations,
        checks=[StoredCheck.from_check(check, settled=is_settled(check, results)) for check in results.checks],
        steps=results.steps,
        elections=sum(step.leaderless is not None for step in results.steps),  # `leaderless`: time without a leader
        requests=results.load.requests,
        compared=results.comparison.is_complete,
        changes=[each.text for each in results.changes],
        crowded=list(results.comparison.unbalanced_services),
        way_back=results.rollbacks,
        interruptions=results.interruptions,
        docker=list(notes.docker_failures),
        not_covered=[*_find_coverage_gaps(results), *NEVER_COVERED],
        repeat=metadata.repeat,
        seconds=round(metadata.seconds, 1),
        unknown_causes=list(decision.reasons) if decision.verdict is Decision.UNKNOWN else [],
        not_checked=list_not_checked(notes.checkpoints),
        services=after_upgrade.service_task_counts() if after_upgrade else [],
        nodes=after_upgrade.node_statuses() if after_upgrade else [],
        advice=_collect_advice(results, decision),
        coverage=[each for each in build_coverage_table(upgrade_checkpoints) if each.kind != "image"],
        assumptions=[*notes.assumptions, *describe_image_assumptions(notes.missing_images), *_describe_rejoins(notes)],
        missing_images=notes.missing_images,
        missing_proof=list(notes.missing_proof),
        tasks=notes.tasks,
        drill=notes.drill_name,
        baseline=notes.baseline,
        downtime=list(notes.downtime),
        commands=notes.commands,
        procedure_seconds=notes.procedure_seconds,
        window=notes.has_window,
        procedure=metadata.procedure,
        hosts=dict(metadata.hosts),
        stopped_step=results.stop.step_title if results.stop else "",
        warnings=[
            *_find_moves_from_data(results),
            *_find_stopped_containers(results),
            *dict.fromkeys([*_find_old_entries(results), *_find_rollback_warnings(results, decision.verdict)]),
        ],
    )


def _describe_engine(source: str, runtimes: str | None) -> str:
    return f"{source}, {runtimes}" if runtimes else source


def _format_version_change(earlier: str, later: str) -> str:
    return message("{earlier} to {later}", earlier=earlier, later=later)


def _find_old_entries(results: UpgradeResults) -> Iterator[Message]:
    if checkpoint := results.comparison.checkpoint:
        yield from (warning.text for warning in find_old_entry_warnings(checkpoint.baseline, checkpoint.observation))


def _find_moves_from_data(results: UpgradeResults) -> Iterator[Message]:
    """Yield the moves away from local data that are not reported as the reason for a stop."""
    left_data, stop = results.notes.left_data, results.stop
    if not (stop and stop.cause is StopCause.LEFT_DATA):
        yield from left_data.failures.values()


def _find_stopped_containers(results: UpgradeResults) -> Iterator[Message]:
    if checkpoint := results.comparison.checkpoint:
        yield from (warning.text for warning in find_container_warnings(checkpoint.baseline, [checkpoint.observation]))


def _find_rollback_warnings(results: UpgradeResults, verdict: Decision) -> Iterator[Message]:
    for checkpoint in results.notes.checkpoints:
        if checkpoint.baseline.data.restore_has_begun:
            traffic = [*find_failed_traffic([checkpoint])]  # reported as missing proof
            yield from (each.text for each in find_data_warnings([checkpoint]) if each not in traffic)
            if verdict is not Decision.NO_GO:  # so the drill has accepted these
                yield from (loss.text for loss in find_partial_losses([checkpoint]))


def _find_coverage_gaps(results: UpgradeResults) -> Iterator[Message]:
    request = results.plan.request
    # A complete run at full depth ends by restoring a backup from after the last step. `after` is a step's number.
    steps_with_later_backup = [each.after for each in results.rollbacks if each.way is RollbackMethod.LATER_BACKUP]
    if results.stop:
        yield message("the rest of the upgrade, and the rollback (the rehearsal stopped at the failure)")
    elif request.depth is not Depth.FULL:
        yield from (each for each in NEEDS_FULL_DEPTH if each != _EARLIER_ROLLBACKS or len(request.moves) > 1)
    elif len(results.steps) not in steps_with_later_backup:
        yield message("the remaining rollbacks and interruptions (the drill ended early)")
    yield from results.notes.not_covered
    yield from (each.finding for each in results.checks if each.id == FROM_VERSION_CHECK_ID)
    if not any(step.tested_mixed_versions for step in results.steps):
        yield message("management commands on managers with different versions").with_kind(NoteKind.OUT_OF_SCOPE)
    if not request.daemon_json:
        yield DAEMON_JSON_NOT_COVERED
    yield from daemon_json.adapt_for_lab(request.daemon_json, request.versions[0]).dropped_keys_message


def _find_no_go_reasons(results: UpgradeResults) -> Iterator[_Failure]:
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
    for change in _arrange(results.changes):  # the differences from the baseline, including timeouts
        if not (is_timeout(change.finding) and change.finding.text in reported_by_steps):
            cause = lost_node if _can_follow_from_lost_node(change.cause) else ""
            yield replace(change, cause="changed", follows_from=change.follows_from or cause)
    # Failed rollbacks and repairs are conclusive: if the lab could explain one, the drill would have ended there.
    if not results.notes.has_built_in_rollback:  # the lab's own backup is no part of the procedure
        for text in _describe_failed_restores(results):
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


def _describe_failed_restores(results: UpgradeResults) -> Iterator[Message]:
    for rollback in results.rollbacks:
        if rollback.way is RollbackMethod.BACKUP and not rollback.works:  # BACKUP: the one from before the upgrade
            yield message("rollback from the backup failed after step {n}: {why}", n=rollback.after, why=rollback.found)


def _advise_on_rollback(notes: UpgradeNotes) -> Message | None:
    """Return the advice for a failed restore, unless it is the usual one: to fix the user's restore with `certify`."""
    if notes.rejoined_workers:
        return message(
            "The backup does not have the new node ID of {machines:,}. In your restore, make each such worker leave "
            "the swarm, remove its old entry, join it again and give it its labels.",
            machines=notes.rejoined_workers,
        )
    return None


def _describe_rejoins(notes: UpgradeNotes) -> Iterator[Message]:
    if notes.has_built_in_rollback and notes.rejoined_workers:
        yield message(
            "assumes that you join and label {machines:,} again after a rollback from the backup, which does not "
            "have the node IDs that your steps created",
            machines=notes.rejoined_workers,
        )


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


def _describe_failed_built_in_rollback(results: UpgradeResults) -> Iterator[Message]:
    """Yield why a failed rollback from the lab's own backup prevents a GO. It is no reason for a NO-GO."""
    if results.notes.has_built_in_rollback and (failed_restores := [*_describe_failed_restores(results)]):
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
