"""Define the parameters of a rehearsal: a trial upgrade in a lab."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill._internal.commands.upgrade.move_plan import Move, format_moves


class Depth(StrEnum):
    """The extent of a rehearsal. `full` adds interruptions and rollback from every step."""

    QUICK = "quick"
    FULL = "full"


@dataclass(frozen=True)
class UpgradeRequest:
    """The upgrade to rehearse, and the limits that it must meet."""

    versions: tuple[str, ...]  # the engine names to go through, beginning with the current one
    moves: tuple[Move, ...]  # the steps: which nodes change their version, in order
    order: str = ""  # how the steps were generated, for the report
    depth: Depth = Depth.QUICK
    seed: int = 0  # the seed that generated the steps, for the report
    max_outage: float | None = None  # in seconds; None for no limit
    max_failed: int | None = None  # the number of failed requests; None for no limit
    daemon_json: str = field(default="", repr=False)  # the text of the user's daemon.json, if any
    allow_failing: tuple[str, ...] = ()  # the services that need not run before the upgrade
    # The release to install for a target, where that is not the one of its name: it has another containerd.
    builds: Mapping[str, str] = field(default_factory=dict, hash=False)
    has_own_order: bool = False  # the drill's steps choose the order, and `moves` has one move of all nodes

    def describe_moves(self) -> str:
        """Return the value of --moves that repeats the plan; empty if that option does not apply."""
        return "" if self.has_own_order else format_moves(self.moves)

    def build_of(self, engine: str) -> str:
        return self.builds.get(engine, engine)
