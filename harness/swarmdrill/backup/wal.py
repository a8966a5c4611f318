"""The records of a write-ahead log, found without its keys: only what entries hold is encrypted.

The format is etcd's (server/storage/wal: encoder.go, decoder.go, wal.go; record.proto in walpb). A log is a row of
segments, files named `SEQUENCE-INDEX.wal`, both of 16 hexadecimal digits. A record begins at a multiple of 8 bytes with
its length, eight bytes little-endian. The lowest seven are the length; where the highest bit is set, the three lowest
bits of the top one are the bytes of padding behind the record. Eight zeros end what is used of a file, which is made
larger than that. Each record has the checksum of what all records up to it hold.
"""

import re
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from itertools import islice, pairwise
from typing import Any, NamedTuple

import google_crc32c

from swarmdrill.backup.protobuf import NoMessage, parse

LENGTH_BYTES = 8
# What a disk writes whole: where one of these is all zeros, the record was never written to its end.
_SECTOR_BYTES = 512
_NOT_ZERO = re.compile(rb"[^\0]")
# So far behind the end of a log a record is looked for: SwarmKit writes none that is larger.
_FURTHEST = 4 << 20
# What may be a record is read, of so many bytes at most.
_MOST_TRIED = 64 << 20
# How each record begins behind its length: its kind, and its checksum.
_BEGINNING = re.compile(rb"\x08[\x01-\x05]\x10")
_CUT_LENGTH = "the file ends within a record's length"
_NAME = re.compile(r"(?P<sequence>[0-9a-f]{16})-(?P<index>[0-9a-f]{16})\.wal")


# A log has hundreds of thousands of them, and of records: a tuple is made five times as fast as a frozen dataclass.
class Frame(NamedTuple):
    """Where a record is in its file, in bytes: its length begins at `offset`, and what it holds has `size`."""

    offset: int
    size: int
    padding: int

    @property
    def end(self) -> int:
        """Where the next one begins."""
        return self.offset + LENGTH_BYTES + self.size + self.padding

    @property
    def middle(self) -> int:
        """A place within what it holds: neither its length nor padding."""
        return self.offset + LENGTH_BYTES + self.size // 2


def frames(content: bytes | bytearray, offset: int = 0) -> Iterator[Frame]:
    """The records that begin in `content`, which is a file's beginning; the last one may end behind it.

    `offset` is the start of a frame, for a caller that has already read the earlier frames.
    """
    while offset + LENGTH_BYTES <= len(content):
        (field,) = struct.unpack_from("<Q", content, offset)
        if not field:
            return
        top = field >> 56
        frame = Frame(offset, field & (1 << 56) - 1, top & 7 if top & 0x80 else 0)
        yield frame
        offset = frame.end


def frame_at(content: bytes, place: int) -> Frame:
    """The record that `place` is in, or the last one where all end before. Raises ValueError where there is none."""
    found = None
    for found in frames(content):
        if place < found.end:
            break
    if found is None:
        raise ValueError("there is no record in this part of a write-ahead log")
    return found


def end_of_records(content: bytes | bytearray, offset: int = 0) -> int:
    """Where the last record ends that begins in `content`, which may be behind it; `offset` is as for `frames`."""
    end = offset
    for frame in frames(content, offset):
        end = frame.end
    return end


def has_all_records(content: bytes) -> bool:
    """Whether a file's beginning has all that is used of it: the zeros behind its last record are there too."""
    return end_of_records(content) + LENGTH_BYTES <= len(content)


def next_record(content: bytes, offset: int) -> int | None:
    """Where the first record begins that does so at `offset` or behind it, whatever lies between; None where none does.

    It is known by being a record of a known kind, and by what follows: nothing, or a record whose checksum goes on from
    its own. So neither zeros nor what an entry holds is taken for one. Where nobody can tell within a second, the place
    at which that was given up is taken for one.
    """
    if not (begin := _NOT_ZERO.search(content, offset)):
        return None
    first, tried = max(begin.start() & -LENGTH_BYTES, offset + -offset % LENGTH_BYTES), 0
    for beginning in _BEGINNING.finditer(content, first + LENGTH_BYTES, first + _FURTHEST):
        place = beginning.start() - LENGTH_BYTES
        if place % LENGTH_BYTES:
            continue
        tried += sum(frame.size for frame in islice(frames(content, place), 1) if frame.end <= len(content))
        if tried > _MOST_TRIED:
            return place
        if not (found := _record_at(content, place)):
            continue
        end, record = found
        if follower := _record_at(content, end):
            if follower[1].crc == google_crc32c.extend(record.crc, follower[1].data):
                return place
        elif not any(content[end : end + LENGTH_BYTES]):
            return place
    return None


def _record_at(content: bytes, place: int) -> tuple[int, Any] | None:
    """The record that may begin at a place, a `walpb.Record`, and where it ends; None where none does."""
    frame = next(frames(content, place), None)
    if frame is None or not frame.size or frame.end > len(content):
        return None
    try:
        record = parse("walpb.Record", content[place + LENGTH_BYTES : place + LENGTH_BYTES + frame.size])
    except NoMessage:
        return None
    return (frame.end, record) if record.type in _KINDS and record.crc else None


