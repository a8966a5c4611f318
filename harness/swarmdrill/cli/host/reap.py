"""`swarmdrill reap`: remove the labs of dead processes. It waits beside each worker that drills for another host."""

import argparse

from swarmdrill.base.errors import ExitStatus
from swarmdrill.base.languages import localized
from swarmdrill.base.settings import Settings
from swarmdrill.machines import hosts, removal


def run(_: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Remove them, and say of each that has to stay why."""
    for stranger in removal.reap(hosts.asked_for(settings)):
        print(localized(stranger.describe()))
    return ExitStatus.GOOD
