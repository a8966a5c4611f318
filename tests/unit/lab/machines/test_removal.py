"""Cleanup removes dead labs. A lab is dead if no process has locked it and it is not kept (marked to outlive its
process). Cleanup finds labs by their directories and by a fake provider's labels. `remove_dead_labs` returns what it
found but refused to remove.

The fake provider's `resources` are its containers, networks and volumes. `add_resource` adds one, labelled with a
lab's id and directory.
"""

import os
import stat
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.hosts import host
from fakes.leftover_labs import FakeProvider, install_fake_provider, make_leftover_lab
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.locks import LockPurpose
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import orphan_processes
from swarmdrill._internal.lab.machines import registry, removal
from swarmdrill._internal.lab.machines.lab import Lab


@pytest.fixture
def our_labs(tmp_path: Path) -> Path:
    """This checkout's directory of labs."""
    return tmp_path / "here" / "labs"


@pytest.fixture
def other_labs(tmp_path: Path) -> Path:
    """Another checkout's directory of labs."""
    return tmp_path / "elsewhere" / "labs"


@pytest.fixture
def provider(our_labs: Path, monkeypatch: pytest.MonkeyPatch) -> FakeProvider:
    return install_fake_provider(our_labs.parent, monkeypatch)


class TestRemoveDeadLabs:
    def test_dead_labs_of_any_checkout_are_removed_unless_kept(
        self, provider: FakeProvider, our_labs: Path, other_labs: Path
    ) -> None:
        dead = [make_leftover_lab(provider, labs, "run-1-c0ffee") for labs in (our_labs, other_labs)]
        kept = [make_leftover_lab(provider, labs, "default", kept=True) for labs in (our_labs, other_labs)]
        assert removal.remove_dead_labs(host()) == ()
        assert not any(lab.directory.exists() for lab in dead)
        assert all(lab.directory.exists() for lab in kept)
        assert [resource.lab for resource in provider.resources] == [lab.id for lab in kept]

    @pytest.mark.usefixtures("provider")
    def test_stale_lock_file_is_removed(self, our_labs: Path, tmp_path: Path) -> None:
        (tmp_path / "precious").write_text("42")
        with Lab(our_labs / "building").lock():
            # Only `killed.lock` is stale: it is a regular file with a process id, and nobody holds it.
            (our_labs / "killed.lock").write_text("4711")
            (our_labs / "users.lock").write_text("no process id")
            (our_labs / "link.lock").symlink_to(tmp_path / "precious")
            removal.remove_dead_labs(host())
            assert {path.stem for path in our_labs.glob("*.lock")} == {"building", "users", "link"}
        assert (tmp_path / "precious").read_text() == "42"

    def test_cleanup_waits_for_another_checkouts_removal(
        self, provider: FakeProvider, our_labs: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Another checkout found the lab by its labels and is removing it. It finishes during our third poll."""
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        polls = []
        with ExitStack() as other_checkout:
            other_checkout.enter_context(lab.lock(LockPurpose.REMOVAL))
            real_being_removed = Lab.being_removed

            def finish_on_third_poll(lab: Lab) -> bool:
                polls.append(lab.id)
                if len(polls) == 3:
                    removal.remove_without_vagrant(lab)
                    other_checkout.close()
                return real_being_removed(lab)

            monkeypatch.setattr(Lab, "being_removed", finish_on_third_poll)
            removal.remove_dead_labs(host())
        assert len(polls) == 3
        assert not lab.directory.exists()

    def test_removal_that_never_finishes_raises_lab_broken(self, provider: FakeProvider, our_labs: Path) -> None:
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        with lab.lock(LockPurpose.REMOVAL), pytest.raises(LabBroken, match="another process is removing it"):
            removal.remove_dead_labs(host())

    def test_cleanup_does_not_wait_for_a_lab_in_use(self, provider: FakeProvider, our_labs: Path) -> None:
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        with lab.lock():
            removal.remove_dead_labs(host())
            assert lab.plan_file.exists()

    def test_docker_output_files_of_dead_processes_are_removed(
        self, provider: FakeProvider, our_labs: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """The lab is kept. Process 11 was killed while using it, and process 12 still runs."""
        monkeypatch.setattr(orphan_processes, "PROC", tmp_path / "proc")
        (tmp_path / "proc" / "12").mkdir(parents=True)
        lab = make_leftover_lab(provider, our_labs, "default", kept=True)
        for process in ("11", "12"):
            (lab.socket_directory / process / "manager1").mkdir(parents=True)
            (lab.socket_directory / process / "manager1" / "stdout").write_text("SWMTKN-1-...")
        removal.remove_dead_labs(host())
        assert [path.name for path in lab.socket_directory.iterdir()] == ["12"]

    def test_files_behind_a_symlinked_socket_directory_are_kept(
        self, provider: FakeProvider, our_labs: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """The socket directory is in the temporary directory, where anyone can make it a link to this user's files."""
        monkeypatch.setattr(orphan_processes, "PROC", tmp_path / "no-process")
        lab = make_leftover_lab(provider, our_labs, "default", kept=True)
        user_file = tmp_path / "data" / "11" / "thesis.txt"  # "11" looks like the directory of a dead process
        user_file.parent.mkdir(parents=True)
        user_file.touch()
        lab.socket_directory.symlink_to(tmp_path / "data")
        removal.remove_dead_labs(host())
        assert user_file.exists()

    def test_files_in_another_users_socket_directory_are_kept(
        self, provider: FakeProvider, our_labs: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """The socket directory is in the temporary directory, where anyone can create it first."""
        monkeypatch.setattr(orphan_processes, "PROC", tmp_path / "no-process")
        lab = make_leftover_lab(provider, our_labs, "default", kept=True)
        user_file = lab.socket_directory / "11" / "thesis.txt"  # "11" looks like the directory of a dead process
        user_file.parent.mkdir(parents=True)
        user_file.touch()
        real_lstat = Path.lstat
        other_uid = os.geteuid() + 1

        def lstat_with_other_owner(path: Path) -> os.stat_result:
            status = real_lstat(path)
            if path != lab.socket_directory:
                return status
            fields = list(status)
            fields[stat.ST_UID] = other_uid
            return os.stat_result(fields)

        monkeypatch.setattr(Path, "lstat", lstat_with_other_owner)
        removal.remove_dead_labs(host())
        assert user_file.exists()

    def test_lab_in_use_is_not_removed(self, provider: FakeProvider, our_labs: Path, other_labs: Path) -> None:
        ours = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        theirs = make_leftover_lab(provider, other_labs, "run-2-c0ffee")
        with ours.lock(), theirs.lock():
            removal.remove_dead_labs(host())
        assert len(provider.resources) == 2
        assert ours.directory.exists()
        assert theirs.directory.exists()

    def test_lab_kept_at_the_last_moment_is_not_removed(
        self, provider: FakeProvider, our_labs: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """`up` marks its lab as kept and unlocks it between the in-use check and the removal."""
        lab = make_leftover_lab(provider, our_labs, "default")
        real_in_use = Lab.in_use

        def check_then_keep(checked_lab: Lab) -> bool:
            answer = real_in_use(checked_lab)
            checked_lab.keep()
            return answer

        monkeypatch.setattr(Lab, "in_use", check_then_keep)
        removal.remove_dead_labs(host())
        assert lab.directory.exists()

    def test_resources_with_unverified_labels_are_kept_and_reported(
        self, provider: FakeProvider, our_labs: Path, tmp_path: Path
    ) -> None:
        (tmp_path / "data").mkdir()
        (tmp_path / "data" / "thesis.txt").touch()
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        # These labels name a user's directory, which is no lab. The last one also borrows the dead lab's id.
        provider.add_resource("xyz", tmp_path / "data", "volume xyz")
        provider.add_resource("xyz", tmp_path / "data", "network xyz")
        provider.add_resource(lab.id, tmp_path / "data", "container c")
        skipped_xyz, skipped_container = removal.remove_dead_labs(host())
        assert not lab.directory.exists()
        assert (tmp_path / "data" / "thesis.txt").exists()
        assert [resource.resource_name for resource in provider.resources] == [
            "volume xyz",
            "network xyz",
            "container c",
        ]
        assert skipped_xyz.describe() == (
            f"not removed: volume xyz, network xyz of lab 'xyz' in '{tmp_path}/data': {tmp_path} is not a "
            "directory where swarmdrill stores labs. To remove them without deleting any directory, "
            "run swarmdrill clean --lab=xyz."
        )
        assert skipped_container.resources == ("container c",)
        assert not (tmp_path / "data.lock").exists(), "the check must not create a lock file"

    def test_unrecognised_resource_is_reported_and_its_lab_still_removed(
        self, provider: FakeProvider, our_labs: Path
    ) -> None:
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        # `doubt` is the provider's reason for thinking that the resource may not belong to the lab.
        provider.add_resource(lab.id, lab.directory, "container evidence", doubt=message("it is no machine"))
        (skipped,) = removal.remove_dead_labs(host())
        assert skipped.resources == ("container evidence",)
        assert skipped.reason == "it is no machine"
        assert not lab.directory.exists()

    def test_unrelated_directory_among_the_labs_is_kept(self, provider: FakeProvider, our_labs: Path) -> None:
        """This happens if the user's chosen state directory already contains a `labs` directory."""
        make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        (our_labs / "precious").mkdir()
        (our_labs / "precious" / "thesis.txt").touch()
        (skipped,) = removal.remove_dead_labs(host())
        assert skipped.describe().startswith(
            f"not removed: lab '{Lab(our_labs / 'precious').id}' in '{our_labs}/precious': "
        )
        # The dead lab is gone. "identity" is swarmdrill's own file, which marks a directory of labs.
        assert sorted(path.name for path in our_labs.iterdir()) == ["identity", "precious"]

    def test_lab_with_an_unreachable_engine_is_kept(
        self, provider: FakeProvider, our_labs: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Deleting its directory would orphan machines that may still be running."""
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        unreachable_provider = SimpleNamespace(service="unix:///gone.sock", answers=lambda: False)
        monkeypatch.setattr(registry, "provider_of_lab", lambda _: unreachable_provider)
        (skipped,) = removal.remove_dead_labs(host())
        reason = "unix:///gone.sock does not answer, so the lab's nodes may still exist"
        assert skipped.describe().endswith(f": {reason}. It will be removed once that service is back.")
        with pytest.raises(LabBroken, match=reason):
            removal.remove_without_vagrant(lab)
        assert lab.plan_file.exists()
        unreachable_provider.answers = lambda: True
        assert removal.remove_dead_labs(host()) == ()
        assert not lab.directory.exists()


class TestRemove:
    def test_nothing_is_removed_without_verified_ownership(
        self, provider: FakeProvider, our_labs: Path, other_labs: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        lab.plan_file.write_text('{"id": "xyz"}')  # the directory now claims to belong to another lab
        lab.process_token()  # creates the token by which a removal would find the lab's processes
        monkeypatch.setattr(
            removal,
            "terminate_marked_processes",
            lambda token: pytest.fail("an unverified lab's processes were killed"),
        )
        with pytest.raises(LabBroken, match=r"lab 'run-1-c0ffee-.*' was not removed: .* belongs to lab 'xyz'"):
            removal.remove_without_vagrant(lab)
        assert len(provider.resources) == 1
        assert lab.directory.exists()

    def test_removal_terminates_only_processes_with_the_labs_unique_marker(
        self, provider: FakeProvider, our_labs: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        lab = make_leftover_lab(provider, our_labs, "run-1-c0ffee")
        terminated_tokens: list[str] = []
        monkeypatch.setattr(removal, "terminate_marked_processes", terminated_tokens.append)
        token = lab.process_token()  # a random token in the environment of the lab's processes
        assert lab.process_token() == token
        assert len(token) == 32
        removal.remove_dead_labs(host())
        assert terminated_tokens == [token]
        assert Lab(our_labs / "run-2-c0ffee").process_token() != token
