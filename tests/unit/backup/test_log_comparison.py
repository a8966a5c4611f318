"""Comparison of a manager's Raft log with its leader's.

A log is ALIKE if it matches the leader's, DIVERGED if it has another entry at the same index and term, and FROZEN if it
lags or ends in another term. `compare_with_leader` takes the leader's log twice: as read before and after the other.
"""

import pytest

from fakes.logs.log_builder import LogBuilder
from swarmdrill._internal.backup.log_comparison import compare_with_leader, extends_log, first_divergence
from swarmdrill._internal.backup.log_entries import RaftLog
from swarmdrill._internal.backup.raft.model import ReplicaFate


def log_with_terms(*terms: int, sizes: dict[int, int] | None = None) -> RaftLog:
    """Return a log with one entry per term given. `sizes` gives entries, by index, other content than the default."""
    builder = LogBuilder()
    for index, term in enumerate(terms, 1):
        builder.entry(index, term, (sizes or {}).get(index, 40))
    return builder.read()


LEADER_LOG = log_with_terms(1, 1, 3, 3)


@pytest.mark.parametrize(
    ("other", "fate"),
    [
        pytest.param(log_with_terms(1, 1, 3, 3), ReplicaFate.ALIKE, id="identical"),
        pytest.param(log_with_terms(1, 1, 3), ReplicaFate.FROZEN, id="one entry behind"),
        pytest.param(log_with_terms(1, 1), ReplicaFate.FROZEN, id="one term behind"),
        pytest.param(log_with_terms(1, 1, 2, 2, 2), ReplicaFate.FROZEN, id="longer in an older term"),
        pytest.param(log_with_terms(1, 1, 2), ReplicaFate.FROZEN, id="shorter in an older term"),
        pytest.param(
            log_with_terms(1, 1, 3, 3, sizes={4: 41}), ReplicaFate.DIVERGED, id="other entry in the same term"
        ),
        pytest.param(log_with_terms(1, 1, 3, 3, 3, sizes={4: 41}), ReplicaFate.DIVERGED, id="other entry and longer"),
        # Only a second leader of term 3 can have written the last entry.
        pytest.param(log_with_terms(1, 1, 3, 3, 3), ReplicaFate.DIVERGED, id="extra entry in the leader's term"),
        pytest.param(log_with_terms(1, 1, 3, 3, 4), ReplicaFate.FROZEN, id="extra entry in a later term"),
    ],
)
def test_log_is_classified_against_the_leaders(other: RaftLog, fate: ReplicaFate) -> None:
    assert compare_with_leader(other, LEADER_LOG, LEADER_LOG) is fate


def test_leaders_log_may_grow_during_the_comparison() -> None:
    later = log_with_terms(1, 1, 3, 3, 3, 3)
    assert compare_with_leader(log_with_terms(1, 1, 3, 3, 3), LEADER_LOG, later) is ReplicaFate.ALIKE
    assert compare_with_leader(log_with_terms(1, 1, 3), LEADER_LOG, later) is ReplicaFate.FROZEN


def test_log_extends_only_its_own_prefixes() -> None:
    assert extends_log(LEADER_LOG, log_with_terms(1, 1))
    assert extends_log(LEADER_LOG, LEADER_LOG)
    assert not extends_log(LEADER_LOG, log_with_terms(1, 1, 3, 3, 3))
    assert not extends_log(LEADER_LOG, log_with_terms(1, 1, 2))


def test_first_diverging_entry_is_found() -> None:
    entry = first_divergence(LEADER_LOG, log_with_terms(1, 1, 3, 3, sizes={3: 9, 4: 9}))
    assert entry is not None
    assert entry.index == 3
    assert first_divergence(LEADER_LOG, log_with_terms(1, 1, 2, 2)) is None


def test_compacted_entries_are_not_compared() -> None:
    compacted = LogBuilder()
    compacted.snapshot(index=3, term=3)
    compacted.entries(term=3, indexes=[4])
    assert compare_with_leader(compacted.read(), LEADER_LOG, LEADER_LOG) is ReplicaFate.ALIKE
