"""Compare three local hosts with one host that has as many workers: `make bench ARGS=--hosts`."""

import os
import subprocess
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from bench.parts.procedures import collect_values
from bench.today import Seconds
from fresh.fleet import SWARMDRILL, Fleet, prepared_fleet
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import ScenarioFinished, ScenarioStarted
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.reports.event_stream import read_events

WORKERS = 3
# This scenario has no election, whose duration would be random.
SCENARIO_OPTION = "--scenario=certificate-lifetime"
SAMPLE_SECONDS = 0.5


class TimedDrill(NamedTuple):
    """A drill's duration, its time to the first scenario, and the controller's share of a core during scenarios."""

    seconds: float
    start: float
    share: float


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the values of each round, by figure. Raises LabBroken if a drill does not pass."""
    with prepared_fleet() as fleet:
        return collect_values(_round(fleet, number) for number in range(rounds))


def _round(fleet: Fleet, number: int) -> Seconds:
    sides = [fleet.hosts_option(), fleet.hosts_option(next(iter(fleet.machines)), clusters=WORKERS)]
    found = {side: _drill(side) for side in (sides[::-1] if number % 2 else sides)}
    three, one = (found[side] for side in sides)
    ten = _drill(fleet.hosts_option(next(iter(fleet.machines)), clusters=10), trials=10)
    return {
        "hosts, three": three.seconds,
        "hosts, one": one.seconds,
        "hosts, start": three.start,
        "hosts, start of ten": ten.start,
        "hosts, controller": ten.share,
    }


def _drill(hosts: str, trials: int = 2 * WORKERS) -> TimedDrill:
    with TemporaryDirectory() as reports:
        began, used = time.time(), {}
        command = [*SWARMDRILL, "drill", hosts, SCENARIO_OPTION, f"--repeat={trials}", f"--reports-dir={reports}", "-q"]
        with subprocess.Popen(command) as process:
            while process.returncode is None:
                used[time.time()] = _cpu_seconds(process.pid)
                with suppress(subprocess.TimeoutExpired):
                    process.wait(SAMPLE_SECONDS)
        seconds = time.time() - began
        if process.returncode:
            raise LabBroken(quoted(f"swarmdrill drill {hosts}: {process.returncode}"))
        events = [each for file in Path(reports).glob("events*.jsonl") for each in read_events(file)]
    moments = sorted(each.at for each in events if isinstance(each, ScenarioStarted | ScenarioFinished))
    first, *_, last = (at for at in used if moments[0] <= at <= moments[-1])
    return TimedDrill(seconds, moments[0] - began, (used[last] - used[first]) / (last - first))


def _cpu_seconds(pid: int) -> float:
    """Return the CPU seconds of a process and its children, which are ssh clients (proc_pid_stat(5))."""
    with suppress(OSError):
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(_cpu_seconds(int(each)) for each in children)
    return 0
