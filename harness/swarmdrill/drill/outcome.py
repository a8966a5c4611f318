"""What one drill found, as it travels from the process that drilled to the one that certifies, and as JSON has it."""

from collections.abc import Sequence
from dataclasses import field

from pydantic import ConfigDict, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill.base.events import Looked, LooksBegan
from swarmdrill.base.stored import ShownText
from swarmdrill.drill.request.drill_file import Disaster
from swarmdrill.judge.reasons import DrillVerdict, Reason, Severity
from swarmdrill.judge.results import BeforeAfter, NotChecked

# The property of a report that carries one from the process that drilled.
PROPERTY = "swarmdrill_drill"
# The one beside it, with the keys of its sentences (`base.stored.sentences_in`).
SENTENCES = "swarmdrill_drill_sentences"
_STRICT = ConfigDict(extra="forbid", use_attribute_docstrings=True)


@dataclass(frozen=True, config=_STRICT)
class StoredReason:
    """A reason by its id in the public format; `machine` is empty where it is of the whole swarm.

    `evidence` has lines of what was seen: the output of a step, the files that were kept, what each manager says.
    Two trials that found the same reason have found one, whatever their evidence.
    """

    id: str
    severity: Severity
    disaster: Disaster
    machine: str
    text: ShownText
    evidence: Sequence[ShownText] = field(default=(), compare=False)
    advice: ShownText = field(default="", compare=False)

    @classmethod
    def of(cls, reason: Reason, disaster: Disaster, evidence: Sequence[str] = ()) -> "StoredReason":
        """The same as it is stored."""
        return cls(
            reason.cause.value,
            reason.severity,
            disaster,
            reason.machine,
            reason.text,
            tuple(evidence),
            reason.cause.advice,
        )


@dataclass(frozen=True, config=_STRICT)
class StoredPhase:
    """A part of the recovery, in seconds from the first step of the restore."""

    name: ShownText
    began: float
    ended: float


@dataclass(frozen=True, config=_STRICT)
class Outage:
    """For how long something did not answer, in seconds, in all and at the longest; and whether that had an end."""

    total: float
    longest: float
    ended: bool
    not_observed: float = 0.0
    """Seconds in which the nodes could not be sampled. They are not counted as an outage."""


@dataclass(frozen=True, config=_STRICT)
class Costs:
    """What a drill cost. Seconds, None where there is nothing to measure.

    Args:
        rto: from the first step of the restore until every probe was good for good.
        more_than: the same where that did not come about: how long it was waited for.
        changes_lost: changes after the second backup that did not come back, of `changes`, made at known times.
        rpo: seconds from the last change that came back until the disaster.
        management: when nobody could manage the swarm, during both backups.
        services: degraded service (fewer nodes answer than before) during both backups; None without probes.
        service_outage: when no node answered a probe, during both backups; None without probes.
        backup_bytes: the size of the files that the second backup wrote, on all machines; None without `keep`.
    """

    rto: float | None = None
    more_than: float | None = None
    changes: int = 0
    changes_lost: int = 0
    rpo: float | None = None
    management: Outage | None = None
    services: Outage | None = None
    backup_bytes: int | None = None
    service_outage: Outage | None = None


@dataclass(frozen=True, config=_STRICT)
class StoredStep:
    """A step on a machine: its exit status, None where it was ended since it was late, and its seconds."""

    phase: str
    machine: str
    line: ShownText
    status: int | None
    seconds: float


@dataclass(frozen=True, config=_STRICT)
class StoredTimeline:
    """What the timeline of the machines is drawn from. `steps` are in seconds since the epoch, like all else in it."""

    began: LooksBegan
    looks: Sequence[Looked]
    steps: Sequence[StoredPhase]


@dataclass(frozen=True, config=_STRICT)
class DrillOutcome:
    """What became of one disaster.

    Args:
        docker: lines of engines that say that Docker itself failed; what they explain is no reason.
        remarks: what else a reader should know.
        recording: the observations, as JSON for `judge.recording.write_recordings`.
        artifacts: digests of what the second backup left, by machine.
        images: the ids (digests of their configurations) of the images that the user's services ran, by name.
    """

    disaster: Disaster
    verdict: DrillVerdict
    reasons: Sequence[StoredReason] = ()
    measured: Costs = Costs()
    phases: Sequence[StoredPhase] = ()
    steps: Sequence[StoredStep] = ()
    docker: Sequence[ShownText] = ()
    remarks: Sequence[ShownText] = ()
    artifacts: dict[str, str] | None = None
    seconds: float = 0.0
    bad_request: ShownText = ""
    images: dict[str, str] | None = None
    timeline: StoredTimeline | None = None
    not_checked: Sequence[NotChecked] = ()
    unknown_causes: Sequence[ShownText] = ()
    services: Sequence[BeforeAfter] = ()
    nodes: Sequence[BeforeAfter] = ()
    recording: str = ""


STORED_OUTCOME: TypeAdapter[DrillOutcome] = TypeAdapter(DrillOutcome)
