"""Reach the verdict of `verify --drill` from a recording and a policy, and from nothing else."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.recording import BackupPolicy, BackupRecording, Nights
from swarmdrill._internal.commands.verify.history.baseline import Comparison, compare_with_earlier
from swarmdrill._internal.commands.verify.history.store import History
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.judge.attribution import TIMEOUT_CAUSES, find_culprit
from swarmdrill._internal.judge.expectations import (
    find_assumptions,
    find_unchecked_expectations,
    find_unproven_databases,
    find_unproven_expectations,
)
from swarmdrill._internal.judge.proof import MissingProof, list_refusals, merge_missing
from swarmdrill._internal.judge.reasons import Cause, Reason, without_warnings
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.symptoms import Symptom
from swarmdrill._internal.judge.weighing import weigh


@dataclass(frozen=True)
class Judgement:
    """The verdict on a real backup, with its reasons.

    Args:
        file_failures: the findings about the backup's files. None of them follows from another, or from the lab.
        missing_before_nights: the part of `missing_proof` that does not come from `comparison`.
        has_restored: whether the backup is good, apart from `comparison`.
    """

    verdict: BackupVerdict
    findings: Sequence[Reason] = ()
    file_failures: Sequence[Reason] = ()
    unknown_causes: Sequence[Message] = ()
    not_checked: Sequence[NotChecked] = ()
    assumptions: Sequence[str] = ()
    missing_proof: Sequence[MissingProof] = ()
    missing_before_nights: Sequence[MissingProof] = ()
    comparison: Comparison = field(default_factory=Comparison)
    has_restored: bool = False


@dataclass
class _Restore:
    """The result of a restore's steps and checks."""

    findings: list[Reason]
    not_checked: list[NotChecked] = field(default_factory=list)
    assumptions: list[Message] = field(default_factory=list)
    missing_proof: Sequence[MissingProof] = ()
    gaps: list[Message] = field(default_factory=list)  # the required checks that could not run


def judge_backup(recording: BackupRecording, policy: BackupPolicy) -> Judgement:
    """Return the verdict on the restore, the data's age and the comparison with the earlier nights.

    It is unknown if the lab could explain every failure, or if nothing failed but a check or a proof is missing.
    A failure in the backup's files stands in any case.
    """
    host = recording.host
    restore = _assess_restore(recording, policy)
    file_failures = [finding.as_reason() for finding in host.file_failures]
    comparison = _compare_nights(host.nights, policy)
    before_nights = merge_missing([*restore.missing_proof, *host.unproven_ages])
    missing_proof = merge_missing([*before_nights, *comparison.missing_proof])
    doubts = [*_list_doubts(recording, restore), *host.lab_failures]
    findings, gaps = [*file_failures, *restore.findings], restore.gaps
    is_explained = without_warnings(findings) or doubts or list_refusals(before_nights)
    if not (recording.checkpoints or host.passed_restore or is_explained):
        gaps = [message("The restored swarm was not observed")]

    def weigh_with(missing: Sequence[MissingProof]) -> tuple[BackupVerdict, Sequence[Message]]:
        causes = weigh(findings, doubts=doubts, gaps=gaps, missing_proof=missing).doubts
        return BackupVerdict.from_findings(findings, () if file_failures else causes), causes

    verdict, unknown_causes = weigh_with(missing_proof)
    if verdict is BackupVerdict.FAILED and policy.sizes.accepted:  # later runs ignore this one, so it accepts nothing
        return judge_backup(recording, replace(policy, sizes=replace(policy.sizes, accepted=())))
    return Judgement(
        verdict,
        restore.findings,
        file_failures,
        unknown_causes,
        [*restore.not_checked, *recording.not_covered],
        [*restore.assumptions, *recording.assumptions],
        missing_proof,
        before_nights,
        comparison,
        has_restored=weigh_with(before_nights)[0] is BackupVerdict.GOOD,
    )


def _assess_restore(recording: BackupRecording, policy: BackupPolicy) -> _Restore:
    restore = _Restore([finding.as_reason() for finding in recording.findings])
    if recording.host.passed_restore:
        restore.missing_proof = recording.host.passed_restore.missing_proof
    if not recording.checkpoints:
        return restore
    checkpoint = recording.checkpoints[-1]
    assessment, now = checkpoint.assess(), checkpoint.observation
    restore.findings += assessment.failures
    restore.not_checked += [*assessment.not_checked, *find_unchecked_expectations(now)]
    restore.assumptions += find_assumptions(now)
    unproven = [*find_unproven_expectations(now, restore.not_checked), *find_unproven_databases(now)]
    restore.missing_proof = policy.proof.apply(unproven)
    if not without_warnings(restore.findings):
        names = {missing.name for missing in restore.missing_proof}
        restore.gaps = [check.describe() for check in restore.not_checked if check.required and check.what not in names]
    return restore


def _list_doubts(recording: BackupRecording, restore: _Restore) -> list[str]:
    """Return why the lab may have caused the restore's result."""
    failures, health = without_warnings(restore.findings), recording.health
    doubts: list[str] = [*recording.doubts]
    # `servers` lists failed lab servers, which cast doubt even on a pass.
    if health and (failures or restore.gaps or list_refusals(restore.missing_proof) or health.servers):
        doubts += find_culprit({failure.cause for failure in failures}, health).explanation
    if failures and all(map(_may_be_caused_by_lab, failures)):
        doubts += (message("The cause may be the lab, not the backup: {why}", why=why) for why in recording.limitations)
    return doubts


def _may_be_caused_by_lab(failure: Reason) -> bool:
    """Whether a difference between the lab and production, such as a missing image, could explain the failure."""
    if failure.cause is Cause.STEP_FAILED:
        return Symptom.BACKUP_UNUSABLE not in failure.symptoms  # that would occur in production too
    # A query that exits with an error may be the lab's fault, but wrong output is the backup's. Only the latter has a
    # `final_after` time, after which a failure is conclusive.
    is_query_error = failure.cause in (Cause.QUERY_MISMATCH, Cause.DATABASE_UNUSABLE) and failure.final_after is None
    return failure.cause in TIMEOUT_CAUSES or is_query_error


def _compare_nights(nights: Nights | None, policy: BackupPolicy) -> Comparison:
    if nights is None:
        return Comparison()
    history = History(nights.earlier, frozenset(nights.unverified), [*nights.damage])
    return compare_with_earlier(nights.tonight, nights.earlier, policy.sizes, history)
