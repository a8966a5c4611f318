"""Describe a database, or the other files of a store, with the changes that it has had since the handover."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from swarmdrill._internal.judge.control_model import ChangeKind, Control, ControlPart, PartId
from swarmdrill._internal.judge.data_model import FileGroup
from swarmdrill._internal.judge.database_contents import changes_of, count_matching_rows
from swarmdrill._internal.judge.database_model import Contents, Database, RowChange, TableDifference
from swarmdrill._internal.judge.file_conditions import FileCondition, condition_of
from swarmdrill._internal.judge.moments import Fate

FEW = 10  # rows of a table, or files of a directory


@dataclass(frozen=True)
class LaterChange:
    """The changes of one kind in one table or directory."""

    area: str
    kind: ChangeKind
    count: int
    total: int = 0  # the rows that a table should have; 0 for a directory
    is_rotation: bool = False  # the deleted files have successors, as the parts of a log do
    is_usual: bool = False  # the application was measured to make that many


@dataclass(frozen=True)
class RestoredPart:
    name: str
    machine: str
    stores: tuple[str, ...]
    is_listed: bool
    is_back: bool
    original_machine: str = ""
    database: Database | None = None
    contents: Contents | None = None
    files: Sequence[FileGroup] = ()
    services: frozenset[str] = frozenset()  # those that mount it; empty for a server
    control: Control | None = None  # None in a recording of a version without controls

    @property
    def id(self) -> PartId:
        return self.name, self.original_machine, self.stores

    @property
    def in_control(self) -> ControlPart | None:
        parts = self.control.parts if self.control else ()
        return next((each for each in parts if each.id == self.id), None)

    @property
    def lost_schema_version(self) -> bool:
        return self.contents is not None and self.contents.objects.lost_schema_version

    @cached_property
    def unexplained(self) -> list[LaterChange]:
        """The changes that need a control: all but a few routine updates."""
        changes = _find_unexplained_rows(self.contents) if self.contents else _find_unexplained_files(self.files)
        return [each for each in changes if self.control or not each.is_usual]  # earlier recordings went by the rate

    @cached_property
    def is_initialised_anew(self) -> bool:
        """Whether nothing is left that a new installation lacks."""
        return _are_rows_new(self.contents) if self.contents else _are_files_new(self.files)


def kind_of_change(group: FileGroup) -> ChangeKind | None:
    """Return how files differ from the backup. One that was truncated counts as deleted."""
    if group.database or group.kind == "marker":
        return None
    if group.kind == "file" and group.content in ("absent", "emptied", "shrunk"):
        return "deleted"
    if group.kind == "file" and group.content not in ("same", "returned") and not group.busy:
        return "updated"
    return "access" if group.access else None


def _find_unexplained_rows(contents: Contents) -> Iterator[LaterChange]:
    yield from (LaterChange(name, "dropped", 1, total=1) for name in contents.dropped_indexes)
    allowed_updates = 0 if contents.objects.lost_schema_version else FEW  # it may have repeated a migration
    for table in contents.tables:
        changes = changes_of(table, Fate.CHANGED_LATER)
        deleted = [each for each in changes if each.fault == "missing"]
        updated = [each for each in changes if each.fault != "missing"]
        if deleted:
            yield _sum_up(table, "deleted", deleted)
        are_routine = all(change.is_routine for change in updated)
        if not are_routine or sum(change.count for change in updated) > allowed_updates:
            yield _sum_up(table, "updated", updated)


def _sum_up(table: TableDifference, kind: ChangeKind, changes: Sequence[RowChange]) -> LaterChange:
    count, is_usual = sum(each.count for each in changes), all(each.is_usual for each in changes)
    return LaterChange(table.name, kind, count, max(table.expected, 1), is_usual=is_usual)


def group_unexplained_files(files: Sequence[FileGroup]) -> dict[tuple[str, ChangeKind], list[FileGroup]]:
    """Return the files whose later changes need a control, by directory and kind of change.

    The files that the application was measured to update are `busy`, and have no kind of change.
    """
    by_area: dict[tuple[str, ChangeKind], list[FileGroup]] = defaultdict(list)
    for group in files:
        if group.moment == "application" and (kind := kind_of_change(group)):
            by_area[group.directory, kind].append(group)
    for (area, kind), groups in by_area.items():
        grown_logs = sum(group.count for group in groups if group.is_usual)  # no other update of a file is usual
        if kind == "updated" and grown_logs <= FEW:
            by_area[area, kind] = [group for group in groups if not group.is_usual]
    return {key: groups for key, groups in by_area.items() if groups}


def _find_unexplained_files(files: Sequence[FileGroup]) -> Iterator[LaterChange]:
    for (area, kind), groups in group_unexplained_files(files).items():
        count = sum(group.count for group in groups)
        are_rotated = (group.replaced if group.content == "absent" else group.busy for group in groups)
        is_rotation = kind == "deleted" and all(are_rotated)
        is_usual = all(group.is_usual for group in groups) or (is_rotation and count <= FEW)
        yield LaterChange(area, kind, count, is_rotation=is_rotation, is_usual=is_usual)


def _are_rows_new(contents: Contents) -> bool:
    later = ((table, each) for table in contents.tables for each in changes_of(table, Fate.CHANGED_LATER))
    unusual = [(table, each) for table, each in later if not each.is_usual]
    with_deletions = [table for table, each in unusual if each.fault == "missing"]
    is_queue = len(with_deletions) == 1 and with_deletions[0].was_drained
    replaced = sum(each.count for _, each in unusual if each.fault in ("changed", "outdated"))
    matching = count_matching_rows(contents)
    is_nothing_left = not matching or (bool(contents.seeded_rows) and not contents.seeded_rows_left)
    return is_nothing_left and ((bool(with_deletions) and not is_queue) or replaced > matching)


def _are_files_new(groups: Sequence[FileGroup]) -> bool:
    files = [each for each in groups if each.kind == "file" and not each.busy]
    same = [each for each in files if each.content == "same"]
    changed = (each for each in files if condition_of(each) is FileCondition.CHANGED_LATER and each.content != "same")
    unusual = [each for each in changed if not each.is_usual]
    # A queue that is drained leaves no file either, but nothing takes their place.
    has_files = bool(same) or any(each.content != "absent" for each in unusual)
    return bool(unusual) and has_files and all(each.recreated for each in same)
