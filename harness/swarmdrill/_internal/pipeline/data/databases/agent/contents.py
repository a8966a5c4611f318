"""Collect a database's objects and rows as digests, in the same way for every engine."""

from __future__ import annotations

import hashlib
import re
import struct
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from fnmatch import fnmatchcase
from typing import IO

from .errors import Corrupt, DatabaseError, Missing, Unavailable
from .protocol import ROW, WRITER_NAME, Reading, ReadRequest, Table

_STRING = r"'(?:[^']|'')*'"
_NAME = r"""(?:"[^"]*"|`[^`]*`|\w+)"""
_FORMATTING = re.compile(
    rf"""({_STRING})
    | --[^\n]* | /\*.*?\*/
    | ::{_NAME}(?:\.{_NAME})?(?:\ varying|\ precision|\ with(?:out)?\ time\ zone)?(?:\[\])*
    | \bAS\s+(?!SELECT\b){_NAME}
    | \b_(?:utf8\w*|latin1)(?=\\?')
    | [\s()"`;]""",
    re.VERBOSE | re.DOTALL | re.IGNORECASE,
)


def without_formatting(definition: str) -> str:
    """Remove what a dump and restore can change in SQL: spaces, comments, quotes, brackets, casts and aliases."""
    return _FORMATTING.sub(lambda found: found[1] or "", definition)


def hash_of(value: bytes) -> int:
    return int.from_bytes(hashlib.blake2b(value, digest_size=8).digest(), "little")


def records_from_hex(blocks: Iterable[bytes]) -> Iterator[bytes]:
    """Convert lines of 32 hexadecimal digits, the hashes of a key and its row, to ROW records."""
    never_expires = b"0" * 16
    for block in blocks:
        yield bytes.fromhex(block.replace(b"\n", never_expires).decode())


def as_ranges(numbers: Iterable[int]) -> list[list[int]]:
    """Return the numbers as sorted [first, last] ranges."""
    ranges: list[list[int]] = []
    for number in sorted(set(numbers)):
        if ranges and ranges[-1][1] == number - 1:
            ranges[-1][1] = number
        else:
            ranges.append([number, number])
    return ranges


class Collector:
    """Fills in a Reading, and stores the ROW records of its tables."""

    def __init__(self, request: ReadRequest, records: IO[bytes]) -> None:
        self.request = request
        self.reading = Reading()
        self._records = records

    def ignores(self, *names: str) -> bool:
        """Return whether any of these objects, each named with its kind, is the writer's or is to be left out."""
        for name in filter(None, names):
            if WRITER_NAME in name:
                return True
            spellings = (name, name.partition(" ")[2])
            if any(fnmatchcase(each, pattern) for pattern in self.request.target.ignore for each in spellings):
                return True
        return False

    def add_object(self, name: str, definition: object, *parents: str) -> None:
        """Record a definition, unless it or an object that it belongs to is ignored."""
        if self.request.contents and not self.ignores(name, *parents):
            self.reading.objects[name] = f"{hash_of(ascii(definition).encode()):016x}"

    def add_table(self, name: str, records: Iterable[bytes], count: Callable[[], int]) -> Table:
        """Record a table from blocks of ROW records, or only from its count. After an error, none of it is kept."""
        table = Table(name, count()) if self.request.counts_only else self._store(name, records)
        self.reading.tables.append(table)
        return table

    def _store(self, name: str, records: Iterable[bytes]) -> Table:
        start = self._records.tell()
        total = 0
        try:
            for block in records:
                self._records.write(block)
                total += sum(struct.unpack(f"<{len(block) // 8}Q", block)[1::3])
        except Exception:
            self._records.seek(start)
            self._records.truncate()
            raise
        return Table(name, (self._records.tell() - start) // ROW.size, f"{total % 2**64:016x}")

    def add_corrupt(self, name: str) -> None:
        if name not in self.reading.corrupt:
            self.reading.corrupt.append(name)

    @contextmanager
    def examining(self, name: str, skip_as: str = "") -> Iterator[None]:
        """Attribute an error to this object, so that the others are still read."""
        try:
            yield
        except Unavailable:
            raise
        except Missing:
            self.reading.objects.pop(name, None)  # it was dropped since it was listed
        except Corrupt:
            self.add_corrupt(name)
        except DatabaseError as error:
            self.reading.skipped[skip_as or name] = f"{name}: {error}" if skip_as else str(error)
