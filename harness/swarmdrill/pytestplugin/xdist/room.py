"""Begin no more scenarios at a time than this host has room for: beside too many others, labs are late, and break.

How many that are depends on the computer and on the hour: the same catalogue took a third of the time on a computer
with as many cores. So it is measured whenever a worker has something to begin.
"""

import os
import time
from collections.abc import Generator
from contextlib import AbstractContextManager, ExitStack
from functools import partial
from pathlib import Path

import pytest

from swarmdrill.base import locks, trace
from swarmdrill.base.messages import said
from swarmdrill.host import resources
from swarmdrill.pytestplugin.items import needs_cluster

# Where programs wait for a processor for more of the time, one more scenario makes none of them end earlier.
BUSY = 0.8
# Workers measure one after another, so at most one begins in this time. With 10 s, several waited in the queue while
# the processors were idle. A boot needs a processor from its first second, so the next measurement sees it.
MEASURED_SECONDS = 3
# A shorter wait is not worth a line.
TOLD_SECONDS = 15


class Admission:
    """The part of the plugin for workers of pytest-xdist; `directory` is the same for all of them.

    A worker keeps its place from one scenario to the next, and gives it back where the host has become too busy.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._place = ExitStack()
        self._has_place = False

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        """Begin when there is room."""
        if needs_cluster(item) and not (self._has_place and resources.lately_busy() <= BUSY):
            self._place.close()
            self._place.enter_context(place(self._directory))
            self._has_place = True
        return (yield)

    def pytest_sessionfinish(self) -> None:
        """Leave nothing there."""
        self._place.close()


def place(directory: Path) -> AbstractContextManager[int]:
    """Wait until this host has room for one more scenario, and hold a place for it.

    There is always one place per core. The lab of a waiting worker is idle, so the other workers make progress.
    """
    return locks.place(directory, partial(_wait_for_room, directory))


def _wait_for_room(directory: Path) -> None:
    """It takes as long as it takes: what is waited for are scenarios, which end. That is said once."""
    cores, started, is_told = len(os.sched_getaffinity(0)), time.monotonic(), False
    while len(locks.places_in(directory)) >= cores and (busy := resources.busy(MEASURED_SECONDS)) > BUSY:
        waited = time.monotonic() - started
        if waited >= TOLD_SECONDS and not is_told:
            why = said("processes are waiting for a CPU {share:.0%} of the time", share=busy)
            trace.waiting(said("this host has capacity for another scenario"), why, waited)
            is_told = True
