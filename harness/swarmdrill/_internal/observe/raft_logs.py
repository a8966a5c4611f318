"""Read and compare the Raft logs on the managers' disks. The API cannot do this: it returns the leader's state.

A running manager writes constantly, so a comparison polls until the logs match. Only a difference that remains at the
timeout is a finding. D6, R2 and R22 are claims (tested statements) in `reports/results/claims.toml`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill._internal.backup.layout import SWARM_DIR, WAL
from swarmdrill._internal.backup.log_comparison import compare_with_leader, extends_log, first_divergence
from swarmdrill._internal.backup.log_entries import RaftLog, read_log
from swarmdrill._internal.backup.raft.model import ReplicaFate
from swarmdrill._internal.backup.wal import DamagedLog, Segment, has_all_records
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message, message_from_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.files import read_file_prefixes
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.lab.workload.objects import create_config_with_retry
from swarmdrill._internal.observe.assertions import expect

LOG_MATCH_SECONDS = 30
_READ_ATTEMPTS = 3  # a read can catch a record half-written


@dataclass(frozen=True)
class LogComparison:
    """The managers' Raft logs by name, and whether each matches the leader's, is behind it or has diverged."""

    leader: str
    logs: Mapping[str, RaftLog]
    result_by_manager: Mapping[str, ReplicaFate]  # ALIKE, FROZEN (behind), DIVERGED, or STUCK (cannot commit)

    @property
    def fate(self) -> ReplicaFate:
        """The worst result of any manager's comparison. `ReplicaFate` is ordered from best to worst."""
        return max(self.result_by_manager.values(), key=list(ReplicaFate).index)

    @property
    def logs_match(self) -> bool:
        return self.fate is ReplicaFate.ALIKE

    def all_logs_extend(self, earlier: RaftLog) -> bool:
        """Whether every manager's log contains all entries of `earlier`."""
        return all(extends_log(log, earlier) for log in self.logs.values())

    def no_log_extends(self, earlier: RaftLog) -> bool:
        return not any(extends_log(log, earlier) for log in self.logs.values())

    def describe(self) -> Message:
        log_ends = [
            message(
                "{machine}'s log: {entries} entries up to term {term}",
                machine=name,
                entries=log.last_index,
                term=log.last_term,
            )
            for name, log in self.logs.items()
        ]
        differing = [
            message("{machine}: {fate}", machine=name, fate=fate)
            for name, fate in self.result_by_manager.items()
            if fate is not ReplicaFate.ALIKE
        ]
        if not differing:
            return message("{logs:,}; {fate}", logs=log_ends, fate=ReplicaFate.ALIKE)
        return message("{logs:,}; {leader} leads; {others:;}", logs=log_ends, leader=self.leader, others=differing)


def read_raft_log(machine: Machine, directory: str = SWARM_DIR) -> RaftLog:
    """Read the Raft log in a machine's state directory, or in a copy of it. The engine may be running.

    Raises CommandFailed if there is no log, and LabBroken if it is damaged.
    """
    if directory == SWARM_DIR:  # the machine may have another data root
        directory = machine.swarm_dir()
    why = message("read the log's unencrypted metadata")
    for _ in range(_READ_ATTEMPTS):
        try:
            contents = read_file_prefixes(machine, f"{directory}/{WAL}", ".wal", has_all_records, why=why)
            return read_log([Segment(name, content) for name, content in contents.items()])
        except DamagedLog as problem:
            damage = problem
    raise LabBroken(message("{machine}'s log cannot be read: {problem}", machine=machine, problem=damage)) from damage


def compare_logs(cluster: Cluster, leader: Machine, managers: Sequence[Machine]) -> LogComparison:
    """Compare the managers' logs with the leader's, which is read before and after them because it keeps growing."""
    before = read_raft_log(leader)
    follower_logs = cluster.on_each(read_raft_log, [machine for machine in managers if machine != leader])
    after = read_raft_log(leader)
    logs = {machine.name: follower_logs.get(machine.name, after) for machine in managers}  # the leader's is `after`
    fates = {
        name: ReplicaFate.ALIKE if name == leader.name else compare_with_leader(log, before, after)
        for name, log in logs.items()
    }
    return LogComparison(leader.name, logs, fates)


