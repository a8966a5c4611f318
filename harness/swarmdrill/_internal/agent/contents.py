"""Collect a database's objects and rows as digests, in the same way for every engine."""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from fnmatch import fnmatchcase
from typing import IO

from .errors import Corrupt, DatabaseError, Missing, Unavailable
from .protocol import ROW, SAMPLE_DIGITS, WRITER_NAME, Definition, Ignored, Level, Reading, ReadRequest, Table
from .stamps import find_stamp

Properties = Mapping[str, object]
_NONE: Properties = {}
_SAMPLED_VALUES_PER_TABLE = 10_000
_SAMPLED_VALUES = 200_000
_FEWEST_SAMPLED_ROWS = 20


def hash_of(value: bytes) -> int:
    return int.from_bytes(hashlib.blake2b(value, digest_size=8).digest(), "little")


def digest_of(value: object) -> str:
    return f"{hash_of(ascii(value).encode()):016x}"


def sample_of(value: object) -> str:
    return digest_of(value)[:SAMPLE_DIGITS]


def records_from_hex(blocks: Iterable[bytes]) -> Iterator[bytes]:
    """Convert lines of 32 hexadecimal digits, the hashes of a key and its row, to ROW records."""
    never_expires = b"0" * 16
    for block in blocks:
        yield bytes.fromhex(block.replace(b"\n", never_expires).decode())


def add_samples(table: Table, columns: list[str], ask: Callable[[], list[str]]) -> None:
    """Store lines that have the 16 digits of a key's hash, and then a sample. Samples are optional."""
    with suppress(DatabaseError):
        table.samples = {line[:16]: line[16:] for line in ask()}
        table.columns = columns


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
        self.is_thorough = request.contents and not request.counts_only and not request.quick
        self.reading = Reading(is_dump_complete=self.is_thorough, unmatched_patterns=[*request.target.ignore])
        self._records = records
        self._database = ""  # the one that is being read
        self._left_out: set[str] = set()
        self._sampled_values = 0

    def _find_ignored(self, *names: str) -> Ignored | None:
        """Return the record of what leaves out these objects, each named with its kind; None if nothing does."""
        if any(WRITER_NAME in name for name in names if name):
            return Ignored()
        spellings = [each for name in (*names, self._database) if name for each in (name, name.partition(" ")[2])]
        patterns = [each for each in self.request.target.ignore if any(fnmatchcase(name, each) for name in spellings)]
        if not patterns:
            return None
        self.reading.unmatched_patterns = [each for each in self.reading.unmatched_patterns if each not in patterns]
        return self.reading.ignored.setdefault(patterns[0], Ignored())

    def ignores(self, *names: str) -> bool:
        """Return whether any of these objects, each named with its kind, is the writer's or is to be left out."""
        return self._find_ignored(*names) is not None

    def leaves_out_rows(self, name: str, count: Callable[[], int], *parents: str) -> bool:
        """Return whether a table is ignored, and count its rows if so."""
        ignored = self._find_ignored(name, *parents)
        if ignored and WRITER_NAME not in name:
            ignored.rows[name] = None
            if self.is_thorough:
                with suppress(DatabaseError):
                    ignored.rows[name] = count()
        return ignored is not None

    def leaves_out_key(self, table: str, key: str) -> bool:
        """Return whether a key is ignored, and count it if so."""
        ignored = self._find_ignored(f"key {key}")
        if ignored:
            ignored.rows[table] = (ignored.rows.get(table) or 0) + 1
        return ignored is not None

    def wants_database(self, name: str) -> bool:
        """Return whether to look into a database. A thorough reading counts what an ignored one holds."""
        return not self.ignores(name) or self.is_thorough

    @contextmanager
    def in_database(self, name: str) -> Iterator[None]:
        """Examine a database. If it is ignored, so is everything in it, including errors."""
        with suppress(DatabaseError) if self.ignores(name) else self.examining(name):
            self._database = name
            try:
                yield
            finally:
                self._database = ""

    def add_object(
        self,
        name: str,
        *parents: str,
        exact: Properties = _NONE,
        printed: Properties = _NONE,
        minor: Properties = _NONE,
        is_dumped: bool = False,
    ) -> None:
        """Add to an object's `Definition`, unless it or an object that it belongs to is ignored."""
        if not self.request.contents or name in self._left_out:
            return
        if ignored := self._find_ignored(name, *parents):
            self._left_out.add(name)
            ignored.objects.append(name)
            return
        reading = self.reading
        definition = (reading.dumped if is_dumped else reading.definitions).setdefault(name, Definition())
        for digests, values in ((definition.exact, exact), (definition.printed, printed), (definition.minor, minor)):
            digests.update({label: digest_of(value) for label, value in sorted(values.items()) if value})
        reading.objects[name] = digest_of((reading.definitions.get(name), reading.dumped.get(name)))

    def add_stamp(self, table: str, text: str) -> None:
        """Record the stamp in a text that belongs to a table, if it has one."""
        if (number := find_stamp(text)) and not self.ignores(table):
            self.reading.stamps[table] = number

    def add_level(self, level: Level) -> None:
        if level.name in self.reading.objects:
            self.reading.levels.append(level)

    def omit(self, part: str, name: str = "") -> None:
        """Record that something is not read, or that a part of the object `name` is not."""
        text = f"{part} of {name}" if name else part
        if text not in self.reading.omitted and not self.ignores(name):
            self.reading.omitted.append(text)

    def rows_to_sample(self, rows: int, columns: int) -> int:
        """Return how many rows of a table may have their columns hashed one by one."""
        if self.request.counts_only or not self.request.prints_rows:
            return 0
        allowance = min(_SAMPLED_VALUES_PER_TABLE, _SAMPLED_VALUES - self._sampled_values)
        rows = min(rows, max(allowance // columns, _FEWEST_SAMPLED_ROWS))
        self._sampled_values += rows * columns
        return rows

    def add_table(self, name: str, records: Iterable[bytes], count: Callable[[], int]) -> Table:
        """Record a table from blocks of ROW records, or only from its count. After an error, none of it is kept."""
        table = Table(name, count()) if self.request.counts_only else self._store(name, records)
        self.reading.tables.append(table)
        return table

    def _store(self, name: str, records: Iterable[bytes]) -> Table:
        start = self._records.tell()
        total = size = 0
        try:
            for block in records:
                size += len(block)
                if self.request.prints_rows:
                    self._records.write(block)
                total += sum(struct.unpack(f"<{len(block) // 8}Q", block)[1::3])
        except Exception:
            self._records.seek(start)
            self._records.truncate()
            raise
        return Table(name, size // ROW.size, f"{total % 2**64:016x}")

    def export(self, path: str, blocks: Iterable[bytes]) -> None:
        self.reading.exported_bytes = sum(map(self._records.write, blocks))
        self.reading.exported = path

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

    @contextmanager
    def dumping(self, name: str) -> Iterator[None]:
        """Ask for the engine's own description of an object. After an error, the catalogs' is still compared."""
        try:
            yield
        except (Missing, Corrupt):  # reading its rows reports these
            pass
        except Unavailable:
            raise
        except DatabaseError as error:
            self.reading.is_dump_complete = False
            self.reading.skipped["definitions"] = f"{name}: {error}"
