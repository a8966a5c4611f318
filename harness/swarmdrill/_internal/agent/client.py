"""Talk to an engine's command-line client through its standard streams."""

from __future__ import annotations

import os
import select
import subprocess
from collections.abc import Callable, Iterator
from contextlib import suppress

from .errors import DatabaseError

END = "swarmdrill-end-of-reply"
PROBE_SECONDS = 8.0
LOGIN_SECONDS = 30.0
SILENCE_SECONDS = 1800.0


class Client:
    """A client that ends at its first error, and is started again by the next request.

    `explain` turns its error output into an exception. `greeting` is sent to each new process, and `ending` is the
    request that prints END. A client that `survives_errors` is ended at its first line of error output.
    """

    def __init__(
        self,
        start: Callable[[], subprocess.Popen[bytes]],
        explain: Callable[[str], DatabaseError],
        greeting: str = "",
        ending: str = "",
        survives_errors: bool = False,
    ) -> None:
        self._start = start
        self._explain = explain
        self._greeting = greeting
        self._ending = ending
        self._survives_errors = survives_errors
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def connected(self) -> bool:
        return self._process is not None

    def ask(self, request: str, timeout: float = SILENCE_SECONDS) -> list[str]:
        """Return the lines of the reply."""
        return b"".join(self.stream(request, timeout)).decode(errors="surrogateescape").split("\n")[:-1]

    def ask_number(self, request: str) -> int:
        return int(self.ask(request)[0])

    def stream(self, request: str, timeout: float = SILENCE_SECONDS) -> Iterator[bytes]:
        """Yield the reply in blocks of whole lines."""
        last_line = f"{END}\n".encode()
        for block in self.exchange(f"{request}\n{self._ending}\n", timeout):
            yield block.removesuffix(last_line)
            if block.endswith(last_line):
                return

    def exchange(self, request: str, timeout: float = SILENCE_SECONDS) -> Iterator[bytes]:
        """Send the request, and yield blocks of whole lines for as long as the caller takes them."""
        if self._process is None:
            self._process = self._start()
            request = self._greeting + request
        pipes = (self._process.stdin, self._process.stdout, self._process.stderr)
        stdin, stdout, stderr = (pipe.fileno() for pipe in pipes if pipe)
        os.set_blocking(stdin, False)
        unsent = request.encode(errors="surrogateescape")
        received, errors = bytearray(), b""
        sources = [stdout, stderr]
        while sources and not (self._survives_errors and b"\n" in errors):
            readable, writable, _ = select.select(sources, [stdin] if unsent else [], [], timeout)
            if not readable and not writable:
                self.close()
                raise DatabaseError(f"the server did not answer for {timeout:.0f} seconds")
            if writable:
                try:
                    unsent = unsent[os.write(stdin, unsent) :]
                except BrokenPipeError:
                    unsent = b""
            for source in readable:
                data = os.read(source, 1 << 16)
                if not data:
                    sources.remove(source)
                elif source == stderr:
                    errors = errors[-(1 << 16) :] + data
                elif end := data.rfind(b"\n") + 1:
                    yield bytes(received) + data[:end]
                    received = bytearray(data[end:])
                else:
                    received += data
        self.close()
        raise self._explain(errors.decode(errors="replace"))

    def close(self) -> None:
        """End the client. An idle one logs out by itself, which keeps warnings out of the server's log."""
        if self._process is None:
            return
        with self._process as process:
            self._process = None
            try:
                with suppress(subprocess.TimeoutExpired):
                    process.communicate(timeout=0.2)
            finally:
                process.kill()