def compare_settled_logs(cluster: Cluster) -> LogComparison:
    """Wait up to 30 s (scaled) for the managers' logs to match, and return the comparison either way.

    A config is created first, so that there is an entry to replicate. A manager that does not receive it is FROZEN. A
    leader that cannot commit it within several election periods is STUCK. Raises ConditionNotMet if there is no leader.
    """
    can_commit = _can_commit(cluster)
    leader = cluster.leader()
    try:
        what = message("all managers hold the same log")
        comparison = cluster.wait(what, partial(_poll_match_or_divergence, cluster, leader), seconds=LOG_MATCH_SECONDS)
    except ConditionNotMet as problem:
        trace.observe(message("not all managers hold the same log"), message_from_error(problem))
        comparison = compare_logs(cluster, cluster.leader(), cluster.managers)
    if not can_commit:
        results = {**comparison.result_by_manager, comparison.leader: ReplicaFate.STUCK}
        comparison = replace(comparison, result_by_manager=results)
    trace.observe(message("contents of the managers' own logs"), comparison.describe())
    return comparison


def _poll_match_or_divergence(cluster: Cluster, leader: Machine) -> Answer[LogComparison]:
    comparison = compare_logs(cluster, leader, cluster.managers)
    # Raft never repairs different entries that have the same index and term.
    has_diverged = any(first_divergence(log, comparison.logs[leader.name]) for log in comparison.logs.values())
    return Done(comparison) if comparison.logs_match or has_diverged else NotYet(comparison.describe())


def wait_for_matching_logs(cluster: Cluster) -> Message:
    """Wait until all managers hold the same log, and describe where each ends.

    The API is no evidence: a manager returns its leader's state even when replication to it has stopped. Raises
    ConditionNotMet if the logs differ after 30 s (scaled), the leader cannot commit, or no leader is agreed.
    """
    comparison = compare_settled_logs(cluster)
    if not comparison.logs_match:
        raise ConditionNotMet(comparison.describe())
    return comparison.describe()


def expect_newest(cluster: Cluster, newest: RaftLog) -> LogComparison:
    """Record the verdicts on two claims: all logs contain the entries of `newest` (D6), and all logs match (R2).

    Call this after restoring one manager. A manager that lagged when all were stopped can stay behind permanently
    (R22); anything worse is unexpected. Raises ConditionNotMet if the managers do not agree on a leader, ClaimRefuted
    for an unexpected negative verdict, and LabBroken if the lab is unhealthy.
    """
    comparison = compare_settled_logs(cluster)
    evidence = comparison.describe()
    has_newest = comparison.all_logs_extend(newest)
    expect(("D6",), message("every manager's own log has all of the newest state"), holds=has_newest, observed=evidence)
    expect_matching_logs(comparison)
    return comparison


def expect_matching_logs(comparison: LogComparison) -> None:
    """Record the verdict on claim R2: all managers hold the same log.

    Raises ClaimRefuted, for no particular claim, if a log neither matches the leader's nor is merely behind it.
    """
    evidence = comparison.describe()
    is_acceptable = comparison.fate in (ReplicaFate.ALIKE, ReplicaFate.FROZEN)
    what = message("every manager's log matches the leader's or is only behind it")
    expect((), what, holds=is_acceptable, observed=evidence)  # `()`: no claim id
    expect(("R2",), message("all managers hold the same log"), holds=comparison.logs_match, observed=evidence)


def _can_commit(cluster: Cluster) -> bool:
    """Whether a new config can be committed. It retries, because a leader can be replaced at any moment."""
    leader = cluster.leader()
    name = f"entry-{read_raft_log(leader).last_index + 1}"  # unique, because the log only grows
    try:
        create_config_with_retry(cluster, leader, name, "something that all managers get")
    except EngineRefused:  # an error other than a missing leader
        raise
    except ConditionNotMet as problem:
        trace.observe(message("the leader cannot commit a write"), message_from_error(problem))
        return False
    return True


def wait_for_replicated_log(cluster: Cluster) -> RaftLog:
    """Wait until every manager has all of the leader's current entries, and return that log.

    These entries survive on every manager even if all stop at once. Raises ConditionNotMet after 30 s (scaled).
    """
    what = message("all managers hold the same log")
    return cluster.wait(what, partial(_poll_logs_match, cluster, cluster.leader()), seconds=LOG_MATCH_SECONDS)


def _poll_logs_match(cluster: Cluster, leader: Machine) -> Answer[RaftLog]:
    comparison = compare_logs(cluster, leader, cluster.managers)
    shortest = min(comparison.logs.values(), key=lambda log: log.last_index)  # the entries that all managers have
    return Done(shortest) if comparison.logs_match else NotYet(comparison.describe())
