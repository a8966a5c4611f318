"""With -v, the controller never leaves a line open, into which a worker could write."""

import io
from types import SimpleNamespace

import pytest
from _pytest.terminal import TerminalReporter

from swarmdrill._internal.pytestplugin.xdist.whole_lines import WholeLines


class Terminal(io.StringIO):
    def __init__(self):
        super().__init__()
        self.writes = []

    def write(self, text):
        self.writes.append(text)


@pytest.mark.parametrize("hook", ["pytest_runtest_logstart", "pytest_runtest_logreport"])
def test_open_line_is_ended_and_written_at_once(pytestconfig, hook):
    terminal = Terminal()
    reporter = TerminalReporter(pytestconfig, terminal)
    plugins = SimpleNamespace(getplugin=lambda _: reporter)
    plugin = WholeLines(SimpleNamespace(pluginmanager=plugins, get_terminal_writer=lambda: reporter._tw))
    wrapper = getattr(plugin, hook)()
    next(wrapper)
    reporter.write_ensure_prefix("test_it.py::test_well ")
    reporter.flush()
    assert terminal.writes == []
    next(wrapper, None)
    assert terminal.writes == ["\ntest_it.py::test_well \n"]
