"""Assemble a Redis snapshot (an RDB file) from replies to DUMP.

SAVE would refresh the server's own file, and so help a backup that only copies it. `redis-cli --rdb` does the same
unless replication is diskless. A reply to DUMP is a type byte and a value as in a snapshot, and then a trailer.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from itertools import chain
from typing import NamedTuple

_TRAILER = struct.Struct("<HQ")  # the format's version, and a checksum
_EXPIRES, _SELECT, _END, _LENGTH = b"\xfc", b"\xfe", b"\xff", b"\x80"
_NO_CHECKSUM = bytes(8)
_COMMON_VERSION, _FIRST_VALKEY_VERSION = 6, 80


class DumpedKey(NamedTuple):
    database: int
    name: bytes
    dump: bytes
    expires_at: int  # in milliseconds; 0 for never


def assemble(keys: Iterator[DumpedKey], dumped_functions: bytes) -> Iterator[bytes]:
    first = next(keys, None)
    sample = first.dump if first else dumped_functions
    version = _TRAILER.unpack(sample[-_TRAILER.size :])[0] if sample else _COMMON_VERSION
    yield b"REDIS%04d" % version if version < _FIRST_VALKEY_VERSION else b"VALKEY%03d" % version
    yield dumped_functions[: -_TRAILER.size]
    for key in chain([first], keys) if first else ():
        yield _SELECT + _length(key.database)
        if key.expires_at:
            yield _EXPIRES + struct.pack("<Q", key.expires_at)
        yield key.dump[:1] + _length(len(key.name)) + key.name + key.dump[1 : -_TRAILER.size]
    yield _END + _NO_CHECKSUM


def _length(number: int) -> bytes:
    return _LENGTH + struct.pack(">I", number)
