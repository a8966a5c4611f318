"""Keep the workers' output off the lines that pytest leaves open with -v. All processes write to one terminal."""

import io
from collections.abc import Generator
from typing import Any

import pytest


class WholeLines:
    """A plugin of the controller, which ends each of pytest's lines about a scenario and prints it in one write."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_logstart(self) -> Generator[None, Any, Any]:
        return (yield from self._write_at_once())

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_logreport(self) -> Generator[None, Any, Any]:
        return (yield from self._write_at_once())

    def _write_at_once(self) -> Generator[None, Any, Any]:
        reporter: Any = self._config.pluginmanager.getplugin("terminalreporter")
        if reporter is None:
            return (yield)
        writer: Any = self._config.get_terminal_writer()
        terminal, buffer = writer._file, io.StringIO()  # pytest has no public way to hold back its output
        writer._file = buffer
        try:
            return (yield)
        finally:
            reporter.ensure_newline()
            writer._file = terminal
            writer.write(buffer.getvalue(), flush=True)
