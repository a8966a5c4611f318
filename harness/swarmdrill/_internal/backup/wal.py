"""Read the records of an etcd write-ahead log (WAL). No key is needed: only entry payloads are encrypted.

The format is in etcd's server/storage/wal (encoder.go, decoder.go, wal.go) and walpb/record.proto. A log is a sequence
of segment files named `SEQUENCE-INDEX.wal`, each number in 16 hex digits. A record starts at a multiple of 8 bytes with
an 8-byte little-endian field, whose low seven bytes are its length. If the highest bit is set, the low three bits of
the top byte are the length of the padding after the record. Segments are preallocated, and eight zero bytes end the
used part. Each record has a running checksum of the data of all records up to it.
"""

import re
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from itertools import pairwise
from typing import Any, NamedTuple

import google_crc32c

from swarmdrill._internal.backup.protobuf import InvalidProtobuf, parse

LENGTH_BYTES = 8
_SECTOR_BYTES = 512  # a disk writes a sector completely or not at all
_NOT_ZERO = re.compile(rb"[^\0]")
# The distance past the log's end that is searched for records. SwarmKit writes no record larger than this.
_MAX_SEARCH_DISTANCE = 4 << 20
_MAX_PARSED_BYTES = 64 << 20  # the total size of the candidate records that one search may parse
# The first bytes of every record after its length: its type field and the tag of its checksum.
_RECORD_START = re.compile(rb"\x08[\x01-\x05]\x10")
_TRUNCATED_LENGTH_REASON = "the file ends within a record's length"
_SEGMENT_NAME = re.compile(r"(?P<sequence>[0-9a-f]{16})-(?P<index>[0-9a-f]{16})\.wal")


# A NamedTuple, because a log has hundreds of thousands and a frozen dataclass takes five times as long to create.
class Frame(NamedTuple):
    """The position of a record in its file, in bytes: the `offset` of its length field, its `size` and `padding`."""

    offset: int
    size: int
    padding: int

    @property
    def end_offset(self) -> int:
        return self.offset + LENGTH_BYTES + self.size + self.padding

    @property
    def middle_offset(self) -> int:
        """An offset in the middle of the record's data, outside its length field and padding."""
        return self.offset + LENGTH_BYTES + self.size // 2


def frames(content: bytes | bytearray, offset: int = 0) -> Iterator[Frame]:
    """Yield the frames that start in `content`, a prefix of a segment. The last one may extend beyond it.

    `offset` is the start of a frame, for a caller that has already read the earlier frames.
    """
    while offset + LENGTH_BYTES <= len(content):
        (length_field,) = struct.unpack_from("<Q", content, offset)
        if not length_field:
            return
        top_byte = length_field >> 56
        padding = (top_byte & 0b111) if top_byte & 0x80 else 0
        size = length_field & ((1 << 56) - 1)  # the low seven bytes
        frame = Frame(offset, size, padding)
        yield frame
        offset = frame.end_offset


def frame_at(content: bytes, offset: int) -> Frame:
    """Return the frame that contains `offset`, or else the last one. Raises ValueError if there is none."""
    frame = None
    for frame in frames(content):
        if offset < frame.end_offset:
            break
    if frame is None:
        raise ValueError("there is no record in this part of a write-ahead log")
    return frame


def end_of_records(content: bytes | bytearray, offset: int = 0) -> int:
    """Return the end offset of the last record that starts in `content`. `offset` is as for `frames`."""
    return max((frame.end_offset for frame in frames(content, offset)), default=offset)


def has_all_records(content: bytes) -> bool:
    """Whether a prefix of a segment contains all its records and the zeros that end them."""
    return end_of_records(content) + LENGTH_BYTES <= len(content)


