"""What the benchmarks share: preparing the host, and timing a command."""

import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.base.settings import Settings, ini_lookup
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.build.releases import builtin_releases
from swarmdrill._internal.pytestplugin.preflight import check_host

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# One round's values, by the names in `page.FIGURES`.
Values = dict[str, float]


def prepare(engine: str = "") -> Settings:
    """Build the node image, so that no measurement includes that, and return the settings."""
    settings = Settings.read({}, ini_lookup())
    check_host(settings, lab_count=1)
    registry.selected_provider(settings).prepare(builtin_releases()[engine or settings.engine])
    # An installed package has its bytecode. Without it, every run would compile the modules.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    return settings


def timed(action: Callable[[], object]) -> float:
    started = time.monotonic()
    action()
    return time.monotonic() - started


def time_command(reports: Path, *words: str) -> float:
    """Run a swarmdrill command and return its duration. Raises LabBroken if it fails."""
    began = time.monotonic()
    command = [sys.executable, "-m", "swarmdrill", *words, f"--reports-dir={reports}"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBroken(quoted(f"swarmdrill {words[0]}: exit status {done.returncode}\n{done.stdout}{done.stderr}"))
    return time.monotonic() - began
