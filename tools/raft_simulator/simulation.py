"""Estimate by simulation how often the backed-up or the newest swarm state survives a restore of some managers."""

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from raft_simulator.replicated_log import Entry, ReplicatedLog
from raft_simulator.simulated_cluster import DEFAULT_TIMING, SimulatedCluster, SimulationTiming
from swarmdrill._internal.backup.raft.model import LogPosition, ReplicaFate, StartOutcome

BACKED_UP = "backed up"  # the name of the swarm state on the restored managers
NEWEST = "newest"  # the name of the swarm state on the others


@dataclass(frozen=True)
class RestoreCase:
    """A restore to simulate: how many managers are restored, what happened since the backup, and who starts first.

    Args:
        managers, restored: the number of managers, and how many of them are restored.
        elections: the number of leaders elected between backup and restore. It is 1 for a cold backup, which restarts
            all managers after the copy, and 0 for a hot copy.
        failed_elections: the number of failed elections before those. Each raises the term but adds no entry.
        backup_length_step: the number of entries by which each backup is longer than the previous one, as when managers
            stop one after another while the leader keeps writing.
        entries_per_term: the number of entries in the backup, and the number that each later leader wrote.
        head_start_seconds: how long the other managers start before the restored ones; negative if they start later.
    """

    managers: int
    restored: int
    elections: int = 1
    failed_elections: int = 0
    backup_length_step: int = 0
    entries_per_term: int = 20
    head_start_seconds: float = 0.0

    def __post_init__(self) -> None:
        if not 0 <= self.restored <= self.managers or self.managers < 1:
            raise ValueError(f"{self.restored} of {self.managers} managers cannot be restored")
        if self.failed_elections and not self.elections:
            raise ValueError("elections that only failed end with one that did not")
        if self.backup_length_step * self.managers >= self.entries_per_term:
            raise ValueError(
                f"backups cannot differ by {self.backup_length_step} entries each and have {self.entries_per_term}"
            )

    def newest_entries(self) -> tuple[Entry, ...]:
        """Return the entries of the newest log: the backup's in term 1, followed by those of each later leader."""
        entries = [Entry(1, f"before the backup: {number}") for number in range(self.entries_per_term)]
        first_new_term = 2 + self.failed_elections  # the backup has term 1, and each failed election uses up a term
        for term in range(first_new_term, first_new_term + self.elections):
            entries += [Entry(term), *self._entries_written_in(term)]  # a new leader first appends an empty entry
        if not self.elections:  # the backup's leader kept writing
            entries += self._entries_written_in(1)
        return tuple(entries)

    def _entries_written_in(self, term: int) -> list[Entry]:
        return [Entry(term, f"after the backup, term {term}: {number}") for number in range(self.entries_per_term)]

    def start_delays(self) -> dict[str, float]:
        """Return each manager's start delay in seconds. The lowest-numbered managers are the restored ones."""
        restored_delay = max(self.head_start_seconds, 0.0)
        others_delay = max(-self.head_start_seconds, 0.0)
        return {
            f"manager{number}": restored_delay if number <= self.restored else others_delay
            for number in range(1, self.managers + 1)
        }

    def log_positions(self) -> dict[str, LogPosition]:
        """Return each manager's log position: a backup's on the restored ones, and the newest on the others."""
        term = 1 + self.elections + self.failed_elections  # the newest term
        logs = {}
        for number in range(1, self.managers + 1):
            name = f"manager{number}"
            if number <= self.restored:  # the last restored manager has the longest backup
                index = self.entries_per_term - (self.restored - number) * self.backup_length_step
                logs[name] = LogPosition(term=1, last_term=1, last_index=index, commit=index, state_name=BACKED_UP)
            else:
                index = len(self.newest_entries())
                logs[name] = LogPosition(term=term, last_term=term, last_index=index, commit=index, state_name=NEWEST)
        return logs


@dataclass(frozen=True)
class SimulatedRun:
    """The result of one simulated restart. `seconds_to_leader` ends once all managers follow the same leader."""

    outcome: StartOutcome
    seconds_to_leader: float
    first_candidate: str
    leader: str  # the final one
    elections_started: int


def newest_win_rate(case: RestoreCase, trials: int, seed: int, timing: SimulationTiming) -> float:
    """Return the fraction of restarts in which the newest state survives. The case's head start is ignored."""
    entries, logs = case.newest_entries(), case.log_positions()

    def surviving_state(trial: int) -> str:
        cluster = SimulatedCluster.from_logs(entries, logs, random.Random(f"{seed} {trial}"), timing)
        cluster.run(lambda: cluster.leader() != "")  # stop at the first leader, whose writes cannot change the winner
        return _read_outcome(cluster, entries, logs).state_name

    return sum(surviving_state(trial) == NEWEST for trial in range(trials)) / trials


def simulate_restart(
    entries: Sequence[Entry],
    logs: Mapping[str, LogPosition],
    rng: random.Random,
    timing: SimulationTiming = DEFAULT_TIMING,
) -> SimulatedRun:
    """Start managers whose logs are prefixes of `entries`, and run until a leader is elected and has replicated.

    Every manager is a member in every log. Raises ValueError if a log is not a prefix of `entries`.
    """
    cluster = SimulatedCluster.from_logs(entries, logs, rng, timing)
    cluster.run(lambda: cluster.leader() != "")
    seconds_to_leader = cluster.now  # in simulated time
    cluster.settle()
    elections_started = sum(replica.elections_started for replica in cluster.replicas.values())
    outcome = _read_outcome(cluster, entries, logs)
    return SimulatedRun(outcome, seconds_to_leader, cluster.first_candidate, cluster.leader(), elections_started)


def _read_outcome(cluster: SimulatedCluster, entries: Sequence[Entry], logs: Mapping[str, LogPosition]) -> StartOutcome:
    """Return the name of the leader's swarm state, and the worst fate (condition of the log) of any manager."""
    leader = cluster.leader()
    if not leader:
        return StartOutcome("", ReplicaFate.LEADERLESS)
    leader_log = cluster.replicas[leader].log
    fates = [classify_log(leader_log, replica.log) for replica in cluster.replicas.values()]
    fates += [ReplicaFate.PANIC] * len(cluster.panic_messages)
    if leader_log.commit_index < leader_log.last_index:  # the leader cannot commit its entries
        fates.append(ReplicaFate.STUCK)
    # The surviving state is that of the longest starting log (in `logs`) that the leader's log begins with.
    leader_entries = leader_log.entries_from()  # all of them
    prefixes = [log for log in logs.values() if leader_entries[: log.last_index] == tuple(entries[: log.last_index])]
    state_name = max(prefixes, key=lambda log: log.last_index).state_name
    return StartOutcome(state_name, max(fates, key=list(ReplicaFate).index))  # the enum is ordered from best to worst


def classify_log(leader_log: ReplicatedLog, follower_log: ReplicatedLog) -> ReplicaFate:
    """Compare a manager's log with the leader's, after replication has had time to finish."""
    pairs = zip(leader_log.entries_from(), follower_log.entries_from(), strict=False)
    conflicts = [(leader_entry, entry) for leader_entry, entry in pairs if leader_entry != entry]
    if any(leader_entry.term == entry.term for leader_entry, entry in conflicts):
        return ReplicaFate.DIVERGED  # Raft compares only index and term, so it never notices this conflict
    has_stopped_replicating = bool(conflicts) or leader_log.last_index != follower_log.last_index
    return ReplicaFate.FROZEN if has_stopped_replicating else ReplicaFate.ALIKE
