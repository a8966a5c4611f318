"""Send HTTP requests to the Docker Engine API, over a Unix socket or through a docker context."""

import gzip
import json
import re
import socket
import time
import zlib
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import programs

CHUNK_BYTES = 1 << 20
# Docker 25 closes its idle connections when it begins to shut down. An older engine may go on answering on them.
_OLDEST_REUSABLE_API = (1, 44)


class NoAnswer(Exception):
    """The daemon did not answer. The message is the connection error."""


class ResponseTimeout(NoAnswer):
    """The daemon did not answer in time."""


@dataclass(frozen=True)
class ApiResponse:
    document: Any  # the parsed JSON; None if the daemon returned an error
    error: str = ""  # the daemon's error message


class _UnixConnection(HTTPConnection):
    def __init__(self, path: Path, timeout: float) -> None:
        super().__init__("docker", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self._path))


class _DialStdioConnection(HTTPConnection):
    """HTTP to the engine of a docker context, through `docker system dial-stdio`."""

    def __init__(self, client: str, context: str, timeout: float) -> None:
        super().__init__("docker", timeout=timeout)
        self._command = [client, "--context", context, "system", "dial-stdio"]
        self._process: programs.Process | None = None

    def connect(self) -> None:
        self.sock, client_socket = socket.socketpair()
        self.sock.settimeout(self.timeout)
        with client_socket:
            self._process = programs.start_on_socket(self._command, client_socket.fileno())

    def close_and_read_stderr(self) -> str:
        self.close()
        if self._process is None:
            return ""
        stderr = programs.wait_for_stderr(self._process, timeout=1)
        if stderr is None:
            self._process.kill()
            stderr = programs.wait_for_stderr(self._process, timeout=1)
        return (stderr or "").strip()


class ConnectionPool:
    """Keeps the connections to one Unix socket open. Opening one through SSH costs more than a request. Thread-safe."""

    def __init__(self) -> None:
        self._idle: list[HTTPConnection] = []

    def get(self, socket_path: Path, resource: str, *, timeout: float) -> ApiResponse:
        """GET a resource such as `/nodes` in the newest API version, within `timeout` seconds. Raises NoAnswer."""
        return _parse(*self._fetch(socket_path, resource, timeout, {}))

    def get_text(self, socket_path: Path, resource: str, *, timeout: float) -> str:
        """GET a resource that is not JSON, such as `/metrics`, within `timeout` seconds. Raises NoAnswer."""
        return self._fetch(socket_path, resource, timeout, {"Accept-Encoding": "gzip"})[1].decode(errors="replace")

    def close(self) -> None:
        while connection := self._take_idle():
            connection.close()

    def _take_idle(self) -> HTTPConnection | None:
        with suppress(IndexError):
            return self._idle.pop()
        return None

    def _fetch(
        self, socket_path: Path, resource: str, timeout: float, headers: Mapping[str, str]
    ) -> tuple[HTTPResponse, bytes]:
        deadline = time.monotonic() + timeout
        if connection := self._take_idle():
            connection.timeout = timeout
            connection.sock.settimeout(timeout)
            try:
                return self._fetch_and_keep(connection, resource, headers)
            except ResponseTimeout:
                raise
            except NoAnswer:  # the daemon may have restarted since; only a new connection can tell
                self.close()
                timeout = deadline - time.monotonic()
        if timeout <= 0:
            raise ResponseTimeout("timed out")
        return self._fetch_and_keep(_UnixConnection(socket_path, timeout), resource, headers)

    def _fetch_and_keep(
        self, connection: HTTPConnection, resource: str, headers: Mapping[str, str]
    ) -> tuple[HTTPResponse, bytes]:
        try:
            response, content = _exchange(connection, resource, headers=headers)
        except BaseException:
            connection.close()  # a late response must not pass for that of the next request
            raise
        api_version = tuple(map(int, re.findall(r"\d+", response.getheader("Api-Version", ""))))
        if connection.sock and (not api_version or api_version >= _OLDEST_REUSABLE_API):
            self._idle.append(connection)
        else:
            connection.close()
        return response, content


def post(socket_path: Path, resource: str, document: object, *, timeout: float) -> ApiResponse:
    """POST a JSON document to a resource, within `timeout` seconds in all. Raises NoAnswer."""
    with closing(_UnixConnection(socket_path, timeout)) as connection:
        return _parse(*_exchange(connection, resource, json.dumps(document), {"Content-Type": "application/json"}))


def get_by_context(client: str, context: str, resource: str, *, timeout: float) -> ApiResponse:
    """GET a resource through `context` with the docker executable `client`. Raises NoAnswer with the client's error."""
    connection = _DialStdioConnection(client, context, timeout)
    try:
        response = _parse(*_exchange(connection, resource))
    except NoAnswer as problem:
        raise type(problem)(connection.close_and_read_stderr() or str(problem)) from None
    connection.close_and_read_stderr()
    return response


def _read_chunks(response: HTTPResponse, sock: socket.socket, deadline: float) -> Iterator[bytes]:
    """Yield the response body in chunks. Raises TimeoutError at `deadline`, even if data is still arriving."""
    while True:
        remaining = deadline - time.monotonic()
        if remaining <= 0:
            raise TimeoutError("timed out")
        sock.settimeout(remaining)
        chunk = response.read1(CHUNK_BYTES)
        if not chunk:
            return
        yield chunk


def _parse(response: HTTPResponse, content: bytes) -> ApiResponse:
    try:
        document = json.loads(content)
    except ValueError as problem:  # for example, the response was cut off
        raise NoAnswer(str(problem)) from None
    return ApiResponse(document) if response.status < 400 else ApiResponse(None, error=str(document["message"]))


def _exchange(
    connection: HTTPConnection, resource: str, body: str | None = None, headers: Mapping[str, str] | None = None
) -> tuple[HTTPResponse, bytes]:
    """GET `resource`, or POST `body` to it. Return the response and its content. Raises NoAnswer."""
    deadline = time.monotonic() + (connection.timeout or 0)
    try:
        connection.request("GET" if body is None else "POST", resource, body, headers or {})
        # Keep the socket: `getresponse` clears this attribute if the daemon will close the connection.
        sock = connection.sock
        with connection.getresponse() as response:
            content = b"".join(_read_chunks(response, sock, deadline))
        return response, gzip.decompress(content) if response.getheader("Content-Encoding") == "gzip" else content
    except TimeoutError as problem:
        raise ResponseTimeout(str(problem)) from None
    except (OSError, HTTPException, ValueError, EOFError, zlib.error) as problem:
        raise NoAnswer(str(problem) or type(problem).__name__) from None
