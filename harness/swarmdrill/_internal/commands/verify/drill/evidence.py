"""Collect the evidence on a real backup, and hand out its judgement and recording without the backup's text."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from swarmdrill._internal.commands.verify.drill.privacy import Concealer
from swarmdrill._internal.commands.verify.drill.recording import BackupPolicy, BackupRecording, HostEvidence
from swarmdrill._internal.commands.verify.drill.verdict import Judgement, judge_backup
from swarmdrill._internal.judge.reasons import Reason


@dataclass(frozen=True, repr=False)
class Evidence:
    """A recording that may quote the backup. `add_advice` explains the findings from the steps' output."""

    recording: BackupRecording = field(default_factory=BackupRecording)
    concealer: Concealer = field(default_factory=Concealer)
    add_advice: Callable[[Sequence[Reason]], list[Reason]] = list

    def with_lab(self, **fields: Any) -> Evidence:
        """Return a copy with these fields of `BackupRecording`."""
        return replace(self, recording=replace(self.recording, **fields))

    def with_host(self, **fields: Any) -> Evidence:
        """Return a copy with these fields of `HostEvidence`."""
        return self.with_lab(host=replace(self.recording.host, **fields))

    def judge(self, policy: BackupPolicy) -> Judgement:
        judgement, host = judge_backup(self.recording, policy), self.recording.host
        findings = self.add_advice(judgement.findings)
        self.concealer.declare_public(host.lab_failures)
        for missing in (*host.unproven_ages, *judgement.comparison.missing_proof):
            self.concealer.declare_public(missing.name, missing.why, missing.next_step, missing.accept_as)
        if host.passed_restore:  # it comes from a signed result
            return judgement
        conceal = self.concealer.conceal_record
        return replace(
            judgement,
            findings=conceal(findings),
            unknown_causes=conceal(judgement.unknown_causes),
            not_checked=conceal(judgement.not_checked),
            assumptions=conceal(judgement.assumptions),
            missing_proof=conceal(judgement.missing_proof),
            missing_before_nights=conceal(judgement.missing_before_nights),
        )

    def dump(self, policy: BackupPolicy) -> str:
        """Return the recording as JSON."""
        concealed = self.concealer.conceal_record(replace(self.recording, host=HostEvidence()))
        return replace(concealed, host=self.recording.host, policy=policy).dump()
