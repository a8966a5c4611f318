"""Test two helpers of fault drills, which look at the files in a backup's destination.

`choose_files_to_damage` returns ever larger sets of files. The lab truncates one set after another, until the restore
notices the damage.

`has_leftovers_beside_backup` detects leftovers of a failed backup. Pruning could count them as a backup, and so delete
(displace) a good one.
"""

import pytest

from swarmdrill._internal.commands.certify.faults.backup_files import (
    choose_files_to_damage,
    has_leftovers_beside_backup,
)
from swarmdrill._internal.commands.certify.faults.destinations import StoredFile


def stored_file(path, size=0, content=""):
    """Return a file or directory below /backup. Files with the same `content` are copies of each other."""
    return StoredFile("manager1", f"/backup/{path}", size, digest=content or path, modified=1, access="0:0:644")


ARCHIVE = stored_file("monday/data.tgz", size=5000, content="archive")
CHECKSUM = stored_file("monday/data.sha256", size=80)


def test_copies_of_the_largest_file_are_damaged_together():
    copy = stored_file("latest.tgz", size=5000, content="archive")
    assert choose_files_to_damage([CHECKSUM, ARCHIVE, copy]) == [[ARCHIVE, copy], [ARCHIVE, copy, CHECKSUM]]


def test_archive_is_damaged_after_a_larger_log_and_before_its_checksum():
    log = stored_file("backup.log", size=9000)
    assert choose_files_to_damage([ARCHIVE, CHECKSUM, log]) == [[log], [log, ARCHIVE], [log, ARCHIVE, CHECKSUM]]


def test_unchanged_files_are_damaged_last():
    """The last backup wrote only the checksum. The archive was already in the destination."""
    listing = frozenset([ARCHIVE, CHECKSUM, stored_file("monday")])
    assert choose_files_to_damage([CHECKSUM], listing) == [[CHECKSUM], [CHECKSUM, ARCHIVE]]


def test_single_small_file_is_damaged_once():
    assert choose_files_to_damage([CHECKSUM]) == [[CHECKSUM]]


@pytest.mark.parametrize(
    ("after_failure", "expected"),
    [
        pytest.param([ARCHIVE, stored_file("tuesday")], True, id="new directory beside the good one"),
        pytest.param([ARCHIVE, stored_file("monday/next.tgz")], True, id="empty archive beside the good one"),
        pytest.param([ARCHIVE], False, id="nothing left behind"),
        pytest.param([ARCHIVE, stored_file("logs/tuesday.log", size=90)], False, id="new file elsewhere"),
        pytest.param([stored_file("tuesday")], False, id="good backup already deleted"),
    ],
)
def test_only_leftovers_beside_a_good_backup_may_displace_it(after_failure, expected):
    assert (
        has_leftovers_beside_backup([ARCHIVE], before=frozenset([ARCHIVE]), after=frozenset(after_failure)) is expected
    )
