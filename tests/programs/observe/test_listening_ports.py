"""The listening ports are read from this host's own kernel."""

import os
import socket
import subprocess
from types import SimpleNamespace

from swarmdrill._internal.observe.listening_ports import read_listening_ports


def test_only_listeners_on_every_address_count():
    shell = SimpleNamespace(quietly=lambda line: subprocess.check_output(["sh", "-c", line], text=True))
    with socket.create_server(("", 0)) as public, socket.create_server(("127.0.0.1", 0)) as private:
        ports = read_listening_ports(SimpleNamespace(shell=shell), os.getpid())
        assert public.getsockname()[1] in ports
        assert private.getsockname()[1] not in ports
