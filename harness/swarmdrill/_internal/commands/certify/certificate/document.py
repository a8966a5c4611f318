"""Define `certificate.json`, and build it from the outcomes of the trials. A trial is one run of one disaster."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace
from datetime import UTC, datetime

from pydantic import ConfigDict, TypeAdapter
from pydantic.dataclasses import dataclass

import swarmdrill
from swarmdrill._internal.base.messages import Message, kind_of, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.base.statistics import wilson_interval
from swarmdrill._internal.commands.certify.certificate.faults import FAULTS_STATEMENT, NO_FAULTS_CAVEAT, count_unchecked
from swarmdrill._internal.commands.certify.faults.outcome import FaultReport
from swarmdrill._internal.commands.certify.run_verdict import judge_trials, untested_disaster
from swarmdrill._internal.explain.step_errors import without_notices_of
from swarmdrill._internal.judge.coverage import worst_rows
from swarmdrill._internal.judge.database_results import DatabaseResult
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, worst_verdict
from swarmdrill._internal.judge.results import BeforeAfter, CoverageRow, NotChecked
from swarmdrill._internal.pipeline import outcome
from swarmdrill._internal.pipeline.job import DISASTER_SCENARIO_ID, JobError
from swarmdrill._internal.pipeline.outcome import Costs, DrillOutcome, StoredDisaster, StoredReason
from swarmdrill._internal.reports.signature import CERTIFICATE_PREDICATE
from swarmdrill._internal.reports.stored_notes import KeepsNoteKinds
from swarmdrill._internal.request.disaster_traits import LostMachines, StateImpact, traits_of
from swarmdrill._internal.request.drill_file import Disaster, DisasterName, LoadedDrill
from swarmdrill._internal.request.faults import ALL_FAULTS, MIN_MANAGERS_FOR_ELECTION, select_applicable

_FORBID_EXTRA = ConfigDict(extra="forbid", use_attribute_docstrings=True)
_SWARM_STATEMENT = message(
    "Swarm objects, nodes, tasks and networks match the baseline, except for items listed as not checked."
)
PROBES_STATEMENT = message("Your probes pass on as many nodes as before.")
# A stand-in is a built-in image that a service runs in the lab instead of its own.
STAND_IN_CAVEAT = message("Whether your own programs work after the restore. Stand-ins ran in their place.").with_kind(
    NoteKind.STAND_INS
)
# These apply if the procedure recreates the swarm's objects, with new ids, instead of restoring the state.
RECREATION_CAVEATS = (
    message("The contents of recreated secrets that no container uses."),
    message("Network subnets, service addresses and join tokens, which are allocated again."),
)


@dataclass(frozen=True, config=_FORBID_EXTRA)
class CertifiedTrial:
    """One trial of a disaster.

    Args:
        artifacts: the SHA-256 of the second backup's files, by machine.
        images: the ids of the images that the services ran, by name.
    """

    verdict: DrillVerdict
    phases: Sequence[outcome.StoredPhase]
    artifacts: dict[str, str]
    images: dict[str, str]
    timeline: outcome.StoredTimeline | None = None


@dataclass(frozen=True, config=_FORBID_EXTRA)
class DisasterResult:
    """All trials of one disaster. `measured` has one entry per trial.

    `restored` counts the trials that passed. `phases`, `steps` and `artifacts` are from the last trial.
    `each_trial` is in the order of `measured`; older certificates do not have it.
    `services` and `nodes` are from the trial with the worst verdict.
    """

    disaster: StoredDisaster
    verdict: DrillVerdict
    trials: int  # the number that have an outcome
    measured: Sequence[Costs]  # what each trial cost, such as its durations
    phases: Sequence[outcome.StoredPhase]
    steps: Sequence[outcome.StoredStep]
    docker: Sequence[Text]
    remarks: Sequence[Text]
    artifacts: dict[str, str]
    restored: int = 0
    each_trial: Sequence[CertifiedTrial] = ()
    services: Sequence[BeforeAfter] = ()
    nodes: Sequence[BeforeAfter] = ()
    not_checked: Sequence[NotChecked] = ()
    unknown_causes: Sequence[Text] = ()
    coverage: Sequence[CoverageRow] = ()
    """Each volume, bind mount and image, with its worst result in any trial."""
    only_in_state: Sequence[Text] = ()
    """The objects that no Compose file describes."""
    assumptions: Sequence[Text] = ()
    """Anything that the lab supplied for the restore and a real disaster would not."""
    unproven: Sequence[Text] = ()
    """The listed data that the disaster destroyed and whose restore was not checked."""
    step_errors: Sequence[outcome.StepErrors] = ()
    """The errors that the steps printed in the trial with the worst verdict, even if it passed."""
    transcript: str = ""
    """The name of that trial's transcript in the reports directory."""
    never_ran: Sequence[Text] = ()
    """The services that did not work even before the first backup, so that the verdict does not cover them."""
    databases: Sequence[DatabaseResult] = ()
    """The listed databases, in the trial with the worst verdict."""
    empty_stores: Sequence[Text] = ()
    """The volumes and bind mounts of which no row or file came back in that trial."""
    course: outcome.DrillCourse | None = None
    """The times behind that trial's timeline; null if it did not reach the restore."""
    load_balancers: Sequence[Text] = ()
    """The service VIPs and ingress ports that carried traffic after that trial's restore."""
    lost_machines: Sequence[str] = ()
    """The machines that the disaster destroyed in any trial; empty in older certificates."""
    tested_state: bool | None = None
    """Whether the restore had to bring back the swarm's state, or was seen to; null in older certificates."""

    @property
    def pass_rate_interval(self) -> tuple[float, float]:
        """The 95 % confidence interval of the share of passing trials."""
        return wilson_interval(self.restored, self.trials)


