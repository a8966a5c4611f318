"""Compare a volume's manifests: the sorted file lists of its scans, which stay on disk to keep memory use constant.

The marker is a file with random content that the drill adds to a volume before each backup. A file is busy if it
changed between two scans of the intact volume. A family is a set of rotated files, such as app.log.1 and app.log.2.
`certify` runs the backup twice, so there is a last backup, which is the one to restore, and a previous one.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from swarmdrill._internal.data.store_use import StoreUse
from swarmdrill._internal.judge.data_model import Content, FileGroup, FileTime
from swarmdrill._internal.judge.moments import Moment

# A file has shrunk only if it lost more than this. PID and status files vary by less.
_SHRINK_TOLERANCE_BYTES = 4096
# Many files fall into few groups, which are slow to create.
_create_group, _regroup = lru_cache(FileGroup), lru_cache(replace)


class Entry(NamedTuple):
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
    quoted_path: str = ""  # only if the scan asked for it

    @property
    def path(self) -> str:
        return unquote(self.quoted_path, errors="surrogateescape")

    @property
    def times(self) -> tuple[float, float]:
        return self.created_at, self.modified_at


class FileChange(NamedTuple):
    """The timing and kind of a change to a file, from the readings during the restore."""

    moment: Moment | None = None
    is_usual: bool = False
    recreated: bool = False
    was_left_out: bool = False  # the restore lacked it, although the application has created it again
    directory: str = ""
    users: tuple[str, ...] = ()
    matches_backup_end: bool | None = None


@dataclass(frozen=True)
class ReferenceManifests:
    """The manifests that a restored volume is compared with, from earlier scans of that volume on one node."""

    before_last_backup: Path
    before_previous_backup: Path | None = None
    later_scans: tuple[Path, ...] = ()  # between the last backup's start and the disaster; they reveal busy files
    after_damage: Path | None = None  # after a disaster that the user defined, and before the restore
    was_emptied: bool = False  # the disaster left none of the files
    seconds: float = 0.0  # from `before_last_backup` to the last of the `later_scans`
    kept_running: bool = False  # the tasks that write to it were the same at all those scans
    use: StoreUse = field(default_factory=StoreUse)  # at `before_last_backup`
    appended: frozenset[str] = frozenset()  # the keys of the files that only grew from then to the last later scan
    restarted_at: float = math.inf  # when new tasks started, if the backup had stopped all that write to it

    def linked_into(self, directory: Path) -> ReferenceManifests:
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
            seconds=self.seconds,
            kept_running=self.kept_running,
            use=self.use,
            appended=self.appended,
            restarted_at=self.restarted_at,
        )


@dataclass(frozen=True)
class ManifestSummary:
    file_count: int = 0
    last_write_at: float = -math.inf
    marker_created_at: float = -math.inf


def summarize_manifest(manifest: Path | None) -> ManifestSummary:
    file_count = 0
    last_write_at = marker_created_at = -math.inf
    for (entry,) in join_by_file([manifest]):  # yields nothing if `manifest` is None
        if entry and entry.kind == "marker":
            marker_created_at = entry.created_at
        elif entry and entry.kind == "file":
            file_count += 1
            last_write_at = max(last_write_at, entry.created_at, entry.modified_at)
    return ManifestSummary(file_count, last_write_at, marker_created_at)


def share_of_database_written(manifest: Path, since: float) -> float:
    """Return the share of a database's own files that were created or modified since a time."""
    files = (entry for (entry,) in join_by_file([manifest]) if entry and entry.role and entry.kind == "file")
    is_new = Counter(max(each.times) >= since for each in files)
    return is_new[True] / max(is_new.total(), 1)


@dataclass(frozen=True)
class StoreChecksums:
    """The SHA-256 checksums of a store's regular, non-empty files."""

    lost: frozenset[str]  # unchanged throughout the last backup, and now on no node
    ever_seen: frozenset[str]


def read_checksums(originals: Sequence[ReferenceManifests], current: Sequence[Path | None]) -> StoreChecksums:
    def read(manifest: Path | None, kinds: Sequence[str] = ("file",)) -> set[str]:
        entries = (entry for (entry,) in join_by_file([manifest]) if entry and entry.kind in kinds)
        return {each.checksum for each in entries if each.size and not each.checksum.startswith("link-")}

    steady, ever_seen = set[str](), set[str]()
    for each in originals:
        steady |= read(each.before_last_backup).intersection(*map(read, each.later_scans))
        for manifest in each.before_previous_backup, each.before_last_backup, *each.later_scans:
            ever_seen |= read(manifest, ("file", "marker"))
    return StoreChecksums(frozenset(steady.difference(*map(read, current))), frozenset(ever_seen))


