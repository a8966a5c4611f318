"""A file reaches a receiver's pipe whole, and only with its token. This host's loopback plays the lab's network."""

import os
import socket
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.pipeline.execution.images import streams

LOOPBACK = "127.0.0.1"


@pytest.fixture
def node(tmp_path, monkeypatch):
    def quietly(command, stdin):
        return subprocess.run(["sh", "-c", command], input=stdin, capture_output=True, text=True, check=True).stdout

    monkeypatch.setattr(streams, "_PIPE_DIRECTORY", tmp_path)
    return SimpleNamespace(address=LOOPBACK, shell=SimpleNamespace(quietly=quietly))


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "archive"
    path.write_bytes(os.urandom(20_000_000))  # more than the sockets buffer
    return path


def test_file_arrives_and_leaves_no_pipe(node, file):
    with streams.sending_file(file, node, LOOPBACK) as pipe:
        assert Path(pipe).read_bytes() == file.read_bytes()
    assert not Path(pipe).exists()


def test_sender_stops_if_nobody_reads(node, file):
    with streams.sending_file(file, node, LOOPBACK) as pipe:
        pass
    assert len(Path(pipe).read_bytes()) < file.stat().st_size


def test_stream_with_another_token_is_dropped(node):
    receiver = streams.start_receiver(node)
    with socket.create_connection((LOOPBACK, receiver.port)) as connection:
        connection.sendall(b"x" * 100)
    assert Path(receiver.pipe).read_bytes() == b""
