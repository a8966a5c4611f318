"""Only reviewed modules open a connection from the host: a node's address may be that of a server in production."""

import ast

import pytest

from fakes import ROOT
from fakes.lint import parse, violations, walk

PACKAGE = ROOT / "harness" / "swarmdrill"
AGENT = PACKAGE / "_internal/agent"  # it runs on the nodes
CONNECTING_FUNCTIONS = {"connect", "connect_ex", "create_connection", "open_connection", "sendto", "urlopen"}
# Each module, and where it connects.
DESTINATIONS = {
    "execution/images/streams.py": "an address in the lab's plan",
    "lab/machines/build/packages.py": "the host of Docker's installation script, or the mirror that the user names",
    "lab/machines/ssh.py": "the address that Vagrant wrote into the lab's SSH configuration",
    "lab/swarm/api/http_client.py": "a Unix socket",
    "data/handover/gates.py": "a Unix socket",
    "host/setup/libvirt.py": "a Unix socket",
    "reports/history/index.py": "an SQLite file",
}


def find_connections(source: str) -> list[str]:
    calls = (each for each in walk(parse(source)) if isinstance(each, ast.Call))
    return [ast.unparse(each) for each in calls if ast.unparse(each.func).split(".")[-1] in CONNECTING_FUNCTIONS]


def test_no_other_module_opens_a_connection() -> None:
    found = violations([each for each in PACKAGE.rglob("*.py") if each.parent != AGENT], find_connections)
    assert set(found) == {f"harness/swarmdrill/_internal/{each}" for each in DESTINATIONS}, found


@pytest.mark.parametrize("source", ["socket.create_connection((node.address, 80))", "urlopen(url)", "s.connect(to)"])
def test_connection_is_detected(source: str) -> None:
    assert find_connections(source) == [source]
