"""`swarmdrill up`: boot a lab and leave it running."""

import argparse
import sys

from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.base.waiting import Clock
from swarmdrill.cli.progress import announce, reap
from swarmdrill.host import resources
from swarmdrill.machines import registry
from swarmdrill.machines.lab import default_lab
from swarmdrill.machines.planning import check_daemon_json
from swarmdrill.swarm import boot


def run(_: argparse.Namespace, settings: Settings) -> None:
    """Boot the default lab; it stays until `down` or `clean`."""
    announce()
    resources.require_scratch()
    lab, clock = default_lab(), Clock(settings.timeout_scale)
    registry.for_lab(lab, settings).require()
    reap(settings)
    for line in check_daemon_json(settings):
        print(localized(said("warning: {reason}", reason=line)), file=sys.stderr)
    with lab.lock():
        boot.boot(lab, settings, clock).close()
        lab.keep()
    print(localized(said("status: swarmdrill status    log in: swarmdrill ssh manager1    end: swarmdrill down")))
