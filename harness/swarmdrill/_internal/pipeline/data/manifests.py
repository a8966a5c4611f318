"""Compare a volume's manifests: the sorted file lists of its scans, which stay on disk to keep memory use constant.

The marker is a file with random content that the drill adds to a volume before each backup. A file is busy if it
changed between two scans of the intact volume. A family is a set of rotated files, such as app.log.1 and app.log.2.
`certify` runs the backup twice, so there is a last backup, which is the one to restore, and a previous one.
"""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from heapq import merge
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from swarmdrill._internal.judge.data_model import Content, FileGroup

# A file has shrunk only if it lost more than this. PID and status files vary by less.
_SHRINK_TOLERANCE_BYTES = 4096


class _Entry(NamedTuple):
    """A line of a manifest. Times are Unix times."""

    key: str  # a hash of the file's path within the volume
    kind: str  # file, directory or marker
    access: str  # owner and mode
    checksum: str
    size: int
    modified_at: float
    created_at: float
    family: str = ""  # a hash of the name without its numbers
    role: str = ""  # `database` for a database's own files


@dataclass(frozen=True)
class ReferenceManifests:
    """The manifests that a restored volume is compared with, from earlier scans of that volume on one node."""

    before_last_backup: Path
    before_previous_backup: Path | None = None
    later_scans: tuple[Path, ...] = ()  # between the last backup's start and the disaster; they reveal busy files
    after_damage: Path | None = None  # after a disaster that the user defined, and before the restore
    was_emptied: bool = False  # the disaster left none of the files

    def linked_into(self, directory: Path) -> "ReferenceManifests":
        """Return the same manifests as hard links in `directory`, where they outlive the originals."""

        def link(manifest: Path) -> Path:
            target = directory / manifest.name
            if not target.exists():
                target.hardlink_to(manifest)
            return target

        return ReferenceManifests(
            before_last_backup=link(self.before_last_backup),
            before_previous_backup=link(self.before_previous_backup) if self.before_previous_backup else None,
            later_scans=tuple(map(link, self.later_scans)),
            after_damage=link(self.after_damage) if self.after_damage else None,
        )


@dataclass(frozen=True)
class ManifestSummary:
    file_count: int = 0
    last_write_at: float = -math.inf
    marker_created_at: float = -math.inf


def summarize_manifest(manifest: Path | None) -> ManifestSummary:
    file_count = 0
    last_write_at = marker_created_at = -math.inf
    for (entry,) in _join_by_file([manifest]):  # yields nothing if `manifest` is None
        if entry and entry.kind == "marker":
            marker_created_at = entry.created_at
        elif entry and entry.kind == "file":
            file_count += 1
            last_write_at = max(last_write_at, entry.created_at, entry.modified_at)
    return ManifestSummary(file_count, last_write_at, marker_created_at)


@dataclass(frozen=True)
class StoreChecksums:
    """The SHA-256 checksums of a store's regular, non-empty files."""

    lost: frozenset[str]  # unchanged throughout the last backup, and now on no node
    ever_seen: frozenset[str]


def read_checksums(originals: Sequence[ReferenceManifests], current: Sequence[Path | None]) -> StoreChecksums:
    def read(manifest: Path | None, kinds: Sequence[str] = ("file",)) -> set[str]:
        entries = (entry for (entry,) in _join_by_file([manifest]) if entry and entry.kind in kinds)
        return {each.checksum for each in entries if each.size and not each.checksum.startswith("link-")}

    steady, ever_seen = set[str](), set[str]()
    for each in originals:
        steady |= read(each.before_last_backup).intersection(*map(read, each.later_scans))
        for manifest in each.before_previous_backup, each.before_last_backup, *each.later_scans:
            ever_seen |= read(manifest, ("file", "marker"))
    return StoreChecksums(frozenset(steady.difference(*map(read, current))), frozenset(ever_seen))


