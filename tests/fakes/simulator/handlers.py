"""Command handlers that belong to one simulation, and so can keep state. They go before the built-in commands."""

import re
from collections.abc import Callable
from typing import NamedTuple

from fakes.simulator.daemon import Daemon


class Command(NamedTuple):
    """A command line that a machine received."""

    daemon: Daemon
    match: re.Match[str]
    stdin: str


# Returns the command's output, or None to pass the command on to the next handler.
Handler = Callable[[Command], str | None]


class Handlers:
    """Handlers by regular expression, newest first. A call to an engine is matched as `docker ARGUMENTS`."""

    def __init__(self) -> None:
        self._handlers: list[tuple[re.Pattern[str], Handler]] = []

    def add(self, pattern: str, handler: Handler) -> None:
        self._handlers.insert(0, (re.compile(pattern, re.DOTALL), handler))

    def reply(self, pattern: str, output: str = "") -> None:
        """Give matching commands a fixed output and no effect."""
        self.add(pattern, lambda _: output)

    def perform(self, pattern: str, action: Callable[[Command], object]) -> None:
        """Give matching commands an effect and no output."""

        def handler(command: Command) -> str:
            action(command)
            return ""

        self.add(pattern, handler)

    def answer(self, daemon: Daemon, line: str, stdin: str) -> str | None:
        for pattern, handler in tuple(self._handlers):
            match = pattern.fullmatch(line)
            if match and (output := handler(Command(daemon, match, stdin))) is not None:
                return output
        return None
