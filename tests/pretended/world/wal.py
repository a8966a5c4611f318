"""A manager's log as its file has it: etcd's records, in which index and term of each entry can be read without a key.

The format is that of server/storage/wal and raftpb; what an entry holds is sealed with the key of its own manager.
"""

import json
import struct
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

import google_crc32c

from pretended.world.files import File
from swarmdrill.backup.wal import LENGTH_BYTES, frames

# A segment is made as large as this before anything is in it.
SEGMENT_BYTES = 64_000_000
METADATA, ENTRY, HARD_STATE, CHECKSUM = 1, 2, 3, 4
CUT_OFF = "irreparable WAL error: wal: max entry size limit exceeded"
# Nobody finds a secret in a log by looking for it.
_SEAL = bytes(value ^ 0xA5 for value in range(256))

Object = Mapping[str, Any]
# Kind and id of an object, and what it is from now on; None: it is gone.
Change = tuple[str, str, Object | None]


class Unreadable(Exception):
    """What an engine says of a log that it cannot open."""


@dataclass(eq=False)
class Entry:
    """An entry of the log: the term that it is of, and what it changes."""

    term: int
    changes: tuple[Change, ...] = ()

    @cached_property
    def text(self) -> str:
        """What it holds."""
        return json.dumps(self.changes, separators=(",", ":")) if self.changes else ""


@dataclass(frozen=True)
class Log:
    """All entries, and what Raft calls the hard state: term, and how many entries are committed."""

    entries: Sequence[Entry]
    term: int
    commit: int


@dataclass(frozen=True)
class _Written:
    """A record that was written: the key that it was sealed with, and the entry or the hard state that it is."""

    key: str = ""
    entry: Entry | None = None
    state: tuple[int, int] | None = None


# By its bytes. What is not here was never written like this: it is damaged.
_RECORDS: dict[bytes, _Written] = {}


def as_file(log: Log, key: str, member: int = 1) -> File:
    """The log in a segment of its usual size; `key` seals its entries, `member` is the manager's id in Raft."""
    content = [_record(CHECKSUM, b"", 0)[0]]
    metadata, checksum = _record(METADATA, _message((1, member), (2, "node")), 0)
    content.append(metadata)
    _RECORDS.setdefault(metadata, _Written())
    for index, entry in enumerate(log.entries, 1):
        record, checksum = _record(ENTRY, _entry(entry.term, index, entry.text, key), checksum)
        _RECORDS.setdefault(record, _Written(key, entry))
        content.append(record)
    record, _ = _record(HARD_STATE, _message((1, log.term), (3, log.commit)), checksum)
    _RECORDS.setdefault(record, _Written(state=(log.term, log.commit)))
    return File.of(b"".join([*content, record]), SEGMENT_BYTES)


def of_file(file: File, key: str, *, mended: bool = False) -> Log:
    """The log in a segment; `key` is that of its manager, "" one that opens all.

    Raises Unreadable, with an engine's words (26.1.5), where it is damaged or another's. One that was cut off can be
    `mended`, as 28.5.2 does: it ends before the cut.
    """
    entries: list[Entry] = []
    state = None
    for frame in list(frames(file.content))[1:]:
        if frame.end > file.size:
            if mended:
                break
            raise Unreadable(CUT_OFF)
        written = _RECORDS.get(file.content[frame.offset : frame.end])
        if written is None:
            raise Unreadable("irreparable WAL error: walpb: crc mismatch")
        if key and written.key not in ("", key):
            words = "no decryption key for record encrypted with SECRETBOX_SALSA20_POLY1305"
            raise Unreadable(f"failed to decrypt WAL: {words}")
        entries += [written.entry] if written.entry else []
        state = written.state
    return Log(entries, *(state or (entries[-1].term if entries else 0, len(entries))))


@cache
def _sealed(text: str, key: str) -> bytes:
    """As long for every manager, and readable for none but one."""
    return key.encode().ljust(16) + zlib.compress(text.encode()).translate(_SEAL) if text else b""


@cache
def _entry(term: int, index: int, text: str, key: str) -> bytes:
    return _message((2, term), (3, index), (4, _sealed(text, key)))


@cache
def _record(kind: int, data: bytes, before: int) -> tuple[bytes, int]:
    """A record in its frame, and the checksum of all that was written up to it; `before` is that of the last one."""
    checksum = google_crc32c.extend(before, data) if kind != CHECKSUM else 0
    body = _message((1, kind), (2, checksum), (3, data))
    padding = -len(body) % LENGTH_BYTES
    length = len(body) | ((0x80 | padding) << 56 if padding else 0)
    return struct.pack("<Q", length) + body + b"\0" * padding, checksum


def _message(*fields: tuple[int, int | bytes | str]) -> bytes:
    """A protobuf message of numbers and contents, by the numbers of its fields."""
    parts = []
    for field, value in fields:
        if isinstance(value, int):
            parts.append(_varint(field << 3) + _varint(value))
        elif content := value.encode() if isinstance(value, str) else value:
            parts.append(_varint(field << 3 | 2) + _varint(len(content)) + content)
    return b"".join(parts)


def _varint(value: int) -> bytes:
    parts = bytearray()
    while value > 0x7F:
        parts.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes([*parts, value])
