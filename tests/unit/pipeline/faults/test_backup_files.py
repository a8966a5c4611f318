"""Test which of a backup's files the lab truncates to simulate damage. Also test the detection of files that a failed
backup left behind and that pruning could count as a backup, and so delete (displace) a good one.

If there are such files, the lab repeats the fault to see whether the good backup is deleted.
"""

import pytest

from swarmdrill._internal.pipeline.faults.backup_files import choose_files_to_damage, may_displace
from swarmdrill._internal.pipeline.faults.destinations import StoredFile


def stored(path, size=0, content=""):
    return StoredFile("manager1", f"/backup/{path}", size, content or path, modified=1, access="0:0:644")


ARCHIVE, CHECKSUM = stored("monday/data.tgz", 5000, "archive"), stored("monday/data.sha256", 80)


def test_copies_of_the_largest_file_are_damaged_together():
    copy = stored("latest.tgz", 5000, "archive")
    assert choose_files_to_damage([CHECKSUM, ARCHIVE, copy]) == [[ARCHIVE, copy], [ARCHIVE, copy, CHECKSUM]]


def test_archive_is_damaged_after_a_larger_log_and_before_its_checksum():
    log = stored("backup.log", 9000)
    assert choose_files_to_damage([ARCHIVE, CHECKSUM, log]) == [[log], [log, ARCHIVE], [log, ARCHIVE, CHECKSUM]]


def test_unchanged_files_are_damaged_last():
    listing = frozenset([ARCHIVE, CHECKSUM, stored("monday")])
    assert choose_files_to_damage([CHECKSUM], listing) == [[CHECKSUM], [CHECKSUM, ARCHIVE]]


def test_single_small_file_is_damaged_once():
    assert choose_files_to_damage([CHECKSUM]) == [[CHECKSUM]]


@pytest.mark.parametrize(
    ("after_failure", "expected"),
    [
        pytest.param([ARCHIVE, stored("tuesday")], True, id="new directory beside the good one"),
        pytest.param([ARCHIVE, stored("monday/next.tgz")], True, id="empty archive beside the good one"),
        pytest.param([ARCHIVE], False, id="nothing left behind"),
        pytest.param([ARCHIVE, stored("logs/tuesday.log", 90)], False, id="new file elsewhere"),
        pytest.param([stored("tuesday")], False, id="good backup already deleted"),
    ],
)
def test_only_leftovers_beside_a_good_backup_may_displace_it(after_failure, expected):
    assert may_displace([ARCHIVE], frozenset([ARCHIVE]), frozenset(after_failure)) is expected
