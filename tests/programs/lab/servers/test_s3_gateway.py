"""The S3 gateway hands its store plain, unsigned requests. The store here is a mock on loopback."""

import json
import socket
import subprocess
import sys
import threading
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.resources import files
from queue import Queue

import pytest

from product.running import wait_until

PROGRAM = files("swarmdrill._internal.lab.servers") / "s3-gateway"
SIGNED = {"Authorization": "AWS4-HMAC-SHA256 Credential=any"}
STREAMING = SIGNED | {"x-amz-decoded-content-length": "11", "Content-Encoding": "aws-chunked"}
SIGNED_CHUNKS = b"6;chunk-signature=ab\r\nhello \r\n5;chunk-signature=cd\r\nworld\r\n0;chunk-signature=ef\r\n\r\n"


class Store(BaseHTTPRequestHandler):
    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.received.put((self.path, {name.lower() for name in self.headers}, body))
        status, code = self.server.answer
        document = f"<Error><Code>{code}</Code></Error>".encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(document)))
        self.end_headers()
        self.wfile.write(document)


class Gateway:
    """A running gateway with its store."""

    def __init__(self, directory):
        self.store = ThreadingHTTPServer(("127.0.0.1", 0), Store)
        self.store.received, self.store.answer = Queue(), (200, "")
        threading.Thread(target=self.store.serve_forever, args=(0.01,), daemon=True).start()
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self.port = unused.getsockname()[1]
        store = f"127.0.0.1:{self.store.server_port}"
        settings = directory / "settings.json"
        settings.write_text(
            json.dumps({"address": "127.0.0.1", "port": self.port, "names": ["s3.test"], "store": store})
        )
        self.log = directory / "log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen([sys.executable, str(PROGRAM), settings], stdout=log)

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def put(self, path, body, headers):
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            connection.request("PUT", path, body, {"Host": "s3.test", **headers})
            response = connection.getresponse()
            return response.status, response.read().decode()


@pytest.fixture
def gateway(tmp_path):
    gateway = Gateway(tmp_path)
    with gateway.process, gateway.store:
        try:
            wait_until(gateway.is_listening, "gateway")
            yield gateway
        finally:
            gateway.process.kill()
            gateway.store.shutdown()


@pytest.mark.parametrize(
    ("path", "body", "headers"),
    [
        pytest.param("/night/a%20b", b"hello world", SIGNED, id="plain"),
        pytest.param("/a%20b", b"hello world", SIGNED | {"Host": "night.s3.test:443"}, id="bucket in the host name"),
        pytest.param("/night/a%20b?X-Amz-Credential=any&X-Amz-Signature=ab", b"hello world", {}, id="presigned"),
        pytest.param(
            "/night/a%20b",
            SIGNED_CHUNKS,
            STREAMING | {"x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"},
            id="restic without TLS",
        ),
        pytest.param(
            "/night/a%20b",
            [b"b\r\nhel", b"lo world\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n"],
            STREAMING | {"x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "x-amz-trailer": "crc32"},
            id="aws with TLS",
        ),
    ],
)
def test_the_store_gets_only_the_object(gateway, path, body, headers):
    assert gateway.put(path, body, headers)[0] == 200
    stored_path, names, content = gateway.store.received.get(timeout=30)
    assert (stored_path, content) == ("/night/a%20b", b"hello world")
    assert names == {"host", "accept-encoding", "content-length"}


def test_a_request_without_keys_is_denied(gateway):
    assert gateway.put("/night/file", b"hello", {})[0] == 403
    assert gateway.store.received.empty()
    assert not gateway.log.read_text()


def test_an_interrupted_upload_stays_incomplete(gateway):
    with socket.create_connection(("127.0.0.1", gateway.port)) as connection:
        connection.sendall(b"PUT /night/file HTTP/1.1\r\nAuthorization: any\r\nContent-Length: 11\r\n\r\nhello")
    _, names, content = gateway.store.received.get(timeout=30)
    assert "content-length" in names
    assert len(content) < len("hello world")


@pytest.mark.parametrize(
    ("path", "answer", "logged"),
    [
        ("/night?lifecycle=private", (501, "NotImplemented"), {"reason": "unsupported", "request": "PUT ?lifecycle"}),
        ("/night?website", (409, "BucketAlreadyExists"), {"reason": "unsupported", "request": "PUT ?website"}),
        ("/other/file", (404, "NoSuchBucket"), {"reason": "no-bucket", "bucket": "other"}),
        ("/night/file", (404, "NoSuchKey"), None),
        ("/night/file", (500, "InternalError"), None),  # as under the fault destination-full
    ],
)
def test_only_what_the_lab_lacks_is_logged(gateway, path, answer, logged):
    gateway.store.answer = answer
    assert gateway.put(path, b"", SIGNED)[0] == answer[0]
    lines = gateway.log.read_text().splitlines()
    assert [json.loads(line) for line in lines] == ([logged | {"client": "127.0.0.1"}] if logged else [])


def test_an_existing_bucket_belongs_to_whoever_asks(gateway):
    gateway.store.answer = (409, "BucketAlreadyExists")
    assert "BucketAlreadyOwnedByYou" in gateway.put("/night", b"", SIGNED)[1]
