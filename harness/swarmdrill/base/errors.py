"""The kinds of bad news, kept apart: the claim failed, the state is unknown, the lab broke, the request was bad.

And the exit status with which a command ends that had such news.
"""

import sysconfig
import traceback
from enum import IntEnum
from pathlib import Path

from swarmdrill.base import places
from swarmdrill.base.messages import UNSAID, Message, as_message, said


class ExitStatus(IntEnum):
    """What every command of this product ends with, set-up included; pytest itself keeps its own numbers."""

    GOOD = 0
    # A claim was refuted, a scenario failed, a state was not reached, a lab is unhealthy, a step failed.
    FAILED = 1
    # It cannot be done as it was asked for, and nothing was done: the message says what to do.
    BAD_REQUEST = 2
    # Only the lab or this host failed, so nothing is said of Docker.
    LAB_BROKE = 3
    # Of `challenge check`: neither solved nor wrong, since the swarm may heal by itself. Ask again.
    HEALING = 4
    INTERRUPTED = 130  # 128 + SIGINT, as a shell has it
    UNREAD = 141  # 128 + SIGPIPE: the reader of the output has gone


class Told(Exception):
    """An error with a `message` that can be said in another language, and `details` below it: what others said.

    `details` are one or more lines or empty. As text it is the message, and the details from the next line on.
    """

    def __init__(self, message: Message = UNSAID, details: str = "") -> None:
        self.message = as_message(message)
        self.details = details
        super().__init__(message)

    def __str__(self) -> str:
        return "\n".join([str(self.message), self.details]) if self.details else str(self.message)


class UsageProblem(Told):
    """The request cannot be carried out as asked; the message says what is wrong and what to do.

    Raised before anything is booted. Ends as `ExitStatus.BAD_REQUEST`, and as 4 in pytest.
    """


class LabBroken(Told):
    """A machine, the provider or the host failed, so the drill says nothing about Docker.

    Deliberately no `AssertionError`: Allure and the terminal show it as *broken*, never as *failed*.
    """


class ClaimRefuted(Told, AssertionError):
    """What was observed contradicts what the scenario expected of a claim."""


class ClaimHeld(Told, AssertionError):
    """What was observed is what a claim says, although the registry expects the claim to be wrong."""


class ConditionNotMet(Told, AssertionError):
    """A condition was not reached in time, or can never be reached; every machine still answered."""

    @property
    def momentary(self) -> bool:
        """Whether it was asked once alone, and the answer may be of that moment: it says nothing until asked again."""
        return False


class HarnessError(Told):
    """Something in this harness, or in a library that it uses, is not as it was taken for granted."""


class UnfaithfulCopy(LabBroken):
    """What `cp` left on a machine is not what was backed up; `manifest.UnfaithfulRestore` says how, for each machine.

    No engine has seen it yet, so nothing is said of Docker. A scenario that damages a copy itself expects this.
    """


class MachineErrors(LabBroken):
    """Several machines failed in one parallel action; `causes` maps machine name to its exception."""

    def __init__(self, causes: dict[str, BaseException]) -> None:
        self.causes = causes
        super().__init__(
            said("{errors:;}", errors=[said("{name}: {error}", name=n, error=e) for n, e in causes.items()])
        )


_LIBRARIES = tuple(Path(sysconfig.get_path(name)) for name in ("stdlib", "purelib", "platlib"))


def is_expectation(error: BaseException) -> bool:
    """Whether the error says that something was not as a scenario expected it, and not that the harness is wrong.

    A plain `assert` is the scenario's where it stands in somebody's tests. One of a library, or of this package, is an
    error of the harness, which says nothing of Docker.
    """
    if isinstance(error, Told):
        return isinstance(error, AssertionError)
    return isinstance(error, AssertionError) and is_of_a_test(error)


def is_of_a_test(error: BaseException) -> bool:
    """Whether it was raised in somebody's tests, and not in a library or this package; pytest may raise it for them."""
    raised = place_of(error)
    return raised is not None and not any(raised.is_relative_to(folder) for folder in (places.PACKAGE, *_LIBRARIES))


def place_of(error: BaseException) -> Path | None:
    """The file that an error was raised in, or in which pytest was called that raised it; None where nobody knows."""
    files = [Path(frame.filename) for frame in traceback.extract_tb(error.__traceback__)]
    return next((file for file in reversed(files) if "_pytest" not in file.parts), None)
