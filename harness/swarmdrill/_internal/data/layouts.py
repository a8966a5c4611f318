"""Find out whether a store came back as other files, or its server has turned to other files."""

import math
import posixpath
import re
from collections.abc import Collection

from swarmdrill._internal.data.manifests import ReferenceManifests, join_by_file
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.store_use import StoreUse, is_transient
from swarmdrill._internal.judge.data_model import Layout, SqliteDoubt


def find_layout(reference: ReferenceManifests, scan: Scan) -> Layout:
    return _find_snapshot(reference, scan) or _compare_open_files(reference, scan)


def find_sqlite_doubt(scan: Scan, names: Collection[str], *, is_late: bool) -> SqliteDoubt:
    """Return why the tasks may not use the SQLite files with these base names. The lab reads them past the tasks."""
    if not names:
        return ""
    if any(f"{name}{suffix}" in scan.use.deleted_names for name in names for suffix in ("", "-wal")):
        return "replaced"
    databases = (each for (each,) in join_by_file([scan.manifest]) if each and posixpath.basename(each.path) in names)
    unopened = (each for each in databases if each.role and each.path not in scan.use.open_paths)
    return "unopened" if any(is_late or each.created_at >= scan.started_at for each in unopened) else ""


def _find_snapshot(reference: ReferenceManifests, scan: Scan) -> Layout | None:
    """Look for files of a snapshot that the original never had, and that are older than the running server."""
    if not reference.use.server:
        return None
    earlier_checksums, added = set(), []
    for current, backed_up, *later in join_by_file(
        [scan.manifest, reference.before_last_backup, *reference.later_scans]
    ):
        if backed_up:
            earlier_checksums.add(backed_up.checksum)
        is_new = current and all(each.checksum != current.checksum for each in (backed_up, *later) if each)
        if current and is_new and reference.use.is_from_snapshot(current.path):
            added.append(current)
    restored = [each for each in added if each.modified_at < scan.tasks_created_at]
    if not restored:
        return None
    backup_began_at = math.floor(reference.use.read_at)  # tar keeps whole seconds
    is_recent = any(each.modified_at >= backup_began_at and each.checksum not in earlier_checksums for each in restored)
    return "snapshot" if is_recent else "old-snapshot"


def _compare_open_files(reference: ReferenceManifests, scan: Scan) -> Layout:
    if reference.use.is_partial or scan.use.is_partial:
        return "unread"
    before, now = (_select_data_files(reference.use, each) for each in (reference.use, scan.use))
    if not before or {*map(_without_numbers, before)} & {*map(_without_numbers, now)}:
        return "same"
    has_old_set = has_new_set = False
    for backed_up, current in join_by_file([reference.before_last_backup, scan.manifest]):
        if current and not current.role:  # an adapter reads its database through the server
            has_old_set |= current.path in before and current.size > 0
            has_new_set |= current.path in now and not backed_up
    if has_old_set and has_new_set:
        return "new-set"
    return "unopened" if reference.use.server and not now else "same"


def _select_data_files(original: StoreUse, use: StoreUse) -> set[str]:
    if original.server:
        return set(filter(original.is_own, use.open_paths))
    return {each for each in use.open_paths if not is_transient(each)}


def _without_numbers(path: str) -> tuple[str, str]:
    """Return what the segments of one journal have in common. A server reads the old ones, and opens the next."""
    directory, name = posixpath.split(path)
    return directory, re.sub(r"0{4}[0-9A-Fa-f]+|\d+", "0", name)
