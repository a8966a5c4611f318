"""Measure the time and memory of a drill, and of the same drill with ten times the data."""

import os
import shutil
import sys
import time
from pathlib import Path

from bench.timing import ROOT, Values
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted

VOLUMES = ROOT / "examples" / "procedures" / "volumes"


def measure(scratch: Path, _round_number: int) -> Values:
    return _measure_drill(scratch / "small", 100) | _measure_drill(scratch / "large", 1000)


def _measure_drill(scratch: Path, megabytes: int) -> Values:
    """Return the seconds, and the peak MB of the largest process. Random files of 100 kB go through `keep`."""
    drill = shutil.copytree(VOLUMES, scratch / "volumes") / "drill.yaml"
    fill = f"head -c {megabytes}MB /dev/urandom | split -b 100kB - /var/lib/docker/volumes/app_site/_data/"
    text = drill.read_text(encoding="utf-8").replace("  seed:\n", f"  seed:\n    - {{run: {fill}}}\n")
    drill.write_text(text.replace("workers: 1", "workers: 0"), encoding="utf-8")
    stack = drill.with_name("compose.yaml")
    stack.write_text(stack.read_text(encoding="utf-8").replace("worker1", "manager1"), encoding="utf-8")
    words = [
        "-m",
        "swarmdrill",
        "certify",
        str(drill),
        "--disaster=volumes-lost",
        f"--reports-dir={scratch}/reports",
    ]
    started = time.monotonic()
    _, status, usage = os.wait4(os.posix_spawn(sys.executable, [sys.executable, *words], os.environ), 0)
    if status:
        raise LabBroken(quoted(f"the drill with {megabytes} MB did not pass"))
    name = f"data, {megabytes} MB"
    return {name: time.monotonic() - started, f"{name}, memory": usage.ru_maxrss * 1024 / 1e6}
