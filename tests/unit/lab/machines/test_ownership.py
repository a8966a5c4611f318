"""A lab directory is deleted only if it matches its resources' labels, belongs to this user, and is not symlinked.

A lab's containers, networks and volumes have labels with its id and directory. The id is derived from the path and from
a random identity file in the parent directory. `find_ownership_problem` returns "" for a verified lab.
"""

import json
import os
import shutil
import threading
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import directories
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.lab.machines import ownership
from swarmdrill._internal.lab.machines.lab import Lab

OTHER_UID = 65533


@pytest.fixture
def lab(tmp_path: Path) -> Lab:
    """A lab with a plan and some files, as a killed run leaves it."""
    leftover = Lab(tmp_path / "state" / "labs" / "run-7-c0ffee")
    with leftover.lock():
        leftover.directory.mkdir()
        leftover.plan_file.write_text(json.dumps({"id": leftover.id}), encoding="utf-8")
        (leftover.directory / "ssh").mkdir()
        (leftover.directory / "ssh" / "manager1").touch()
    leftover.lock_file.touch()
    return leftover


@pytest.fixture
def user_data(tmp_path: Path) -> Path:
    """A directory of user data that must never be deleted."""
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "thesis.txt").write_text("years")
    return tmp_path / "data"


def ownership_problem(lab: Lab) -> str:
    return ownership.find_ownership_problem(lab.id, str(lab.directory))


class TestVerifiedLabs:
    def test_real_lab_is_verified(self, lab: Lab) -> None:
        assert ownership_problem(lab) == ""

    def test_delete_removes_the_lab_without_following_links(self, lab: Lab, user_data: Path) -> None:
        (lab.directory / "a link").symlink_to(user_data)
        (lab.directory / "ssh" / "another").symlink_to(user_data)
        ownership.delete_lab_directory(lab.id, lab.directory)
        assert not lab.directory.exists()
        assert (user_data / "thesis.txt").exists(), "the link's target was deleted"
        ownership.delete_lab_directory(lab.id, lab.directory)  # deleting twice is harmless

    @pytest.mark.parametrize(
        "plan", [None, "", '{"id": "run-', "\udcff"], ids=["missing", "empty", "truncated", "invalid UTF-8"]
    )
    def test_lab_without_a_readable_plan_is_verified_by_its_lock_file(self, lab: Lab, plan: str | None) -> None:
        lab.plan_file.unlink()
        if plan is not None:
            lab.plan_file.write_text(plan, errors="surrogateescape")
        assert ownership_problem(lab) == ""
        lab.lock_file.unlink()
        assert ownership_problem(lab) == f"{lab.directory} has no lab plan and no lock file"

    def test_empty_lab_directory_is_verified(self, lab: Lab) -> None:
        """An empty directory has nothing to lose, so it needs neither a plan nor a lock file."""
        shutil.rmtree(lab.directory)
        lab.directory.mkdir()
        lab.lock_file.unlink()
        assert ownership_problem(lab) == ""

    def test_deleted_lab_is_verified_by_its_parent_directory(self, lab: Lab) -> None:
        ownership.delete_lab_directory(lab.id, lab.directory)
        assert ownership_problem(lab) == ""
        shutil.rmtree(lab.directory.parent)
        assert ownership_problem(lab) == f"{lab.directory.parent} does not exist on this host"


