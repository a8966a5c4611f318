"""Tell whether a store that came back without its marker may have been saved by a backup that skips dot files."""

from swarmdrill._internal.data.manifests import Entry, ReferenceManifests, join_by_file
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.restore_record import RestoreRecord

_ARCHIVE_SECONDS = 2  # zip rounds modification times to this


def was_restored_without_hidden_files(reference: ReferenceManifests, scan: Scan, record: RestoreRecord) -> bool:
    """Return whether the restore copied files into the store, and no dot file into its top directory.

    A dump or an export has no marker either, but then a server writes the files.
    """
    place = scan.copy.store, scan.copy.machine
    before_restore = record.readings[0].manifests.get(place) if record.readings else None
    has_copied_files = False
    for backed_up, unrestored, current in join_by_file([reference.before_last_backup, before_restore, scan.manifest]):
        if not backed_up or not current or current.kind != "file" or current.checksum != backed_up.checksum:
            continue
        was_in_place = unrestored is not None and unrestored.checksum == current.checksum
        is_servers_file = bool(current.role) or reference.use.is_own(current.path)
        if not was_in_place and not is_servers_file and _was_copied(backed_up, current, scan):
            if current.path.startswith("."):
                return False
            has_copied_files = True
    return has_copied_files


def _was_copied(backed_up: Entry, current: Entry, scan: Scan) -> bool:
    """Return whether a file has kept its modification time, or was there before the tasks started."""
    return abs(current.modified_at - backed_up.modified_at) <= _ARCHIVE_SECONDS or max(current.times) < scan.started_at
