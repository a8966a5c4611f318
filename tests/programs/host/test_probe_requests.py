"""Test `ask-pages`, the program that runs HTTP and TCP probes, against a server on loopback."""

import json
import runpy
import socket
import ssl
import subprocess
import sys
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer

import pytest

from swarmdrill._internal.base import locations

PROGRAM = locations.INTERNAL_DIRECTORY / "execution" / "on_machines" / "ask-pages"
# `ask(address, contains, equals, status, headers)` returns "good" or the problem. A `status` of None accepts any status
# below 400, and "baseline" any below 500.
ask = runpy.run_path(str(PROGRAM))["ask"]


class VirtualHostHandler(BaseHTTPRequestHandler):
    """A handler whose status depends on the Host header. It first waits for the seconds in the Delay header."""

    def do_GET(self):
        time.sleep(int(self.headers.get("Delay", 0)))
        self.send_response({"shop.test": 200, "down.test": 502}.get(self.headers["Host"], 404))
        self.send_header("Content-Length", "0")
        self.end_headers()


@contextmanager
def serving(tls=None):
    """Yield the address of a server that answers one request."""
    with HTTPServer(("127.0.0.1", 0), VirtualHostHandler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.handle_request, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"


@pytest.mark.parametrize(
    ("host", "accepted_status", "answer"),
    [
        pytest.param("shop.test", None, "good", id="200 by default"),
        pytest.param("other", None, "status 404", id="404 by default"),
        pytest.param("other", 404, "good", id="404 as expected"),
        pytest.param("other", "baseline", "good", id="404 in the baseline"),
        pytest.param("other", [200], "status 404", id="404 is not listed"),
        pytest.param("down.test", "baseline", "status 502", id="502 in the baseline"),
    ],
)
def test_probe_checks_the_status_for_the_host_header(host, accepted_status, answer):
    with serving() as address:
        actual = ask(f"http://{address}/", contains=None, equals=None, status=accepted_status, headers={"host": host})
    assert actual == answer


def test_https_sends_the_host_as_its_server_name(tmp_path):
    create_certificate = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=x -keyout key -out cert"
    subprocess.run(create_certificate.split(), cwd=tmp_path, capture_output=True, check=True)
    server_names = []
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "cert", tmp_path / "key")
    tls.sni_callback = lambda _socket, name, _context: server_names.append(name)
    with serving(tls) as address:
        answer = ask(f"https://{address}/", contains=None, equals=None, status=200, headers={"Host": "shop.test"})
    assert answer == "good"
    assert server_names == ["shop.test"]


@pytest.mark.parametrize(
    ("timeout", "statuses"),
    [
        pytest.param(0.1, "", id="too slow"),
        pytest.param(30, "404\n", id="in time"),
    ],
)
def test_a_slow_answer_counts_only_within_the_timeout(timeout, statuses):
    """The server answers after 3 s. The program prints the status of each URL under `once` that answers in time."""
    with serving() as address:
        request = json.dumps({"once": [f"http://{address}/"], "headers": {"Delay": "3"}, "timeout": timeout})
        assert subprocess.check_output([sys.executable, PROGRAM], input=request, text=True) == statuses


@pytest.mark.parametrize(("greeting", "status"), [(None, 200), (b"hello", 200), (b"", 502)])
def test_a_tcp_server_answers_unless_it_closes_the_connection_at_once(greeting, status):
    """Docker's proxy accepts a connection even before the task listens, and then closes it."""

    def greet():
        with server.accept()[0] as connection:
            connection.sendall(greeting)

    with socket.create_server(("127.0.0.1", 0)) as server:
        if greeting is not None:
            threading.Thread(target=greet, daemon=True).start()
        request = json.dumps({"once": [f"tcp://127.0.0.1:{server.getsockname()[1]}"], "headers": {}})
        assert subprocess.check_output([sys.executable, PROGRAM], input=request, text=True) == f"{status}\n"


@pytest.mark.parametrize("one_at_a_time", [True, False])
def test_requests_to_a_slow_page_overlap_only_at_a_fixed_rate(one_at_a_time):
    in_flight, counts = [], []

    class SlowHandler(VirtualHostHandler):
        def do_GET(self):
            in_flight.append(self)
            counts.append(len(in_flight))
            time.sleep(0.3)
            in_flight.remove(self)
            super().do_GET()

    with ThreadingHTTPServer(("127.0.0.1", 0), SlowHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        page = [f"http://127.0.0.1:{server.server_port}/", None, None, 404, {}]
        request = {"interval": 0.05, "timeout": 30, "one_at_a_time": one_at_a_time, "pages": [page]}
        with subprocess.Popen([sys.executable, PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            process.stdin.write(json.dumps(request).encode())
            process.stdin.close()
            results = [process.stdout.readline().split()[-1] for _ in range(3)]
            process.kill()
        server.shutdown()
    assert results == [b"good"] * 3
    assert (max(counts) == 1) == one_at_a_time


def test_a_refused_connection_never_passes():
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{port.getsockname()[1]}"
        assert "refused" in ask(f"tcp://{address}", contains=None, equals=None)
        assert "refused" in ask(f"http://{address}/", contains=None, equals=None, status="baseline")
        port.listen()
        assert ask(f"tcp://{address}", contains=None, equals=None) == "good"
