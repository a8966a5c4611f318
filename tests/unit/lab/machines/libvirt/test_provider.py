"""The libvirt provider's XML definitions, addresses, resource checks and capabilities, without a running libvirt."""

import shutil
import xml.etree.ElementTree as ET
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.hosts import host
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.host import resources
from swarmdrill._internal.lab.machines import capabilities
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.libvirt import definitions, provider
from swarmdrill._internal.lab.machines.libvirt.definitions import mac_prefix
from swarmdrill._internal.lab.machines.libvirt.provider import Libvirt

LAB = "run-1-abcdef"
DIRECTORY = "/a 'b\" <c> & Übung/labs/run-1"


@pytest.fixture
def network() -> ET.Element:
    return ET.fromstring(definitions.network_xml(f"swarmdrill-{LAB}", LAB, Path(DIRECTORY), "10.213.7.0/24"))


def test_network_has_no_forwarding_or_dns(network: ET.Element) -> None:
    assert network.find("forward") is None
    assert network.find("dns[@enable='no']") is not None


def test_network_metadata_records_the_lab_directory(network: ET.Element) -> None:
    element = network.find(f"metadata/{{{definitions.NAMESPACE}}}lab")
    assert element is not None
    assert element.attrib == {"directory": DIRECTORY}


def test_pool_directory_may_contain_special_characters() -> None:
    pool = ET.fromstring(definitions.pool_xml("swarmdrill", Path(DIRECTORY)))
    assert pool.attrib == {"type": "dir"}
    assert pool.findtext("name") == "swarmdrill"
    assert pool.findtext("target/path") == DIRECTORY


def test_every_possible_machine_has_a_unique_address(network: ET.Element) -> None:
    mac_by_ip = {entry.attrib["ip"]: entry.attrib["mac"] for entry in network.findall("ip/dhcp/host")}
    # Managers start at .11 and workers at .21. The client is .30.
    managers = {f"10.213.7.{number}" for number in range(11, 18)}
    workers = {f"10.213.7.{number}" for number in range(21, 29)}
    assert managers | workers | {"10.213.7.30"} <= mac_by_ip.keys()
    assert len(set(mac_by_ip.values())) == len(mac_by_ip)
    assert mac_by_ip["10.213.7.11"] == f"{mac_prefix(LAB)}:0b"  # 11 in hexadecimal


def test_mac_prefixes_are_unique_and_locally_administered() -> None:
    prefixes = {mac_prefix(f"run-{number}-abcdef") for number in range(50)}
    assert len(prefixes) == 50
    assert all(prefix.startswith("52:54:") for prefix in prefixes), "locally administered, as QEMU's own are"


@pytest.fixture(autouse=True)
def host_with_6_gb_of_free_memory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "meminfo").write_text("MemTotal:        8000000 kB\nMemAvailable:    6000000 kB\n")
    monkeypatch.setattr(resources, "MEMINFO", tmp_path / "meminfo")


def test_too_little_memory_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(provider, "MEMORY_MB", 10_000_000)
    with pytest.raises(UsageProblem, match=r"GB of memory are available; 3 machines need \d+\.\d GB"):
        Libvirt(host()).require_room(3)


def test_too_little_disk_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(provider, "MEMORY_MB", 0)
    monkeypatch.setattr(provider, "POOL_DIRECTORY", tmp_path)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=10**12))
    monkeypatch.setattr(provider, "BYTES_PER_MACHINE", 10**15)
    with pytest.raises(UsageProblem, match=r" has 1000\.0 GB free; 3 machines need 3000000\.0 GB: free some space"):
        Libvirt(host()).require_room(3)


class TestCapabilities:
    """A scenario is skipped with a reason that says what its machines lack."""

    def test_missing_container_capabilities_are_explained(self) -> None:
        reasons = capabilities.describe_missing_capabilities(
            Containers(host()), (capabilities.SNAPSHOTS, capabilities.OWN_CLOCK)
        )
        assert (
            reasons == "snapshots: Vagrant's docker provider does not support snapshots; "
            "own kernel and clock: containers share the host's kernel and clock"
        )

    def test_virtual_machines_have_snapshots_clock_and_vips(self) -> None:
        required = (capabilities.SNAPSHOTS, capabilities.OWN_CLOCK, capabilities.SERVICE_VIPS)
        assert capabilities.describe_missing_capabilities(Libvirt(host()), required) == ""

    def test_only_containers_can_change_their_engine(self) -> None:
        assert "same disk" in capabilities.describe_missing_capabilities(Libvirt(host()), (capabilities.ENGINE_CHANGE,))
        assert capabilities.describe_missing_capabilities(Containers(host()), (capabilities.ENGINE_CHANGE,)) == ""
