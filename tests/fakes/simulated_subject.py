"""Run sequences of operator actions instantly, on simulated Raft replicas instead of a lab."""

import random
from collections.abc import Mapping, Sequence

from raft_simulator.replica import Replica
from raft_simulator.replicated_log import Entry, ReplicatedLog
from raft_simulator.simulated_cluster import SimulatedCluster, SimulationTiming
from swarmdrill._internal.backup.raft.model import LogPosition
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.scenario_support.sequences.actions import Action
from swarmdrill._internal.scenario_support.sequences.expected_state import LeaderState

# Write a few entries after each election, as dockerd does.
CONDITIONS = SimulationTiming(write_count=3, timeout_seconds=10_000)
_ELECTION_SECONDS = 120.0


class SimulatedSubject:
    """In-memory managers as a `runner.SequenceSubject`. The same `rng` gives the same behaviour."""

    def __init__(self, names: Sequence[str], rng: random.Random) -> None:
        self._names, self._rng = tuple(names), rng
        self._copies: dict[str, Replica] = {}
        self._marks: set[str] = set()
        log = [Entry(1)]
        self._directories = {name: Replica(name, self._names, ReplicatedLog(log, 1), 1, rng) for name in names}
        self.start()

    @property
    def names(self) -> tuple[str, ...]:
        return self._names

    def look(self) -> LeaderState:
        """Return the leader and the marks that are committed in its log."""
        self._elect()
        self._cluster.settle()
        self._elect()
        leader = self._cluster.leader()
        log = self._cluster.replicas[leader].log
        if log.commit_index < log.last_index:
            raise ConditionNotMet(
                message(
                    "the leader, {leader}, cannot commit entry {last_index}", leader=leader, last_index=log.last_index
                )
            )
        return LeaderState(leader, frozenset(entry.content for entry in log.entries_from()) & self._marks)

    def make(self, step: Action) -> None:
        self._marks.add(step.mark)
        self._cluster.write(step.mark)

    def back_up(self, names: Sequence[str], running: bool) -> None:
        if not running:
            self._copies |= {name: self._restarted(self._directories[name]) for name in names}
            return
        for name in names:
            self._cluster.stop(name)
            self._copies[name] = self._restarted(self._cluster.replicas[name])
        self._cluster.run_for(1)
        for name in names:
            self._cluster.start(self._restarted(self._cluster.replicas[name]))

    def stop(self) -> None:
        self._directories = {name: self._restarted(replica) for name, replica in self._cluster.replicas.items()}

    def restore(self, names: Sequence[str]) -> None:
        self._directories |= {name: self._restarted(self._copies[name]) for name in names}

    def start(self) -> Mapping[str, LogPosition]:
        """Start all managers from their state directories, and return their log positions."""
        positions = {
            name: LogPosition(replica.term, replica.log.last_term, replica.log.last_index, replica.log.commit_index, "")
            for name, replica in self._directories.items()
        }
        self._cluster = SimulatedCluster(self._directories, self._rng, CONDITIONS)
        self._elect()
        return positions

    def panicked(self) -> str:
        return "\n".join(f"{name}: {text}" for name, text in self._cluster.panic_messages.items())

    def restart_leader(self) -> None:
        former = self._cluster.leader()
        self._cluster.stop(former)
        self._elect(former)
        self._cluster.start(self._restarted(self._cluster.replicas[former]))

    def _elect(self, without: str = "") -> None:
        deadline = self._cluster.now + _ELECTION_SECONDS
        rejected = {"", without}
        self._cluster.run(lambda: self._cluster.leader() not in rejected or self._cluster.now > deadline)
        if self._cluster.panic_messages or self._cluster.leader() in rejected:
            raise ConditionNotMet(message("all managers follow one leader. {panicked}", panicked=self.panicked()))

    def _restarted(self, replica: Replica) -> Replica:
        """Return a fresh replica with only the state that survives a restart."""
        log = ReplicatedLog(replica.log.entries_from(), replica.log.commit_index)
        return Replica(replica.name, self._names, log, replica.term, self._rng)
