"""Time a passing `certify` against a script that runs the same procedure without checks."""

import os
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from bench.timing import HERE, ROOT, Values, time_command, timed
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.lab.machines.lab import Lab, default_lab

PROCEDURE = HERE / "cold_backup"
_STAT = Path("/proc/stat")


def measure(scratch: Path, round_number: int) -> Values:
    """Return the wall time and processor time of both, whose order alternates."""
    if default_lab().plan_file.exists():
        raise UsageProblem(quoted("the script boots and removes the default lab: run `swarmdrill down` first"))
    if round_number % 2:
        return measure_script() | measure_certify(scratch)
    return measure_certify(scratch) | measure_script()


def measure_certify(reports: Path) -> Values:
    """Return the wall time and processor time of `certify`."""
    return _measure_run("cold backup", partial(time_command, reports, "certify", str(PROCEDURE / "drill.yaml")))


def measure_script() -> Values:
    """Return the wall time and processor time of the bare script."""
    return _measure_run("cold backup, script", partial(_run_script, default_lab()))


def _measure_run(name: str, run: Callable[[], object]) -> Values:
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


def _run_script(lab: Lab) -> None:
    command = ["bash", str(PROCEDURE / "bare.sh"), str(lab.directory), sys.executable, "-m", "swarmdrill"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBroken(quoted(f"bare.sh: exit status {done.returncode}\n{done.stdout}{done.stderr}"))
