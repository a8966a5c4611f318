"""Define the evidence from which `verify --drill` reaches its verdict, and the policy by which it does."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from pydantic import TypeAdapter

from swarmdrill._internal.base.serialization import RedactedText, Text
from swarmdrill._internal.commands.verify.history.records import PastRun, SizeRules, StoreSize
from swarmdrill._internal.judge.policy import Policy
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.recording import Checkpoint, Recording, StageFinding
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.reports.result_chain import ChainProblem


@dataclass(frozen=True)
class BackupPolicy(Policy):
    sizes: SizeRules = field(default_factory=SizeRules)


@dataclass(frozen=True)
class Nights:
    """This run's sealed sizes, and the same drill's `earlier` runs by their digests, the oldest first.

    Those in `unverified` were signed with another key.
    """

    tonight: PastRun
    earlier: Mapping[str, PastRun] = field(default_factory=dict)
    unverified: tuple[str, ...] = ()
    damage: tuple[ChainProblem, ...] = ()


@dataclass(frozen=True)
class PassedRestore:
    """A restore that passed on a night with unusual sizes, as it was before the comparison with the earlier nights.

    Args:
        request: a keyed digest of the drill's files, the options, and the names, sizes and times of the backup's files.
        missing_proof: what the drill accepts without proof.
    """

    request: str
    sizes: Sequence[StoreSize]
    missing_proof: Sequence[MissingProof]
    notes: Sequence[RedactedText]
    recovery_seconds: float | None


@dataclass(frozen=True)
class HostEvidence:
    """The evidence from outside the lab. It quotes nothing from the backup.

    Args:
        file_failures: what the backup's files and the restore's use of them show, such as a part that is too old.
        unproven_ages: the stores whose age they do not show.
        lab_failures: why no lab could run, or why its result cannot be used.
        passed_restore: an earlier run's signed restore of the same files, which stands in for a lab.
    """

    file_failures: tuple[StageFinding, ...] = ()
    unproven_ages: tuple[MissingProof, ...] = ()
    lab_failures: tuple[Text, ...] = ()
    nights: Nights | None = None
    passed_restore: PassedRestore | None = None


@dataclass(frozen=True)
class BackupRecording(Recording):
    """All that the verdict on a real backup depends on. Until it is concealed, all but `host` can quote the backup.

    Args:
        limitations: the ways in which the lab differs from production, such as a missing image.
        not_covered: what no check looked at.
        assumptions: what the lab has supplied or substituted.
        policy: set when it is saved, so that it can be judged again.
    """

    checkpoints: tuple[Checkpoint, ...] = ()
    limitations: tuple[Text, ...] = ()
    not_covered: tuple[NotChecked, ...] = ()
    assumptions: tuple[Text, ...] = ()
    host: HostEvidence = field(default_factory=HostEvidence)
    policy: BackupPolicy | None = None


def read_backup_recordings(content: bytes) -> list[BackupRecording]:
    """Parse the `observations.json` of `verify --drill`. Raises pydantic's ValidationError."""
    return TypeAdapter(list[BackupRecording]).validate_json(content)
