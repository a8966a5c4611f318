"""Do the same on several machines at the same time."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import copy_context
from typing import TypeVar

from swarmdrill.base.errors import ConditionNotMet, MachineErrors, UsageProblem
from swarmdrill.base.messages import Named, in_turn
from swarmdrill.swarm.machine import Machine

T = TypeVar("T")
N = TypeVar("N", bound=Named)


def at_once(action: Callable[[N], T], each: Sequence[N]) -> dict[str, Future[T]]:
    """Do `action` on all of them at the same time, and wait for the last; what became of each, by name."""
    with ThreadPoolExecutor(max_workers=max(len(each), 1)) as pool:
        return {one.name: pool.submit(copy_context().run, action, one) for one in each}


def on_each(action: Callable[[Machine], T], machines: Sequence[Machine]) -> dict[str, T]:
    """Do `action` on all `machines` at the same time; return the results by machine name.

    Waits for all of them. Raises the error itself when one machine failed. When several did, ConditionNotMet where
    that is all that happened, else MachineErrors; both name each.
    """
    futures = at_once(action, machines)
    errors = {name: error for name, future in futures.items() if (error := future.exception())}
    if len(errors) == 1:
        raise next(iter(errors.values()))
    if errors and all(isinstance(error, ConditionNotMet) and error.momentary for error in errors.values()):
        raise next(iter(errors.values()))  # all say the same, and the verdict must know that the error is momentary
    if errors and all(isinstance(error, ConditionNotMet) for error in errors.values()):
        raise ConditionNotMet(in_turn(map(str, errors.values())))
    if errors and all(isinstance(error, UsageProblem) for error in errors.values()):
        raise next(iter(errors.values()))  # it was asked for wrongly, on all of them
    if errors:
        raise MachineErrors(errors)
    return {name: future.result() for name, future in futures.items()}
