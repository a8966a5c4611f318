"""Check how a backup procedure behaves under faults, such as a full disk, and reach the verdict of a fault drill.

Five properties must hold: the exit status is truthful, the swarm keeps running, the last good backup survives, the next
backup works, and restoring a damaged backup is safe. A trial is one backup under one fault. A doubt is a reason, such
as a lab failure, why a result cannot be trusted. `restore_works` is whether a backup without a fault can be restored.
The `*_GENERATIONS` list the versions of the data that a restore may yield: the data at the backup under test
("attempt"), at the good backup before it ("last-good"), or just before the disaster ("live").
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.base.messages import Message, from_stored_text, join_messages, message, quoted
from swarmdrill._internal.judge.causes import ReasonGroup, arrange_findings
from swarmdrill._internal.judge.checks import Assessment
from swarmdrill._internal.judge.consequences import DATA_LOSSES
from swarmdrill._internal.judge.data_model import DataBaseline
from swarmdrill._internal.judge.failing_tasks import MISSING_IMAGE_ADVICE, TASK_ADVICE, TaskState
from swarmdrill._internal.judge.faults import runs
from swarmdrill._internal.judge.faults.names import CheckStatus, Fault, Property
from swarmdrill._internal.judge.faults.observation import FaultRecording, FaultTrial, Generation, RestoreObservation
from swarmdrill._internal.judge.findings import list_later_findings
from swarmdrill._internal.judge.policy import STRICT, Policy
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason, Severity, without_warnings
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.symptoms import Symptom, find_diagnosis
from swarmdrill._internal.judge.weighing import weigh

_NO_DESTINATION = message("The drill has no keep path or server, so the backup's files are unknown")
_NOT_REACHED = message("The drill ended before this check")
_NOTHING_RESTORES = message("No backup was seen to restore, even without a fault")
_UNPAUSE_AFTER_KILL = message("No trap runs after SIGKILL, so the next backup must unpause what it finds paused.")
_MAX_QUOTED_FAILURES = 2
_Describer = Callable[[Message], Message]  # turns the text of the failed checks into the sentence about a violation


@dataclass(frozen=True)
class PropertyResult:
    """The result for one property in one trial. `detail` explains it, and a violation also has its `reason`."""

    status: CheckStatus
    detail: str = ""
    reason: Reason | None = None
    findings: Sequence[ReasonGroup[Reason]] = ()  # the failed checks behind a violation


_NOT_APPLICABLE = PropertyResult(CheckStatus.NOT_APPLICABLE)
_HOLDS = PropertyResult(CheckStatus.HOLDS)
_UNREACHED_RESULT = PropertyResult(CheckStatus.NOT_CHECKED, _NOT_REACHED)


@dataclass(frozen=True)
class JudgedTrial:
    trial: FaultTrial
    results: dict[Property, PropertyResult]  # empty if the trial was skipped or has doubts
    unknown_causes: tuple[str, ...] = ()  # the doubts, which make the verdict unknown

    @property
    def violations(self) -> list[Reason]:
        return [each.reason for each in self.results.values() if each.reason]

    def arrange_violations(self) -> list[ReasonGroup[Reason]]:
        """Return each violation that needs a fix of its own, with the failed checks and violations that it explains."""
        findings = {
            name: ReasonGroup([result.reason], [each for finding in result.findings for each in finding.consequences])
            for name, result in self.results.items()
            if result.reason
        }
        cause, effect = Property.SWARM_RUNS, Property.NEXT_BACKUP_WORKS
        if self.trial.fault is Fault.KILLED:  # then it is the next backup that must bring the swarm back
            cause, effect = effect, cause
        if cause in findings and effect in findings:
            findings[cause].consequences.extend(findings.pop(effect).reasons)
        return list(findings.values())


@dataclass(frozen=True)
class FaultJudgement:
    """The result of a fault drill. `failures` and `unknown_causes` are those that belong to no single trial."""

    trials: tuple[JudgedTrial, ...]
    failures: tuple[Reason, ...]
    unknown_causes: tuple[str, ...]
    not_exercised: tuple[str, ...] = ()  # the data that drill.yaml lists and the disaster spared
    unproven: tuple[str, ...] = ()  # the data whose restore was not checked
    warnings: tuple[Reason, ...] = ()  # about the data of the final restore, and about the steps
    missing_proof: Sequence[MissingProof] = ()
    untested: Sequence[MissingProof] | None = None  # the listed data that the disaster spared; None without a restore

    @property
    def verdict(self) -> DrillVerdict:
        """The verdict. Doubts count only as gaps, because the lab was ruled out as each violation was recorded."""
        reasons = [*self.failures, *(reason for each in self.trials for reason in each.violations)]
        doubts = [*self.unknown_causes, *(doubt for each in self.trials for doubt in each.unknown_causes)]
        return weigh(reasons, gaps=doubts).verdict


def _judge_assessment(assessment: Assessment, cause: Cause, describe: _Describer) -> PropertyResult:
    """Return VIOLATED if a check failed, with its text from `describe`; else UNKNOWN for missing data; else HOLDS."""
    if not assessment.problems:  # no check failed, and no required check lacked data
        return _HOLDS
    if not assessment.failures:
        return PropertyResult(CheckStatus.UNKNOWN, join_messages(assessment.problems))
    findings = arrange_findings(assessment.failures)
    causes = [each.text for finding in findings for each in finding.reasons]
    text = describe(join_messages(causes[:_MAX_QUOTED_FAILURES]))
    lines = (line for each in assessment.failures for line in (each.text, *each.evidence))
    reason = Reason(cause, text, evidence=tuple(dict.fromkeys(lines)))
    return PropertyResult(CheckStatus.VIOLATED, text, reason, findings)


def _judge_restore(
    restore: RestoreObservation | None, accepted: Collection[Generation], cause: Cause, describe: _Describer
) -> PropertyResult:
    """Check that a restore yielded one of the `accepted` generations. It is None if the drill ended before it."""
    if restore is None:
        return _UNREACHED_RESULT
    if restore.doubts:
        return PropertyResult(CheckStatus.UNKNOWN, join_messages(map(quoted, restore.doubts)))
    return _judge_assessment(runs.assess_restore(restore, accepted), cause, describe)


def check_honest_exit(trial: FaultTrial, *, restore_works: bool) -> PropertyResult:
    """Check that a backup that exits 0 wrote new data and can be restored."""
    backup = trial.backup
    if backup is None:
        return _NOT_APPLICABLE
    if backup.steps.failures:  # the backup reported its failure
        return _HOLDS
    if backup.new_files is None:  # the files at the destination could not be counted
        return PropertyResult(CheckStatus.NOT_CHECKED, _NO_DESTINATION)
    if backup.new_files == 0:
        text = message("The backup exited 0, but wrote no new data")
        reason = Reason(Cause.FALSE_SUCCESS, text, evidence=(text, *backup.steps.output))
        return PropertyResult(CheckStatus.VIOLATED, text, reason)
    if not restore_works:
        return PropertyResult(CheckStatus.NOT_CHECKED, _NOTHING_RESTORES)
    return _judge_restore(
        trial.restore,
        runs.NEW_BACKUP_GENERATIONS,
        Cause.FALSE_SUCCESS,
        lambda why: message("The backup exited 0, but does not restore: {why}", why=why),
    )


def check_swarm_runs(trial: FaultTrial) -> PropertyResult:
    """Check that Docker and the services run after the backup."""
    if trial.backup is None:
        return _NOT_APPLICABLE

    def describe(why: Message) -> Message:
        if trial.fault is Fault.KILLED:
            return message("The next backup did not bring the swarm back: {why}", why=why)
        return message("The backup did not leave the swarm running: {why}", why=why)

    # A backup cannot trap SIGKILL, so for that fault the services only have to run after the next backup.
    backup = trial.next_backup if trial.fault is Fault.KILLED else trial.backup
    if backup is None or backup.swarm is None:  # `swarm` is the check of the swarm after that backup
        return _UNREACHED_RESULT
    result = _judge_assessment(backup.swarm.assess(), Cause.LEFT_DOWN, describe)
    if result.reason is None:
        return result
    evidence = (*result.reason.evidence, *backup.steps.failures, *backup.steps.output)
    advice = _advise_on_outage(result.findings, trial.fault)
    return replace(result, reason=replace(result.reason, evidence=evidence, specific_advice=advice))


def _advise_on_outage(findings: Sequence[ReasonGroup[Reason]], fault: Fault) -> Message | None:
    """Return the advice for an outage that starting Docker and the services would not end; otherwise None."""
    diagnoses = [find_diagnosis(finding.reasons[0].symptoms) for finding in findings]
    if diagnoses == [Symptom.TASK_PAUSED]:
        return _UNPAUSE_AFTER_KILL if fault is Fault.KILLED else TASK_ADVICE[TaskState.PAUSED]
    return MISSING_IMAGE_ADVICE if diagnoses == [Symptom.IMAGE_MISSING] else None


def check_last_backup_safe(trial: FaultTrial, *, restore_works: bool) -> PropertyResult:
    """Check that a restore from the files that the fault left yields the last good backup, or something newer."""
    backup = trial.backup
    if backup is None:
        return _NOT_APPLICABLE
    if backup.new_files is None:
        return PropertyResult(CheckStatus.NOT_CHECKED, _NO_DESTINATION)
    if not restore_works:
        return PropertyResult(CheckStatus.NOT_CHECKED, _NOTHING_RESTORES)
    if backup.is_unchanged:  # the destination still has exactly the last good backup
        return _HOLDS
    return _judge_restore(
        trial.restore,
        runs.ANY_BACKUP_GENERATIONS,
        Cause.LAST_BACKUP_LOST,
        lambda why: message("The last good backup no longer restores: {why}", why=why),
    )


def check_next_backup_works(trial: FaultTrial) -> PropertyResult:
    """Check that the next backup exits 0 and writes new data, although nobody has cleaned up."""
    if trial.backup is None:
        return _NOT_APPLICABLE
    if trial.next_backup is None:
        return _UNREACHED_RESULT
    # If the faulty backup left the swarm down, `check_swarm_runs` reports that, so ignore the swarm here.
    was_running = trial.backup.swarm is not None and not trial.backup.swarm.assess().failures  # after the faulty backup
    assessment = runs.assess_backup(trial.next_backup if was_running else replace(trial.next_backup, swarm=None))
    result = _judge_assessment(
        assessment, Cause.NEXT_BACKUP_FAILED, lambda why: message("The next backup did not work: {why}", why=why)
    )
    if result.status is not CheckStatus.HOLDS or not trial.had_idle_backup:
        return result
    # `had_idle_backup`: between the faulty backup and `next_backup`, another one exited 0 without writing anything.
    # Writing nothing is correct only if the fault left a complete backup, so the files that it left must restore.
    return _judge_restore(
        trial.restore,
        runs.NEW_BACKUP_GENERATIONS,
        Cause.NEXT_BACKUP_FAILED,
        lambda why: message("The next backup exited 0 without completing the unfinished one: {why}", why=why),
    )


def check_safe_restore(trial: FaultTrial) -> PropertyResult:
    """Check that the restore of a damaged backup recovers from an older one, or fails without touching the swarm."""
    if trial.fault is not Fault.BACKUP_DAMAGED:
        return _NOT_APPLICABLE
    live_restore = trial.live_restore  # on the running swarm, whereas `trial.restore` follows a disaster
    if live_restore is None:
        return _UNREACHED_RESULT
    if live_restore.steps.failures:  # it reported the damage, which is safe if it changed nothing
        return _name_destroyed_data(_check_swarm_untouched(live_restore), live_restore)

    def describe(why: Message) -> Message:
        return message("The restore exited 0 without recovering: {why}", why=why)

    live_result = _judge_restore(live_restore, runs.ANY_BACKUP_GENERATIONS, Cause.UNSAFE_RESTORE, describe)
    if live_result.status is not CheckStatus.HOLDS:
        return _name_destroyed_data(live_result, live_restore)
    # On a running swarm, a restore that did nothing looks as good as one that worked. So it also runs after a disaster.
    if trial.restore is not None and trial.restore.steps.failures:  # there it may fail, as long as it says so
        return _HOLDS
    return _judge_restore(trial.restore, runs.ANY_BACKUP_GENERATIONS, Cause.UNSAFE_RESTORE, describe)


def _name_destroyed_data(result: PropertyResult, live_restore: RestoreObservation) -> PropertyResult:
    """Begin a violation's text with the live data that is gone, which matters more than any outage."""
    failures = (each for finding in result.findings for each in (*finding.reasons, *finding.consequences))
    names = [
        *live_restore.destroyed,
        *(each.subject for each in failures if each.cause in DATA_LOSSES and each.subject),
    ]
    if result.reason is None or not names:
        return result
    text = message(
        "The restore destroyed live data in {names:,}. {why}", names=dict.fromkeys(names), why=result.reason.text
    )
    return replace(result, detail=text, reason=replace(result.reason, text=text))


