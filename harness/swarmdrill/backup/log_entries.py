"""What a manager's log says without its keys: index, term and size of every entry, its vote, what is committed.

Only what an entry or a snapshot holds is encrypted (SwarmKit manager/state/raft/storage/walwrap.go). The messages are
those of etcd's raft.proto and record.proto.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import IntEnum

from swarmdrill.backup.protobuf import parse
from swarmdrill.backup.wal import DamagedLog, Record, RecordKind, RecordReader, Segment


class EntryKind(IntEnum):
    """What an entry changes."""

    STATE = 0
    MEMBERS = 1
    MEMBERS_AT_ONCE = 2


# A manager makes a snapshot every 10,000 entries where it is not told otherwise, and keeps 500 older ones.
_MOST_ENTRIES = 500_000
_ENTRY_KINDS = {int(kind): kind for kind in EntryKind}


@dataclass(frozen=True)
class LogEntry:
    """An entry as it can be read without a key; `size` is that of what it holds, in bytes as stored.

    The same entry has the same size on every manager: each seals it with a key of its own, and adds as much to it. So
    what is `sealed` differs, and counts for nothing where entries are compared.
    """

    index: int
    term: int
    kind: EntryKind
    size: int
    sealed: bytes = field(default=b"", compare=False, repr=False)


@dataclass(frozen=True)
class HardState:
    """What a manager must not forget: its `term`, the Raft id that it voted for (0: nobody), what is committed.

    `commit` may lag behind while the engine runs: etcd writes it to the disk with the next entry.
    """

    term: int = 0
    vote: int = 0
    commit: int = 0


@dataclass(frozen=True)
class SnapshotPlace:
    """Up to where in the log a snapshot goes."""

    index: int
    term: int


@dataclass(frozen=True)
class HeldLog:
    """A manager's own log.

    Args:
        raft_id: the manager's id in Raft, 0 where the log does not say it.
        node_id: the node's id in the swarm.
        entries: in the order of their indexes, without a gap. Older ones may be in a snapshot only.
        state: the hard state that was written last.
        snapshots: the places of all snapshots that the log speaks of, the oldest first.
        torn: where the last write did not come to its end; empty where it did.
        lost: where more follows that no engine reads (`wal.RecordReader`); empty where nothing does.
    """

    raft_id: int
    node_id: str
    entries: tuple[LogEntry, ...]
    state: HardState
    snapshots: tuple[SnapshotPlace, ...]
    torn: str = ""
    lost: str = ""

    @property
    def last(self) -> SnapshotPlace:
        """Where the log ends: its last entry, or its newest snapshot where none follows that."""
        newest = max(self.snapshots, key=lambda each: each.index, default=SnapshotPlace(0, 0))
        if self.entries and self.entries[-1].index >= newest.index:
            return SnapshotPlace(self.entries[-1].index, self.entries[-1].term)
        return newest

    @property
    def last_index(self) -> int:
        """The index of the last entry, 0 where there is none."""
        return self.last.index

    @property
    def last_term(self) -> int:
        """The term of the last entry, 0 where there is none."""
        return self.last.term

    @property
    def newness(self) -> tuple[int, int]:
        """What decides which of two logs is newer: the last entry's term, then its index (etcd raft, `isUpToDate`)."""
        return self.last_term, self.last_index

    def entry(self, index: int) -> LogEntry | None:
        """The entry of that index, None where it is not in the log."""
        place = index - self.entries[0].index if self.entries else -1
        return self.entries[place] if 0 <= place < len(self.entries) else None


def read_log(segments: Sequence[Segment]) -> HeldLog:
    """Read the log that the segments are, whatever order they are given in.

    An entry replaces an earlier entry with the same index, and voids all entries after the replaced one. In this way a
    follower drops entries that its leader does not have.

    Raises:
        DamagedLog: a segment is missing, or a record is not what was written.
    """
    records, log = RecordReader(segments), _Log()
    for record in records:
        try:
            log.take(record)
        except ValueError as problem:
            raise DamagedLog(record.segment, record.offset, str(problem)) from problem
    return HeldLog(
        log.raft_id,
        log.node_id,
        tuple(log.entries),
        log.state,
        tuple(log.snapshots),
        torn=records.torn,
        lost=records.lost,
    )


class _Log:
    """What the records up to now come to."""

    def __init__(self) -> None:
        self.raft_id, self.node_id = 0, ""
        self.entries: list[LogEntry] = []
        self.state = HardState()
        self.snapshots: list[SnapshotPlace] = []

    def take(self, record: Record) -> None:
        """Add a record. Raises ValueError where it does not fit to those before it."""
        match record.kind:
            case RecordKind.ENTRY:
                entry = parse("raftpb.Entry", record.data)
                kind, sealed = _ENTRY_KINDS.get(entry.Type), entry.Data
                if kind is None:
                    raise ValueError(f"entry {entry.Index} is of the unknown kind {entry.Type}")
                self._add(LogEntry(entry.Index, entry.Term, kind, len(sealed), sealed))
            case RecordKind.HARD_STATE:
                state = parse("raftpb.HardState", record.data)
                self.state = HardState(state.term, state.vote, state.commit)
            case RecordKind.METADATA:
                member = parse("RaftMember", record.data)
                self.raft_id, self.node_id = member.raft_id, member.node_id
            case RecordKind.SNAPSHOT:
                place = parse("walpb.Snapshot", record.data)
                self.snapshots.append(SnapshotPlace(place.index, place.term))

    def _add(self, entry: LogEntry) -> None:
        if self.entries:
            place = entry.index - self.entries[0].index
            if place > len(self.entries):
                # A follower that lacks too much gets a snapshot, and what follows that.
                if all(snapshot.index != entry.index - 1 for snapshot in self.snapshots):
                    raise ValueError(f"entry {entry.index} follows entry {self.entries[-1].index}")
                place = 0
            del self.entries[max(place, 0) :]
        if len(self.entries) >= _MOST_ENTRIES:
            raise ValueError(f"it has more than {_MOST_ENTRIES} entries, too many for a manager's log")
        self.entries.append(entry)
