"""One question to an engine's API, over the Unix socket where it listens, or as the docker client finds it."""

import json
import socket
import time
from collections.abc import Iterator
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from typing import Any

from swarmdrill.base import programs

PART_BYTES = 1 << 20


class NoAnswer(Exception):
    """The daemon did not answer; the message is what the connection came to."""


class Late(NoAnswer):
    """The daemon did not answer in time."""


@dataclass(frozen=True)
class Answered:
    """What the daemon answered: a document, or its words where it `refused`."""

    document: Any
    refused: str = ""


class _UnixConnection(HTTPConnection):
    """HTTP over a Unix socket."""

    def __init__(self, path: Path, timeout: float) -> None:
        super().__init__("docker", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self._path))


class _DialledConnection(HTTPConnection):
    """HTTP to the engine of a context, over whatever that says: the client dials."""

    def __init__(self, client: str, context: str, timeout: float) -> None:
        super().__init__("docker", timeout=timeout)
        self._command = [client, "--context", context, "system", "dial-stdio"]
        self._dialling: programs.Process | None = None

    def connect(self) -> None:
        self.sock, theirs = socket.socketpair()
        self.sock.settimeout(self.timeout)
        with theirs:
            self._dialling = programs.start_in_talk(self._command, theirs.fileno())

    def end(self) -> str:
        """Hang up, and return what the client said on stderr."""
        self.close()
        if self._dialling is None:
            return ""
        words = programs.last_errors(self._dialling, within=1)
        if words is None:
            self._dialling.kill()
            words = programs.last_errors(self._dialling, within=1)
        return (words or "").strip()


def get(path: Path, resource: str, *, timeout: float) -> Answered:
    """GET a resource such as `/nodes`, in the newest version of the API that the daemon has.

    Args:
        path: the socket.
        resource: its path and query.
        timeout: seconds until it has answered to the end.

    Raises:
        NoAnswer: there was none.
    """
    connection = _UnixConnection(path, timeout)
    try:
        return _answer(connection, resource)
    finally:
        connection.close()


def post(path: Path, resource: str, document: object, *, timeout: float) -> Answered:
    """POST a JSON document to a lab's engine. Otherwise like `get`."""
    connection = _UnixConnection(path, timeout)
    try:
        return _answer(connection, resource, json.dumps(document))
    finally:
        connection.close()


def get_by_context(client: str, context: str, resource: str, *, timeout: float) -> Answered:
    """The same of the engine that a context of the docker client leads to, by whatever way.

    Args:
        client: the docker client.
        context: the context's name.
        resource, timeout: as for `get`.

    Raises:
        NoAnswer: there was none; with the client's words.
    """
    connection = _DialledConnection(client, context, timeout)
    try:
        answer = _answer(connection, resource)
    except NoAnswer as problem:
        raise type(problem)(connection.end() or str(problem)) from None
    connection.end()
    return answer


def _parts(response: HTTPResponse, line: socket.socket, deadline: float) -> Iterator[bytes]:
    """The answer as it comes. Raises TimeoutError where its end has not come by then, however often something does."""
    while True:
        if (left := deadline - time.monotonic()) <= 0:
            raise TimeoutError("timed out")
        line.settimeout(left)
        if not (part := response.read1(PART_BYTES)):
            return
        yield part


def _answer(connection: HTTPConnection, resource: str, body: str | None = None) -> Answered:
    """Without a body, send a GET request, which changes nothing."""
    deadline = time.monotonic() + (connection.timeout or 0)
    try:
        if body is None:
            connection.request("GET", resource)
        else:
            connection.request("POST", resource, body, {"Content-Type": "application/json"})
        # The connection forgets it where the daemon will hang up.
        line = connection.sock
        response = connection.getresponse()
        document = json.loads(b"".join(_parts(response, line, deadline)))
    except TimeoutError as problem:
        raise Late(str(problem)) from None
    except (OSError, HTTPException, ValueError) as problem:
        raise NoAnswer(str(problem) or type(problem).__name__) from None
    return Answered(document) if response.status < 400 else Answered(None, str(document["message"]))
