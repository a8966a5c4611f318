"""What the benchmarks share: preparing the host, and timing a command."""

import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.base.settings import Settings, ini_lookup
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.build.releases import builtin_releases
from swarmdrill._internal.lab.machines.lab import default_lab
from swarmdrill._internal.pytestplugin.preflight import check_host

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# One round's values, by the names in `page.FIGURES`.
Values = dict[str, float]
_STAT = Path("/proc/stat")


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


def measure_run(name: str, run: Callable[[], object]) -> Values:
    """Return the wall time and processor time of `run`."""
    before = _STAT.read_text(encoding="ascii")
    seconds = timed(run)
    ticks = busy_ticks(_STAT.read_text(encoding="ascii")) - busy_ticks(before)
    return {name: seconds, f"{name}, cpu": ticks / os.sysconf("SC_CLK_TCK")}


def busy_ticks(proc_stat: str) -> int:
    """Return the clock ticks that the host's processors have worked since its boot, given the text of /proc/stat.

    The nodes are not children of this process, so only the host's total includes them.
    """
    user, nice, system, _idle, _iowait, irq, softirq = map(int, proc_stat.split()[1:8])
    return user + nice + system + irq + softirq


def require_no_default_lab() -> None:
    if default_lab().plan_file.exists():
        raise UsageProblem(quoted("the script boots and removes the default lab: run `swarmdrill down` first"))


def run_bare_script(script: Path, *arguments: str) -> None:
    """Run a script that also gets the default lab's directory and the swarmdrill command. Raises LabBroken."""
    command = ["bash", str(script), *arguments, str(default_lab().directory), sys.executable, "-m", "swarmdrill"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBroken(quoted(f"{script.name}: exit status {done.returncode}\n{done.stdout}{done.stderr}"))
