"""Find which rows and files of a backup changed after a restore and in a control, and count those in common."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from pathlib import Path

from swarmdrill._internal.data.databases.busy_rows import compare_busy_rows
from swarmdrill._internal.data.databases.comparison import History
from swarmdrill._internal.data.databases.object_comparison import compare_objects
from swarmdrill._internal.data.databases.row_details import compare_samples
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.file_changes import directory_digest
from swarmdrill._internal.data.manifests import ReferenceManifests, group_files, join_by_file
from swarmdrill._internal.data.store_use import is_transient
from swarmdrill._internal.judge.control_model import ChangeKind, Control, ControlChange, ControlPart, PartId
from swarmdrill._internal.judge.data_model import FileGroup
from swarmdrill._internal.judge.database_model import ColumnsByRow, Contents
from swarmdrill._internal.judge.restored_part import FEW, kind_of_change

_Items = Counter[int | str]  # the hashes of rows' keys, or paths. A table without a key can hold a row twice.


@dataclass
class Changes:
    """The changed rows or files of one part, by table or directory. They must stay out of reports."""

    made: dict[tuple[str, ChangeKind], _Items] = field(default_factory=lambda: defaultdict(_Items), repr=False)
    # The rows that are gone, but expired or had changed during the backup.
    gone: dict[str, _Items] = field(default_factory=lambda: defaultdict(_Items), repr=False)
    # The updates of a control without the excluded stores.
    rebuilt: dict[str, _Items] = field(default_factory=lambda: defaultdict(_Items), repr=False)
    columns: dict[str, ColumnsByRow] = field(default_factory=dict, repr=False)

    def add(self, other: Changes) -> None:
        for key, items in other.made.items():
            self.made[key] |= items
        for area, items in other.gone.items():
            self.gone[area] |= items
        for area, rows in other.columns.items():
            earlier = self.columns.get(area, rows)  # a row that is gone may have changed in any column
            self.columns[area] = {key: rows[key] | earlier[key] for key in rows.keys() & earlier.keys()}

    def compare_with(self, restored: Changes) -> tuple[ControlChange, ...]:
        """Count a control's changes. What it has deleted by now, it may have updated first."""
        counts, nothing = [], _Items()
        for area, kind in sorted({*self.made, *restored.made}):
            wanted = restored.made.get((area, kind), nothing)
            deleted = self.made.get((area, "deleted"), nothing) | self.gone.get(area, nothing)
            made = self.made.get((area, kind), nothing) | (wanted & deleted)
            rebuilt = wanted & self.rebuilt.get(area, nothing) if kind == "updated" else nothing
            if made or rebuilt:
                kept = self._list_kept_columns(restored, area) if kind == "updated" else []
                shared = max(((made & wanted) | rebuilt).total() - len(kept), 0)
                kept += self._list_unusual_columns(restored, area) if kind == "updated" else []
                counts.append(ControlChange(area, kind, made.total(), shared, tuple(sorted({*chain(*kept)}))))
        return tuple(counts)

    def _list_kept_columns(self, restored: Changes, table: str) -> list[frozenset[str]]:
        """Return what only the restore changed in each row that both updated.

        Chance decides some columns of a row, so a few rows may differ in those that the control changed in other rows.
        """
        own, wanted = self.columns.get(table, {}), restored.columns.get(table, {})
        kept = [columns - own[key] for key, columns in wanted.items() if own.get(key) and columns - own[key]]
        usual = frozenset[str]().union(*own.values())
        return kept if len(kept) > FEW else [columns - usual for columns in kept if columns - usual]

    def _list_unusual_columns(self, restored: Changes, table: str) -> list[frozenset[str]]:
        """Return the columns that the control changed in no row, for each row that only the restore updated."""
        own, wanted = self.columns.get(table, {}), restored.columns.get(table, {})
        usual = frozenset[str]().union(*own.values())
        unusual = [columns - usual for key, columns in wanted.items() if not own.get(key) and columns - usual]
        return unusual if usual else []


