"""Measure the host's memory, disk space and CPU pressure, and check that a lab fits."""

import math
import os
import shutil
import tempfile
import time
from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

MEMINFO = Path("/proc/meminfo")
CPU_PRESSURE_FILE = Path("/proc/pressure/cpu")  # pressure stall information, PSI (docs.kernel.org/accounting/psi.html)
# In a container, the limits of that container (docs.kernel.org/admin-guide/cgroup-v2.html, and cgroup-v1/).
CGROUP = Path("/sys/fs/cgroup")
# The temporary space to require: several times the size of command output and the report of all scenarios (4 MB).
MIN_TEMP_BYTES = 50_000_000


def read_meminfo(field: str) -> int:
    """Return a field of /proc/meminfo in bytes, such as `MemTotal` or `MemAvailable`."""
    fields = dict(line.split(":") for line in MEMINFO.read_text().splitlines())
    return int(fields[field].split()[0]) * 1024  # such as "16384 kB"


def cgroup_cpu_limit() -> float:
    """Return the cgroup's CPU quota in cores, or infinity if there is none."""
    # The fields are the quota and its period. cgroup v2 has both in one file, and v1 has a file for each.
    fields = _read_cgroup_file("cpu.max")
    if not fields:
        fields = _read_cgroup_file("cpu/cpu.cfs_quota_us") + _read_cgroup_file("cpu/cpu.cfs_period_us")
    return int(fields[0]) / int(fields[1]) if fields and fields[0].isdigit() else math.inf


def cgroup_memory_limit() -> float:
    """Return the cgroup's memory limit in bytes, or infinity if there is none."""
    fields = _read_cgroup_file("memory.max") or _read_cgroup_file("memory/memory.limit_in_bytes")
    return int(fields[0]) if fields and fields[0].isdigit() else math.inf


def _read_cgroup_file(file: str) -> list[str]:
    try:
        return (CGROUP / file).read_text(encoding="ascii").split()
    except OSError:
        return []


def measure_cpu_pressure(seconds: float) -> float:
    """Measure for `seconds`, and return the fraction of time in which a task waited for a CPU (0 without PSI)."""
    before = _cpu_wait_seconds_since_boot()
    if before is None:
        return 0.0
    started = time.monotonic()
    time.sleep(seconds)
    after = _cpu_wait_seconds_since_boot() or before
    return min(1.0, (after - before) / (time.monotonic() - started))


def recent_cpu_pressure() -> float:
    """Return the CPU pressure of the last ten seconds, from 0 to 1, without waiting."""
    pressure = _read_psi_fields()
    return float(pressure["avg10"]) / 100 if pressure else 0.0


def _cpu_wait_seconds_since_boot() -> float | None:
    pressure = _read_psi_fields()
    return int(pressure["total"]) / 1_000_000 if pressure else None


def _read_psi_fields() -> dict[str, str]:
    """Return the PSI fields by name; empty if the kernel lacks PSI or has it disabled."""
    try:
        first_line = CPU_PRESSURE_FILE.read_text(encoding="ascii").partition("\n")[0]
    except OSError:
        return {}
    return dict(each.split("=") for each in first_line.split()[1:])  # "some avg10=0.00 ... total=123"


def require_memory(machine_count: int, megabytes_each: int) -> None:
    available = read_meminfo("MemAvailable")
    needed = machine_count * megabytes_each * 1_048_576
    if available < needed:
        problem = message(
            "{available:.1f} GB of memory are available; {machines} machines need {needed:.1f} GB",
            available=available / 1e9,
            machines=machine_count,
            needed=needed / 1e9,
        )
        raise UsageProblem(problem)


def require_disk(directory: Path, machine_count: int, bytes_each: int) -> None:
    """Raise UsageProblem unless the file system of `directory`, which need not exist yet, has room for each machine."""
    existing_path = next(path for path in (directory, *directory.parents) if path.exists())
    free, needed = shutil.disk_usage(existing_path).free, machine_count * bytes_each
    if free < needed:
        problem = message(
            "{there} has {free:.1f} GB free; {machines} machines need {needed:.1f} GB: free some space",
            there=existing_path,
            free=free / 1e9,
            machines=machine_count,
            needed=needed / 1e9,
        )
        raise UsageProblem(problem)


def require_temp_space() -> None:
    """Raise UsageProblem unless there is space for temporary files: sockets, call records and unfinished reports."""
    directory, tmpdir = _find_writable_temp_directory(), os.environ.get("TMPDIR")
    if tmpdir and directory != Path(tmpdir).absolute():  # Python silently skips a TMPDIR that it cannot write
        problem = message(
            "TMPDIR={directory} cannot be written: free some space in it, or set TMPDIR to another directory",
            directory=tmpdir,
        )
        raise UsageProblem(problem)
    # Python falls back to the working directory, which would leave sockets in the user's repository.
    if directory is None or (not tmpdir and directory == Path.cwd()):
        raise UsageProblem(message("no writable temporary directory: free some space in /tmp, or set TMPDIR"))
    free = shutil.disk_usage(directory).free
    if free < MIN_TEMP_BYTES:
        problem = message(
            "{place} has {free:.0f} MB free for temporary files, but {needed:.0f} MB are needed: free some "
            "space, or set TMPDIR to another directory",
            place=directory,
            free=free / 1e6,
            needed=MIN_TEMP_BYTES / 1e6,
        )
        raise UsageProblem(problem)


def _find_writable_temp_directory() -> Path | None:
    try:
        return Path(tempfile.gettempdir())
    except FileNotFoundError:
        return None
