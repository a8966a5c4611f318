"""Turn a drill's recording into its verdict and findings. The commands and the replays all call `judge`."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import overload

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.attribution import LabHealth, find_culprit
from swarmdrill._internal.judge.faults.observation import FaultRecording
from swarmdrill._internal.judge.faults.properties import FaultJudgement, judge_faults
from swarmdrill._internal.judge.findings import list_findings
from swarmdrill._internal.judge.missing_proof import find_missing_proof, find_unexplained_changes, find_untested_data
from swarmdrill._internal.judge.placeholders import find_replaced_placeholders
from swarmdrill._internal.judge.policy import STRICT, Policy
from swarmdrill._internal.judge.proof import MissingProof, list_refusals
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason, without_warnings
from swarmdrill._internal.judge.recording import Checkpoint, Recording
from swarmdrill._internal.judge.weighing import weigh

_TOO_BUSY = message("The host was too busy to send probes on time, so it is unknown whether the target was met")
_CAUSES_OF_WRONG_PASSWORDS = {
    Cause.NOT_SERVING,
    Cause.SERVICE_DEGRADED,
    Cause.DATABASE_UNUSABLE,
    Cause.CHANGE_FAILED,
    Cause.FAILS_AT_RESTART,
}
_NO_RESTORE = message("The restored swarm was not observed")


@dataclass(frozen=True)
class Judgement:
    """The result of one disaster."""

    verdict: DrillVerdict
    findings: Sequence[Reason]
    doubts: Sequence[Message] = ()  # why the verdict is unknown
    missing_proof: Sequence[MissingProof] = ()
    untested: Sequence[MissingProof] | None = None  # the listed data that the disaster spared; None without a restore


@overload
def judge(recording: FaultRecording, policy: Policy = STRICT) -> FaultJudgement: ...  # type: ignore[overload-overlap]
@overload
def judge(recording: Recording, policy: Policy = STRICT) -> Judgement: ...
def judge(recording: Recording, policy: Policy = STRICT) -> Judgement | FaultJudgement:
    """Return the verdict and its findings. The result depends on nothing but the arguments."""
    if isinstance(recording, FaultRecording):
        return _judge_fault_drill(recording, policy)
    findings = list_findings(recording, policy)
    missing_proof, untested = assess_proof(recording.checkpoints, policy)
    causes = {failure.cause for failure in without_warnings(findings)}
    doubts = _list_doubts(recording, causes)
    gaps = () if causes or doubts else _list_gaps(recording)
    weighing = weigh(findings, doubts=doubts, gaps=gaps, missing_proof=missing_proof)
    verdict = weighing.verdict
    has_restore = any(checkpoint.follows_restore for checkpoint in recording.checkpoints)
    if verdict is DrillVerdict.WITH_LOSSES and not has_restore:
        verdict = DrillVerdict.DOES_NOT  # the first backup failed, so nothing was restored
    return Judgement(verdict, findings, weighing.doubts, missing_proof, untested)


def _list_doubts(recording: Recording, causes: set[Cause]) -> list[str]:
    """Return why the lab or Docker may have caused the failures, or may have hidden one."""
    doubts: list[str] = [*recording.doubts]
    health = recording.health or LabHealth(())
    if causes or doubts or health.servers:
        doubts += find_culprit(causes, health).explanation
    replaced = [
        proof
        for point in recording.checkpoints
        for proof in find_replaced_placeholders(point.baseline, point.observation)
    ]
    if replaced and causes and causes <= _CAUSES_OF_WRONG_PASSWORDS:  # the restored data may have the placeholder
        doubts += list_refusals(replaced)
    if causes == {Cause.TARGET_MISSED} and recording.probes_were_late:
        doubts.append(_TOO_BUSY)
    return doubts


def _list_gaps(recording: Recording) -> Sequence[str]:
    if not recording.checkpoints or not recording.checkpoints[-1].follows_restore:
        return [_NO_RESTORE]
    return [*recording.checkpoints[-1].assess().problems, *recording.undecided_targets]


def _judge_fault_drill(recording: FaultRecording, policy: Policy) -> FaultJudgement:
    judgement = judge_faults(recording, policy)
    restores = (trial.restore for trial in recording.trials if trial.restore)
    compared = [checkpoint for restore in restores for checkpoint in restore.contents.values()]
    missing_proof, untested = assess_proof(recording.final_contents, policy, compared)
    if judgement.verdict is DrillVerdict.RESTORES:
        gaps = []
        if policy.needs_tested_fault and all(trial.skipped for trial in recording.trials):
            gaps.append(message("None of the requested faults applies to this drill"))
        judgement = replace(judgement, unknown_causes=(*weigh((), gaps=gaps, missing_proof=missing_proof).doubts,))
    return replace(judgement, missing_proof=missing_proof, untested=untested)


def assess_proof(
    checkpoints: Sequence[Checkpoint], policy: Policy, other_restores: Iterable[Checkpoint] = ()
) -> tuple[Sequence[MissingProof], Sequence[MissingProof] | None]:
    """Return what one lab left not proven, and the data that it did not test. The latter is None without a restore."""
    if not checkpoints or not checkpoints[-1].baseline.data.restore_has_begun:
        return (), None
    unexplained = (change for restore in other_restores for change in find_unexplained_changes(restore))
    missing = policy.proof.apply([*find_missing_proof(checkpoints), *unexplained, *policy.skipped_steps])
    return missing, policy.proof.apply(find_untested_data(checkpoints[-1]))