def group_files(
    reference: ReferenceManifests, manifest: Path, tasks_created_at: float, changes: Mapping[str, FileChange]
) -> dict[FileGroup, list[str]]:
    """Group the backed-up files by their condition in the current `manifest`, such as unchanged or absent.

    `tasks_created_at` is when the tasks using the volume were created. Files written since then are the application's.
    `changes` are by key. Each group comes with its paths, unless it is unchanged.
    """
    counts = Counter[FileGroup]()
    paths: dict[FileGroup, list[str]] = defaultdict(list)
    example_sizes: dict[FileGroup, int] = {}  # the size of each group's first file, which helps the user to find it
    absent_by_family: dict[tuple[str, FileGroup], list[Entry]] = defaultdict(list)
    added_by_family = Counter[str]()

    def add(group: FileGroup, entry: Entry) -> None:
        if reference.use.server and reference.use.is_own(entry.path):
            group = replace(group, server=True)
        if group.content != "same" and entry.checksum.startswith("link-"):
            group = replace(group, is_link=True)
        counts[group] += 1
        example_sizes.setdefault(group, entry.size)
        if group.content != "same" or group.access or group.matches_backup_end is False:
            paths[group].append(entry.path)

    manifests = [reference.before_last_backup, manifest, reference.before_previous_backup, reference.after_damage]
    rows = join_by_file([*manifests, *reference.later_scans])  # a row has one file's entry in each manifest
    for backed_up, current, previous_backup, after_damage, *later_entries in rows:
        if backed_up is None:  # the file is new since the backup
            if current and current.modified_at >= tasks_created_at:
                added_by_family[current.family] += 1  # written by the application, perhaps by rotation
            was_deleted = reference.was_emptied and not any(later_entries)
            if was_deleted and current and _is_from_previous_backup(current, previous_backup, tasks_created_at):
                add(FileGroup("file", "returned"), current)
            continue
        # If a later scan lacks the file, the application deleted it during the backup, which need not contain it.
        if None in later_entries and backed_up.kind != "marker":
            continue
        change = changes.get(backed_up.key, FileChange())
        if current and not change.was_left_out:
            versions = [backed_up, *filter(None, later_entries)]
            group = classify_existing_file(current, versions, previous_backup, after_damage, tasks_created_at)
        else:
            group = FileGroup(backed_up.kind, "absent")
        group = _regroup(
            group, moment=change.moment, is_usual=change.is_usual, recreated=change.recreated, users=change.users
        )
        if change.matches_backup_end is not None:
            group = _regroup(group, matches_backup_end=change.matches_backup_end)
        if change.directory:
            group = replace(group, directory=change.directory)
        if backed_up.role:
            group = replace(group, database=True)
        elif reference.before_previous_backup and group.kind == "file" and group.content == "same":
            is_new = previous_backup is None or previous_backup.checksum != backed_up.checksum
            was_spared = after_damage is not None and after_damage.checksum == backed_up.checksum
            # An empty file, or one that the restarted application wrote, says nothing about the backup's age.
            is_restored = backed_up.size > 0 and not was_spared and not group.rewritten
            # A mount of one file is restored in place, and has no other file that could be older.
            is_restored = is_restored or (reference.use.stamp is not None and not was_spared)
            group = _regroup(group, newest=is_new and is_restored)
        if current and reference.use.stamp is not None:
            group = replace(group, time=_compare_time(current, reference.use.stamp))
        if not current and backed_up.kind == "file" and backed_up.family:
            absent_by_family[backed_up.family, group].append(backed_up)
        else:
            add(group, backed_up)
    # A family's absent files were rotated, not lost, if it has at least as many new files.
    for (family, group), entries in absent_by_family.items():
        for entry in entries:
            add(replace(group, replaced=added_by_family[family] >= len(entries)), entry)
    return {replace(group, count=count, size=example_sizes[group]): paths[group] for group, count in counts.items()}


def _compare_time(current: Entry, stamp: float) -> FileTime:
    if current.modified_at == stamp:
        return "same"
    return "older" if current.modified_at < stamp else "newer"


def _is_from_previous_backup(current: Entry, previous_backup: Entry | None, tasks_created_at: float) -> bool:
    """Return whether the restore, and not the application, put back a file of the previous backup."""
    if previous_backup is None or current.kind != "file" or current.role:
        return False
    return current.checksum == previous_backup.checksum and current.created_at < tasks_created_at


def classify_existing_file(
    current: Entry,
    versions: Sequence[Entry],
    previous_backup: Entry | None,
    after_damage: Entry | None,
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
    return _create_group(
        backed_up.kind,
        content,
        busy=is_busy(versions),
        inherited=current.created_at < tasks_created_at,  # the file is older than the tasks that use it
        rewritten=is_rewritten,
        access=None if has_known_access else (backed_up.access, current.access),  # old and new owner and mode
        replaced=is_rewritten and backed_up.kind == "file" and has_new_content,
    )


def is_busy(versions: Sequence[Entry]) -> bool:
    return len({(each.checksum, each.modified_at) for each in versions}) > 1


def _classify_content(versions: Sequence[Entry], previous_backup: Entry | None, current: Entry) -> Content:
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
    if is_as_in_previous_backup and not (has_shrunk and is_busy(versions)):
        return "earlier"  # the content of the previous backup, not of the last one
    if has_shrunk:
        return "shrunk"  # it only ever grew, but is now clearly smaller than in the backup
    if current.size < min(each.size for each in versions):  # empty, only slightly smaller, or known to shrink at times
        return "shorter" if current.size else "emptied"
    return "other"  # different content, and no smaller than its smallest version


def join_by_file(manifests: Sequence[Path | None]) -> Iterator[list[Entry | None]]:
    """Yield, for each file name, its entry in each manifest (a column); None where the manifest lacks it."""
    with ExitStack() as stack:
        files = [stack.enter_context(path.open(encoding="ascii")) if path else iter(()) for path in manifests]
        if len(files) == 1:  # it needs no merge
            for line in files[0]:
                yield [_parse_entry(line)]
        lines = [next(each, "") for each in files]
        while first := min(filter(None, lines), default=""):
            prefix = first[: first.index(" ") + 1]
            entries = {line: _parse_entry(line) for line in {*lines} if line.startswith(prefix)}
            yield [*map(entries.get, lines)]
            lines = [next(file, "") if line in entries else line for file, line in zip(files, lines, strict=True)]


def _parse_entry(line: str) -> Entry:
    fields, _, quoted_path = line.rstrip("\n").partition("\t")
    key, kind, access, checksum, size, modified, created, *rest = fields.split()
    family, role, *_ = *rest, "", ""
    return Entry(key, kind, access, checksum, int(size), float(modified), float(created), family, role, quoted_path)
