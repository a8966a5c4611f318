"""Define what is observed of a plain container: one that runs on a node, but is no task of a service."""

from dataclasses import dataclass

from swarmdrill._internal.base.serialization import Text

REMOVED = "removed"


@dataclass(frozen=True)
class PlainContainer:
    """A machine's container of this name. `state` is Docker's, such as `running` or `exited`, or else `REMOVED`."""

    machine: str
    name: str
    state: str
    restart_policy: str = "no"
    seconds: float = 0.0  # since it last started, if it runs
    crashed_after: float = 0.0  # how long its previous run lasted, if that failed and Docker restarted it
    exit_code: int = 0
    error: Text = ""  # why Docker could not start it
    excused: bool = False  # the lab has stopped or removed it, or has destroyed or replaced its machine

    @property
    def must_run(self) -> bool:
        """Whether its restart policy says that it outlasts a restart of Docker."""
        return self.restart_policy in ("always", "unless-stopped")