@dataclass(frozen=True, config=_FORBID_EXTRA)
class DrilledFile:
    """An input file's name and SHA-256."""

    name: Text
    sha256: str


@dataclass(frozen=True, config=_FORBID_EXTRA)
class Certificate(KeepsNoteKinds):
    """The content of `certificate.json`.

    Args:
        verdict: the worst verdict of any disaster.
        previous: the SHA-256 of the certificate before this one, empty for the first.
        repeat: the command that repeats the run.
        left_out: the disasters of the drill that were not drilled this time.
        substitutions: how the stacks in the lab differed from their files.
        assumptions: those of all disasters.
        unproven: the listed data that any disaster left not proven, or that none tested.
        strict: whether the lab returned nothing from a lost disk.
        observations: the SHA-256 of this run's observations.json.
    """

    format: str
    name: Text
    verdict: DrillVerdict
    issued: datetime
    swarmdrill: str  # its version
    lab: dict[str, str]
    subjects: Sequence[DrilledFile]  # the input files, except those that may hold a password
    disasters: Sequence[DisasterResult]
    reasons: Sequence[StoredReason]
    proves: Sequence[Text]
    does_not_prove: Sequence[Text]
    repeat: Text
    previous: str = ""
    left_out: Sequence[StoredDisaster] = ()
    substitutions: Sequence[Text] = ()
    assumptions: Sequence[Text] = ()
    unproven: Sequence[Text] = ()
    strict: bool = False
    observations: str = ""
    faults: FaultReport | None = None
    """The result of testing the faults; null if none was tested."""
    faults_left_out: Sequence[Fault] = ()
    """The faults of the drill that were not tested this time."""
    missing_proof: Sequence[MissingProof] = ()
    """Each listed store and traffic step that is not proven. One that is refused makes a pass unknown."""
    note_kinds: dict[str, NoteKind] = field(default_factory=dict, compare=False)
    """The kind of each note or doubt that has one, by its text."""

    @property
    def can_change_leader(self) -> bool:
        return int(self.lab.get("managers", 0)) >= MIN_MANAGERS_FOR_ELECTION

    @property
    def has_stand_ins(self) -> bool:
        return NoteKind.STAND_INS in map(kind_of, self.does_not_prove)

    @property
    def untested_objects(self) -> list[str]:
        """The objects that exist only in the swarm's state, if this run passed without testing its loss."""
        if self.verdict is not DrillVerdict.RESTORES or any(map(_has_tested_state, self.disasters)):
            return []
        if self.faults and traits_of(self.faults.disaster).machines is LostMachines.ALL_MANAGERS:
            return []
        names = dict.fromkeys(name for result in self.disasters for name in result.only_in_state)
        secrets = [name for name in names if name.startswith("secret/")]  # first, because nobody can read them back
        others = [name for name in names if name not in secrets]
        has_lost_secrets = any(result.disaster == Disaster.SECRETS_REMOVED for result in self.disasters)
        return others if has_lost_secrets else [*secrets, *others]

    @property
    def gaps(self) -> list[Message]:
        """The requested parts that did not run or no longer work. Every headline has them."""
        never_ran = {name for result in self.disasters for name in result.never_ran}
        never_ran.update(self.faults.never_ran if self.faults else ())
        gaps = [message("never ran: {names:,}", names=sorted(never_ran))] if never_ran else []
        if steps := sorted({each.subject for each in self.reasons if each.id == Cause.TRAFFIC_FAILED}):
            gaps.append(message("no longer works: {names:,}", names=steps))
        found = [(each.id, each.text) for each in self.reasons]
        found += [(each.id, each.text) for each in (self.faults.warnings if self.faults else ())]
        if self.verdict is DrillVerdict.RESTORES:  # otherwise it is a failure, or less important than one
            for text in dict.fromkeys(text for id_, text in found if id_ == Cause.WRONG_ADDRESS):
                gaps.append(message("{why}: give it that address, or build a new swarm", why=text))
        return [*gaps, *count_unchecked(self.faults)] if self.faults else gaps


