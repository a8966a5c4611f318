"""Compare a store's restored files just before and just after a restart of its tasks, beside what those read."""

import posixpath
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.agent.file_reads import MountReads
from swarmdrill._internal.data.manifests import Entry, ReferenceManifests, is_busy, join_by_file
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.store_use import is_transient


@dataclass
class RestartEffects:
    """The paths of the files that `FileRestart` counts. They must stay out of reports."""

    unread: list[str] = field(default_factory=list)
    overwritten: list[str] = field(default_factory=list)
    destroyed: list[str] = field(default_factory=list)
    deleted: list[str] = field(default_factory=list)
    updated: list[str] = field(default_factory=list)
    has_lost_marker: bool = False


@dataclass
class _Seen:
    """The paths of a copy that one service's earlier or new tasks have read or listed."""

    paths: set[str] = field(default_factory=set)  # those that they read or started with, and the directories above
    listings: set[str] = field(default_factory=set)

    def add(self, mount: MountReads) -> None:
        self.listings.update(mount.listings)
        for path in (*mount.paths, *mount.older_paths, *mount.listings):
            ancestor = path
            while ancestor not in self.paths:
                self.paths.add(ancestor)
                ancestor = posixpath.dirname(ancestor)

    def knows(self, path: str) -> bool:
        return path in self.paths or posixpath.dirname(path) in self.listings


@dataclass(frozen=True)
class TaskReads:
    """The reads of one copy's tasks. Those of the earlier tasks count from the arrival of the files."""

    services: Sequence[tuple[_Seen, _Seen]]  # each one's earlier and new tasks

    @classmethod
    def of(cls, mounts: Iterable[MountReads], earlier_ids: Collection[str]) -> TaskReads:
        by_service = defaultdict[str, tuple[_Seen, _Seen]](lambda: (_Seen(), _Seen()))
        for mount in mounts:
            earlier, new = by_service[mount.service]
            (earlier if mount.container in earlier_ids else new).add(mount)
        return cls([*by_service.values()])

    def was_read_earlier(self, path: str) -> bool:
        return any(path in earlier.paths for earlier, _ in self.services)

    def was_read_anew(self, path: str) -> bool:
        return any(path in new.paths for _, new in self.services)

    def is_only_new(self, entry: Entry) -> bool:
        """Return whether a service's new task read it or found it in a listing, and none of its earlier ones did."""
        path = entry.path
        for earlier, new in self.services:
            if entry.kind == "file" and path in new.paths and path not in earlier.paths:
                return True
            if path and posixpath.dirname(path) in new.listings and not earlier.knows(path):
                return True
        return False


@dataclass(frozen=True)
class RestartedCopy:
    reference: ReferenceManifests
    before_restore: Path | None  # a manifest
    before: Scan
    after: Scan
    counts_database_files: bool  # False if a database's contents stand for its own files

    def find_effects(self, reads: TaskReads) -> RestartEffects:
        effects = RestartEffects()
        for before, after, is_steady in self._list_restored_files():
            if before.kind == "marker":
                effects.has_lost_marker = after is None
                continue
            if reads.is_only_new(before):
                effects.unread.append(before.path)
            # A task may replace its logs, lock files and PID files, unless its successor loads them.
            is_data = before.kind == "file" and (not is_transient(before.path) or reads.was_read_anew(before.path))
            if is_data and is_steady and (not after or after.checksum != before.checksum):
                self._select_list(effects, before, after, reads).append(before.path)
        return effects

    def _list_restored_files(self) -> Iterator[tuple[Entry, Entry | None, bool]]:
        """Yield each entry that the restore changed, before and after the restart, and whether it was at rest."""
        backups = [self.reference.before_last_backup, *self.reference.later_scans]
        rows = join_by_file([self.before_restore, self.before.manifest, self.after.manifest, *backups])
        for unrestored, before, after, backed_up, *later in rows:
            if not backed_up or not before or (before.role and not self.counts_database_files):
                continue
            # The earlier task started with this content, such as its image's default, or the disaster spared it.
            if unrestored and unrestored.checksum == before.checksum == backed_up.checksum:
                continue
            is_at_rest = all(later) and not is_busy([backed_up, *filter(None, later)])
            yield before, after, is_at_rest and before.checksum == backed_up.checksum

    def _select_list(self, effects: RestartEffects, before: Entry, after: Entry | None, reads: TaskReads) -> list[str]:
        if not after:
            return effects.deleted
        is_earlier_tasks_write = max(after.times) < self.after.started_at
        has_shrunk = after.size < before.size / 2
        if is_earlier_tasks_write and not reads.was_read_earlier(before.path):
            # A task may also leave a note as it stops, which has about the same size each time and which nothing reads.
            return effects.destroyed if reads.was_read_anew(before.path) or has_shrunk else effects.overwritten
        if is_earlier_tasks_write and has_shrunk and after.size:  # it may have served the file without loading it
            return effects.overwritten
        return effects.updated if after.size else effects.deleted
