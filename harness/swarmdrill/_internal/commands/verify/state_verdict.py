"""Reach the verdict of `verify` on a swarm's state: from its files first, and then from its restore."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.report import BackupVerdict, InspectedBackup, Verification
from swarmdrill._internal.judge.causes import pair_with_causes

if TYPE_CHECKING:  # it loads the lab, which --offline does not need
    from swarmdrill._internal.commands.verify.restore import RestoredBackup


def start_result(backups: Sequence[InspectedBackup], now: datetime) -> Verification:
    """Return the result for backups that nothing has shown to be good yet."""
    return Verification(BackupVerdict.FAILED, offline=True, looked=now, engine="", backups=backups)


def with_file_status(result: Verification, status: ExitStatus) -> Verification:
    """Add the result of `judge_files`."""
    return replace(result, verdict=BackupVerdict.GOOD if status is ExitStatus.GOOD else BackupVerdict.FAILED)


def with_doubts(result: Verification, doubts: Sequence[Message]) -> Verification:
    """Add the reasons why there is no verdict."""
    problems, causes = (*result.problems, *doubts), (*result.unknown_causes, *doubts)
    return replace(result, verdict=BackupVerdict.UNKNOWN, problems=problems, unknown_causes=causes)


def with_lab_results(offline_result: Verification, lab_result: RestoredBackup) -> Verification:
    """Add the lab's result to the offline one. A packet that escaped from the lab makes the verdict unknown."""
    attempted_addresses = {address for addresses in lab_result.traffic.attempted.values() for address in addresses}
    result = replace(
        offline_result,
        verdict=BackupVerdict.from_findings(lab_result.findings) if offline_result.good else offline_result.verdict,
        offline=False,
        problems=(*offline_result.problems, *lab_result.problems),
        notes=(*offline_result.notes, *lab_result.notes),
        objects=tuple(lab_result.objects),
        not_checked=tuple(lab_result.not_checked),
        consequences=tuple(finding.text for finding, cause in pair_with_causes(lab_result.findings) if cause),
        advice=lab_result.advice,
        tried=tuple(sorted(attempted_addresses)),  # outside addresses that the machines tried to reach
        passed=sum(map(len, lab_result.traffic.leaked.values())),  # how many of those were not blocked
    )
    leaks = [
        message("the lab broke: packets escaped from {machine} to {addresses:,}", machine=machine, addresses=addresses)
        for machine, addresses in lab_result.traffic.leaked.items()
    ]
    return with_doubts(result, leaks) if leaks else result