def _has_tested_state(result: DisasterResult) -> bool:
    if result.tested_state is None:
        return traits_of(result.disaster).state is StateImpact.DESTROYED
    return result.tested_state


CERTIFICATE_ADAPTER: TypeAdapter[Certificate] = TypeAdapter(Certificate)


def build_certificate(
    drill: LoadedDrill,
    files: Sequence[DrilledFile],
    disasters: Sequence[DisasterName],
    outcomes: Sequence[DrillOutcome],
    lab: Mapping[str, str],
    *,
    trial_count: int,
    repeat_command: str,
    previous_digest: str = "",
    errors: Sequence[JobError] = (),
    substitutions: Sequence[Message] = (),
    has_stand_ins: bool = False,
    observations_digest: str = "",
) -> Certificate:
    """Combine the outcomes into a certificate. A disaster without an outcome gets the verdict "unknown"."""
    results = [_summarize_trials(disaster, outcomes, trial_count, errors) for disaster in disasters]
    verdict = worst_verdict(each.verdict for each in results)
    probe_statements = [PROBES_STATEMENT] if drill.spec.probes and not has_stand_ins else []
    restored = message(
        "The procedure restored this stack after {disasters}, in a lab of this size.",
        disasters=[disaster.value for disaster in disasters],
    )
    proven = (restored, _SWARM_STATEMENT, *probe_statements) if verdict is DrillVerdict.RESTORES else ()
    recreation_caveats = () if drill.spec.judge.ids == "same" else RECREATION_CAVEATS
    stand_in_caveats = (STAND_IN_CAVEAT,) if has_stand_ins else ()
    return Certificate(
        format=CERTIFICATE_PREDICATE,
        name=drill.spec.name,
        verdict=verdict,
        issued=datetime.now(UTC).replace(microsecond=0),
        swarmdrill=swarmdrill.__version__,
        lab=dict(lab),
        subjects=tuple(files),
        disasters=tuple(results),
        reasons=tuple(dict.fromkeys(reason for each in outcomes for reason in each.reasons)),
        proves=tuple(proven),
        does_not_prove=(*_list_general_caveats(has_disasters=bool(disasters)), *recreation_caveats, *stand_in_caveats),
        repeat=repeat_command,
        previous=previous_digest,
        left_out=tuple(each for each in drill.spec.disaster_names if each not in disasters),
        substitutions=tuple(substitutions),
        assumptions=tuple(dict.fromkeys(line for each in results for line in each.assumptions)),
        unproven=tuple(dict.fromkeys(name for each in results for name in each.unproven)),
        strict=drill.spec.strict,
        observations=observations_digest,
    )


def _list_general_caveats(*, has_disasters: bool) -> Iterator[Message]:
    yield message("Whether your real backups run and are readable. Test one with `swarmdrill verify --drill`.")
    if has_disasters:
        yield message("Volumes, bind mounts and images that the coverage table does not show as back.")
    else:  # a run of faults only has no coverage table
        yield message("Images, and the volumes and bind mounts that `data` does not list.")
    yield message(
        "The backup's schedule. The drill started each backup itself, so no cron entry, timer or scheduler was tested."
    )
    yield message("Cluster volumes (CSI).")
    yield message("Timings on your own hardware and network. These were measured in the lab.")


