"""Find out how each drill's latest run ended, which an older passing certificate would hide."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.certify.certificate.listing import ListedCertificate
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import attempts, directory_lock


@dataclass
class LatestRuns:
    """The latest runs that are not complete passes.

    Args:
        failures: the runs that failed or had no verdict.
        incomplete: those that passed without every disaster, or are still going on.
        undecided_since: when the latest command began, in epoch seconds, if it ended without a verdict.
    """

    failures: list[Message] = field(default_factory=list)
    incomplete: list[Message] = field(default_factory=list)
    undecided_since: float = -math.inf


def assess(
    certificates: Sequence[ListedCertificate], last_passed: Mapping[str, ListedCertificate | None], reports: Path
) -> LatestRuns:
    """Assess the drills in `last_passed`, which has each one's last complete pass. `certificates` are oldest first."""
    runs = LatestRuns()
    latest_by_drill = {certificate.name: certificate for certificate in certificates}
    for name, last_pass in last_passed.items():
        latest = latest_by_drill.get(name)
        if latest is None:
            runs.failures.append(message("{name}: the drill has no certificate", name=name))
        elif latest.verdict is not DrillVerdict.RESTORES:
            verdict = latest.verdict.value
            runs.failures.append(message("{name}: the latest certificate is {verdict}", name=name, verdict=verdict))
        elif last_pass != latest:
            runs.incomplete.append(message("{name}: the latest run did not certify every disaster", name=name))
    _add_last_command(runs, reports)
    return runs


def _add_last_command(runs: LatestRuns, reports: Path) -> None:
    """Add how the last `certify` or `merge` ended, because it may have written no certificate."""
    attempt = attempts.read_last_drill_attempt(reports)
    if attempt is None or attempt.status == ExitStatus.GOOD:
        return
    command = attempt.command
    if attempt.status is not None:
        problem = message("the latest `swarmdrill {command}` exited {status}", command=command, status=attempt.status)
    else:
        problem = message("the latest `swarmdrill {command}` has not completed", command=command)
        if directory_lock.is_held(reports) and attempts.read_last_attempt(reports) in (attempt, None):
            runs.incomplete.append(problem)
            return
    runs.failures.append(problem)
    if attempt.status != ExitStatus.FAILED:
        runs.undecided_since = attempt.began
