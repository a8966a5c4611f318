"""Measure the time and disk space of `verify --drill` when the backup has one night, and when it has thirty."""

import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from bench.real_backup import time_verify, write_backup
from bench.timing import Values

_POLL_SECONDS = 0.2


def measure(scratch: Path, round_number: int) -> Values:
    """Return the seconds and the peak MB of both, whose order alternates."""
    values: Values = {}
    for nights in (30, 1) if round_number % 2 else (1, 30):
        backup = write_backup(scratch / f"backup-{nights}", megabytes=200, nights=nights)
        seconds, megabytes = _verify(backup, scratch / f"reports-{nights}")
        values |= {f"nights, {nights}": seconds, f"nights, {nights}, disk": megabytes}
    return values


def _verify(backup: Path, reports: Path) -> tuple[float, float]:
    """Return the duration, and by how many MB the use of Docker's disk rose at most."""
    root = subprocess.check_output(["docker", "info", "--format={{.DockerRootDir}}"], text=True).strip()
    before = peak = shutil.disk_usage(root).used
    with ThreadPoolExecutor() as pool:
        run = pool.submit(time_verify, backup, reports)
        while wait([run], timeout=_POLL_SECONDS).not_done:
            peak = max(peak, shutil.disk_usage(root).used)
    return run.result(), (peak - before) / 1e6
