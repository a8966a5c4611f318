"""Compare managers' Raft logs by their unencrypted metadata."""

from collections.abc import Iterator

from swarmdrill._internal.backup.log_entries import LogEntry, RaftLog
from swarmdrill._internal.backup.raft.model import ReplicaFate


def common_entries(one: RaftLog, other: RaftLog) -> Iterator[tuple[LogEntry, LogEntry]]:
    """Yield the pairs of entries with the same index that both logs still have."""
    for entry in one.entries:
        counterpart = other.entry(entry.index)
        if counterpart is not None:
            yield entry, counterpart


def extends_log(log: RaftLog, earlier: RaftLog) -> bool:
    """Whether `log` contains every entry of `earlier` at the same index."""
    return log.last_index >= earlier.last_index and all(new == old for new, old in common_entries(log, earlier))


def first_divergence(one: RaftLog, other: RaftLog) -> LogEntry | None:
    """Return the first entry of `one` that differs from an entry of `other` with the same index and term, or None.

    Raft treats such entries as identical and never repairs them. Here they are told apart by kind and size.
    """
    conflicts = (ours for ours, theirs in common_entries(one, other) if ours != theirs and ours.term == theirs.term)
    return next(conflicts, None)


def compare_with_leader(log: RaftLog, leader_log_before: RaftLog, leader_log_after: RaftLog) -> ReplicaFate:
    """Compare a manager's `log` with the leader's, which keeps growing and so was read both before and after `log`.

    ALIKE: it has everything in `leader_log_before` and nothing beyond `leader_log_after`. DIVERGED: it has a different
    entry at the same index and term. FROZEN: anything else, including a momentary lag, so the caller must retry.
    """
    if first_divergence(log, leader_log_after):
        return ReplicaFate.DIVERGED
    if extends_log(log, leader_log_before) and extends_log(leader_log_after, log):
        return ReplicaFate.ALIKE
    extra_entry = log.entry(leader_log_after.last_index + 1)
    # Only a term's leader creates entries in it, so extra entries mean that the term had a second leader.
    has_extra_entry_in_term = extra_entry is not None and extra_entry.term == leader_log_after.last_term
    had_second_leader = has_extra_entry_in_term and extends_log(log, leader_log_after)
    return ReplicaFate.DIVERGED if had_second_leader else ReplicaFate.FROZEN
