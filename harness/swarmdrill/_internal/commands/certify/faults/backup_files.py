"""Choose the backup files to damage in a test, and detect leftovers that could make retention delete a good backup."""

from collections.abc import Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.commands.certify.faults.destinations import Listing, StoredFile

# A smaller file is usually a checksum, or a pointer to the newest archive.
_ARCHIVE_BYTES = 1024


def choose_files_to_damage(backup: Sequence[StoredFile], listing: Listing = frozenset()) -> list[list[StoredFile]]:
    """Return ever larger sets of a backup's files, to be tried until the restore notices the damage.

    The largest file may be one that no restore reads, such as a log. Small files come last: a restore that stops at a
    damaged checksum does not show what it would do with a damaged archive. Each set starts with the largest file.
    The last one adds the rest of the destinations' `listing`, because a backup may need files that did not change.
    """
    by_size = sorted(backup, key=lambda each: -each.size)
    copies_of_largest = [each for each in by_size if each.digest == by_size[0].digest]
    archives = [each for each in by_size if each.size >= _ARCHIVE_BYTES or each in copies_of_largest]
    everything = [*by_size, *sorted(each for each in listing - {*backup} if each.size)]
    # Each set contains the one before it, so two sets of the same length have the same files.
    sets_by_length = {len(files): files for files in (copies_of_largest, archives, by_size, everything)}
    return list(sets_by_length.values())


def has_leftovers_beside_backup(good_backup: Sequence[StoredFile], before: Listing, after: Listing) -> bool:
    """Return whether a failed backup left a new file or directory beside a good backup that is still there.

    Retention that counts such leftovers as backups will delete the good one after a few more failures.
    """
    if not good_backup:
        return False
    archive = max(good_backup, key=lambda each: each.size)
    if not any(each.digest == archive.digest for each in after):
        return False
    earlier_paths = {(each.machine, each.path) for each in before}
    leftovers = (PurePosixPath(each.path) for each in after if (each.machine, each.path) not in earlier_paths)
    return any(each.parent in PurePosixPath(archive.path).parents for each in leftovers)  # beside or above the archive
