"""Why a procedure is not good, or not quite: the reasons of the public format, and the verdict that they come to."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill.base.messages import Message


class DrillVerdict(StrEnum):
    """What a drill says of a procedure, the best first; UNKNOWN where the lab broke, or this run cannot say."""

    RESTORES = "restores"
    WITH_LOSSES = "restores-with-losses"
    DOES_NOT = "does-not-restore"
    UNKNOWN = "unknown"


class Severity(StrEnum):
    """How much a reason weighs: the best verdict that there can be with it."""

    WARNING = "warning"
    LOSS = "restores-with-losses"
    FATAL = "does-not-restore"


class Cause(StrEnum):
    """What can be wrong, by the ids of the public format."""

    HOT_COPY = "hot-copy"
    QUORUM_LOST = "quorum-lost-in-backup"
    NEWER_STILL_RAN = "newer-state-still-ran"
    DIFFERENT_MOMENTS = "copies-of-different-moments"
    STEP_FAILED = "step-failed"
    STEP_TIMED_OUT = "step-timed-out"
    NOTHING_BACKED_UP = "nothing-backed-up"
    STALE_BACKUP = "stale-backup"
    INCOMPLETE_BACKUP = "incomplete-backup"
    ENGINE_LEFT_STOPPED = "engine-left-stopped"
    CHANGED_THE_SWARM = "procedure-changed-the-swarm"
    WRONG_MACHINE = "wrong-machine"
    OBJECTS_LOST = "objects-lost"
    OBJECTS_CHANGED = "objects-changed"
    OBJECTS_EXTRA = "objects-extra"
    NODES_LOST = "nodes-lost"
    DISCOVERY_SPLIT = "discovery-split"
    TARGET_MISSED = "target-missed"
    NESTED_COPY = "nested-copy"
    NOT_RESTORED = "not-restored"
    NEW_EMPTY_SWARM = "new-empty-swarm"
    NO_LEADER = "no-leader"
    MANAGERS_DISAGREE = "managers-disagree"
    NOT_SERVING = "not-serving"


_WARNINGS = frozenset({Cause.HOT_COPY, Cause.QUORUM_LOST, Cause.NEWER_STILL_RAN, Cause.DIFFERENT_MOMENTS})
_FATAL = frozenset(
    {
        Cause.NESTED_COPY,
        Cause.NOT_RESTORED,
        Cause.NEW_EMPTY_SWARM,
        Cause.NO_LEADER,
        Cause.MANAGERS_DISAGREE,
        Cause.NOT_SERVING,
    }
)


@dataclass(frozen=True)
class Reason:
    """Something that is true of the procedure. `machine` is whose, empty where it is of the whole swarm.

    `evidence` has the lines that only its detector saw; `certify.evidence` collects those of all other reasons.
    """

    cause: Cause
    text: Message
    machine: str = ""
    allowed: bool = False
    evidence: tuple[str, ...] = ()

    @property
    def severity(self) -> Severity:
        """How much it weighs; a step whose failure is allowed only warns."""
        if self.allowed or self.cause in _WARNINGS:
            return Severity.WARNING
        return Severity.FATAL if self.cause in _FATAL else Severity.LOSS


def verdict(reasons: Iterable[Reason]) -> DrillVerdict:
    """What the reasons come to: the worst of them decides."""
    weights = {each.severity for each in reasons}
    if Severity.FATAL in weights:
        return DrillVerdict.DOES_NOT
    return DrillVerdict.WITH_LOSSES if Severity.LOSS in weights else DrillVerdict.RESTORES


def worst(verdicts: Iterable[DrillVerdict]) -> DrillVerdict:
    """The worst verdict of several drills of one procedure. A known failure outweighs an unknown result."""
    order = (DrillVerdict.RESTORES, DrillVerdict.UNKNOWN, DrillVerdict.WITH_LOSSES, DrillVerdict.DOES_NOT)
    return max(verdicts, key=order.index, default=DrillVerdict.UNKNOWN)
