"""A second `make quickstart` in the container against one on the host: `make bench ARGS=--container`."""

import subprocess
import sys
import time
from collections.abc import Mapping
from tempfile import TemporaryDirectory

from bench.parts.procedures import collect_values
from bench.sides import ROOT
from bench.today import Seconds
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted

_BUILD_NODE_IMAGE = "from bench.today import Subject; Subject().prepare()"
_ROUTES = (("quickstart, container", "yes"), ("quickstart, host", "no"))


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the seconds of each round, by figure. Raises LabBroken if a quick start does not pass."""
    _time(sys.executable, "-c", _BUILD_NODE_IMAGE)
    _time("container/swarmdrill", "--exec", "python", "-c", _BUILD_NODE_IMAGE)
    return collect_values(_round(reverse=number % 2 == 0) for number in range(rounds))


def _round(*, reverse: bool) -> Seconds:
    seconds = {}
    for figure, choice in _ROUTES[::-1] if reverse else _ROUTES:
        with TemporaryDirectory() as reports:
            seconds[figure] = _time("make", "quickstart", f"CONTAINER={choice}", f"REPORTS_DIR={reports}")
    return seconds


def _time(*command: str) -> float:
    # The variables of `make bench` must not reach this make: there, N is the number of rounds.
    without_variables = ("env", "--unset=MAKEFLAGS", "--unset=SWARMDRILL_N", *command)
    began = time.monotonic()
    done = subprocess.run(without_variables, cwd=ROOT, input="", capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBroken(quoted(f"{' '.join(command)}: exit status {done.returncode}\n{done.stdout}{done.stderr}"))
    return time.monotonic() - began
