"""Define the `faults` key of `drill.yaml`: a list of fault ids, or `all`."""

from collections.abc import Collection
from typing import Annotated, Literal

from pydantic import WrapValidator

from swarmdrill._internal.judge.faults.names import Fault

ALL_FAULTS = "all"
_POSSIBLE_IN_ANY_LAB = {*Fault} - {Fault.LEADER_CHANGED, Fault.SHARE_UNMOUNTED}
MIN_MANAGERS_FOR_ELECTION = 3  # those beside the leader must be a majority


def _validate(value: object, _: object) -> list[str]:
    """Accept `all` with or without a list, and name the choices in the error."""
    names = [value] if value == ALL_FAULTS else value
    if not isinstance(names, list):
        raise ValueError("expected all, or a list such as [destination-full, killed]")
    if unknown := [each for each in names if each not in (*Fault, ALL_FAULTS)]:
        raise ValueError(f"there is no fault {unknown[0]}; choose {', '.join(Fault)} or all")
    return [*expand_faults(names)]


Faults = Annotated[list[Fault | Literal["all"]] | Literal["all"], WrapValidator(_validate)]


def select_applicable(
    names: Collection[str], *, has_shares: bool, managers: int = MIN_MANAGERS_FOR_ELECTION
) -> list[Fault]:
    """Return the named faults. `all` leaves out those that need a share or an election, if the lab has none."""
    faults = expand_faults(names)
    if not includes_all(faults):
        return faults
    is_possible = {Fault.SHARE_UNMOUNTED: has_shares, Fault.LEADER_CHANGED: managers >= MIN_MANAGERS_FOR_ELECTION}
    return [fault for fault in faults if is_possible.get(fault, True)]


def includes_all(faults: Collection[Fault]) -> bool:
    """Return whether these are at least the faults that `all` selects in any drill."""
    return {*faults} >= _POSSIBLE_IN_ANY_LAB


def expand_faults(names: Collection[str]) -> list[Fault]:
    """Return the named faults once each, in the order in which they are tested."""
    return [fault for fault in Fault if fault in names or ALL_FAULTS in names]
