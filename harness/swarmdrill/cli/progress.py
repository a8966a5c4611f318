"""How the commands show what they do."""

import sys
from collections.abc import Callable

from swarmdrill.base import trace
from swarmdrill.base.languages import localized
from swarmdrill.base.settings import Settings
from swarmdrill.machines import hosts, removal
from swarmdrill.report.console import Console


def announce() -> Callable[[], None]:
    """Show it from now on, until the function is called that is returned."""
    return trace.TRACE.subscribe(Console(sys.stdout))


def reap(settings: Settings) -> None:
    """Remove the labs of processes that died, and say what was left alone and why."""
    for stranger in removal.reap(hosts.asked_for(settings)):
        print(localized(stranger.describe()), file=sys.stderr)
