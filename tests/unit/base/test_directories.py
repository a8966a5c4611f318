"""swarmdrill uses or removes a directory only if this user owns it. It refuses a state directory that contains files
that it did not create.
"""

import os
from pathlib import Path

import pytest

from swarmdrill._internal.base import directories
from swarmdrill._internal.base.directories import (
    STATE_MARKER_FILE,
    contains_mount,
    ensure_owned_directory,
    prepare_state_directory,
    remove_if_owned,
)
from swarmdrill._internal.base.errors import LabBroken, UsageProblem


def test_ensure_owned_directory_is_idempotent(tmp_path: Path) -> None:
    for _ in range(2):
        ensure_owned_directory(tmp_path / "ours", 0o700)
    assert (tmp_path / "ours").stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("existing", ["a file", "a link to nowhere", "a link to a directory", "writable by others"])
def test_ensure_owned_directory_rejects_a_path_that_another_user_could_have_prepared(
    tmp_path: Path, existing: str
) -> None:
    path = tmp_path / "ours"
    if existing == "a file":
        path.touch()
    elif existing == "writable by others":
        path.mkdir()
        path.chmod(0o777)
    else:
        path.symlink_to(tmp_path if "directory" in existing else tmp_path / "nowhere")
    with pytest.raises(LabBroken, match="was created by another user: remove it"):
        ensure_owned_directory(path, 0o700)


@pytest.fixture
def owned_directory(tmp_path: Path) -> Path:
    """A directory of this user that contains manager1/stdout."""
    (tmp_path / "ours" / "manager1").mkdir(parents=True)
    (tmp_path / "ours" / "manager1" / "stdout").touch()
    return tmp_path / "ours"


def test_remove_if_owned_removes_the_tree_and_tolerates_its_absence(owned_directory: Path) -> None:
    for _ in range(2):
        remove_if_owned(owned_directory)
        assert not owned_directory.exists()


def test_remove_if_owned_skips_another_users_directory(owned_directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Even root must not remove it. The test changes this process's user id rather than the directory's owner."""
    other_uid = os.geteuid() + 1
    with monkeypatch.context() as patched:
        patched.setattr(os, "geteuid", lambda: other_uid)
        remove_if_owned(owned_directory)
    assert (owned_directory / "manager1" / "stdout").exists()


def test_remove_if_owned_keeps_a_symlink_and_its_target(owned_directory: Path, tmp_path: Path) -> None:
    link = tmp_path / "link"
    link.symlink_to(owned_directory)
    remove_if_owned(link)
    assert link.is_symlink()
    assert (owned_directory / "manager1" / "stdout").exists()


@pytest.mark.parametrize(
    ("mount_point", "is_detected"),
    [
        ("{ours}", True),
        ("{ours}/manager1/disk", True),
        ("{ours}2", False),
        ("{parent}", False),
        ("/", False),
        ("/elsewhere{ours}", False),
    ],
)
def test_mounts_on_or_below_the_directory_are_detected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mount_point: str, is_detected: bool
) -> None:
    """The kernel writes blanks, tabs, line breaks and backslashes as octal numbers, and the rest as bytes (proc(5))."""
    ours = tmp_path / "a b\t\\ü"
    path = mount_point.format(ours=ours, parent=tmp_path)
    for character in "\\ \t\n":
        path = path.replace(character, f"\\{ord(character):03o}")
    monkeypatch.setattr(directories, "MOUNTS_FILE", tmp_path / "mounts")
    (tmp_path / "mounts").write_text(f"proc /proc proc rw 0 0\n/dev/vdb1 {path} ext4 rw,relatime 0 0\n")
    assert contains_mount(ours) is is_detected


def test_new_or_empty_state_directory_is_marked_and_reusable(tmp_path: Path) -> None:
    # A new file system has lost+found, and still counts as empty.
    (tmp_path / "empty" / "lost+found").mkdir(parents=True)
    for directory in (tmp_path / "new" / "state", tmp_path / "empty"):
        for _ in range(2):
            prepare_state_directory(directory)
            (directory / "labs").mkdir(exist_ok=True)  # the marker makes the second round accept this content
        assert (directory / STATE_MARKER_FILE).is_file()


def test_preparing_the_default_state_directory_creates_nothing(tmp_path: Path) -> None:
    # A directory with this name is known to be swarmdrill's, so it needs no marker file.
    prepare_state_directory(tmp_path / ".swarmdrill")
    assert not any(tmp_path.iterdir())


@pytest.mark.parametrize("existing", ["another text", "a link"])
def test_foreign_marker_file_is_rejected(tmp_path: Path, existing: str) -> None:
    marker = tmp_path / "mine" / STATE_MARKER_FILE
    marker.parent.mkdir()
    if existing == "a link":
        prepare_state_directory(tmp_path / "ours")
        marker.symlink_to(tmp_path / "ours" / STATE_MARKER_FILE)
    else:
        marker.write_text("notes about swarmdrill\n")
    with pytest.raises(UsageProblem, match="contains files that swarmdrill did not create"):
        prepare_state_directory(marker.parent)


def test_two_processes_can_prepare_a_new_directory_at_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The other process writes the marker between the first check and the second."""
    real_check = directories.is_state_directory

    def check_then_let_other_process_prepare(directory: Path) -> bool:
        monkeypatch.setattr(directories, "is_state_directory", real_check)
        result = real_check(directory)
        prepare_state_directory(directory)
        return result

    monkeypatch.setattr(directories, "is_state_directory", check_then_let_other_process_prepare)
    prepare_state_directory(tmp_path / "new")
    assert real_check(tmp_path / "new")


def test_unreadable_state_directory_is_a_usage_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: Path) -> bool:
        raise PermissionError(13, "Permission denied")

    monkeypatch.setattr(directories, "is_state_directory", refuse)
    with pytest.raises(UsageProblem, match=r"as the work directory: .*Permission denied"):
        prepare_state_directory(tmp_path / "theirs" / "state")


@pytest.mark.parametrize("existing", ["thesis.txt", f"{STATE_MARKER_FILE}/thesis.txt", "file"])
def test_directory_with_user_files_is_rejected(tmp_path: Path, existing: str) -> None:
    """The directory holds a user's file, or a subdirectory with the marker's name, or is itself a file."""
    directory = tmp_path / "mine"
    (directory / existing).parent.mkdir(parents=True)
    (directory / existing).touch()
    state_dir = directory / "file" if existing == "file" else directory
    with pytest.raises(UsageProblem, match=r"contains files that swarmdrill did not create|as the work directory"):
        prepare_state_directory(state_dir)
    assert [path for path in directory.rglob("*") if path.is_file()] == [directory / existing]
