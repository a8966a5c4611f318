"""What elections cost and decide: how long nobody led, and which of the last changes hang on who is elected."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from swarmdrill.observe.starts import all_starts
from swarmdrill.raft.elections import ElectionKind, events
from swarmdrill.swarm import clock
from swarmdrill.swarm.logs import LogMark
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.together import on_each


@dataclass(frozen=True)
class LeaderWatch:
    """Managers that are watched since a moment: `begun` is that moment by each one's clock, in seconds since 1970.

    At `mark` their engines' logs ended then.
    """

    mark: LogMark
    begun: Mapping[str, float]

    @classmethod
    def now(cls, machines: Sequence[Machine]) -> "LeaderWatch":
        """Watch `machines` from now on. Raises LabBroken when one cannot be reached."""
        return cls(LogMark.now(machines), on_each(clock.read, machines))

    def leaderless(self) -> float | None:
        """How many seconds passed until the last of them got the leader that it has now; None where all kept theirs."""
        elected = [
            event.time - self.begun[name]
            for name, text in self.mark.since().items()
            for event in events(text)
            if event.kind in (ElectionKind.ELECTED, ElectionKind.LEADER_CHANGED)
        ]
        return max(elected) if elected else None


def undecided(mark: LogMark) -> int:
    """How many entries depend on the first election after all managers start: only some possible winners have them.

    A manager wins with the votes of a majority. A manager votes for a candidate unless its own log ends later (etcd
    raft, `isUpToDate`). Acknowledged entries are in a majority's logs, so stopping the engines leaves only entries in
    flight undecided. `mark` is of all managers, from before that start. Raises LabBroken where a log tells of no start.
    """
    began = [all_starts(name, text)[0] for name, text in mark.since().items()]
    ends = sorted((start.last_term, start.last_index) for start in began)
    winners = ends[len(ends) // 2 :]
    return winners[-1][1] - winners[0][1]
