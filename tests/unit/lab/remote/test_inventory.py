"""Tests for reading remote hosts from a hosts file and from addresses."""

from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.lab.remote.inventory import RemoteHost, load_remote_hosts

HOSTS_FILE = """
[hosts.alpha]
ssh = "-p 2222 drill@alpha.example"
clusters = 4

[hosts.beta]
ssh = "beta"
directory = "work/drills"
"""


def test_hosts_from_file_and_addresses_are_combined(tmp_path: Path) -> None:
    file = tmp_path / "hosts.toml"
    file.write_text(HOSTS_FILE)
    assert load_remote_hosts(file, ["me@gamma.example"]) == (
        RemoteHost("alpha", ("-p", "2222", "drill@alpha.example"), clusters=4),
        RemoteHost("beta", ("beta",), directory="work/drills"),
        RemoteHost("gamma.example", ("me@gamma.example",)),
    )


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("", "hosts: Field required"),
        ("[hosts]", "hosts: "),
        ('[hosts."a b"]\nssh = "a"', "hosts.a b"),
        ('[hosts.a]\nssh = "a"\ndirectory = "my drills"', "hosts.a.directory"),
        ('[hosts.a]\nssh = "a"\nclusters = 0', "hosts.a.clusters"),
        ('[hosts.a]\nssh = "a"\ncluster = 2', "hosts.a.cluster: there is no such field"),
        ("[hosts", "hosts.toml: "),
    ],
    ids=[
        "empty file",
        "no hosts",
        "space in the name",
        "space in the directory",
        "zero clusters",
        "unknown field",
        "invalid TOML",
    ],
)
def test_invalid_hosts_file_gives_a_one_line_error(tmp_path: Path, text: str, error: str) -> None:
    file = tmp_path / "hosts.toml"
    file.write_text(text)
    with pytest.raises(UsageProblem, match=error.replace(".", r"\.")) as caught:
        load_remote_hosts(file, [])
    assert len(str(caught.value).splitlines()) == 1
