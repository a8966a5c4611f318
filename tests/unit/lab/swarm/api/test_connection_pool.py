"""Reused connections give the same answers as new ones."""

import gzip
import json
import socketserver
import threading
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest

from swarmdrill._internal.lab.swarm.api.http_client import ConnectionPool, NoAnswer, ResponseTimeout


class Handler(BaseHTTPRequestHandler):
    """Answers with the request's path. It disconnects silently after /last, and holds /slow until the next request."""

    protocol_version = "HTTP/1.1"

    def handle(self):
        self.server.connections += 1
        with suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        if self.path == "/slow":
            self.server.released.wait()
        self.server.released.set()
        body = json.dumps(self.path).encode()
        self.send_response_only(200)
        if self.headers["Accept-Encoding"] == "gzip":
            body = gzip.compress(body)
            self.send_header("Content-Encoding", "gzip")
        self.send_header("Api-Version", self.server.api_version)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
        self.close_connection = self.path == "/last"


@pytest.fixture
def daemon(tmp_path_factory):
    socket = tmp_path_factory.mktemp("api") / "socket"  # a socket's path must be short
    with socketserver.ThreadingUnixStreamServer(str(socket), Handler) as server, closing(ConnectionPool()) as pool:
        server.connections, server.api_version, server.released, server.pool = 0, "1.45", threading.Event(), pool
        server.get = lambda path, timeout=30: pool.get(socket, path, timeout=timeout).document
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.released.set()
        server.shutdown()


@pytest.mark.parametrize(("api_version", "connections"), [("1.45", 1), ("1.41", 2)])
def test_connection_is_reused_only_if_a_stopping_engine_would_close_it(daemon, api_version, connections):
    daemon.api_version = api_version
    assert [daemon.get("/a"), daemon.get("/b")] == ["/a", "/b"]
    assert daemon.connections == connections


def test_restarted_engine_answers_the_first_request(daemon):
    daemon.get("/last")
    assert daemon.get("/a") == "/a"


def test_stopped_engine_does_not_answer(daemon):
    daemon.get("/last")
    Path(daemon.server_address).unlink()
    with pytest.raises(NoAnswer, match="No such file"):
        daemon.get("/a")


def test_timeout_is_not_retried_and_its_late_response_is_dropped(daemon):
    daemon.get("/a")
    daemon.released.clear()
    with pytest.raises(ResponseTimeout):
        daemon.get("/slow", timeout=0.1)
    assert (daemon.get("/b"), daemon.connections) == ("/b", 2)


def test_compressed_text_is_decoded(daemon):
    assert daemon.pool.get_text(daemon.server_address, "/metrics", timeout=30) == '"/metrics"'
