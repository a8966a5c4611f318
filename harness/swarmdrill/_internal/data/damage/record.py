"""Hold what a disaster did to data that it left in place."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.restore_record import Place


@dataclass(frozen=True)
class DamageRecord:
    """The effect of `data-damaged` or of a custom disaster. Databases are named by their keys."""

    intact_databases: Mapping[str, Snapshot] = field(default_factory=dict)  # just before the disaster
    added_files: Mapping[Place, Mapping[str, str]] = field(default_factory=dict)  # their checksums, by path
    is_built_in: bool = False  # only then are the next two known
    damaged_files: Mapping[Place, int] = field(default_factory=dict)
    extended_tables: Mapping[str, Collection[str]] = field(default_factory=dict)  # for each database that was damaged

    def count_files_by_store(self) -> dict[str, int]:
        counts: dict[str, int] = {}
        for (store, _machine), number in self.damaged_files.items():
            counts[store] = counts.get(store, 0) + number
        return counts