def compare(reference: ReferenceManifests, manifest: Path, tasks_created_at: float) -> tuple[FileGroup, ...]:
    """Group the backed-up files by their condition in the current `manifest`, such as unchanged or absent.

    `tasks_created_at` is when the tasks using the volume were created. Files written since then are the application's.
    """
    counts = Counter[FileGroup]()
    example_sizes: dict[FileGroup, int] = {}  # the size of each group's first file, which helps the user to find it
    absent_by_family = Counter[tuple[str, bool]]()  # by family, and whether it is a database's
    added_by_family = Counter[str]()
    manifests = [reference.before_last_backup, manifest, reference.before_previous_backup, reference.after_damage]
    rows = _join_by_file([*manifests, *reference.later_scans])  # a row has one file's entry in each manifest
    for backed_up, current, previous_backup, after_damage, *later_entries in rows:
        if backed_up is None:  # the file is new since the backup
            if current and current.modified_at >= tasks_created_at:
                added_by_family[current.family] += 1  # written by the application, perhaps by rotation
            was_deleted = reference.was_emptied and not any(later_entries)
            if was_deleted and current and _is_from_previous_backup(current, previous_backup, tasks_created_at):
                group = FileGroup("file", "returned")
                counts[group] += 1
                example_sizes.setdefault(group, current.size)
            continue
        # If a later scan lacks the file, the application deleted it during the backup, which need not contain it.
        if None in later_entries and backed_up.kind != "marker":
            continue
        if current:
            versions = [backed_up, *filter(None, later_entries)]
            group = _classify_existing_file(current, versions, previous_backup, after_damage, tasks_created_at)
        else:
            group = FileGroup(backed_up.kind, "absent")
            if backed_up.kind == "file" and backed_up.family:
                absent_by_family[backed_up.family, bool(backed_up.role)] += 1
        if backed_up.role:
            group = replace(group, database=True)
        elif reference.before_previous_backup and group.kind == "file" and group.content == "same":
            is_new = previous_backup is None or previous_backup.checksum != backed_up.checksum
            was_spared = after_damage is not None and after_damage.checksum == backed_up.checksum
            # An empty file, or one that the restarted application wrote, says nothing about the backup's age.
            is_restored = backed_up.size > 0 and not was_spared and not group.rewritten
            group = replace(group, newest=is_new and is_restored)
        counts[group] += 1
        example_sizes.setdefault(group, backed_up.size)
    # A family's absent files were rotated, not lost, if it has at least as many new files. Move them to another group.
    for (family, is_database), count in absent_by_family.items():
        if added_by_family[family] >= count:
            lost_group = FileGroup("file", "absent", database=is_database)  # so far, it includes the rotated files
            rotated_group = replace(lost_group, replaced=True)
            counts[lost_group] -= count
            counts[rotated_group] += count
            example_sizes[rotated_group] = example_sizes[lost_group]
    return tuple(replace(group, count=count, size=example_sizes[group]) for group, count in counts.items() if count)


def _is_from_previous_backup(current: _Entry, previous_backup: _Entry | None, tasks_created_at: float) -> bool:
    """Return whether the restore, and not the application, put back a file of the previous backup."""
    if previous_backup is None or current.kind != "file" or current.role:
        return False
    return current.checksum == previous_backup.checksum and current.created_at < tasks_created_at


def _classify_existing_file(
    current: _Entry,
    versions: Sequence[_Entry],
    previous_backup: _Entry | None,
    after_damage: _Entry | None,
    tasks_created_at: float,
) -> FileGroup:
    """Return the group of a file that still exists. `versions` are its entries from the last backup to the disaster."""
    backed_up = versions[0]
    content = _classify_content(versions, previous_backup, current)
    # A file that still has the disaster's content was not rewritten by the application.
    is_still_damaged = after_damage is not None and current.checksum == after_damage.checksum
    is_rewritten = current.modified_at >= tasks_created_at and not is_still_damaged
    has_new_content = content not in ("same", "earlier", "absent")  # the content is in neither backup
    has_known_access = any(current.access == each.access for each in versions)
    return FileGroup(
        backed_up.kind,
        content,
        busy=_is_busy(versions),
        inherited=current.created_at < tasks_created_at,  # the file is older than the tasks that use it
        rewritten=is_rewritten,
        access=None if has_known_access else (backed_up.access, current.access),  # old and new owner and mode
        replaced=is_rewritten and backed_up.kind == "file" and has_new_content,
    )


def _is_busy(versions: Sequence[_Entry]) -> bool:
    return len({(each.checksum, each.modified_at) for each in versions}) > 1


def _classify_content(versions: Sequence[_Entry], previous_backup: _Entry | None, current: _Entry) -> Content:
    """Classify how `current` differs from the backed-up file, which is the first of `versions`."""
    backed_up = versions[0]
    if current.kind != backed_up.kind:  # for example, a directory has taken the file's name
        return "absent"
    if current.checksum == backed_up.checksum:
        return "same"
    sizes_oldest_first = [each.size for each in (previous_backup, *versions) if each]
    only_ever_grew = sizes_oldest_first == sorted(sizes_oldest_first)
    has_shrunk = only_ever_grew and 0 < current.size < backed_up.size - _SHRINK_TOLERANCE_BYTES
    is_as_in_previous_backup = previous_backup is not None and current.checksum == previous_backup.checksum
    # A busy file that has shrunk must be "shrunk": the checks tolerate "earlier" in busy files, and would miss it.
    if is_as_in_previous_backup and not (has_shrunk and _is_busy(versions)):
        return "earlier"  # the content of the previous backup, not of the last one
    if has_shrunk:
        return "shrunk"  # it only ever grew, but is now clearly smaller than in the backup
    if current.size < min(each.size for each in versions):  # empty, only slightly smaller, or known to shrink at times
        return "shorter" if current.size else "emptied"
    return "other"  # different content, and no smaller than its smallest version


def _join_by_file(manifests: Sequence[Path | None]) -> Iterator[list[_Entry | None]]:
    """Yield, for each file name, its entry in each manifest (a column); None where the manifest lacks it."""

    def entries(column: int, path: Path) -> Iterator[tuple[_Entry, int]]:
        with path.open(encoding="ascii") as lines:
            for key, kind, access, checksum, size, modified, created, *rest in map(str.split, lines):
                yield _Entry(key, kind, access, checksum, int(size), float(modified), float(created), *rest), column

    merged = merge(*(entries(column, path) for column, path in enumerate(manifests) if path))
    for _, group in groupby(merged, key=lambda entry_and_column: entry_and_column[0].key):
        row = {column: entry for entry, column in group}
        yield [row.get(column) for column in range(len(manifests))]
