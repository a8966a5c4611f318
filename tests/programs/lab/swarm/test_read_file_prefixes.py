"""`read_file_prefixes` reads only as much of each file as its caller needs. Its shell command runs locally here."""

import subprocess
from pathlib import Path

import pytest

from fakes import cluster as fake
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm import files
from swarmdrill._internal.lab.swarm.shell import CommandFailed


def run_locally(command: str) -> CommandResult:
    result = subprocess.run(["bash", "-c", command], capture_output=True, text=True)
    return CommandResult(result.returncode, result.stdout, result.stderr, duration=0.0)


LOCAL_MACHINE = fake.machine("manager1", run=run_locally)
FIRST_READ_BYTES = 256


@pytest.fixture(autouse=True)
def small_first_read(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(files, "FIRST_READ_BYTES", FIRST_READ_BYTES)


def test_matching_files_are_read_whole(tmp_path: Path) -> None:
    directory = tmp_path / "a directory"
    directory.mkdir()
    (directory / "1.wal").write_bytes(bytes(range(256)) * 4)
    (directory / "2.wal").write_bytes(b"short")
    (directory / "0.tmp").write_bytes(b"not read")
    assert files.read_file_prefixes(LOCAL_MACHINE, str(directory), ".wal") == {
        "1.wal": bytes(range(256)) * 4,
        "2.wal": b"short",
    }


def test_long_file_is_read_only_until_the_predicate_holds(tmp_path: Path) -> None:
    (tmp_path / "1.wal").write_bytes(b"record" * 100 + bytes(1 << 16))
    contents = files.read_file_prefixes(
        LOCAL_MACHINE, str(tmp_path), ".wal", is_enough=lambda content: content.endswith(b"\0")
    )
    # The first read ends inside the 600 bytes of records. The second is eight times as long, and reaches the zeros.
    assert contents == {"1.wal": (b"record" * 100).ljust(8 * FIRST_READ_BYTES, b"\0")}


def test_a_directory_without_such_a_file_is_an_error(tmp_path: Path) -> None:
    for directory in (tmp_path, tmp_path / "missing"):
        with pytest.raises(CommandFailed):
            files.read_file_prefixes(LOCAL_MACHINE, str(directory), ".wal")


def test_missing_files_are_allowed_if_not_needed(tmp_path: Path) -> None:
    for directory in (tmp_path, tmp_path / "missing"):
        assert files.read_file_prefixes(LOCAL_MACHINE, str(directory), ".wal", required=False) == {}
