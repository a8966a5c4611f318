"""A lab's lock, its unique names, and its plan (the stored description of its machines).

A lab is "kept" if it is meant to outlive the process that created it.
"""

import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import IO, Any

import pytest

from fakes import ROOT
from swarmdrill._internal.base import locations, locks
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.locks import LockPurpose
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.lab import Lab, default_lab, list_labs
from swarmdrill._internal.lab.machines.plan import Node, Plan
from swarmdrill._internal.lab.machines.planning import make_plan
from swarmdrill._internal.lab.machines.ssh import SshConnection
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.shell import Shell

# Takes the lock, starts a child process as it would Vagrant, prints the child's PID, and waits.
LOCK_HOLDER_SCRIPT = """
import subprocess, sys
from pathlib import Path
from swarmdrill._internal.lab.machines.lab import Lab
with Lab(Path(sys.argv[1])).lock():
    child = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(60)"])
    print(child.pid, flush=True)
    sys.stdin.read()
"""


@pytest.fixture
def lab(tmp_path: Path) -> Lab:
    return Lab(tmp_path / "run-1")


@contextmanager
def locked_by_another_process(lab: Lab) -> Iterator[subprocess.Popen[str]]:
    """Hold the lab's lock in another process, which is killed with its child afterwards."""
    holder = subprocess.Popen(
        [sys.executable, "-c", LOCK_HOLDER_SCRIPT, lab.directory],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        cwd=ROOT,
        start_new_session=True,
    )
    assert holder.stdout is not None
    child_pid = int(holder.stdout.readline())  # blocks until the lock is held
    assert child_pid != holder.pid
    try:
        yield holder
    finally:
        os.killpg(holder.pid, signal.SIGKILL)
        holder.communicate()


