"""Make the evidence that a lab of `verify --drill` returns."""

from collections.abc import Iterable

from swarmdrill._internal.commands.verify.drill.evidence import Evidence
from swarmdrill._internal.commands.verify.drill.privacy import Concealer
from swarmdrill._internal.commands.verify.drill.recording import BackupRecording
from swarmdrill._internal.judge.expectation_model import Expectations, RestoredVolume, VolumeContent
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Checkpoint, StageFinding


def restored(findings: Iterable[Reason] = (), doubts: Iterable[str] = (), unproven: Iterable[str] = ()) -> Evidence:
    """Return that of a restore which passes, except for the arguments. `unproven` names volumes of the service web."""
    findings, unproven = [*findings], [*unproven]
    volumes = tuple(RestoredVolume(name, "web", "manager1", VolumeContent.OWN_FILES) for name in unproven)
    now = Observation({}, expectations=Expectations({}, volumes=volumes, queries=()))
    recording = BackupRecording(
        (Checkpoint("restore", Baseline(Observation({})), now, ()),),
        findings=tuple(map(StageFinding.from_reason, findings)),
        doubts=tuple(doubts),
    )
    concealer = Concealer(["restore", "web", "manager1", *unproven])
    concealer.declare_public(*((finding.text, finding.machine) for finding in findings))
    return Evidence(recording, concealer)
