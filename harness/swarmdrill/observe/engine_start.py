"""How the start of an engine ends: with a panic, without its swarm, or well."""

from dataclasses import dataclass
from functools import partial

from swarmdrill.base.messages import UNSAID, Message, quoted, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.observe.engine_state import FAILURE_SECONDS, processes, swarm_state
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.logs import LogMark
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.views import view_of


@dataclass(frozen=True)
class Start:
    """How a start ended: `panic` has the words of the panic that ended the engine, `error` what its swarm failed on.

    Both are empty where the manager is ready in its own eyes.
    """

    panic: str = ""
    error: Message = UNSAID

    @property
    def failed(self) -> bool:
        """Whether the machine is no manager after it."""
        return bool(self.panic or self.error)

    def describe(self) -> Message:
        """The panic's words, the swarm's error, or that there is neither."""
        return quoted(self.panic) if self.panic else self.error or said("Docker started without a panic")


def panics(log: str) -> tuple[str, ...]:
    """How an engine has ended by itself, as its log says: each panic's words, the oldest first.

    logrus writes them with the level; what follows it of Go's runtime shows only where the entry lies in memory. Of a
    panic that is no entry of logrus's, and of a fault, Go's runtime has the words.
    """
    lines = log.splitlines()
    logged = [line.partition(" msg=")[2].split(" module=")[0].strip('"') for line in lines if "level=panic" in line]
    return tuple(logged or [line for line in lines if line.startswith(("panic: ", "fatal error: "))])


def has_ended(machine: Machine, mark: LogMark) -> Answer[Start]:
    """The engine has ended since `mark` with a panic, runs without the swarm that it had, or its manager is ready."""
    alive, found = bool(processes(machine)), panics(mark.on(machine))
    if not alive:
        return (
            Done(Start(panic=found[-1]))
            if found
            else NotYet(said("Docker is not running on {machine}", machine=machine))
        )
    state = swarm_state(machine.engine)
    if state.says("error"):
        return Done(Start(error=state.describe()))
    view = view_of(machine.engine)
    return Done(Start()) if view.has_well(machine.name) else NotYet(view.describe())


def started(cluster: Cluster, machine: Machine, mark: LogMark) -> Start:
    """Wait until it is known how the start of a manager's engine ended; its log is read from `mark` on.

    The mark is made before the engine starts. Raises ConditionNotMet when nothing of it happens within 60 s (scaled).
    """
    what = said("{machine} is ready, or has failed", machine=machine)
    return cluster.wait(what, partial(has_ended, machine, mark), seconds=FAILURE_SECONDS)
