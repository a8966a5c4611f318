"""Emptying the state directory removes swarmdrill's own files and keeps all others."""

import os
import re
import signal
from pathlib import Path

import pytest

import swarmdrill
from swarmdrill._internal.base import directories, locations, locks
from swarmdrill._internal.base.directories import STATE_MARKER_FILE
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.cli.host import state_removal
from swarmdrill._internal.host.setup import daemon
from swarmdrill._internal.lab.machines import removal

# The files left by drills on containers and virtual machines, `make lock`, `make messages` and `make bench BASE=`.
OWN_FILES = (
    *("acceleration.json", "acceleration.71", "containers-13c4025c.json", "docker-hosts", "history.jsonl"),
    *("history.sqlite", "history.sqlite-journal", "upgrade.drill.yaml", "upgrade-0a1b2c3d.drill.yaml"),
    *("SWARMDRILL.TAG", "fresh.lock", "lab-tests.lock", "swarmdrill.pot", "privileged.json"),
    *("allure/node_modules/allure/cli.js", "allure/package.json", "allure/package-lock.json", "allure/stamp"),
    *("bench/decbe5f/.git", "bench/decbe5f/Makefile", "bench/decbe5f/.swarmdrill/labs/identity"),
    *("booting/0.lock", "booting/1.lock"),
    *("boxes/metadata.json", "boxes/26.1.5.267502022/box.img"),
    *("engine/docker.pid", "engine/dockerd.log", "engine/dockerd.pid"),
    *("hypervisor/libvirtd.log", "hypervisor/virtlogd.pid", "hypothesis/constants/1", "hypothesis/.gitignore"),
    *("labs/identity", "labs/run-1-c0ffee.lock"),
    *("private/verify-20260102T030405Z-_wcxpea5.log", "faults/restic-to-s3/certificate.json"),
    *("pytest/CACHEDIR.TAG", "pytest/v/cache/lastfailed"),
    *("tox/CACHEDIR.TAG", "tox/.gitignore", "tox/unit/log", "uv/pyvenv.cfg", "uv/bin/python"),
    *("vagrant-home/boxes/metadata", "vagrant-home-virtualbox/26.1.5.1.sha256"),
)


@pytest.fixture
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A state directory with every kind of file that swarmdrill creates."""
    directory = tmp_path / "state"
    for name in OWN_FILES:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).touch()
    (directory / "building").mkdir()
    (directory / "bin").mkdir()
    (directory / "bin" / "docker").symlink_to(tmp_path / "docker")
    monkeypatch.setenv(locations.STATE_VARIABLE, str(directory))
    return directory


def remove_state() -> list[Message]:
    """Empty the state directory under the removal lock, as `clean` does. Return a line for each thing that stays.

    The alarm catches a self-deadlock.
    """
    previous_handler = signal.signal(
        signal.SIGALRM, lambda *_: pytest.fail("the removal waits for a lock that it holds")
    )
    signal.alarm(20)
    try:
        with removal.removal_lock():
            return state_removal.remove_state_files()
    finally:
        signal.alarm(0)
        signal.signal(signal.SIGALRM, previous_handler)


def test_directory_with_only_own_files_is_removed(state: Path) -> None:
    assert remove_state() == []
    assert not state.exists()
    assert remove_state() == [], "a missing directory is not an error"


def test_signing_keys_stay_without_a_failure(state: Path) -> None:
    key = state / "keys" / "certificate.key"
    key.parent.mkdir()
    key.touch()
    assert remove_state() == []
    assert [*state.rglob("*")] == [state / STATE_MARKER_FILE, key.parent, key]
    assert str(state_removal.describe_kept_keys()).startswith(f"kept {key.parent}, which is needed to verify")
    # Once the user has deleted the keys, the directory goes too.
    key.unlink()
    key.parent.rmdir()
    assert remove_state() == []
    assert not state.exists()
    assert state_removal.describe_kept_keys() is None


def test_every_state_path_in_the_source_is_known() -> None:
    """Otherwise `clean` would treat it as the user's file."""
    package = Path(swarmdrill.__file__).parent
    # Capture NAME in `state_dir / "NAME"`, `state_directory() / "NAME"` and `f(state_dir, "NAME")`.
    # `daemon.state_dir` is skipped, because it is a daemon's own directory.
    pattern = re.compile(r"""(?<!daemon\.)(?:state_dir /|state_directory\(\) /|state_dir,) "([^"/]+)""")
    names = {name for path in package.rglob("*.py") for name in pattern.findall(path.read_text(encoding="utf-8"))}
    assert {"history.sqlite", "drilling", "boxes"} <= names, "the pattern must match all ways to name the directory"
    known = {
        name for name in names if name in state_removal.KNOWN_DIRECTORIES or state_removal.KNOWN_FILES.fullmatch(name)
    }
    assert names - known - {state_removal.KEYS_DIRECTORY} == set()