def _check_swarm_untouched(failed_restore: RestoreObservation) -> PropertyResult:
    """Check that a restore that failed on the running swarm neither stopped nor changed anything."""
    if failed_restore.doubts:
        return PropertyResult(CheckStatus.UNKNOWN, join_messages(map(quoted, failed_restore.doubts)))
    ignoring_exit_status = replace(failed_restore, steps=replace(failed_restore.steps, failures=()))
    swarm = runs.assess_restore(ignoring_exit_status, runs.LIVE_GENERATION_ONLY)
    evidence = (*failed_restore.steps.failures, *failed_restore.steps.output)
    # `stopped` describes the engines and services that the restore was seen to stop. They explain other outages.
    outages = (Reason(Cause.ENGINE_LEFT_STOPPED, quoted(each), evidence=evidence) for each in failed_restore.stopped)
    # A restore that fails is meant to leave the managers with their state.
    harm = (failure for failure in swarm.failures if failure.cause is not Cause.NOT_RESTORED)
    return _judge_assessment(
        replace(swarm, failures=(*outages, *harm)),
        Cause.UNSAFE_RESTORE,
        lambda why: message("The restore failed only after it had touched the running swarm: {why}", why=why),
    )


def judge_trial(trial: FaultTrial, *, restore_works: bool) -> JudgedTrial:
    """Check every property. A trial has no results if it was skipped, its fault had no effect or the lab failed."""
    if trial.skipped or trial.doubts:
        return JudgedTrial(trial, results={}, unknown_causes=trial.doubts)
    results = {
        Property.HONEST_EXIT: check_honest_exit(trial, restore_works=restore_works),
        Property.SWARM_RUNS: check_swarm_runs(trial),
        Property.LAST_BACKUP_SAFE: check_last_backup_safe(trial, restore_works=restore_works),
        Property.NEXT_BACKUP_WORKS: check_next_backup_works(trial),
        Property.SAFE_RESTORE: check_safe_restore(trial),
    }
    doubts = [each.detail for each in results.values() if each.status is CheckStatus.UNKNOWN]
    backup_exited_0 = trial.backup is not None and not trial.backup.steps.failures
    if trial.blocks_every_write and backup_exited_0 and results[Property.HONEST_EXIT].status is CheckStatus.HOLDS:
        doubts.append(message("The fault did not take effect: the backup still wrote everything that it needed"))
    return JudgedTrial(trial, results, tuple(dict.fromkeys(doubts)))


