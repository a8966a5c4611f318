"""Show that a long restore is going on, and how much data it has written. Only a number leaves the nodes."""

import shlex
import time
from collections.abc import Sequence
from contextlib import AbstractContextManager, suppress

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import repeating
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.machine import FIND_DATA_ROOT, Machine
from swarmdrill._internal.request.declared import DeclaredData

REPORT_SECONDS = 10.0
_MEASURE_SECONDS = 5  # a slower count is given up
_PAUSE_FACTOR = 20  # counting takes at most a twentieth of the time, because the restore is being timed


def showing_progress(machines: Sequence[Machine], declared: DeclaredData) -> AbstractContextManager[None]:
    """Report the elapsed time and the size of the stacks' stores during the block."""
    return repeating(_Reporter(machines, _measure_command(declared)).report, REPORT_SECONDS)


def _measure_command(declared: DeclaredData) -> str:
    """Return a command that prints the bytes in a node's own stores. Those that do not exist yet count as empty."""
    paths = set()
    for mount in declared.mounts:
        if mount.unsupported_reason or mount.name in declared.excluded_stores or mount.is_anonymous:
            continue
        volume = f"{FIND_DATA_ROOT}/volumes/{shlex.quote(mount.name)}"
        paths.add(shlex.quote(mount.node_path) if mount.node_path else volume)
    count = f"timeout {_MEASURE_SECONDS} env LC_ALL=C du -scxB1 /dev/null {' '.join(sorted(paths))} 2>/dev/null"
    return f"{count} | sed -n 's/\\ttotal$//p'"


class _Reporter:
    def __init__(self, machines: Sequence[Machine], command: str) -> None:
        self._machines, self._command = machines, command
        self._began = self._next_measurement = time.monotonic()

    def report(self) -> None:
        size = self._measure() if time.monotonic() >= self._next_measurement else None
        state = message("they are still running")
        if size is not None:
            state = message("the nodes hold {megabytes:,.0f} MB of data", megabytes=size / 1e6)
        trace.emit_waiting(message("the restore steps end"), state, time.monotonic() - self._began)

    def _measure(self) -> int | None:
        began, size = time.monotonic(), None
        with suppress(LabBroken, ValueError):  # a step may restart a node, or the count took too long
            outputs = [machine.shell.quietly(self._command, timeout=2 * _MEASURE_SECONDS) for machine in self._machines]
            size = sum(map(int, outputs))
        self._next_measurement = began + _PAUSE_FACTOR * (time.monotonic() - began)
        return size
