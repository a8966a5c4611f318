"""Measure the restored data for later runs: a database by its tables, and any other store by its files and bytes."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from swarmdrill._internal.agent.file_list import is_ignored
from swarmdrill._internal.agent.protocol import Table
from swarmdrill._internal.base import trace
from swarmdrill._internal.commands.verify.drill.early_readings import EarlyReadings, count_bytes
from swarmdrill._internal.commands.verify.drill.inner_stores import list_inner_patterns
from swarmdrill._internal.commands.verify.drill.privacy import PrivateLog
from swarmdrill._internal.commands.verify.drill.readings import Copy, ListedFile, Place, StoreReader, fingerprint
from swarmdrill._internal.commands.verify.drill.suggestions import derive_pattern
from swarmdrill._internal.commands.verify.drill.table_families import find_family
from swarmdrill._internal.commands.verify.history.records import MAX_DIRECTORIES, Part, StoreSize, Unit
from swarmdrill._internal.data.containers import RunningContainer, all_containers
from swarmdrill._internal.data.databases.discovery import FoundDatabase

_DIRECTORY_DEPTH = 3
_LEAST_EARLY_SHARE = 0.5  # of a store's final bytes. With less, the restore had not yet put its files back.


@dataclass
class _Database:
    """The readings of a database's copies. `early_files` are its own files before its server opened them."""

    has_tables: bool
    is_unread: bool = False
    volumes: set[str] = field(default_factory=set)
    tables: list[Table] = field(default_factory=list)
    digests: list[Table] = field(default_factory=list)  # the same tables, if possible before the application ran
    early_files: list[ListedFile] = field(default_factory=list)

    def as_size(self, name: str) -> StoreSize:
        volumes = tuple(sorted(self.volumes))
        if self.is_unread:
            return StoreSize(name, Unit.ROWS, None, volumes)
        parts = group_tables(self.tables, self.digests)
        fingerprints = [fingerprint((table.name, table.digest) for table in self.digests)]
        if self.early_files:
            fingerprints.append(fingerprint(self.early_files))
        rows = sum(part.rows for part in parts.values())
        return StoreSize(
            name, Unit.ROWS, rows, volumes, parts=parts, has_tables=self.has_tables, fingerprints=tuple(fingerprints)
        )


def group_tables(counted: Sequence[Table], hashed: Sequence[Table]) -> dict[str, Part]:
    """Return a part for each table's name, with the rows of all its copies and its place in its family."""
    rows, digests = Counter[str](), defaultdict[str, list[str]](list)
    for table in counted:
        rows[table.name] += table.rows
    for table in hashed:
        digests[table.name].append(table.digest)
    families = {name: find_family(name) for name in rows}
    parts, family_sizes = {}, Counter[str]()
    for name in sorted(rows, key=lambda name: (families[name], name)):
        family, pattern = families[name][0], derive_pattern(name)
        merged_name = pattern if pattern != name else ""
        parts[name] = Part(rows[name], fingerprint(digests[name]), family, family_sizes[family], merged_name)
        family_sizes[family] += bool(family)
    return parts


def sum_by_directory(files: Sequence[ListedFile], unit: Unit) -> dict[str, int]:
    """Return the files or bytes in the largest directories near a store's top, with those of their subdirectories."""
    amounts = Counter[str]()
    for file in files:
        path = ""
        for directory in file.name.lstrip("/").split("/")[:-1][:_DIRECTORY_DEPTH]:
            path += f"{directory}/"
            amounts[path] += file.size if unit is Unit.BYTES else 1
    return dict(amounts.most_common(MAX_DIRECTORIES))


