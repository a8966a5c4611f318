"""In a directory of nightly backups, `verify --latest` skips old archives only if they cannot change the result."""

import os
from datetime import date, timedelta
from pathlib import Path

import pytest

from fakes.logs.backup_builder import BackupBuilder, member
from fakes.logs.backup_files import STATE, save, tar
from fakes.logs.log_builder import encode_message
from swarmdrill._internal.backup.inspector import archives, old_archives
from swarmdrill._internal.cli.main import main

NIGHTS = 20
NOTE = "Older archives not read"


@pytest.fixture(autouse=True)
def verify(tmp_path, monkeypatch, capsys):
    """Return a function that verifies the directory `b`, and returns the exit status and the output."""
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")

    def run(*paths):
        return main(["verify", "--offline", "--latest", *(paths or ["b"])]), "".join(capsys.readouterr())

    return run


def name_of(night, pattern="b/swarm-%F.tar"):
    return (date(2026, 1, 1) + timedelta(night)).strftime(pattern)


def save_nights(nights, files=STATE, pattern="b/swarm-%F.tar"):
    for night in nights:
        save(name_of(night, pattern), tar(files, day=night), day=night)


@pytest.mark.parametrize("as_arguments", [False, True])
@pytest.mark.parametrize("pattern", ["b/swarm-%F.tar", "b/%Y/%m/%d/m1.tar", "b/%d.%m.%Y.tar", "b/m1_%Y%m%dT0300%d.tar"])
def test_number_of_archives_read_does_not_grow_with_the_number_of_nights(verify, monkeypatch, pattern, as_arguments):
    opened, stream_members = [], archives.stream_members
    monkeypatch.setattr(archives, "stream_members", lambda file: opened.append(file) or stream_members(file))
    for count in (12, 40):
        opened.clear()
        save_nights(range(count), pattern=pattern)
        status, output = verify(*(name_of(night, pattern) for night in range(count) if as_arguments))
        # Eight archives are read: the newest seven and the oldest. The two on either side of the skipped range are
        # opened twice, to check that they hold the same nodes.
        assert (status, len(opened)) == (0, 10), output
        assert f"newer good backup: {count - 8}\n" in output


def fail_last_night():
    save(name_of(NIGHTS), b"", day=NIGHTS)


def fail_last_ten_nights():
    for night in range(NIGHTS - 10, NIGHTS):
        save(name_of(night), b"", day=night)


def replace_the_manager_halfway():
    save_nights(range(9), BackupBuilder("n0", days=36500).all())


def add_an_encrypted_copy_of_an_old_night():
    save(name_of(5, "b/swarm-%F.tgz.gpg"), b"\x85" * 600, day=NIGHTS)


def fail_an_old_night_while_a_manager_has_no_backup():
    """Make every backup list a second manager, n2, that has no backup of its own. Then empty an old archive."""
    backup = BackupBuilder(days=36500)
    backup.write(encode_message({3: 8, 4: member(8, "n2", "10.0.0.2:2377")}), kind=1)
    save_nights(range(NIGHTS), backup.all())
    save(name_of(5), b"", day=5)


def copy_without_times_after_an_old_failure():
    save(name_of(5), b"")
    for file in Path("b").iterdir():
        os.utime(file, (10**9, 10**9))


def lose_the_times_with_the_newest_backup_in_the_middle():
    save(name_of(5), tar(day=NIGHTS))
    for file in Path("b").iterdir():
        os.utime(file, (0, 0))


@pytest.mark.parametrize(
    ("change", "status", "skips"),
    [
        (fail_last_night, 1, True),
        (fail_last_ten_nights, 1, True),
        (replace_the_manager_halfway, 0, True),
        (add_an_encrypted_copy_of_an_old_night, 0, True),
        (fail_an_old_night_while_a_manager_has_no_backup, 1, False),
        (copy_without_times_after_an_old_failure, 1, False),
        (lose_the_times_with_the_newest_backup_in_the_middle, 0, False),
    ],
)
def test_result_equals_that_of_reading_every_night(verify, monkeypatch, change, status, skips):
    save_nights(range(NIGHTS))
    change()
    quick_status, quick_output = verify()
    monkeypatch.setattr(old_archives, "_ALWAYS_READ", 1000)
    without_note = "".join(line for line in quick_output.splitlines(keepends=True) if NOTE not in line)
    assert verify() == (quick_status, without_note)
    assert (quick_status, NOTE in quick_output) == (status, skips), quick_output
