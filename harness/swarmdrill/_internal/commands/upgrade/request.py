"""Define the parameters of a rehearsal: a trial upgrade in a lab."""

from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill._internal.commands.upgrade.move_plan import Move


class Depth(StrEnum):
    """The extent of a rehearsal. `full` adds interruptions and rollback from every step."""

    QUICK = "quick"
    FULL = "full"


@dataclass(frozen=True)
class UpgradeRequest:
    """The upgrade to rehearse: the engine names to go through (`versions`), and the steps (`moves`).

    Args:
        order, seed: how the steps were generated, for the report.
        max_outage, max_failed: limits in seconds and in requests; None for no limit.
        daemon_json: the user's daemon configuration, if any.
    """

    versions: tuple[str, ...]
    moves: tuple[Move, ...]
    order: str = ""
    depth: Depth = Depth.QUICK
    seed: int = 0
    max_outage: float | None = None
    max_failed: int | None = None
    daemon_json: str = field(default="", repr=False)