class SizeReader:
    """Measures every listed store and database once the application runs, without what `ignore` names."""

    def __init__(self, reader: StoreReader, early: EarlyReadings, log: PrivateLog) -> None:
        self._reader, self._early, self._log = reader, early, log
        self._database_files: dict[Copy, list[str]] = defaultdict(list)  # as patterns within the store

    def read(self, found: Mapping[Copy, Place], placeholder_services: Collection[str]) -> list[StoreSize]:
        """Return the sizes, which are not yet sealed. Raises LabBroken.

        `found` has the copies that are already known, among them those that no task mounts.
        """
        with trace.hiding_command_output(), trace.polling():
            tasks = [task for task in all_containers(self._reader.cluster) if task.service not in placeholder_services]
            places = {**self._reader.locate_copies(tasks), **found}
            databases: dict[str, _Database] = {}
            for database in self._reader.find_databases(tasks):  # first, since their files are not counted
                self._add_database(database, databases, places)
            sizes = [database.as_size(name) for name, database in databases.items()]
            return [*sizes, *self._measure_files(places, tasks)]

    def _add_database(
        self, found: FoundDatabase, databases: dict[str, _Database], places: Mapping[Copy, Place]
    ) -> None:
        was_read_early = self._early.has_tables(found.key)
        reading = self._reader.read_database(found, with_digests=not was_read_early)
        lines = [reading.detail, *(f"{table.name}: {table.rows}" for table in reading.tables)]
        self._log.write(f"rows of {found.name} on {found.task.machine}", "\n".join(filter(None, lines)))
        patterns = defaultdict[Copy, list[str]](list)
        for copy, pattern in self._reader.locate_files(found.task, () if reading.problem else reading.files):
            patterns[copy].append(pattern)
        if not patterns and not found.is_listed:
            return
        database = databases.setdefault(found.name, _Database(has_tables=found.engine != "redis"))
        digests = self._early.find_tables(found.key, reading) if was_read_early else reading.tables
        if digests is None:
            hashed = self._reader.read_database(found, with_digests=True)
            database.is_unread |= bool(hashed.problem)  # without digests, no standstill could be seen
            digests = hashed.tables
        database.is_unread |= bool(reading.problem)
        database.tables += reading.tables
        database.digests += digests
        for copy, own in patterns.items():
            self._database_files[copy] += own
            database.volumes |= set() if found.sqlite else {copy[0]}
            if self._early.files[copy]:
                final = _select(self._reader.list_files(places[copy], (), with_checksums=False), own, matching=True)
                database.early_files += self._find_early_files(copy, final, own, matching=True) or ()

    def _find_early_files(
        self, copy: Copy, final: Sequence[ListedFile], patterns: Sequence[str], *, matching: bool
    ) -> list[ListedFile] | None:
        """Return the last reading of these files before a task started, if the restore had put them back by then."""
        readings = self._early.files[copy]
        files = _select(readings[-1], patterns, matching=matching) if readings else []
        return files if files and count_bytes(files) >= _LEAST_EARLY_SHARE * count_bytes(final) else None

    def _measure_files(self, places: Mapping[Copy, Place], tasks: Sequence[RunningContainer]) -> Iterator[StoreSize]:
        """Measure each store as a whole, and once more without its inner stores, whose files could hide a loss."""
        counted, hashed = defaultdict[str, list[ListedFile]](list), defaultdict[str, list[ListedFile]](list)
        outer_stores: dict[str, tuple[str, ...]] = {}  # by the name of the measure of their own files
        for copy, place in places.items():
            store, ignored = copy[0], self._database_files[copy]
            files = self._reader.list_files(place, ignored, with_checksums=not self._early.files[copy])
            with_checksums = self._find_early_files(copy, files, ignored, matching=False) if files else []
            if with_checksums is None:
                has_checksums = not self._early.files[copy]
                with_checksums = (
                    files if has_checksums else self._reader.list_files(place, ignored, with_checksums=True)
                )
            counted[store] += files
            hashed[store] += with_checksums
            if inner := list_inner_patterns(place[1], self._reader.declared, tasks):
                name = f"{store} (own files)"
                outer_stores[name] = (store,)
                counted[name] += _select(files, inner, matching=False)
                hashed[name] += _select(with_checksums, inner, matching=False)
        for name, files in sorted(counted.items()):
            volumes = outer_stores.get(name, ())
            by_files = StoreSize(name, Unit.FILES, len(files), volumes, fingerprints=(fingerprint(hashed[name]),))
            by_bytes = StoreSize(name, Unit.BYTES, count_bytes(files), volumes, files=len(files))
            for size in (by_files, by_bytes):
                yield replace(size, directories=sum_by_directory(files, size.unit))


def _select(files: Sequence[ListedFile], patterns: Sequence[str], *, matching: bool) -> list[ListedFile]:
    return [file for file in files if is_ignored(file.name, patterns) == matching]
