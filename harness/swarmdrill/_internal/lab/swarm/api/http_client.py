"""Send single HTTP requests to the Docker Engine API, over a Unix socket or through a docker context."""

import json
import socket
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import programs

CHUNK_BYTES = 1 << 20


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


def get(socket_path: Path, resource: str, *, timeout: float) -> ApiResponse:
    """GET a resource such as `/nodes` in the newest API version, within `timeout` seconds in all. Raises NoAnswer."""
    with closing(_UnixConnection(socket_path, timeout)) as connection:
        return _request(connection, resource)


def post(socket_path: Path, resource: str, document: object, *, timeout: float) -> ApiResponse:
    """POST a JSON document to a resource, within `timeout` seconds in all. Raises NoAnswer."""
    with closing(_UnixConnection(socket_path, timeout)) as connection:
        return _request(connection, resource, json.dumps(document))


def get_text(socket_path: Path, resource: str, *, timeout: float) -> str:
    """GET a resource that is not JSON, such as `/metrics`, within `timeout` seconds in all. Raises NoAnswer."""
    with closing(_UnixConnection(socket_path, timeout)) as connection:
        return _exchange(connection, resource)[1].decode(errors="replace")


def get_by_context(client: str, context: str, resource: str, *, timeout: float) -> ApiResponse:
    """Like `get`, through `context` with the docker executable `client`. Raises NoAnswer with the client's error."""
    connection = _DialStdioConnection(client, context, timeout)
    try:
        response = _request(connection, resource)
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


def _request(connection: HTTPConnection, resource: str, body: str | None = None) -> ApiResponse:
    status, content = _exchange(connection, resource, body)
    try:
        document = json.loads(content)
    except ValueError as problem:  # for example, the response was cut off
        raise NoAnswer(str(problem)) from None
    return ApiResponse(document) if status < 400 else ApiResponse(None, error=str(document["message"]))


def _exchange(connection: HTTPConnection, resource: str, body: str | None = None) -> tuple[int, bytes]:
    """GET `resource`, or POST `body` to it. Return the response's status and content. Raises NoAnswer."""
    deadline = time.monotonic() + (connection.timeout or 0)
    try:
        if body is None:
            connection.request("GET", resource)
        else:
            connection.request("POST", resource, body, {"Content-Type": "application/json"})
        # Keep the socket: `getresponse` clears this attribute if the daemon will close the connection.
        sock = connection.sock
        response = connection.getresponse()
        return response.status, b"".join(_read_chunks(response, sock, deadline))
    except TimeoutError as problem:
        raise ResponseTimeout(str(problem)) from None
    except (OSError, HTTPException, ValueError) as problem:
        raise NoAnswer(str(problem) or type(problem).__name__) from None