def judge_faults(recording: FaultRecording, policy: Policy = STRICT) -> FaultJudgement:
    """Judge every trial, and the backups and restores without a fault that they rely on."""
    # A failure of the first backups ends the drill. If the recording has doubts, the lab may be at fault: ignore it.
    first_backups = () if recording.doubts else recording.first_backups
    backup_failures = (failure for backup in first_backups for failure in runs.assess_backup(backup).failures)
    failures = [replace(failure, at_fault="backup") for failure in backup_failures]
    # `final_restore` is of the backup made after all faults. `first_restore`, of the one before them, ran if it failed.
    after_faults = _check_faultless_restore(recording.final_restore)
    before_faults = _check_faultless_restore(recording.first_restore)
    doubts = [*recording.doubts]
    doubts += [each.detail for each in (after_faults, before_faults) if each.status is CheckStatus.UNKNOWN]
    restore_works = _HOLDS in (after_faults, before_faults)
    trials = [judge_trial(each, restore_works=restore_works) for each in recording.trials]
    if after_faults.status is CheckStatus.VIOLATED:
        failures += _blame_failed_final_restore(recording, trials, before_faults, after_faults)
    checkpoints = recording.final_contents
    later_findings = list_later_findings(checkpoints, policy)
    unproven = tuple(finding.subject for finding in later_findings if finding.cause is Cause.DATA_NOT_PROVEN)
    not_exercised = tuple(_list_unexercised_data(checkpoints))
    if after_faults == _HOLDS:  # otherwise a failure says more, or the lab is in doubt
        failures += without_warnings(later_findings)
    later_warnings = [finding for finding in later_findings if finding.severity is Severity.WARNING]
    warnings = (
        *(warning for warning in later_warnings if warning.cause is not Cause.DATA_NOT_PROVEN),
        *_list_start_warnings(recording),
        *(finding.as_reason() for finding in recording.findings),
    )
    judgement = FaultJudgement(tuple(trials), tuple(failures), tuple(doubts), not_exercised, unproven, warnings)
    is_cut_short = any(result is _UNREACHED_RESULT for each in trials for result in each.results.values())
    if judgement.verdict is DrillVerdict.RESTORES and (is_cut_short or not restore_works):  # RESTORES is a pass
        return replace(judgement, unknown_causes=(_NOT_REACHED,))  # an incomplete drill cannot pass
    return judgement


