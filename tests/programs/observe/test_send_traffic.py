"""The program that sends traffic to test network paths, run against a listener on loopback."""

import runpy
import socket
import sys

import pytest

from swarmdrill._internal.base import locations


def test_a_listener_on_the_node_itself_is_not_the_routing_mesh(monkeypatch: pytest.MonkeyPatch) -> None:
    """A process on the node that accepts connections passes the TCP check, but must not pass the ingress check."""
    monkeypatch.setattr(sys, "argv", ["send-traffic", "5"])  # the seconds to wait for a reply
    path_works = runpy.run_path(str(locations.INTERNAL_DIRECTORY / "observe/send-traffic"))["works"]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address, port = listener.getsockname()
        assert path_works(number=0, kind="tcp", address=address, port=port)
        assert not path_works(number=0, kind="ingress", address=address, port=port)
