"""Define how a fault is injected into a backup: it lasts for the `with` block of an `Injector`'s context manager."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass

from swarmdrill._internal.base.messages import NO_MESSAGE, Message
from swarmdrill._internal.lab.swarm.machine import Machine


@dataclass
class Injection:
    """An active fault. For a signal, `effect`, `doubt` and `miss_reason` are set only when the `with` block ends."""

    effect: Message = NO_MESSAGE  # the evidence that the fault took effect
    doubt: Message = NO_MESSAGE  # why the fault cannot reach this backup
    miss_reason: Message = NO_MESSAGE  # why the backup finished without being hit
    missed_a_write: bool = False  # the signal came too late for a file that was being written, so a retry may hit it
    blocks_every_write: bool = False  # the fault leaves the backup no place to write to
    node_down: Machine | None = None  # the machine on which no step can run
    stopped_services: Sequence[str] = ()  # stopped by the lab; Swarm may not restart them by itself
    leader: str = ""  # the manager that the fault made the leader
    undo: Callable[[], None] = lambda: None  # ends a fault that outlasts the block, once the swarm has been checked


# Entering the context causes the fault, and raises LabBroken or ConditionNotMet if it has no effect.
Injector = Callable[[], AbstractContextManager[Injection]]


class NotApplicable(Exception):
    """A fault does not apply to this drill, for the reason `why`."""

    def __init__(self, why: Message) -> None:
        super().__init__(why)
        self.why = why


class CannotInject(NotApplicable):
    """A fault could hit this backup in production, but the lab cannot cause it."""
