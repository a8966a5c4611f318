"""Legacy API: a simulated swarm for running sequences of backup and restore actions without a lab. Its state is a Raft
log. A mark is a named test write, which shows whether a change survived a restore.
"""

import random
from collections.abc import Mapping, Sequence

from swarmdrill._internal.backup.raft.model import LogPosition
from swarmdrill._internal.backup.raft.replica import Replica
from swarmdrill._internal.backup.raft.replicated_log import Entry, ReplicatedLog
from swarmdrill._internal.backup.raft.simulated_cluster import SimulatedCluster, SimulationTiming
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.procedures.sequences.actions import Action
from swarmdrill._internal.procedures.sequences.expected_state import LeaderState

# Write a few entries after each election, as dockerd does.
CONDITIONS = SimulationTiming(write_count=3, timeout_seconds=10_000)
_ELECTION_SECONDS = 120.0


class SimulatedSubject:
    """Simulated Raft managers that implement `runner.SequenceSubject`. The same `rng` gives the same behaviour."""

    def __init__(self, names: Sequence[str], rng: random.Random) -> None:
        self._names, self._rng = tuple(names), rng
        self._backups: dict[str, Replica] = {}  # by manager name
        self._marks: set[str] = set()
        self._state_on_disk = {  # by manager name; the next `start` uses it
            name: Replica(name, self._names, ReplicatedLog([Entry(term=1)], commit_index=1), term=1, rng=rng)
            for name in names
        }
        self.start()

    @property
    def names(self) -> tuple[str, ...]:
        return self._names

    def look(self) -> LeaderState:
        """Return the leader and the marks that are committed in its log."""
        self._run_until_elected()
        self._cluster.settle()
        self._run_until_elected()  # in case the leader was lost meanwhile
        leader = self._cluster.leader()
        log = self._cluster.replicas[leader].log
        if log.commit_index < log.last_index:
            problem = message(
                "the leader, {leader}, cannot commit entry {last_index}", leader=leader, last_index=log.last_index
            )
            raise ConditionNotMet(problem)
        return LeaderState(leader, frozenset(entry.content for entry in log.entries_from()) & self._marks)

    def make(self, step: Action) -> None:
        self._marks.add(step.mark)
        self._cluster.write(step.mark)

    def back_up(self, names: Sequence[str], running: bool) -> None:
        """Copy the named managers' state. If the swarm is `running`, stop them for the copy and restart them."""
        if not running:
            self._backups |= {name: self._copy_from_disk(self._state_on_disk[name]) for name in names}
            return
        for name in names:
            self._cluster.stop(name)
            self._backups[name] = self._copy_from_disk(self._cluster.replicas[name])
        self._cluster.run_for(1)
        for name in names:
            self._cluster.start(self._copy_from_disk(self._cluster.replicas[name]))

    def stop(self) -> None:
        """Stop all managers, keeping only the state that survives a restart."""
        self._state_on_disk = {name: self._copy_from_disk(each) for name, each in self._cluster.replicas.items()}

    def restore(self, names: Sequence[str]) -> None:
        self._state_on_disk |= {name: self._copy_from_disk(self._backups[name]) for name in names}

    def start(self) -> Mapping[str, LogPosition]:
        """Start all managers from their state directories, and return their log positions."""
        positions = {}
        for name, replica in self._state_on_disk.items():
            log = replica.log
            positions[name] = LogPosition(replica.term, log.last_term, log.last_index, log.commit_index, state_name="")
        self._cluster = SimulatedCluster(self._state_on_disk, self._rng, CONDITIONS)
        self._run_until_elected()
        return positions

    def panicked(self) -> str:
        """Return one line per manager that panicked, with its message; empty if none did."""
        return "\n".join(f"{name}: {text}" for name, text in self._cluster.panic_messages.items())

    def restart_leader(self) -> None:
        former_leader = self._cluster.leader()
        self._cluster.stop(former_leader)
        self._run_until_elected(former_leader)
        self._cluster.start(self._copy_from_disk(self._cluster.replicas[former_leader]))

    def _run_until_elected(self, excluded: str = "") -> None:
        """Run until a manager other than `excluded` leads. Raises ConditionNotMet after a panic or a timeout."""
        deadline = self._cluster.now + _ELECTION_SECONDS
        rejected = {"", excluded}  # "" means no leader
        self._cluster.run(lambda: self._cluster.leader() not in rejected or self._cluster.now > deadline)
        if self._cluster.panic_messages or self._cluster.leader() in rejected:
            raise ConditionNotMet(message("all managers follow one leader. {panicked}", panicked=self.panicked()))

    def _copy_from_disk(self, replica: Replica) -> Replica:
        """Return a fresh replica with only the state that survives a restart."""
        log = ReplicatedLog(replica.log.entries_from(), replica.log.commit_index)
        return Replica(replica.name, self._names, log, replica.term, self._rng)
