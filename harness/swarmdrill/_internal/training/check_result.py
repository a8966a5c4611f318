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
    """A problem that a check found, and its impact. `machine` is empty for the whole swarm.

    A transient problem heals by itself once its cause is gone.
    """

    machine: str
    problem: Message
    impact: Message
    is_transient: bool = False

    def describe(self) -> Message:
        return message("{what}: {why}", what=self.problem, why=self.impact)


@dataclass(frozen=True)
class RepairCheckResult:
    """The findings of one check, and the shortest dockerd uptime.

    `unresponsive_machines` are those on which Docker runs but does not answer.
    """

    findings: tuple[RepairFinding, ...]
    min_uptime_seconds: int
    unresponsive_machines: tuple[str, ...] = ()

    @property
    def has_permanent_finding(self) -> bool:
        return not all(each.is_transient for each in self.findings)

    def repair_status(self, transient_seconds: float) -> RepairStatus:
        """Return solved, healing or wrong. `transient_seconds` is how long all problems have been transient.

        Raises LabBroken if all findings are transient and Docker stays unresponsive: the repair cannot be judged.
        """
        if not self.findings:
            return RepairStatus.SOLVED
        # Allow time to heal after Docker's latest start, and again whenever the findings change.
        healing = not self.has_permanent_finding and min(self.min_uptime_seconds, transient_seconds) < HEALING_SECONDS
        if self.unresponsive_machines and not (healing or self.has_permanent_finding):
            problem = message(
                "Docker is running on {machines} but does not answer; on a busy host, raise --timeout-scale",
                machines=self.unresponsive_machines,
            )
            raise LabBroken(problem)
        return RepairStatus.HEALING if healing else RepairStatus.WRONG
