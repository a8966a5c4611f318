"""Define the `faults` key of `drill.yaml`: a list of fault ids, or `all`."""

from collections.abc import Collection
from typing import Annotated, Literal

from pydantic import ValidationInfo, WrapValidator

from swarmdrill._internal.judge.faults.names import Fault

ALL_FAULTS = "all"
_IN_ALL = {*Fault} - {Fault.LEADER_CHANGED}  # version 1 of drill.yaml runs that one only by name
MIN_MANAGERS_FOR_ELECTION = 3  # those beside the leader must be a majority


def _validate(value: object, _: object, info: ValidationInfo) -> list[str]:
    """Accept `all` with or without a list, and name the choices in the error."""
    names = [value] if value == ALL_FAULTS else value
    if not isinstance(names, list):
        raise ValueError("expected all, or a list such as [destination-full, killed]")
    if unknown := [each for each in names if each not in (*Fault, ALL_FAULTS)]:
        raise ValueError(f"there is no fault {unknown[0]}; choose {', '.join(Fault)} or all")
    return [*expand_faults(names, info.data.get("version", 1))]


Faults = Annotated[list[Fault | Literal["all"]] | Literal["all"], WrapValidator(_validate)]


def select_applicable(
    names: Collection[str], *, has_shares: bool, version: int = 1, managers: int = MIN_MANAGERS_FOR_ELECTION
) -> list[Fault]:
    """Return the named faults. `all` leaves out those that need a share or an election, if the lab has none."""
    faults = expand_faults(names, version)
    if {*faults} >= _IN_ALL and not has_shares:
        faults.remove(Fault.SHARE_UNMOUNTED)
    if includes_all(faults) and version > 1 and managers < MIN_MANAGERS_FOR_ELECTION:
        return [each for each in faults if each is not Fault.LEADER_CHANGED]
    return faults


def includes_all(faults: Collection[Fault]) -> bool:
    """Return whether these are at least the faults that `all` selects in any drill."""
    return {*faults, Fault.SHARE_UNMOUNTED} >= _IN_ALL


def expand_faults(names: Collection[str], version: int = 1) -> list[Fault]:
    """Return the named faults once each, in the order in which they are tested."""
    in_all = {*Fault} if version > 1 else _IN_ALL
    return [each for each in Fault if each in names or (ALL_FAULTS in names and each in in_all)]
