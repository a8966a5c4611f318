"""The agent's log has real connections on loopback, including those that ended before it was read."""

import os
import socket
import sys
from contextlib import closing
from pathlib import Path

import pytest

from swarmdrill._internal.agent.connections import ConnectionLog
from swarmdrill._internal.agent.processes import Endpoint, Process

pytestmark = pytest.mark.skipif(
    (sys.platform != "linux" or os.geteuid() != 0) and not os.environ.get("CI_REQUIRE_SERVERS"),
    reason="packet sockets need root on Linux",
)


def has_ipv6_loopback():
    addresses = Path("/proc/net/if_inet6")
    return addresses.exists() and f"{1:032}" in addresses.read_text(encoding="ascii")


@pytest.mark.parametrize(("host", "family"), [("127.0.0.1", socket.AF_INET), ("::1", socket.AF_INET6)])
def test_log_has_open_and_short_connections_but_no_earlier_or_refused_ones(host, family):
    if family == socket.AF_INET6 and not has_ipv6_loopback():
        pytest.skip("this host has no ::1, like a container on Docker's default network")

    def listen():
        return socket.create_server((host, 0), family=family)

    def connect(server):
        return socket.create_connection(server.getsockname()[:2])

    with listen() as earlier, listen() as lasting, listen() as short, socket.socket(family) as refusing:
        refusing.bind((host, 0))
        connect(earlier).close()
        with connect(lasting), closing(ConnectionLog(Process(os.getpid()))) as log:
            connect(short).close()
            with pytest.raises(ConnectionRefusedError):
                connect(refusing)
            peers = log.take()
            assert not log.has_overflowed()
        seen = [Endpoint(*each.getsockname()[:2]) in peers for each in (earlier, lasting, short, refusing)]
    assert seen == [False, True, True, False]