class TestLock:
    def test_lock_error_names_the_holder_until_it_is_killed(self, lab: Lab) -> None:
        with locked_by_another_process(lab) as holder:
            assert lab.in_use()
            with pytest.raises(UsageProblem) as refused, lab.lock():
                pytest.fail("two processes hold one lab")
            assert str(refused.value) == (
                f"lab 'run-1' is in use by process {holder.pid}: wait for that process or stop it"
            )
            holder.send_signal(signal.SIGKILL)
            holder.wait()
            assert not lab.in_use(), "the surviving child must not inherit the lock"
            with lab.lock():
                assert lab.lock_file.read_text() == str(os.getpid())

    def test_lock_is_released_after_an_exception(self, lab: Lab) -> None:
        def work() -> None:
            with lab.lock():
                assert lab.in_use()
                raise RuntimeError

        with pytest.raises(RuntimeError):
            work()
        assert not lab.in_use()
        with lab.lock():
            assert lab.in_use()

    def test_checking_for_use_does_not_take_the_lock(self, lab: Lab) -> None:
        with lab.lock():
            pass
        assert not lab.in_use()
        assert not lab.in_use(), "the first check kept the lock"

    def test_checking_for_use_creates_no_files(self, lab: Lab) -> None:
        assert not lab.in_use()
        assert list(lab.directory.parent.iterdir()) == []

    def test_lock_file_is_removed_with_the_lab(self, lab: Lab) -> None:
        lab.directory.mkdir()
        with lab.lock():
            lab.remove_directory()
            assert lab.in_use(), "the lock must outlive the directory"
        # Only the identity file remains, from which the ids of all labs in this directory are derived.
        assert list(lab.directory.parent.iterdir()) == [lab.directory.parent / "identity"]

    def test_lock_file_deleted_while_opening_is_reopened(self, lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
        """Locking the deleted file would exclude no other process."""
        real_try_lock = locks._try_lock
        is_first_attempt = True

        def delete_file_then_lock(file: IO[str], purpose: LockPurpose) -> bool:
            nonlocal is_first_attempt
            if is_first_attempt:
                is_first_attempt = False
                lab.lock_file.unlink()
            return real_try_lock(file, purpose)

        monkeypatch.setattr(locks, "_try_lock", delete_file_then_lock)
        with lab.lock():
            assert lab.in_use()
            assert lab.lock_file.read_text() == str(os.getpid())


@pytest.fixture
def settings() -> Settings:
    options = {"provider": "docker", "docker_host": "auto", "engine": "26.1.5", "managers": "3", "workers": "1"}
    options |= {"subnet": "auto", "keep": "never", "repeat": "1", "examples": "3", "timeout_scale": "1"}
    options |= {"reports_dir": str(ROOT / "reports"), "state_dir": str(ROOT / ".swarmdrill")}
    return Settings.read(options, lambda _: None)


@pytest.fixture
def planned_lab(lab: Lab, settings: Settings, monkeypatch: pytest.MonkeyPatch) -> Lab:
    """A lab with a plan, made without an engine."""
    monkeypatch.setattr(Containers, "require", lambda _: None)
    monkeypatch.setattr(Containers, "require_room", lambda _, machines: None)
    monkeypatch.setattr(Containers, "claim_network", lambda _, lab, directory, subnet: (f"net-{lab}", "10.213.7.0/24"))
    monkeypatch.setattr(Containers, "machine_options", lambda _, lab, directory, made_from: {"image": made_from})
    monkeypatch.setattr(Containers, "prepare", lambda _, release: f"node:{release.version}")
    make_plan(lab, settings)
    monkeypatch.setattr(Containers, "claim_network", lambda *_: pytest.fail("planned twice"))
    return lab


class TestPlan:
    def test_plan_has_addresses_roles_and_a_private_key(self, planned_lab: Lab) -> None:
        plan = planned_lab.plan()
        assert plan.nodes == (
            Node("manager1", "manager", "10.213.7.11"),
            Node("manager2", "manager", "10.213.7.12"),
            Node("manager3", "manager", "10.213.7.13"),
            Node("worker1", "worker", "10.213.7.21"),
        )
        assert plan.id == planned_lab.id
        assert plan.network == f"net-{planned_lab.id}"
        assert plan.machine == {"image": "node:26.1.5"}
        assert planned_lab.private_key.stat().st_mode & 0o777 == 0o600

    def test_plan_round_trips_through_its_file(self, planned_lab: Lab) -> None:
        stored = json.loads(planned_lab.plan_file.read_text())
        assert json.loads(json.dumps(asdict(planned_lab.plan()))) == stored
        assert isinstance(planned_lab.plan(), Plan)

    @pytest.mark.parametrize(
        ("corrupt", "error"),
        [
            (
                lambda plan: plan["nodes"][1].update(role="boss"),
                "nodes.1.role: Input should be 'manager', 'worker' or 'client'",
            ),
            (lambda plan: plan["nodes"][0].pop("address"), "nodes.0.address: Field required"),
            (lambda plan: plan.update(pace="4"), "pace: Input should be a valid number, not '4'"),
            (lambda plan: plan.update(weather="fine"), "weather: there is no such field"),
            (lambda plan: plan.clear(), "id: Field required; and 8 more"),
        ],
        ids=["unknown role", "missing field", "wrong type", "unknown field", "empty plan"],
    )
    def test_invalid_plan_is_refused_with_file_and_field(
        self, planned_lab: Lab, corrupt: Callable[[Any], None], error: str
    ) -> None:
        stored = json.loads(planned_lab.plan_file.read_text(encoding="utf-8"))
        corrupt(stored)
        planned_lab.plan_file.write_text(json.dumps(stored), encoding="utf-8")
        with pytest.raises(UsageProblem) as refused:
            planned_lab.plan()
        assert str(refused.value).startswith(f"{planned_lab.plan_file} is not a valid lab plan: {error}")
        assert "\n" not in str(refused.value)

    def test_truncated_plan_is_refused(self, planned_lab: Lab) -> None:
        planned_lab.plan_file.write_bytes(planned_lab.plan_file.read_bytes()[:100])
        with pytest.raises(UsageProblem, match=r"lab\.json is not a valid lab plan: Invalid JSON"):
            planned_lab.plan()

    def test_matching_plan_is_reused(self, planned_lab: Lab, settings: Settings) -> None:
        assert make_plan(planned_lab, settings) == planned_lab.plan()

    @pytest.mark.parametrize(
        ("overrides", "requested"),
        [
            ({"managers": 5}, "docker, engine 26.1.5, 5 managers, 1 workers"),
            ({"workers": 0}, "docker, engine 26.1.5, 3 managers, 0 workers"),
            ({"engine": "20.10.5"}, "docker, engine 20.10.5, 3 managers, 1 workers"),
            ({"provider": "libvirt"}, "libvirt, engine 26.1.5, 3 managers, 1 workers"),
        ],
        ids=["managers", "workers", "engine", "provider"],
    )
    def test_mismatching_plan_is_refused_and_unchanged(
        self, planned_lab: Lab, settings: Settings, overrides: dict[str, object], requested: str
    ) -> None:
        before = planned_lab.plan_file.read_bytes()
        with pytest.raises(UsageProblem) as refused:
            make_plan(planned_lab, Settings(**{**vars(settings), **overrides}))
        assert str(refused.value) == (
            "lab 'run-1' is running with different settings (docker, engine 26.1.5, 3 managers, 1 workers) "
            f"from those requested ({requested}): run `swarmdrill down` first"
        )
        assert planned_lab.plan_file.read_bytes() == before

    def test_lab_with_changed_engines_is_not_reused(self, planned_lab: Lab, settings: Settings) -> None:
        # `made_from` is the image of a node whose Docker version was changed, and None for the other nodes.
        assert planned_lab.changed_engines == ()
        planned_lab.plan_engine(["manager2"], "28.5.2", "node:28.5.2")
        assert planned_lab.changed_engines == ("manager2 28.5.2",)
        assert [node.made_from for node in planned_lab.plan().nodes] == [None, "node:28.5.2", None, None]
        with pytest.raises(
            UsageProblem, match=r"was changed in lab 'run-1' \(manager2 28\.5\.2\): run `swarmdrill down`"
        ):
            make_plan(planned_lab, settings)
        # Going back to the original version does not make the lab reusable.
        planned_lab.plan_engine(["manager2"], settings.engine, "node:26.1.5")
        assert planned_lab.changed_engines == ("manager2 26.1.5",), "the disk still holds the other engine's data"

    def test_missing_plan_error_says_what_to_run(self, lab: Lab) -> None:
        with pytest.raises(UsageProblem, match=r"there is no lab 'run-1': run `swarmdrill up` first"):
            lab.plan()


class TestNames:
    def test_ids_differ_between_checkouts_and_between_labs(self, tmp_path: Path) -> None:
        labs = [
            Lab(tmp_path / checkout / ".swarmdrill" / "labs" / name)
            for checkout in "abc"
            for name in ("default", "run-1")
        ]
        assert len({lab.id for lab in labs}) == len(labs)
        assert len({lab.socket_directory for lab in labs}) == len(labs)
        assert all(lab.id.startswith(f"{lab.directory.name}-") for lab in labs)

    def test_lab_id_is_stable(self, lab: Lab) -> None:
        assert Lab(Path(str(lab.directory))).id == lab.id

    def test_the_socket_path_is_short_however_deep_the_checkout(
        self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """A socket's path is limited to 108 bytes, including the closing zero (unix(7))."""
        monkeypatch.setattr(tempfile, "tempdir", "/tmp")
        deep = tmp_path / "/".join(["a-directory-with-a-long-name"] * 20)
        # Linux's upper limit for process ids, which are part of the path.
        monkeypatch.setattr(os, "getpid", lambda: 4194304)
        # The longest lab name: lab number 999 of the xdist worker gw15.
        lab = Lab(deep / ".swarmdrill" / "labs" / "run-4194304-c0ffee-gw15-999")
        shell = Shell("manager7", SshConnection("manager7", lab.ssh_config), Clock())
        socket = Engine(shell, lab.socket_directory, "docker")._socket
        assert socket.is_relative_to(lab.socket_directory)
        assert len(os.fsencode(socket)) < 108

    def test_list_labs_returns_only_directories(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path))
        assert list_labs() == []
        for name in ("run-2", "default"):
            (tmp_path / "labs" / name).mkdir(parents=True)
        (tmp_path / "labs" / "a-file").touch()
        assert list_labs() == [default_lab(), Lab(tmp_path / "labs" / "run-2")]

    def test_only_the_default_lab_uses_the_checkouts_dotfile(self, lab: Lab) -> None:
        assert default_lab().vagrant_data_directory == ROOT / ".vagrant"
        assert lab.vagrant_data_directory == lab.directory / "vagrant"


def test_lab_can_be_marked_as_kept_before_it_has_a_plan(lab: Lab) -> None:
    """`swarmdrill up` marks the lab first, so that it can be inspected if the command is killed."""
    assert not lab.is_kept
    lab.keep()
    assert lab.is_kept


def test_removing_leaves_nothing_on_disk(planned_lab: Lab) -> None:
    planned_lab.keep()
    planned_lab.socket_directory.mkdir(mode=0o700)
    planned_lab.vagrant_data_directory.mkdir()
    planned_lab.remove_directory()

    assert not planned_lab.directory.exists()
    assert not planned_lab.socket_directory.exists()
    assert not planned_lab.vagrant_data_directory.exists()
    planned_lab.remove_directory()  # removing twice is harmless
