"""Carry a command's request to the pytest session that runs its labs, and carry the results back."""

from collections.abc import Callable
from dataclasses import dataclass, field

from swarmdrill._internal.base.messages import Message

JOB_PLUGIN_NAME = "swarmdrill-job"  # the job's name in pytest's plugin manager
DISASTER_SCENARIO_ID = "procedure"
FAULT_SCENARIO_ID = "faults"


@dataclass(frozen=True)
class JobError:
    """The cause of a missing result.

    Args:
        scenario: the id of the scenario that it ended, or empty if it affected the whole session.
        disaster: the name of that scenario's disaster, if it has one.
    """

    scenario: str
    message: Message
    bad_request: bool = False
    disaster: str = ""

    def concerns(self, scenario: str, disaster: str = "") -> bool:
        """Return whether the error explains why this scenario has no result."""
        return not self.scenario or (self.scenario, self.disaster) == (scenario, disaster)


@dataclass(eq=False)
class Job[Request, Result]:
    """A parsed request and what its labs returned. It can hold secrets, and is never written to disk."""

    request: Request = field(repr=False)
    results: list[Result] = field(default_factory=list)
    errors: list[JobError] = field(default_factory=list)
    needs_isolation: bool = True  # false if its labs may also run on a host that cannot isolate them
    is_preliminary: bool = False  # if it succeeds, another session follows and writes the report
    is_refused: bool = False  # set once a lab has shown that no lab can run the request; no more are booted then
    private_names: list[Message] = field(default_factory=list, repr=False)  # of lost files and keys
    # With `--pause` on a terminal: offers to retry in the lab of a failure, and returns whether more labs may run.
    offer_retry: Callable[..., bool] | None = None
