"""`--pause=failed`: the machines of a scenario that ended badly stay as they are until somebody has looked at them."""

import select
import sys
import time
from typing import Any

import pytest

from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.machines.lab import Lab


def until_looked_at(config: pytest.Config, lab: Lab, minutes: float) -> None:
    """Say how to enter each machine, and wait for Enter, at most so many minutes; without a terminal, so many."""
    capture: Any = config.pluginmanager.getplugin("capturemanager")
    terminal: Any = config.pluginmanager.getplugin("terminalreporter")
    capture.suspend(in_=True)
    try:
        terminal.ensure_newline()
        terminal.write_line(
            localized(said("paused: the lab is as the scenario left it, for {minutes:g} minutes", minutes=minutes))
        )
        for node in lab.plan().nodes:
            terminal.write_line(f"  ssh -F {lab.ssh_config} {node.name}")
        if not sys.stdin.isatty():
            time.sleep(minutes * 60)
            return
        terminal.write_line(localized(said("Enter goes on")))
        if select.select([sys.stdin], [], [], minutes * 60)[0]:
            sys.stdin.readline()
    finally:
        capture.resume()