class RecordKind(IntEnum):
    """What a record holds (wal.go: metadataType to snapshotType)."""

    METADATA = 1
    ENTRY = 2
    HARD_STATE = 3
    CHECKSUM = 4
    SNAPSHOT = 5


_KINDS = {int(kind): kind for kind in RecordKind}


@dataclass(frozen=True)
class Segment:
    """A file of the log: its `name`, and its `content` up to where nothing follows any more."""

    name: str
    content: bytes

    @property
    def sequence(self) -> int:
        """Its place among the segments. Raises DamagedLog where its name is no segment's."""
        return self._number("sequence")

    @property
    def index(self) -> int:
        """The index of the first entry that it was made for. Raises DamagedLog as well."""
        return self._number("index")

    def _number(self, part: str) -> int:
        if not (found := _NAME.fullmatch(self.name)):
            raise DamagedLog(self.name, 0, "invalid segment name")
        return int(found[part], 16)


class Record(NamedTuple):
    """A record whose checksum is right, and where it is."""

    kind: RecordKind
    data: bytes
    segment: str
    offset: int


class DamagedLog(ValueError):
    """A log that no engine wrote like this; `segment` and `offset` say where, `what` says what is wrong there."""

    def __init__(self, segment: str, offset: int, what: str) -> None:
        self.segment, self.offset, self.what = segment, offset, what
        super().__init__(f"{segment}, byte {offset}: {what}")


class RecordReader:
    """Every record of a log's segments, whatever order they are given in, one after another.

    A write that was torn off at the end of the last segment is no damage: an engine mends it when it starts. `torn`
    says where that was once the last record is read; it is empty where there was none. `lost` says where records follow
    what ends the log: an engine drops them, and says nothing.

    Going through it raises DamagedLog where a segment is missing or is none, or a record is not what was written.
    """

    def __init__(self, segments: Sequence[Segment]) -> None:
        self.torn = self.lost = ""
        self._segments = segments
        self._checksum = 0

    def __iter__(self) -> Iterator[Record]:
        ordered = sorted(self._segments, key=lambda segment: segment.sequence)
        for earlier, later in pairwise(ordered):
            if later.sequence != earlier.sequence + 1:
                raise DamagedLog(later.name, 0, f"segment {earlier.sequence + 1:016x} is missing before it")
        # The checksum goes on from each segment to the next.
        self._checksum = 0
        for segment in ordered:
            yield from self._read(segment, is_last=segment is ordered[-1])

    def _read(self, segment: Segment, *, is_last: bool) -> Iterator[Record]:
        end = 0
        for frame in frames(segment.content):
            end = frame.end
            held = segment.content[frame.offset + LENGTH_BYTES : end]
            problem = ""
            if end > len(segment.content):
                problem = "the file ends within this record"
            else:
                try:
                    record = self._record(segment, frame, held[: frame.size])
                except NoMessage as error:
                    problem = f"invalid record: {error}"
                except _WrongChecksum:
                    problem = "the checksum is wrong"
            if not problem:
                if record is not None:
                    yield record
                continue
            # etcd's decoder.go, isTornEntry: only the last file can end so.
            if is_last and (end > len(segment.content) or _has_empty_sector(frame, held)):
                self.torn = f"{segment.name}, byte {frame.offset}: {problem}"
                self._look_behind(segment, frame.offset + 1)
                return
            raise DamagedLog(segment.name, frame.offset, problem)
        if end < len(segment.content) < end + LENGTH_BYTES:
            if not is_last:
                raise DamagedLog(segment.name, end, _CUT_LENGTH)
            self.torn = f"{segment.name}, byte {end}: {_CUT_LENGTH}"
        elif is_last:
            self._look_behind(segment, end)

    def _look_behind(self, segment: Segment, end: int) -> None:
        """See whether records follow what ends the log for an engine."""
        if (place := next_record(segment.content, end)) is not None:
            self.lost = f"{segment.name}, byte {place}"

    def _record(self, segment: Segment, frame: Frame, message: bytes) -> Record | None:
        """The record that a message is; None for a checksum, which is for the reader alone."""
        record = parse("walpb.Record", message)
        kind, checksum, data = record.type, record.crc, record.data
        if kind == RecordKind.CHECKSUM:
            # The first segment that is left has one of those before it, which nobody knows any more.
            if self._checksum not in (0, checksum):
                raise _WrongChecksum
            self._checksum = checksum
            return None
        self._checksum = google_crc32c.extend(self._checksum, data)
        if checksum != self._checksum:
            raise _WrongChecksum
        if kind not in _KINDS:
            raise NoMessage(f"unknown record type {kind}")
        return Record(_KINDS[kind], data, segment.name, frame.offset)


class _WrongChecksum(Exception):
    """A record holds something else than was written."""


def _has_empty_sector(frame: Frame, held: bytes) -> bool:
    """Whether a part of the record that a disk writes whole is all zeros."""
    start = frame.offset + LENGTH_BYTES
    cuts = [0, *range(-start % _SECTOR_BYTES, len(held), _SECTOR_BYTES), len(held)]
    sectors = [held[begin:end] for begin, end in pairwise(cuts) if begin < end]
    return any(not any(sector) for sector in sectors)