def next_record_offset(content: bytes, offset: int) -> int | None:
    """Return the offset of the first record at or after `offset`, skipping any garbage, or None if there is none.

    Payload bytes can look like a record, so each candidate must be confirmed. To limit the search to about 1 s, a
    candidate is accepted unconfirmed once the sizes of all candidates add up to more than `_MAX_PARSED_BYTES`.
    """
    nonzero = _NOT_ZERO.search(content, offset)  # skip the preallocated zeros
    if not nonzero:
        return None
    nonzero_rounded_down = nonzero.start() - nonzero.start() % LENGTH_BYTES  # records start at multiples of 8
    offset_rounded_up = offset + (-offset % LENGTH_BYTES)
    start = max(nonzero_rounded_down, offset_rounded_up)
    parsed_bytes = 0
    for match in _RECORD_START.finditer(content, start + LENGTH_BYTES, start + _MAX_SEARCH_DISTANCE):
        position = match.start() - LENGTH_BYTES  # of the length field before the match
        is_aligned = position % LENGTH_BYTES == 0
        frame = next(frames(content, position), None) if is_aligned else None
        if frame is None or frame.end_offset > len(content):
            continue
        parsed_bytes += frame.size
        if parsed_bytes > _MAX_PARSED_BYTES or _is_confirmed_record(content, frame):
            return position
    return None


def _is_confirmed_record(content: bytes, frame: Frame) -> bool:
    """Return whether `frame` parses, and either the next record continues its checksum or the log ends there."""
    record = _record_at(content, frame.offset)
    if record is None:
        return False
    next_record = _record_at(content, frame.end_offset)
    if next_record is None:
        return not any(content[frame.end_offset : frame.end_offset + LENGTH_BYTES])  # zeros end a log
    return bool(next_record.crc == google_crc32c.extend(record.crc, next_record.data))


def _record_at(content: bytes, offset: int) -> Any:
    """Return the `walpb.Record` that starts at `offset`, or None if none starts there."""
    frame = next(frames(content, offset), None)
    if frame is None or not frame.size or frame.end_offset > len(content):
        return None
    try:
        record = parse("walpb.Record", content[offset + LENGTH_BYTES : offset + LENGTH_BYTES + frame.size])
    except InvalidProtobuf:
        return None
    return record if record.type in _KIND_BY_NUMBER and record.crc else None


class RecordKind(IntEnum):
    """The type of a WAL record (wal.go: metadataType to snapshotType)."""

    METADATA = 1
    ENTRY = 2
    HARD_STATE = 3
    CHECKSUM = 4
    SNAPSHOT = 5


_KIND_BY_NUMBER = {int(kind): kind for kind in RecordKind}


@dataclass(frozen=True)
class Segment:
    """A WAL file. `content` may omit the unused, preallocated end. The properties raise DamagedLog for a bad name."""

    name: str
    content: bytes

    @property
    def sequence(self) -> int:
        return self._number_from_name("sequence")

    @property
    def index(self) -> int:
        """The index of the segment's first entry."""
        return self._number_from_name("index")

    def _number_from_name(self, part: str) -> int:
        match = _SEGMENT_NAME.fullmatch(self.name)
        if not match:
            raise DamagedLog(self.name, 0, "invalid segment name")
        return int(match[part], 16)


class Record(NamedTuple):
    """A record with a valid checksum, and its location."""

    kind: RecordKind
    data: bytes
    segment: str
    offset: int


class DamagedLog(ValueError):
    """The log is corrupt at `offset` in `segment`. `reason` describes the damage."""

    def __init__(self, segment: str, offset: int, reason: str) -> None:
        self.segment, self.offset, self.reason = segment, offset, reason
        super().__init__(f"{segment}, byte {offset}: {reason}")