class TestLabels:
    """Labels that point to something other than this user's lab."""

    @pytest.mark.parametrize("lab_id", ["xyz", "data-12345678", "data"])
    def test_arbitrary_directory_is_rejected(self, user_data: Path, lab_id: str) -> None:
        """Its parent has no identity file, so the id does not matter."""
        assert (
            ownership.find_ownership_problem(lab_id, str(user_data))
            == f"{user_data.parent} is not a directory where swarmdrill stores labs"
        )

    @pytest.mark.parametrize(
        "template",
        ["", "labs", "/", "//{labs}/run-7-c0ffee", "{labs}/../labs/run-7-c0ffee", "{labs}/./run-7-c0ffee", "{labs}/.."],
    )
    def test_unnormalised_path_is_rejected(self, lab: Lab, template: str) -> None:
        path = template.format(labs=lab.directory.parent)
        assert ownership.find_ownership_problem(lab.id, path) == "that is not a normalised absolute path"

    @pytest.mark.parametrize("character", ["\n", "\0", "\x1b"])
    def test_unprintable_path_is_rejected(self, lab: Lab, character: str) -> None:
        assert "unprintable characters" in ownership.find_ownership_problem(lab.id, f"{lab.directory}{character}")

    def test_symbolic_link_to_a_lab_is_rejected(self, lab: Lab, tmp_path: Path) -> None:
        link = lab.directory.with_name("link")
        link.symlink_to(lab.directory)
        assert ownership.find_ownership_problem(ownership.lab_id(link), str(link)) == f"{link}: is a link"
        linked_parent = tmp_path / "beyond"
        linked_parent.symlink_to(tmp_path / "state")
        path = linked_parent / "labs" / lab.directory.name
        assert ownership.find_ownership_problem(ownership.lab_id(path), str(path)) == f"{linked_parent}: is a link"

    def test_wrong_id_is_rejected(self, lab: Lab) -> None:
        problem = ownership.find_ownership_problem("xyz", str(lab.directory))
        assert problem == f"that directory belongs to lab {lab.id!r}"

    def test_sibling_directory_that_is_not_a_lab_is_rejected(self, lab: Lab) -> None:
        other = Lab(lab.directory.with_name("precious"))
        other.directory.mkdir()
        (other.directory / "thesis.txt").touch()
        assert ownership_problem(other) == f"{other.directory} has no lab plan and no lock file"

    @pytest.mark.parametrize(
        ("plan", "reported_id"),
        [({"id": "run-8-12345678"}, "'run-8-12345678'"), ({}, "'None'"), ([], "'None'")],
        ids=["another id", "no id", "not an object"],
    )
    def test_directory_with_another_labs_plan_is_rejected(self, lab: Lab, plan: object, reported_id: str) -> None:
        lab.plan_file.write_text(json.dumps(plan), encoding="utf-8")
        assert ownership_problem(lab) == f"the plan in {lab.plan_file} belongs to lab {reported_id}"

    def test_another_users_lab_is_rejected(self, lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
        """The lab's real owner is called "somebody", and the check runs as a user without a name."""
        users_by_uid = {os.getuid(): SimpleNamespace(pw_name="somebody")}
        monkeypatch.setattr(directories.pwd, "getpwuid", lambda uid: users_by_uid[uid])
        with monkeypatch.context() as as_other_user:
            as_other_user.setattr(os, "geteuid", lambda: OTHER_UID)
            assert ownership_problem(lab) == f"{lab.directory} belongs to somebody"
        assert ownership_problem(lab) == ""

    def test_regular_file_is_rejected(self, lab: Lab) -> None:
        file = lab.directory.with_name("file")
        file.touch()
        assert ownership.find_ownership_problem(ownership.lab_id(file), str(file)) == f"{file}: Not a directory"

    def test_another_users_deleted_lab_is_rejected(self, lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
        """Only the parent directory is left to show the owner."""
        ownership.delete_lab_directory(lab.id, lab.directory)
        monkeypatch.setattr(directories, "name_of_user", lambda user: "somebody" if user == os.getuid() else "another")
        with monkeypatch.context() as as_other_user:
            as_other_user.setattr(os, "geteuid", lambda: OTHER_UID)
            assert ownership_problem(lab) == f"{lab.directory.parent} belongs to somebody"
        assert ownership_problem(lab) == ""

    def test_lab_containing_a_mount_point_is_rejected(
        self, lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(directories, "MOUNTS_FILE", tmp_path / "mounts")
        (tmp_path / "mounts").write_text(f"/dev/vdb1 {lab.directory}/ssh ext4 rw 0 0\n")
        assert ownership_problem(lab) == f"{lab.directory} contains a mount point"
        with pytest.raises(LabBroken, match="contains a mount point"):
            ownership.delete_lab_directory(lab.id, lab.directory)
        assert (lab.directory / "ssh" / "manager1").exists()

    def test_the_same_path_in_another_container_is_another_lab(self, lab: Lab) -> None:
        """The local directory has a different identity from the one that the label was made with."""
        id_in_other_container = lab.id
        (lab.directory.parent / ownership.IDENTITY_FILE).unlink()
        ownership.ensure_identity(lab.directory.parent)
        assert lab.id != id_in_other_container
        assert (
            ownership.find_ownership_problem(id_in_other_container, str(lab.directory))
            == f"that directory belongs to lab {lab.id!r}"
        )


class TestDeletion:
    @pytest.mark.parametrize("replacement", ["a link", "a directory"])
    def test_path_swapped_during_deletion_is_not_deleted(
        self, lab: Lab, user_data: Path, monkeypatch: pytest.MonkeyPatch, replacement: str
    ) -> None:
        """The swap happens after verification, and only the verified directory is emptied."""
        real_remove_contents = directories.remove_contents
        moved = lab.directory.with_name("moved")

        def swap_then_remove(directory_fd: int) -> None:
            lab.directory.rename(moved)
            if replacement == "a link":
                lab.directory.symlink_to(user_data)
            else:
                user_data.rename(lab.directory)
            real_remove_contents(directory_fd)

        monkeypatch.setattr(directories, "remove_contents", swap_then_remove)
        # The lab's files are deleted through the open descriptor. Removing the path, now the user's data, fails.
        with pytest.raises(LabBroken, match="cannot be removed"):
            ownership.delete_lab_directory(lab.id, lab.directory)
        assert (lab.directory / "thesis.txt").exists()
        assert list(moved.iterdir()) == []

    def test_delete_verifies_ownership_again(self, lab: Lab) -> None:
        with pytest.raises(LabBroken, match=r"the plan in .* belongs to lab"):
            ownership.delete_lab_directory("xyz", lab.directory)
        assert lab.plan_file.exists()


class TestIdentity:
    def test_concurrent_callers_get_one_identity(self, tmp_path: Path) -> None:
        ids: list[str] = []

        def record_id() -> None:
            ownership.ensure_identity(tmp_path / "labs")
            ids.append(ownership.lab_id(tmp_path / "labs" / "default"))

        _run_in_threads(times=8, action=record_id)
        assert len(ids) == 8
        assert len(set(ids)) == 1

    def test_lab_id_changes_when_its_parent_directory_is_recreated(self, tmp_path: Path) -> None:
        ids = set()
        for _ in range(50):
            labs = tmp_path / "labs"  # the same path each time, as in containers of a CI
            ownership.ensure_identity(labs)
            ids.add(ownership.lab_id(labs / "default"))
            shutil.rmtree(labs)
        assert len(ids) == 50


def _run_in_threads(times: int, action: Callable[[], None]) -> None:
    threads = [threading.Thread(target=action) for _ in range(times)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
