"""Reach the verdict of a whole run of `certify` from those of its labs, which `judge.verdict` has reached.

Every function is pure.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import kind_of, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.certify.faults.outcome import FaultFinding, FaultOutcome, FaultReport
from swarmdrill._internal.judge.proof import MissingProof, merge_missing
from swarmdrill._internal.judge.reasons import DrillVerdict, worst_verdict
from swarmdrill._internal.judge.weighing import weigh
from swarmdrill._internal.pipeline.outcome import DrillOutcome
from swarmdrill._internal.request.disaster_traits import DataImpact, traits_of
from swarmdrill._internal.request.drill_file import DisasterName, Drill


@dataclass(frozen=True)
class RunJudgement:
    verdict: DrillVerdict
    missing_proof: Sequence[MissingProof]


def find_refusal(labs: Sequence[DrillOutcome | FaultOutcome]) -> str:
    """Return why the run has no verdict, because the drill is invalid or the lab lacks something; empty if it has."""
    # Believe that the drill is invalid only if all labs say so: one may just have been too slow.
    if labs and all(lab.bad_request for lab in labs):
        return labs[0].bad_request
    verdicts = {lab.verdict if isinstance(lab, DrillOutcome) else lab.report.verdict for lab in labs}
    unmet = [lab.bad_request for lab in labs if isinstance(lab, DrillOutcome) and lab.has_unmet_need]
    has_failed = not verdicts <= {DrillVerdict.RESTORES, DrillVerdict.UNKNOWN}  # a real failure outweighs a lack
    return unmet[0] if unmet and not has_failed else ""


def untested_disaster(disaster: DisasterName, causes: Sequence[str] = ()) -> DrillOutcome:
    """Return the outcome of a lab that has left no recording."""
    return DrillOutcome(disaster, DrillVerdict.UNKNOWN, unknown_causes=tuple(causes))


def untested_faults(disaster: DisasterName, causes: Sequence[str]) -> FaultReport:
    """Return the report of a fault drill's lab that has left no recording."""
    return FaultReport(DrillVerdict.UNKNOWN, disaster, unknown_causes=tuple(causes))


def judge_trials(verdicts: Sequence[DrillVerdict], planned_count: int) -> DrillVerdict:
    """Return the verdict of one disaster. A trial whose lab broke has none, and counts as unknown."""
    return worst_verdict([*verdicts, DrillVerdict.UNKNOWN] if len(verdicts) < planned_count else verdicts)


def judge_run(worst: DrillVerdict, drill: Drill, labs: Sequence[DrillOutcome | FaultOutcome]) -> RunJudgement:
    """Weigh what any lab left not proven, and what none tested. `worst` is the worst verdict of the labs."""
    missing = [proof for lab in labs for proof in lab.missing_proof]
    merged = merge_missing([*missing, *_find_untested(drill, labs)])
    return RunJudgement(worst_verdict([worst, weigh((), missing_proof=merged).verdict]), merged)


def judge_removed_disasters(status: ExitStatus, removed: Collection[DisasterName]) -> ExitStatus:
    """Fail a drill once if it has dropped a disaster since its last pass, so that the loss of coverage is noticed."""
    return ExitStatus.FAILED if removed and status is ExitStatus.GOOD else status


def judge_superseded(verdict: DrillVerdict, *, is_superseded: bool) -> DrillVerdict:
    """Return what a certificate still says. A pass no longer counts once a later run has ended without a verdict."""
    return DrillVerdict.UNKNOWN if is_superseded and verdict is DrillVerdict.RESTORES else verdict


def status_of_unpassed_faults(findings: Collection[FaultFinding]) -> ExitStatus:
    return ExitStatus.FAILED if findings else ExitStatus.LAB_BROKE


def _find_untested(drill: Drill, labs: Sequence[DrillOutcome | FaultOutcome]) -> list[MissingProof]:
    """Return the data that every lab spared, unless a disaster that was not restored in this run may test it."""
    restored = {each.disaster for each in labs if each.untested is not None}
    if any(traits_of(each).may_destroy_stores for each in drill.disaster_names if each not in restored):
        return []
    by_lab = [{each.name: each for each in lab.untested} for lab in labs if lab.untested is not None]
    names = [name for first in by_lab[:1] for name in first if all(name in each for each in by_lab)]
    untested = [max((lab[name] for lab in by_lab), key=_is_partly_destroyed) for name in names]
    if any(traits_of(each).data is DataImpact.ALL_LOST for each in restored):
        return [*map(_explain_early_return, untested)]
    return untested


def _is_partly_destroyed(missing: MissingProof) -> bool:
    return kind_of(missing.why) is NoteKind.PARTLY_DESTROYED


def _explain_early_return(missing: MissingProof) -> MissingProof:
    """Replace the advice to add volumes-lost, for a run in which a disaster did destroy all data."""
    if kind_of(missing.next_step) is not NoteKind.NEEDS_VOLUMES_LOST:
        return missing
    return replace(
        missing,
        why=message("It was in place again before the restore began"),
        next_step=message("Let only the restore steps bring it back, not `keep`, `provision` or its own service."),
    )
