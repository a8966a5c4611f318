"""A host without room for temporary files is told so before anything is booted."""

import math
import shutil
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill.base.errors import UsageProblem
from swarmdrill.host import resources


def test_with_room_nothing_is_said(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=resources.SCRATCH_BYTES))
    resources.require_scratch()


def test_a_full_one_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", "/small")
    monkeypatch.delenv("TMPDIR")
    monkeypatch.setattr(
        shutil, "disk_usage", lambda path: SimpleNamespace(free=1_000_000 if path == Path("/small") else 0)
    )
    with pytest.raises(UsageProblem) as refused:
        resources.require_scratch()
    assert str(refused.value) == (
        "/small has 1 MB free for temporary files, but 50 MB are needed: free some space, or set TMPDIR to another "
        "directory"
    )


def test_no_place_at_all(monkeypatch: pytest.MonkeyPatch) -> None:
    def gettempdir() -> str:
        raise FileNotFoundError(2, "No usable temporary directory found in ['/tmp']")

    monkeypatch.setattr(tempfile, "gettempdir", gettempdir)
    monkeypatch.delenv("TMPDIR")
    with pytest.raises(UsageProblem, match="no writable temporary directory"):
        resources.require_scratch()


def test_the_working_directory_is_no_place(monkeypatch: pytest.MonkeyPatch) -> None:
    """Python takes it where all others are full: sockets would lie in a repository."""
    monkeypatch.setattr(tempfile, "tempdir", str(Path.cwd()))
    monkeypatch.delenv("TMPDIR")
    with pytest.raises(UsageProblem, match="no writable temporary directory"):
        resources.require_scratch()


def test_what_was_asked_for_is_not_exchanged_in_silence(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", "/elsewhere")
    monkeypatch.setenv("TMPDIR", "/full")
    with pytest.raises(UsageProblem, match="TMPDIR=/full cannot be written: free some space in it, or set TMPDIR"):
        resources.require_scratch()


def test_the_kernel_says_for_how_long_programs_waited(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    told = tmp_path / "cpu"
    monkeypatch.setattr(resources, "PRESSURE", told)
    assert resources.busy(3) == 0.0, "it does not say"
    now = [100.0]

    def passes(seconds: float) -> None:
        now[0] += seconds
        told.write_text("some avg10=1.00 avg60=1.00 avg300=1.00 total=3500000\nfull total=0\n")

    monkeypatch.setattr(resources.time, "monotonic", lambda: now[0])
    monkeypatch.setattr(resources.time, "sleep", passes)
    told.write_text("some avg10=1.00 avg60=1.00 avg300=1.00 total=500000\nfull total=0\n")
    assert resources.busy(4) == 0.75


@pytest.mark.parametrize(
    ("files", "allowed"),
    [
        ({}, (math.inf, math.inf)),
        ({"cpu.max": "max 100000", "memory.max": "max"}, (math.inf, math.inf)),
        ({"cpu.max": "50000 100000", "memory.max": "4096"}, (0.5, 4096)),
        ({"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100"}, (math.inf, math.inf)),
        (
            {"cpu/cpu.cfs_quota_us": "150", "cpu/cpu.cfs_period_us": "100", "memory/memory.limit_in_bytes": "8"},
            (1.5, 8),
        ),
    ],
)
def test_a_container_has_what_its_limits_allow(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, files: dict[str, str], allowed: tuple[float, float]
) -> None:
    monkeypatch.setattr(resources, "CGROUP", tmp_path)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert (resources.cores_allowed(), resources.memory_allowed()) == allowed