def _blame_failed_final_restore(
    recording: FaultRecording, trials: list[JudgedTrial], before_faults: PropertyResult, after_faults: PropertyResult
) -> Sequence[Reason]:
    """Record the violation in the trial that caused it. If no trial did, return failures of the whole drill."""
    # If the backup before the faults restores, a fault spoiled the later backups although they seemed to work.
    suspects = [each for each in trials if each.results.get(Property.NEXT_BACKUP_WORKS) == _HOLDS]
    if before_faults == _HOLDS and suspects:
        suspects[-1].results[Property.NEXT_BACKUP_WORKS] = after_faults  # blame the last such fault
        return ()
    if before_faults.status is CheckStatus.UNKNOWN:  # the caller reports that as a doubt
        return ()
    earliest_failed = recording.first_restore if before_faults.reason else recording.final_restore
    return runs.assess_restore(earliest_failed, runs.NEW_BACKUP_GENERATIONS).failures if earliest_failed else ()


def _check_faultless_restore(restore: RestoreObservation | None) -> PropertyResult:
    """Check the restore of a backup that had no fault. A violation is worded for the backup made after the faults."""
    if restore is None:
        return _NOT_APPLICABLE
    return _judge_restore(
        restore,
        runs.NEW_BACKUP_GENERATIONS,
        Cause.NEXT_BACKUP_FAILED,
        lambda why: message("The backup that was made after the faults does not restore: {why}", why=why),
    )


def _list_start_warnings(recording: FaultRecording) -> list[Reason]:
    """Return the first warning of each kind about how a restore started the managers, and name any fault before it."""
    text_by_cause: dict[Cause, Message] = {}
    for restore in filter(None, (recording.final_restore, recording.first_restore)):
        for cause, text in restore.start_warnings.items():
            text_by_cause.setdefault(cause, from_stored_text(text))
    for trial in recording.trials:
        for cause, text in trial.restore.start_warnings.items() if trial.restore else ():
            text_by_cause.setdefault(cause, message("{name}: {why}", name=trial.fault.value, why=text))
    return [Reason(cause, text) for cause, text in text_by_cause.items()]


def _list_unexercised_data(restored: Sequence[Checkpoint]) -> Iterator[str]:
    """Name the listed data that survived the disaster, so that a backup without it could still have passed."""
    data = restored[-1].baseline.data if restored else DataBaseline()
    return (str(each) for each in data.stores if each.is_listed and not data.destroyed_copies(each))