def add_faults(certificate: Certificate, drill: LoadedDrill, report: FaultReport | None) -> Certificate:
    """Return the certificate with the result of the faults injected into backups, or a note that none was."""
    tested = report.table() if report else {}  # keyed by fault
    has_shares = bool(drill.spec.lab.share_paths)
    managers = int(certificate.lab.get("managers", 0))
    listed = select_applicable(drill.spec.faults, has_shares=has_shares, managers=managers)
    untested = [each for each in listed if each not in tested]
    certificate = replace(certificate, faults_left_out=untested)
    if report is None:
        return replace(certificate, does_not_prove=(*certificate.does_not_prove, NO_FAULTS_CAVEAT))
    verdict = worst_verdict([report.verdict, *(each.verdict for each in certificate.disasters)])
    disaster_statements = certificate.proves if certificate.disasters else ()  # a run may test only faults
    caveats = list(certificate.does_not_prove)
    applicable = select_applicable([ALL_FAULTS], has_shares=has_shares, managers=managers)
    if others := [each.value for each in applicable if each not in tested]:
        caveats.append(message("Faults not tested in this run: {faults:,}.", faults=others))
    return replace(
        certificate,
        verdict=verdict,
        proves=(*disaster_statements, FAULTS_STATEMENT) if verdict is DrillVerdict.RESTORES else (),
        assumptions=tuple(dict.fromkeys((*certificate.assumptions, *report.assumptions))),
        unproven=tuple(dict.fromkeys((*certificate.unproven, *report.unproven))),
        does_not_prove=tuple(caveats),
        faults=report,
    )


def _summarize_trials(
    disaster: DisasterName, outcomes: Sequence[DrillOutcome], trial_count: int, errors: Sequence[JobError]
) -> DisasterResult:
    """Combine the trials of one disaster. `trial_count` is the number that were planned."""
    completed = [each for each in outcomes if each.disaster == disaster]
    last_trial = completed[-1] if completed else untested_disaster(disaster)
    verdicts = [each.verdict for each in completed]
    worst_trials = [each for each in completed if each.verdict is worst_verdict(verdicts)]
    worst_trial = max(worst_trials, key=lambda each: bool(each.step_errors), default=last_trial)
    step_errors = worst_trial.step_errors
    if worst_trial.verdict is not DrillVerdict.RESTORES:
        passed = [errors for each in outcomes if each.verdict is DrillVerdict.RESTORES for errors in each.step_errors]
        step_errors = tuple(without_notices_of(step_errors, passed))
    causes = [cause for each in completed for cause in each.unknown_causes]
    if len(completed) < trial_count:  # a trial whose lab broke has no outcome
        relevant_errors = [each.message for each in errors if each.concerns(DISASTER_SCENARIO_ID, disaster.value)]
        causes += relevant_errors or [message("the run ended before this disaster was tested")]
    return DisasterResult(
        disaster=disaster,
        verdict=judge_trials(verdicts, trial_count),
        trials=len(completed),
        measured=tuple(each.measured for each in completed),
        phases=last_trial.phases,
        steps=last_trial.steps,
        docker=tuple(dict.fromkeys(line for each in completed for line in each.docker)),
        remarks=tuple(dict.fromkeys(line for each in completed for line in each.remarks)),
        artifacts=last_trial.artifacts or {},
        restored=sum(each.verdict is DrillVerdict.RESTORES for each in completed),
        each_trial=tuple(
            CertifiedTrial(each.verdict, each.phases, each.artifacts or {}, each.images or {}, each.timeline)
            for each in completed
        ),
        services=worst_trial.services,
        nodes=worst_trial.nodes,
        not_checked=tuple(dict.fromkeys(item for each in completed for item in each.not_checked)),
        unknown_causes=tuple(dict.fromkeys(causes)),
        coverage=worst_rows(row for each in completed for row in each.coverage),
        only_in_state=tuple(dict.fromkeys(name for each in completed for name in each.only_in_state)),
        assumptions=tuple(dict.fromkeys(line for each in completed for line in each.assumptions)),
        unproven=tuple(dict.fromkeys(name for each in completed for name in each.unproven)),
        databases=worst_trial.databases,
        course=worst_trial.course,
        empty_stores=worst_trial.empty_stores,
        load_balancers=worst_trial.load_balancers,
        step_errors=step_errors,
        transcript=worst_trial.transcript,
        never_ran=tuple(dict.fromkeys(name for each in completed for name in each.never_ran)),
        tested_state=last_trial.tested_state,
        lost_machines=sorted({name for each in completed for name in each.lost_machines}),
    )