class RecordReader:
    """Iterates over the records of WAL segments, which may be given in any order.

    A torn (partly written) record at the end of the last segment is not damage: an engine repairs it at startup. After
    the iteration, `torn_write_location` says where it is. `lost_records_location` says where more records follow a torn
    record or the zeros that end the log; an engine drops those silently. Each is empty if there is no such place.

    Iterating raises DamagedLog if a segment is missing or misnamed, or a record is corrupt.
    """

    def __init__(self, segments: Sequence[Segment]) -> None:
        self.torn_write_location = self.lost_records_location = ""
        self._segments = segments
        self._checksum = 0  # of all records read so far

    def __iter__(self) -> Iterator[Record]:
        ordered = sorted(self._segments, key=lambda segment: segment.sequence)
        for earlier, later in pairwise(ordered):
            if later.sequence != earlier.sequence + 1:
                raise DamagedLog(later.name, 0, f"segment {earlier.sequence + 1:016x} is missing before it")
        self._checksum = 0  # it then runs on across all segments
        for segment in ordered:
            yield from self._read_segment(segment, is_last=segment is ordered[-1])

    def _read_segment(self, segment: Segment, *, is_last: bool) -> Iterator[Record]:
        end = 0
        for frame in frames(segment.content):
            end = frame.end_offset  # after the loop, the end of the segment's last record
            payload = segment.content[frame.offset + LENGTH_BYTES : end]  # the record and its padding
            is_truncated = end > len(segment.content)
            try:
                if is_truncated:
                    raise _InvalidRecord("the file ends within this record")
                record = self._parse_record(segment, frame, payload[: frame.size])
            except InvalidProtobuf as error:
                problem = f"invalid record: {error}"
            except _InvalidRecord as error:
                problem = str(error)
            else:
                if record is not None:
                    yield record
                continue
            # The record is bad. Only the last segment can have a torn write (etcd's decoder.go, isTornEntry).
            if is_last and (is_truncated or _has_all_zero_sector(frame, payload)):
                self.torn_write_location = f"{segment.name}, byte {frame.offset}: {problem}"
                self._note_lost_records(segment, frame.offset + 1)  # + 1 skips the torn record itself
                return
            raise DamagedLog(segment.name, frame.offset, problem)
        leftover_bytes = len(segment.content) - end
        if 0 < leftover_bytes < LENGTH_BYTES:  # too few for the next length field
            if not is_last:
                raise DamagedLog(segment.name, end, _TRUNCATED_LENGTH_REASON)
            self.torn_write_location = f"{segment.name}, byte {end}: {_TRUNCATED_LENGTH_REASON}"
        elif is_last:
            self._note_lost_records(segment, end)

    def _note_lost_records(self, segment: Segment, end: int) -> None:
        """Set `lost_records_location` if records follow the point at which an engine would stop reading."""
        offset = next_record_offset(segment.content, end)
        if offset is not None:
            self.lost_records_location = f"{segment.name}, byte {offset}"

    def _parse_record(self, segment: Segment, frame: Frame, message: bytes) -> Record | None:
        """Parse and verify a record. Return None for a checksum record, which only this reader needs."""
        record = parse("walpb.Record", message)
        kind, checksum, data = record.type, record.crc, record.data
        if kind == RecordKind.CHECKSUM:
            # A segment starts with the checksum so far. In the first, it covers deleted segments and cannot be checked.
            if self._checksum not in (0, checksum):  # 0: this is the first record
                raise _InvalidRecord("the checksum is wrong")
            self._checksum = checksum
            return None
        self._checksum = google_crc32c.extend(self._checksum, data)
        if checksum != self._checksum:
            raise _InvalidRecord("the checksum is wrong")
        if kind not in _KIND_BY_NUMBER:
            raise InvalidProtobuf(f"unknown record type {kind}")
        return Record(_KIND_BY_NUMBER[kind], data, segment.name, frame.offset)


class _InvalidRecord(Exception):
    """A record is truncated, or its data does not match its checksum."""


def _has_all_zero_sector(frame: Frame, payload: bytes) -> bool:
    """Whether the payload's part of any disk sector is all zeros, which is the sign of a torn write."""
    payload_offset = frame.offset + LENGTH_BYTES
    bytes_to_next_sector = -payload_offset % _SECTOR_BYTES
    boundaries = [0, *range(bytes_to_next_sector, len(payload), _SECTOR_BYTES), len(payload)]
    sectors = [payload[begin:end] for begin, end in pairwise(boundaries) if begin < end]
    return any(not any(sector) for sector in sectors)
