"""Read the unencrypted part of a Raft log: each entry's index, term and size, the vote and the commit index.

Only the payloads of entries and snapshots are encrypted (SwarmKit manager/state/raft/storage/walwrap.go). The messages
are defined in etcd's raft.proto and record.proto.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import IntEnum

from swarmdrill._internal.backup.protobuf import parse
from swarmdrill._internal.backup.wal import DamagedLog, Record, RecordKind, RecordReader, Segment


class EntryKind(IntEnum):
    """The type of a Raft entry: a change to the store or to the membership."""

    STATE = 0
    MEMBERS = 1
    MEMBERS_AT_ONCE = 2


# By default, a manager takes a snapshot every 10,000 entries and keeps 500 older entries.
_MAX_ENTRIES = 500_000
_ENTRY_KINDS = {int(kind): kind for kind in EntryKind}


@dataclass(frozen=True)
class LogEntry:
    """A Raft entry. Each manager encrypts with its own key but the same overhead, so payloads compare by `size`."""

    index: int
    term: int
    kind: EntryKind
    size: int  # of `ciphertext`, the encrypted payload, in bytes
    ciphertext: bytes = field(default=b"", compare=False, repr=False)


@dataclass(frozen=True)
class HardState:
    """Raft's persistent state."""

    term: int = 0
    vote: int = 0  # the Raft id that the manager voted for; 0 for none
    commit: int = 0  # an index; may lag while the engine runs, because etcd writes it to disk with the next entry


@dataclass(frozen=True)
class SnapshotPosition:
    """The index and term of the last entry that a snapshot covers."""

    index: int
    term: int


@dataclass(frozen=True)
class RaftLog:
    """A manager's Raft log, read from disk. `entries` and `snapshots` are oldest first."""

    raft_id: int  # 0 if the log names none
    node_id: str
    entries: tuple[LogEntry, ...]  # consecutive; older ones may exist only in a snapshot
    state: HardState  # the one that was written last
    snapshots: tuple[SnapshotPosition, ...]
    torn_write_location: str = ""  # the segment and offset of an incomplete last write, if any
    lost_records_location: str = ""  # the same for records that an engine would not read (`wal.RecordReader`)

    @property
    def last_position(self) -> SnapshotPosition:
        """The position of the last entry, or of the newest snapshot if no entry follows it."""
        newest_snapshot = max(self.snapshots, key=lambda each: each.index, default=SnapshotPosition(0, 0))
        if self.entries and self.entries[-1].index >= newest_snapshot.index:
            return SnapshotPosition(self.entries[-1].index, self.entries[-1].term)
        return newest_snapshot

    @property
    def last_index(self) -> int:
        return self.last_position.index

    @property
    def last_term(self) -> int:
        return self.last_position.term

    @property
    def recency_key(self) -> tuple[int, int]:
        """The sort key for which log is more up to date: last term, then last index (etcd raft, `isUpToDate`)."""
        return self.last_term, self.last_index

    def entry(self, index: int) -> LogEntry | None:
        position = index - self.entries[0].index if self.entries else -1
        return self.entries[position] if 0 <= position < len(self.entries) else None


def read_log(segments: Sequence[Segment]) -> RaftLog:
    """Parse WAL segments, given in any order, into a log. Raises DamagedLog if one is missing or corrupt.

    An entry replaces an earlier one with the same index and discards all entries after it. That is how a follower drops
    entries that its leader does not have.
    """
    records = RecordReader(segments)
    log = _LogBuilder()
    for record in records:
        try:
            log.add_record(record)
        except ValueError as problem:
            raise DamagedLog(record.segment, record.offset, str(problem)) from problem
    return RaftLog(
        raft_id=log.raft_id,
        node_id=log.node_id,
        entries=tuple(log.entries),
        state=log.state,
        snapshots=tuple(log.snapshots),
        torn_write_location=records.torn_write_location,
        lost_records_location=records.lost_records_location,
    )


class _LogBuilder:
    def __init__(self) -> None:
        self.raft_id = 0
        self.node_id = ""
        self.entries: list[LogEntry] = []
        self.state = HardState()
        self.snapshots: list[SnapshotPosition] = []

    def add_record(self, record: Record) -> None:
        """Add a record. Raises ValueError if it is inconsistent with the earlier ones."""
        match record.kind:
            case RecordKind.ENTRY:
                entry = parse("raftpb.Entry", record.data)
                kind = _ENTRY_KINDS.get(entry.Type)
                if kind is None:
                    raise ValueError(f"entry {entry.Index} is of the unknown kind {entry.Type}")
                self._add_entry(LogEntry(entry.Index, entry.Term, kind, size=len(entry.Data), ciphertext=entry.Data))
            case RecordKind.HARD_STATE:
                state = parse("raftpb.HardState", record.data)
                self.state = HardState(state.term, state.vote, state.commit)
            case RecordKind.METADATA:
                member = parse("RaftMember", record.data)
                self.raft_id, self.node_id = member.raft_id, member.node_id
            case RecordKind.SNAPSHOT:
                snapshot = parse("walpb.Snapshot", record.data)
                self.snapshots.append(SnapshotPosition(snapshot.index, snapshot.term))

    def _add_entry(self, entry: LogEntry) -> None:
        if self.entries:
            position = entry.index - self.entries[0].index
            if position > len(self.entries):
                # A gap is valid after a snapshot, which a follower receives when it is too far behind.
                if all(snapshot.index != entry.index - 1 for snapshot in self.snapshots):
                    raise ValueError(f"entry {entry.index} follows entry {self.entries[-1].index}")
                position = 0  # the snapshot supersedes all earlier entries
            del self.entries[max(position, 0) :]  # the entries that this one replaces
        if len(self.entries) >= _MAX_ENTRIES:
            raise ValueError(f"it has more than {_MAX_ENTRIES} entries, too many for a manager's log")
        self.entries.append(entry)
