"""What a look at a swarm comes to: solved, healing by itself, or wrong."""

from dataclasses import dataclass
from enum import StrEnum

from swarmdrill.base.errors import ExitStatus, LabBroken
from swarmdrill.base.messages import Message, said

# After an engine's start, until its leader hears it and tasks find each other. 92 s were seen (docs/claims.md, A17).
HEALING_SECONDS = 150


class Outlook(StrEnum):
    """What one look comes to. A swarm that may still heal by itself is neither solved nor wrong."""

    SOLVED = "solved"
    HEALING = "healing"
    WRONG = "wrong"


STATUS = {Outlook.SOLVED: ExitStatus.GOOD, Outlook.WRONG: ExitStatus.FAILED, Outlook.HEALING: ExitStatus.HEALING}


@dataclass(frozen=True)
class StillWrong:
    """What is not as it should be, and `why` that matters.

    `machine` is empty where it is of the whole swarm. What `can_pass` goes by itself once its cause is gone.
    """

    machine: str
    what: Message
    why: Message
    can_pass: bool = False

    def describe(self) -> Message:
        """Both in one line."""
        return said("{what}: {why}", what=self.what, why=self.why)


@dataclass(frozen=True)
class Result:
    """The findings of one look. `youngest` is the uptime, in seconds, of the engine that was started last.

    `silent` are the machines whose engines run and did not answer.
    """

    findings: tuple[StillWrong, ...]
    youngest: int
    silent: tuple[str, ...] = ()

    @property
    def certain(self) -> bool:
        """Whether something is wrong that does not pass by itself."""
        return not all(each.can_pass for each in self.findings)

    def outlook(self, passing: float) -> Outlook:
        """What it comes to where looks have found only what can pass by itself for `passing` seconds.

        Raises LabBroken where nothing is certain and an engine stays silent: that says nothing of a solution.
        """
        if not self.findings:
            return Outlook.SOLVED
        healing = not self.certain and min(self.youngest, passing) < HEALING_SECONDS
        if self.silent and not (healing or self.certain):
            raise LabBroken(
                said(
                    "Docker is running on {machines} but does not answer; on a busy host, raise --timeout-scale",
                    machines=self.silent,
                )
            )
        return Outlook.HEALING if healing else Outlook.WRONG
