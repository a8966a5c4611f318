"""Print progress, and remove labs whose owning process has died. Several commands do both when they start."""

import sys
from collections.abc import Callable

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.printing import print_to_stderr
from swarmdrill._internal.lab.machines import hosts, removal
from swarmdrill._internal.reports.console import Console


def show_progress() -> Callable[[], None]:
    """Start printing progress, and return a function that stops it."""
    return trace.TRACE.subscribe(Console(sys.stdout))


def reap_dead_labs(settings: Settings) -> None:
    """Remove the labs of dead processes, and explain each one that has to stay."""
    for skipped_lab in removal.remove_dead_labs(hosts.selected_host(settings)):
        print_to_stderr(skipped_lab.describe())
