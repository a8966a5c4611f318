"""Collect a recording's findings in the order of the drill: those of its checks, and those that its stages saw."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.judge.coverage import find_unlisted_damage, find_unproven_data
from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.data_warnings import find_data_warnings
from swarmdrill._internal.judge.objects import find_backup_side_effects
from swarmdrill._internal.judge.old_entries import find_old_entry_warnings
from swarmdrill._internal.judge.partial_losses import find_partial_losses
from swarmdrill._internal.judge.plain_containers import find_container_warnings
from swarmdrill._internal.judge.policy import Policy
from swarmdrill._internal.judge.provenance import downgrade_disproved_findings
from swarmdrill._internal.judge.reasons import Cause, Reason, Severity
from swarmdrill._internal.judge.recording import Checkpoint, Recording


def list_findings(recording: Recording, policy: Policy) -> list[Reason]:
    """Return every failure and warning of a finished drill."""
    checkpoints = recording.checkpoints
    findings = downgrade_disproved_findings(list_findings_so_far(recording), checkpoints)
    return [*findings, *list_later_findings(checkpoints, policy)]


def list_later_findings(
    checkpoints: Sequence[Checkpoint], policy: Policy, *, follows_restore: bool = True
) -> list[Reason]:
    """Return the failures and warnings that follow the checks, for a disaster, a fault drill, an upgrade or a rollback.

    An upgrade restores nothing, so only the findings about the swarm as it runs apply to it.
    """
    if not checkpoints:
        return []
    findings: list[Reason] = []
    if follows_restore:
        findings += find_unlisted_damage(checkpoints)
        findings += find_unproven_data(checkpoints)
        findings += find_data_warnings(checkpoints)
        findings += find_partial_losses(checkpoints, policy.accepted_losses)
    else:
        findings += find_old_entry_warnings(checkpoints[-1].baseline, checkpoints[-1].observation)
    observations = [checkpoint.observation for checkpoint in checkpoints]
    findings += find_container_warnings(checkpoints[0].baseline, observations)
    return findings


def list_findings_so_far(recording: Recording) -> list[Reason]:
    """Return the findings of the stages and their checks, by which a drill decides whether to go on."""
    findings: list[Reason] = []
    first_rounds: dict[str, int] = {}  # by the key of each warning
    for round_number, finding in _list_with_rounds(recording):
        if finding.severity is Severity.WARNING and first_rounds.setdefault(finding.key, round_number) < round_number:
            continue
        text = message("round {number}: {why}", number=round_number, why=finding.text)
        findings.append(replace(finding, text=text) if round_number > 1 else finding)
    return findings


def _list_with_rounds(recording: Recording) -> Iterator[tuple[int, Reason]]:
    def seen_by_stages(checkpoint_count: int) -> Iterable[tuple[int, Reason]]:
        seen = (finding for finding in recording.findings if finding.checkpoint_count == checkpoint_count)
        return ((finding.round_number, finding.as_reason()) for finding in seen)

    yield from ((1, Reason(cause, quoted(cause.meaning))) for cause in recording.backup_flaws)
    yield from seen_by_stages(0)
    round_number, backup_number = 1, 1
    for count, checkpoint in enumerate(recording.checkpoints, 1):
        findings: Sequence[Reason]
        if checkpoint.follows_restore:
            findings = checkpoint.assess().failures
        else:
            findings = find_backup_damage(checkpoint, backup_number)
            backup_number += 1
        yield from ((round_number, finding) for finding in findings)
        yield from seen_by_stages(count)
        round_number += checkpoint.follows_restore


def find_backup_damage(checkpoint: Checkpoint, backup_number: int) -> list[Reason]:
    """Return what a backup did to the swarm's workload and to its objects."""
    findings = [*_find_outages(checkpoint, backup_number)]
    before = checkpoint.state_before or checkpoint.baseline.seen.state
    if before and (after := checkpoint.observation.state):
        findings += find_backup_side_effects(before, after, backup_number, same_ids=checkpoint.baseline.same_ids)
    return [replace(finding, at_fault="backup") for finding in findings]


def _find_outages(checkpoint: Checkpoint, backup_number: int) -> Iterator[Reason]:
    """Report a stopped engine or a missing leader instead of the workload failures that follow from it."""
    observation = checkpoint.observation
    stopped_machines = [name for name, host in observation.hosts.items() if host.running is False]
    not_running = message("Docker is not running after backup {number}", number=backup_number)
    yield from (Reason(Cause.ENGINE_LEFT_STOPPED, not_running, name) for name in stopped_machines)
    for failure in checkpoint.assess().failures:
        text = message("after backup {number}: {why}", number=backup_number, why=failure.text)
        if failure.cause is Cause.NO_LEADER or failure.cause in DATA_CAUSES:
            yield replace(failure, text=text)
        elif observation.leader and not stopped_machines:
            yield replace(failure, cause=Cause.CHANGED_THE_SWARM, text=text)