@pytest.mark.parametrize(
    "user_file",
    [
        "thesis.txt",
        "results/1.json",
        "docker-hosts.bak",
        *(f"{name}/thesis.txt" for name in ("bin", "boxes", "engine", "labs", "uv", "vagrant-home", "bench")),
        "bench/decbe50/thesis.txt",
    ],
)
def test_foreign_file_stays_and_is_reported(state: Path, user_file: str) -> None:
    (state / user_file).parent.mkdir(exist_ok=True)
    (state / user_file).touch()
    (line,) = remove_state()
    top_level_entry = Path(user_file).parts[0]
    assert line.startswith(f"not removed: {state}/{top_level_entry}")
    assert sorted(path for path in state.rglob("*") if not path.is_dir()) == [
        state / STATE_MARKER_FILE,
        state / user_file,
    ]


def test_unmarked_directory_is_left_untouched(state: Path) -> None:
    (state / STATE_MARKER_FILE).unlink()
    before = sorted(state.rglob("*"))
    assert remove_state() == [f"not removed: {state}: swarmdrill did not create it"]
    assert sorted(state.rglob("*")) == before


def test_users_own_docker_client_stays(state: Path) -> None:
    (state / "bin" / "docker").unlink()
    (state / "bin" / "docker").touch()
    assert remove_state() == [f"not removed: {state / 'bin' / 'docker'}: it is not the link that swarmdrill creates"]


@pytest.mark.parametrize("name", ["boxes", "bench", "uv"])
def test_symlink_and_its_target_stay(state: Path, tmp_path: Path, name: str) -> None:
    (state / name).rename(tmp_path / name)
    (state / name).symlink_to(tmp_path / name)
    assert remove_state() == [f"not removed: {state / name}: it is a link"]
    assert any((tmp_path / name).iterdir())


def test_directory_with_a_common_name_stays_without_the_file_that_identifies_it(state: Path) -> None:
    """A user could also have a directory called `tox`. Only its CACHEDIR.TAG shows that it is a cache."""
    (state / "tox" / "CACHEDIR.TAG").unlink()
    assert remove_state() == [f"not removed: {state / 'tox'}: there is no CACHEDIR.TAG in it"]


def test_lab_created_meanwhile_stays(state: Path) -> None:
    """`clean` removes the labs first, so a lab that exists at this point is new."""
    (state / "labs" / "default").mkdir()
    assert remove_state() == [f"not removed: {state / 'labs'}: it contains labs"]
    assert (state / "labs" / "identity").exists(), "the identity file proves who owns the labs"


@pytest.mark.parametrize("name", ["fresh.lock", "building", "labs/run-1-c0ffee.lock"])
def test_locked_file_or_directory_stays(state: Path, name: str) -> None:
    in_use = state / name
    if in_use.is_file():
        lock = locks.hold_lock(in_use, message("it"))
    else:
        lock = locks.wait_for_lock(in_use, message("it"), timeout=0)
    with lock:
        (line,) = remove_state()
    top_level_entry = Path(name).parts[0]
    assert line.startswith(f"not removed: {state / top_level_entry}: ")
    assert (state / name).exists()


@pytest.mark.parametrize(
    ("name", "reported_directory"),
    [("engine", "engine"), ("hypervisor", "hypervisor"), ("bench/decbe5f/.swarmdrill/engine", "bench/decbe5f")],
)
def test_pid_file_of_a_running_daemon_stays(
    state: Path, name: str, reported_directory: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A daemon still runs if two projects share the state directory, or if the project that started it was moved."""
    pid, start_time = 71, "4711"
    monkeypatch.setattr(daemon, "start_time", {pid: start_time}.get)  # process 71 appears to be running
    pid_file = state / name / "dockerd.pid"
    pid_file.parent.mkdir(exist_ok=True)
    pid_file.write_text(f"{pid} {start_time}\n")
    (line,) = remove_state()
    assert line.startswith(f"not removed: {state / reported_directory}: ")
    assert pid_file.exists()


def test_benchmark_checkout_with_a_lab_stays(state: Path) -> None:
    plan = state / "bench" / "decbe5f" / ".swarmdrill" / "labs" / "default" / "lab.json"
    plan.parent.mkdir()
    plan.touch()
    (line,) = remove_state()
    assert line.endswith("it has labs or an engine of its own: run `make clean` there")
    assert plan.exists()


def test_another_users_files_stay(state: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 71)  # not the owner of the files
    monkeypatch.setattr(directories, "name_of_user", lambda _: "somebody")
    before = sorted(state.rglob("*"))
    lines = remove_state()
    entries = (path for path in sorted(state.iterdir()) if path.name != STATE_MARKER_FILE)
    assert lines == [f"not removed: {path}: it belongs to somebody" for path in entries]
    assert sorted(state.rglob("*")) == before


def test_directory_with_a_mount_point_stays(state: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(directories, "MOUNTS_FILE", tmp_path / "mounts")
    (tmp_path / "mounts").write_text(f"/dev/vdb1 {state}/vagrant-home/boxes ext4 rw 0 0\n")
    assert remove_state() == [f"not removed: {state / 'vagrant-home'}: it contains a mount point"]
    assert (state / "vagrant-home" / "boxes" / "metadata").exists()


def test_the_command_that_removes_the_keys_quotes_their_path(tmp_path, monkeypatch):
    keys = tmp_path / "a checkout" / "keys"
    keys.mkdir(parents=True)
    monkeypatch.setattr(state_removal.locations, "state_directory", lambda: keys.parent)
    assert f"`rm -r '{keys}'`" in state_removal.describe_kept_keys()
