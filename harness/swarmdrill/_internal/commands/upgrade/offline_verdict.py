"""Reach the verdict of the offline check, which has only the preflight checks as its evidence.

It does without `judge.weighing`, which would load pydantic and slow the check down.
"""

from collections.abc import Sequence

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.risks.matching import COVERAGE_CHECK_ID


def judge_checks(checks: Sequence[Check]) -> ExitStatus:
    """Return FAILED on an error, and LAB_BROKE (unknown) if the rules do not cover the target."""
    if any(check.result is CheckResult.ERROR for check in checks):
        return ExitStatus.FAILED
    return ExitStatus.LAB_BROKE if any(check.id == COVERAGE_CHECK_ID for check in checks) else ExitStatus.GOOD
