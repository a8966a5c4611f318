"""Classify a trainee's repair, from the findings of a check, as solved, still healing by itself, or wrong."""

from dataclasses import dataclass
from enum import StrEnum

from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import Message, message

# The time from Docker's start until the leader sees the node and tasks find each other. Up to 92 s were measured
# (docs/claims.md, A17).
HEALING_SECONDS = 150


class RepairStatus(StrEnum):
    """The verdict of one check. A swarm that may still heal by itself is neither solved nor wrong."""

    SOLVED = "solved"
    HEALING = "healing"
    WRONG = "wrong"


EXIT_STATUSES = {
    RepairStatus.SOLVED: ExitStatus.GOOD,
    RepairStatus.WRONG: ExitStatus.FAILED,
    RepairStatus.HEALING: ExitStatus.HEALING,
}


@dataclass(frozen=True)
class RepairFinding:
    machine: str  # empty for the whole swarm
    problem: Message
    impact: Message
    is_transient: bool = False  # whether it heals by itself once its cause is gone

    def describe(self) -> Message:
        return message("{what}: {why}", what=self.problem, why=self.impact)


@dataclass(frozen=True)
class RepairCheckResult:
    findings: tuple[RepairFinding, ...]
    min_uptime_seconds: int  # the shortest uptime of any running dockerd
    unresponsive_machines: tuple[str, ...] = ()  # Docker runs on these, but does not answer

    @property
    def has_permanent_finding(self) -> bool:
        return not all(each.is_transient for each in self.findings)

    def repair_status(self, transient_seconds: float) -> RepairStatus:
        """Return solved, healing or wrong. `transient_seconds` is how long all problems have been transient.

        Raises LabBroken if all findings are transient and Docker stays unresponsive: the repair cannot be judged.
        """
        if not self.findings:
            return RepairStatus.SOLVED
        if self.has_permanent_finding:
            return RepairStatus.WRONG
        # Allow time to heal after Docker's latest start, and again whenever the findings change.
        if min(self.min_uptime_seconds, transient_seconds) < HEALING_SECONDS:
            return RepairStatus.HEALING
        if self.unresponsive_machines:
            problem = message(
                "Docker is running on {machines} but does not answer; on a busy host, raise --timeout-scale",
                machines=self.unresponsive_machines,
            )
            raise LabBroken(problem)
        return RepairStatus.WRONG
