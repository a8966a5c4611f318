"""Checks of temporary space, and measurements of CPU pressure and cgroup limits."""

import math
import shutil
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.host import resources


def test_enough_temporary_space_is_accepted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=resources.MIN_TEMP_BYTES))
    resources.require_temp_space()


def test_full_temporary_directory_is_named_in_the_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", "/small")
    monkeypatch.delenv("TMPDIR")
    monkeypatch.setattr(
        shutil, "disk_usage", lambda path: SimpleNamespace(free=1_000_000 if path == Path("/small") else 0)
    )
    with pytest.raises(UsageProblem) as refused:
        resources.require_temp_space()
    assert str(refused.value) == (
        "/small has 1 MB free for temporary files, but 50 MB are needed: free some space, or set TMPDIR to another "
        "directory"
    )


def test_missing_temporary_directory_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    def gettempdir() -> str:
        raise FileNotFoundError(2, "No usable temporary directory found in ['/tmp']")

    monkeypatch.setattr(tempfile, "gettempdir", gettempdir)
    monkeypatch.delenv("TMPDIR")
    with pytest.raises(UsageProblem, match="no writable temporary directory"):
        resources.require_temp_space()


def test_working_directory_is_refused_as_temporary_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    """Python falls back to the working directory if the usual ones are full, leaving sockets in a repository."""
    monkeypatch.setattr(tempfile, "tempdir", str(Path.cwd()))
    monkeypatch.delenv("TMPDIR")
    with pytest.raises(UsageProblem, match="no writable temporary directory"):
        resources.require_temp_space()


def test_unwritable_tmpdir_is_not_silently_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", "/elsewhere")
    monkeypatch.setenv("TMPDIR", "/full")
    with pytest.raises(UsageProblem, match="TMPDIR=/full cannot be written: free some space in it, or set TMPDIR"):
        resources.require_temp_space()


def test_cpu_pressure_is_measured_from_psi_totals(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """PSI is Linux's pressure stall information. Its `total` is the time that tasks have waited for a CPU."""
    psi_file = tmp_path / "cpu"
    monkeypatch.setattr(resources, "CPU_PRESSURE_FILE", psi_file)
    assert resources.measure_cpu_pressure(3) == 0.0, "the pressure must be 0 without a PSI file"
    now = 100.0

    def fake_sleep(seconds: float) -> None:
        nonlocal now
        now += seconds
        psi_file.write_text("some avg10=1.00 avg60=1.00 avg300=1.00 total=3500000\nfull total=0\n")

    monkeypatch.setattr(resources.time, "monotonic", lambda: now)
    monkeypatch.setattr(resources.time, "sleep", fake_sleep)
    psi_file.write_text("some avg10=1.00 avg60=1.00 avg300=1.00 total=500000\nfull total=0\n")
    # The stall total grows by 3,000,000 microseconds in 4 s.
    assert resources.measure_cpu_pressure(4) == 0.75


@pytest.mark.parametrize(
    ("files", "cpus_and_bytes"),
    [
        pytest.param({}, (math.inf, math.inf), id="no cgroup"),
        pytest.param({"cpu.max": "max 100000", "memory.max": "max"}, (math.inf, math.inf), id="v2 unlimited"),
        pytest.param({"cpu.max": "50000 100000", "memory.max": "4096"}, (0.5, 4096), id="v2 limited"),
        pytest.param(
            {"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100"}, (math.inf, math.inf), id="v1 unlimited"
        ),
        pytest.param(
            {"cpu/cpu.cfs_quota_us": "150", "cpu/cpu.cfs_period_us": "100", "memory/memory.limit_in_bytes": "8"},
            (1.5, 8),
            id="v1 limited",
        ),
    ],
)
def test_cgroup_v1_and_v2_limits_are_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, files: dict[str, str], cpus_and_bytes: tuple[float, float]
) -> None:
    monkeypatch.setattr(resources, "CGROUP", tmp_path)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    expected_cpus, expected_bytes = cpus_and_bytes
    assert resources.cgroup_cpu_limit() == expected_cpus
    assert resources.cgroup_memory_limit() == expected_bytes