@dataclass
class ControlRun:
    """Everything that a control has changed at any of its readings. It can judge each restore of the same backup."""

    parts: dict[PartId, ControlPart] = field(default_factory=dict)
    changes: dict[PartId, Changes] = field(default_factory=lambda: defaultdict(Changes))
    seconds: float = 0.0

    def add(self, part: ControlPart, changes: Changes) -> None:
        self.parts[part.id] = part
        self.changes[part.id].add(changes)

    def add_updates(self, part: ControlPart, changes: Changes) -> None:
        for (area, kind), items in changes.made.items():
            if kind == "updated" and area not in part.lost_areas:
                self.changes[part.id].rebuilt[area] |= items
                self.changes[part.id].add(Changes(columns={area: changes.columns.get(area, {})}))

    def compare_with(self, restored: Mapping[PartId, Changes]) -> Control:
        parts = (
            replace(part, changes=self.changes[id_].compare_with(restored.get(id_, Changes())))
            for id_, part in self.parts.items()
        )
        return Control(tuple(parts), round(self.seconds))


def list_later_rows(contents: Contents) -> Changes:
    """Return what changed in a restored database after the handover."""
    changes = _of_dropped_indexes(contents.dropped_indexes)
    for table in contents.tables:
        changes.columns[table.name] = table.later_columns
        for fault, keys in table.later_keys.items():
            changes.made[table.name, "deleted" if fault == "missing" else "updated"].update(keys)
    return changes


def find_file_changes(reference: ReferenceManifests, manifest: Path) -> Changes:
    changes = list_file_changes(group_files(reference, manifest, math.inf, {}))
    for backed_up, current in join_by_file([reference.before_last_backup, manifest]):
        # A PID or lock file that the control has written again can have its old content by chance.
        if backed_up and current and current.modified_at > backed_up.modified_at and is_transient(current.path):
            changes.made[directory_digest(current.path), "updated"][current.path] = 1
    return changes


def find_row_changes(history: History, snapshot: Snapshot) -> Changes:
    """Compare with the backup, so that what the application did before the lab's copy counts too."""
    counter = history.row_counter([snapshot])
    missing = compare_objects(counter.window, counter.older, snapshot).missing
    changes = _of_dropped_indexes(name for name in missing if name.startswith("index "))
    for table in counter.window[0].tables.keys() - find_unread_tables(history, snapshot):
        counts = counter.count(table)
        busy_rows = compare_busy_rows(counter, snapshot, table) if counts.changing else {}
        if updated_keys := [int(key, 16) for key, columns in busy_rows.items() if columns]:
            changes.made[table, "updated"].update(updated_keys)
        if counts.wrong_keys or updated_keys:
            changes.columns[table] = {**compare_samples(counter.window, snapshot, table), **busy_rows}
        changes.gone[table].update(chain(counts.expired_keys, *counts.vanished_keys.values()))
        for (fault, _), keys in counts.wrong_keys.items():
            changes.made[table, "deleted" if fault == "missing" else "updated"].update(keys)
    return changes


def find_lost_tables(history: History, at_copy: Snapshot, at_start: Snapshot) -> set[str]:
    """Return the tables that a server had when its files were copied, and did not have when it started on them."""
    emptied = {name for name in at_copy.tables if at_copy.count(name) and not at_start.count(name)}
    if not at_copy.reading.in_memory:
        return emptied
    live, started = find_row_changes(history, at_copy), find_row_changes(history, at_start)
    shared = {(each.area, each.kind): each.shared for each in live.compare_with(started)}
    return emptied | {area for (area, kind), keys in started.made.items() if shared.get((area, kind)) != keys.total()}


def find_unread_tables(history: History, snapshot: Snapshot) -> set[str]:
    backup, reading = history.last_backup[0], snapshot.reading
    dropped = backup.reading.objects.keys() - reading.objects.keys()
    return {name for name in backup.tables if name in dropped or name in reading.corrupt or snapshot.has_skipped(name)}


def _of_dropped_indexes(names: Iterable[str]) -> Changes:
    changes = Changes()
    changes.made.update({(name, "dropped"): _Items([name]) for name in names})
    return changes


def list_file_changes(paths: Mapping[FileGroup, Sequence[str]]) -> Changes:
    changes = Changes()
    for group in paths:
        if kind := kind_of_change(group):
            for path in paths[group]:
                changes.made[directory_digest(path), kind][path] = 1
    return changes
