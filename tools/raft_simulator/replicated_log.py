"""Simulate a manager's Raft log, which accepts entries, rejects them and panics as etcd raft does."""

from collections.abc import Sequence
from dataclasses import dataclass


class Panic(Exception):
    """A panic in etcd raft. It terminates dockerd, because nothing recovers it in the library's goroutine.

    Source: SwarmKit `manager/state/raft/raft.go` JoinAndStart makes logrus the library's logger, whose Panicf
    panics; etcd raft `node.go` run is the goroutine.
    """


@dataclass(frozen=True)
class Entry:
    term: int
    content: str = ""  # empty for the first entry of each new leader


class ReplicatedLog:
    """A list of entries, indexed from 1, with a commit index. It is never compacted.

    SwarmKit compacts only at a snapshot, by default every 10,000 entries (`raft.go` DefaultRaftConfig). Source: etcd
    raft `log.go`. Versions 3.3 and 3.5 (Docker Engine 20.10 to 28) differ only in the hint of a rejection, where this
    class follows 3.5.

    Raises ValueError if `commit_index` is out of range. etcd raft panics with the same text (`raft.go` loadState).
    """

    def __init__(self, entries: Sequence[Entry], commit_index: int) -> None:
        if not 0 <= commit_index <= len(entries):
            raise ValueError(f"commit {commit_index} is out of range [0, {len(entries)}]")
        self._entries = [Entry(term=0), *entries]  # a placeholder, so that indexes start at 1
        self.commit_index = commit_index

    @property
    def last_index(self) -> int:
        return len(self._entries) - 1

    @property
    def last_term(self) -> int:
        return self._entries[-1].term

    def term_at(self, index: int) -> int:
        """Return an entry's term, or 0 if there is no such entry (`log.go` term; an error only from 3.6 on)."""
        return self._entries[index].term if 0 <= index <= self.last_index else 0

    def entries_from(self, first_index: int = 1) -> tuple[Entry, ...]:
        return tuple(self._entries[first_index:])

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Whether a candidate's log is at least as new as this one (`log.go` isUpToDate)."""
        return (last_term, last_index) >= (self.last_term, self.last_index)

    def add(self, entry: Entry) -> None:
        self._entries.append(entry)

    def try_append(self, index: int, term: int, entries: Sequence[Entry], commit: int) -> bool:
        """Append the leader's entries after the entry at `index` with `term`; return False if that entry is missing.

        An existing entry with the same term is assumed to be the leader's and is kept, whatever its content. The log is
        overwritten from the first entry whose term differs; raises Panic if that entry is committed. Source: `log.go`
        maybeAppend, findConflict, append.
        """
        if self.term_at(index) != term:
            return False
        for offset, entry in enumerate(entries):
            entry_index = index + 1 + offset
            if self.term_at(entry_index) != entry.term:
                if entry_index <= self.commit_index:
                    raise Panic(f"entry {entry_index} conflict with committed entry [committed({self.commit_index})]")
                self._entries[entry_index:] = entries[offset:]
                break
        self.commit_to(min(commit, index + len(entries)))
        return True

    def commit_to(self, index: int) -> None:
        """Advance the commit index to `index` (`log.go` commitTo). Raises Panic if there is no such entry."""
        if index <= self.commit_index:
            return
        if index > self.last_index:
            raise Panic(
                f"tocommit({index}) is out of range [lastIndex({self.last_index})]. "
                "Was the raft log corrupted, truncated, or lost?"
            )
        self.commit_index = index

    def find_conflict_by_term(self, index: int, term: int) -> int:
        """Return the last index up to `index` whose term is at most `term` (`log.go` findConflictByTerm)."""
        while index > 0 and self.term_at(index) > term:
            index -= 1
        return index
