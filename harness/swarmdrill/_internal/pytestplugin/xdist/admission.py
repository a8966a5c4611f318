"""Start a scenario only if the host has spare CPU. Overloaded labs time out and break.

Capacity varies by computer and by the hour: the same scenarios took a third of the time on another computer with as
many cores. So the load is measured whenever a worker is about to start a scenario.
"""

import os
import time
from collections.abc import Generator
from contextlib import AbstractContextManager, ExitStack
from functools import partial
from pathlib import Path

import pytest

from swarmdrill._internal.base import locks, trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import resources
from swarmdrill._internal.pytestplugin.items import needs_cluster

# If processes wait for a CPU more than this share of the time, one more scenario does not speed up the run.
MAX_CPU_PRESSURE = 0.8
# How long a worker measures the load. Workers measure one after another, so 10 s kept several waiting while the CPUs
# were idle. A short time is safe: a boot uses a CPU from its first second, so the next measurement sees it.
CPU_SAMPLE_SECONDS = 3
REPORT_AFTER_SECONDS = 15  # shorter waits are not reported


class Admission:
    """The plugin that makes an xdist worker wait for a slot: a lock file in `directory`, which all workers share.

    A worker keeps its slot from one scenario to the next, and gives it up if the host has become too busy.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._slot = ExitStack()
        self._has_slot = False

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        if needs_cluster(item) and (not self._has_slot or resources.recent_cpu_pressure() > MAX_CPU_PRESSURE):
            self._slot.close()
            self._slot.enter_context(wait_for_admission(self._directory))
            self._has_slot = True
        return (yield)

    def pytest_sessionfinish(self) -> None:
        self._slot.close()


def wait_for_admission(directory: Path) -> AbstractContextManager[int]:
    """Wait until this host has capacity for another scenario, and hold a slot for it.

    One slot per core is always available. A waiting worker's lab is idle, so the other workers make progress.
    """
    return locks.take_ticket(directory, partial(_wait_for_capacity, directory))


def _wait_for_capacity(directory: Path) -> None:
    """Wait without a timeout, since the running scenarios always end. A long wait is reported once."""
    cores = len(os.sched_getaffinity(0))
    started, is_reported = time.monotonic(), False
    while len(locks.held_tickets(directory)) >= cores:  # each ticket is one worker's slot
        pressure = resources.measure_cpu_pressure(CPU_SAMPLE_SECONDS)
        if pressure <= MAX_CPU_PRESSURE:
            return
        waited = time.monotonic() - started
        if waited >= REPORT_AFTER_SECONDS and not is_reported:
            why = message("processes are waiting for a CPU {share:.0%} of the time", share=pressure)
            trace.emit_waiting(message("this host has capacity for another scenario"), why, waited)
            is_reported = True
