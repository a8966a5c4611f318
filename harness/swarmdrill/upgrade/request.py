"""What `swarmdrill upgrade` is asked for."""

from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill.upgrade.moves import Move


class Depth(StrEnum):
    """How much is tried: `full` has every way back after every step, and upgrades that are interrupted."""

    QUICK = "quick"
    FULL = "full"


@dataclass(frozen=True)
class UpgradeRequest:
    """An upgrade from the first of `versions` to the last, by way of those between; they are names of engines.

    Args:
        moves: what is done, in this order.
        order, seed: what they were made from, for people.
        max_outage, max_failed: the seconds and the requests that the user can lose; None where that decides nothing.
        daemon_json: the user's configuration of every engine; empty without one.
    """

    versions: tuple[str, ...]
    moves: tuple[Move, ...]
    order: str = ""
    depth: Depth = Depth.QUICK
    seed: int = 0
    max_outage: float | None = None
    max_failed: int | None = None
    daemon_json: str = field(default="", repr=False)
