"""The awk program that counts unexpected restarts in an engine's log, and its Python copy in the simulated lab.

A restart is unexpected after a silent exit, an external signal or resource exhaustion. A kill by the drill resets the
count.
"""

import subprocess

import pytest

from fakes.simulator.shell.service import count_silent_restarts
from swarmdrill._internal.judge.engine_log import EXTERNAL_SIGNAL_LINE, FATAL_MARKERS, SHUTDOWN_LINE, STARTUP_LINE
from swarmdrill._internal.lab.swarm.machine import KILLED_BY_DRILL_LINE
from swarmdrill._internal.observe.health import COUNT_RESTARTS_AWK

START = f'time="x" level=info {STARTUP_LINE}'
SHUTDOWN = f"level=info msg=\"{SHUTDOWN_LINE} 'terminated'\""


@pytest.mark.parametrize(
    ("lines", "count"),
    [
        pytest.param([], 0, id="empty log"),
        pytest.param([START], 0, id="first start"),
        pytest.param([START, START], 1, id="silent exit"),
        pytest.param(
            [START, "level=info msg=done", START, SHUTDOWN, START, START], 2, id="two silent exits and a shutdown"
        ),
        *(pytest.param([START, f"... {marker} ...", START], 0, id=f"logged {marker}") for marker in FATAL_MARKERS),
        pytest.param([START, "fatal error: runtime: out of memory", START], 1, id="out of memory"),
        pytest.param([START, "fatal error: newosproc", START], 1, id="out of threads"),
        pytest.param([START, SHUTDOWN, EXTERNAL_SIGNAL_LINE, START], 1, id="external signal"),
        pytest.param(
            [START, KILLED_BY_DRILL_LINE, SHUTDOWN, EXTERNAL_SIGNAL_LINE, START], 0, id="signal sent by the drill"
        ),
        pytest.param([START, KILLED_BY_DRILL_LINE, START], 0, id="killed by the drill"),
        pytest.param([START, KILLED_BY_DRILL_LINE, START, START], 1, id="silent exit after a kill by the drill"),
        pytest.param([START, START, KILLED_BY_DRILL_LINE], 0, id="kill by the drill resets the count"),
    ],
)
def test_only_unexpected_restarts_are_counted(lines: list[str], count: int) -> None:
    log = "".join(f"{line}\n" for line in lines)
    printed = subprocess.run(["awk", COUNT_RESTARTS_AWK], input=log, capture_output=True, text=True, check=True).stdout
    assert int(printed) == count
    assert count_silent_restarts(log) == count
