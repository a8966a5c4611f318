"""Do managers hold the same log? Compares what their logs say without keys, each with the leader's."""

from collections.abc import Iterator

from swarmdrill.backup.log_entries import HeldLog, LogEntry
from swarmdrill.raft.model import Fate


def in_both(one: HeldLog, other: HeldLog) -> Iterator[tuple[LogEntry, LogEntry]]:
    """The entries of the same index that both logs still have, in pairs."""
    for entry in one.entries:
        if (same_place := other.entry(entry.index)) is not None:
            yield entry, same_place


def continues(log: HeldLog, earlier: HeldLog) -> bool:
    """Whether a log has all that an earlier one had, in the same places."""
    return log.last_index >= earlier.last_index and all(one == other for one, other in in_both(log, earlier))


def first_split(one: HeldLog, other: HeldLog) -> LogEntry | None:
    """The first entry of one log in whose place the other has another entry of the same term; None without any.

    Raft takes the two for the same and never mends that. They are told apart by their kind and size.
    """
    return next((ours for ours, theirs in in_both(one, other) if ours != theirs and ours.term == theirs.term), None)


def stands(log: HeldLog, before: HeldLog, after: HeldLog) -> Fate:
    """How a manager's log stands to its leader's, which was read `before` and `after` it: both go on being written.

    ALIKE where it has all that the leader had before, and nothing that the leader has not after. Else DIVERGED where it
    has another entry than the leader under the same index and term, FROZEN where it has less or others. A manager that
    only lags for a moment is FROZEN too: the caller has to ask again.
    """
    if first_split(log, after):
        return Fate.DIVERGED
    if continues(log, before) and continues(after, log):
        return Fate.ALIKE
    beyond = log.entry(after.last_index + 1)
    # Only the leader of a term makes entries of it, so those are of another leader of the same term.
    is_of_its_term = beyond is not None and beyond.term == after.last_term and continues(log, after)
    return Fate.DIVERGED if is_of_its_term else Fate.FROZEN
