"""Serve as conftest.py for the drills of test_drill_session.py: the real plugin, with the host's checks faked."""

import os

import swarmdrill
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.pytestplugin import preflight, scenario_run
from swarmdrill._internal.reports.allure import page

pytest_plugins = ("swarmdrill._internal.pytestplugin.hooks",)


def do_nothing(*arguments, **keywords):
    """Replaces the checks of this host's engine and labs."""


def no_report(*arguments, **keywords):
    raise page.ReportError(message("not made in this test"))


def fake_check_host(*arguments, **keywords):
    """Simulate a host that refuses the run (REFUSE), or whose engine breaks (BREAK)."""
    with phase("look at this host"):
        if os.environ.get("REFUSE"):
            raise UsageProblem(message("no such engine"))
        if os.environ.get("BREAK"):
            raise LabBroken(message("the engine does not answer"))


def prepare_engines(_, versions):
    """Print the versions instead of building them."""
    print("\nprepared", *sorted(versions))


preflight.prepare_engines = prepare_engines
scenario_run.removal.remove_dead_labs = do_nothing
# Asking Git for it would take an eighth of the session's time.
swarmdrill._version = lambda: "0.1"
scenario_run.check_host = fake_check_host
page.generate = no_report
page.preload_generator = lambda: None
