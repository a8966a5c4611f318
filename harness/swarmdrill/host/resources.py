"""Is there memory and disk on this host for a lab's machines, and how busy are its processors?"""

import math
import os
import shutil
import tempfile
import time
from pathlib import Path

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said

MEMINFO = Path("/proc/meminfo")
# What the kernel says of waits for a processor (docs.kernel.org/accounting/psi.html).
PRESSURE = Path("/proc/pressure/cpu")
# In a container, the limits of that container (docs.kernel.org/admin-guide/cgroup-v2.html, and cgroup-v1/).
CGROUP = Path("/sys/fs/cgroup")
# Outputs of commands and the page of a whole catalogue (4 MB), several times.
SCRATCH_BYTES = 50_000_000


def memory(field: str) -> int:
    """A field of /proc/meminfo in bytes: `MemTotal`, or `MemAvailable`, which is what programs can have now."""
    fields = dict(line.split(":") for line in MEMINFO.read_text().splitlines())
    return int(fields[field].split()[0]) * 1024


def cores_allowed() -> float:
    """How many cores' time this host gets where it is a container with a quota; else infinite."""
    words = _limit("cpu.max") or _limit("cpu/cpu.cfs_quota_us") + _limit("cpu/cpu.cfs_period_us")
    return int(words[0]) / int(words[1]) if words and words[0].isdigit() else math.inf


def memory_allowed() -> float:
    """The same of its memory, in bytes."""
    words = _limit("memory.max") or _limit("memory/memory.limit_in_bytes")
    return int(words[0]) if words and words[0].isdigit() else math.inf


def _limit(file: str) -> list[str]:
    try:
        return (CGROUP / file).read_text(encoding="ascii").split()
    except OSError:
        return []


def busy(seconds: float) -> float:
    """In what part of the next `seconds` some program waits for a processor, 0 to 1; 0 where the kernel does not tell.

    It is a measurement, which takes that long.
    """
    if (before := _stalled()) is None:
        return 0.0
    started = time.monotonic()
    time.sleep(seconds)
    after = _stalled() or before
    return min(1.0, (after - before) / (time.monotonic() - started))


def lately_busy() -> float:
    """The same of the last ten seconds, without waiting."""
    found = _pressure()
    return float(found["avg10"]) / 100 if found else 0.0


def _stalled() -> float | None:
    """For how many seconds in all some program waited since the start."""
    found = _pressure()
    return int(found["total"]) / 1_000_000 if found else None


def _pressure() -> dict[str, str]:
    """The kernel's numbers by their names; none where it has no such thing, or has it switched off."""
    try:
        some = PRESSURE.read_text(encoding="ascii").partition("\n")[0]
    except OSError:
        return {}
    return dict(each.split("=") for each in some.split()[1:])


def require_memory(machines: int, megabytes: int) -> None:
    """Raise UsageProblem unless this host has that much memory available for each machine."""
    available = memory("MemAvailable")
    needed = machines * megabytes * 1_048_576
    if available < needed:
        raise UsageProblem(
            said(
                "{available:.1f} GB of memory are available; {machines} machines need {needed:.1f} GB",
                available=available / 1e9,
                machines=machines,
                needed=needed / 1e9,
            )
        )


def require_disk(directory: Path, machines: int, bytes_each: int) -> None:
    """Raise UsageProblem unless the file system of `directory`, which need not exist yet, has room for each machine."""
    there = next(path for path in (directory, *directory.parents) if path.exists())
    free, needed = shutil.disk_usage(there).free, machines * bytes_each
    if free < needed:
        raise UsageProblem(
            said(
                "{there} has {free:.1f} GB free; {machines} machines need {needed:.1f} GB: free some space",
                there=there,
                free=free / 1e9,
                machines=machines,
                needed=needed / 1e9,
            )
        )


def require_scratch() -> None:
    """Raise UsageProblem unless there is room for temporary files: sockets, records of calls, pages in the making."""
    place, wanted = _scratch(), os.environ.get("TMPDIR")
    if wanted and place != Path(wanted).absolute():
        raise UsageProblem(
            said(
                "TMPDIR={directory} cannot be written: free some space in it, or set TMPDIR to another directory",
                directory=wanted,
            )
        )
    # What Python takes last, where all others are full or read-only: nobody wants sockets in a repository.
    if place is None or (not wanted and place == Path.cwd()):
        raise UsageProblem(said("no writable temporary directory: free some space in /tmp, or set TMPDIR"))
    free = shutil.disk_usage(place).free
    if free < SCRATCH_BYTES:
        raise UsageProblem(
            said(
                "{place} has {free:.0f} MB free for temporary files, but {needed:.0f} MB are needed: free some "
                "space, or set TMPDIR to another directory",
                place=place,
                free=free / 1e6,
                needed=SCRATCH_BYTES / 1e6,
            )
        )


def _scratch() -> Path | None:
    """The directory that Python takes for temporary files; None where it can write to none."""
    try:
        return Path(tempfile.gettempdir())
    except FileNotFoundError:
        return None
