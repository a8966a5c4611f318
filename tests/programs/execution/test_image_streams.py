"""A file reaches a receiver's pipe whole, and only with its token. This host's loopback plays the lab's network."""

import os
import select
import socket
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.execution.images import streams

LOOPBACK = "127.0.0.1"
PRODUCTION_ADDRESS = "127.0.77.11"
PLAN = SimpleNamespace(subnet="127.0.0.0/24", nodes=[SimpleNamespace(name="manager1", address=LOOPBACK)])


@pytest.fixture
def node(tmp_path, monkeypatch):
    def quietly(command, stdin):
        return subprocess.run(["sh", "-c", command], input=stdin, capture_output=True, text=True, check=True).stdout

    monkeypatch.setattr(streams, "_PIPE_DIRECTORY", tmp_path)
    return SimpleNamespace(name="manager1", address=LOOPBACK, shell=SimpleNamespace(quietly=quietly))


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "archive"
    path.write_bytes(os.urandom(20_000_000))  # more than the sockets buffer
    return path


def test_file_arrives_and_leaves_no_pipe(node, file):
    with streams.sending_file(file, node, PLAN) as pipe:
        assert Path(pipe).read_bytes() == file.read_bytes()
    assert not Path(pipe).exists()


def test_sender_stops_if_nobody_reads(node, file):
    with streams.sending_file(file, node, PLAN) as pipe:
        pass
    assert len(Path(pipe).read_bytes()) < file.stat().st_size


def test_stream_with_another_token_is_dropped(node):
    receiver = streams.start_receiver(node, PLAN)
    with socket.create_connection((LOOPBACK, receiver.port)) as connection:
        connection.sendall(b"x" * 100)
    assert Path(receiver.pipe).read_bytes() == b""


def test_host_does_not_dial_the_address_that_a_node_calls_itself(file):
    with socket.create_server((PRODUCTION_ADDRESS, 0)) as production:
        port = production.getsockname()[1]
        shell = SimpleNamespace(quietly=lambda *_: str(port))  # the node says that it listens on this port too
        node = SimpleNamespace(name="manager1", address=PRODUCTION_ADDRESS, shell=shell)
        with socket.create_server((LOOPBACK, port)) as lab_node, streams.sending_file(file, node, PLAN):
            assert select.select([production, lab_node], [], [], 5)[0] == [lab_node]
