"""The VirtualBox box: its bootable disk, stream-optimised VMDK, OVF descriptor and catalogue entry.

The tests parse the files without VirtualBox. Booting the disk is verified manually with QEMU (docs/limits.md).
"""

import json
import os
import random
import shutil
import struct
import subprocess
import tarfile
import xml.etree.ElementTree as ET
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.host import virtualbox
from swarmdrill._internal.host.tools import ToolStatus, find_program
from swarmdrill._internal.lab.machines.build import box
from swarmdrill._internal.lab.machines.build.box import Box
from swarmdrill._internal.lab.machines.virtualbox import disk as virtualbox_disk

OVF = "{http://schemas.dmtf.org/ovf/envelope/1}"
RASD = "{http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData}"
CIM_RESOURCE_TYPES = {"3": "processor", "4": "memory", "10": "Ethernet", "17": "disk", "20": "SATA"}
MEGABYTE = 1 << 20
SECTOR_BYTES = 512
MBR_CODE_BYTES = 440  # the boot code, which precedes the disk signature and the partition table
# The fields of a VMDK's sparse extent header, up to `overHead`.
VMDK_HEADER_FORMAT = "<4sIIQQQQIQQQ"
VMDK_COMPRESSED_WITH_MARKERS = 0x30000

pytestmark = pytest.mark.skipif(
    not virtualbox.check_boot_loader_tools().ok or shutil.which("qemu-img") is None,
    reason="no syslinux or qemu-img: `make setup PROVIDER=virtualbox`",
)


@pytest.fixture
def libvirt_box(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Box:
    """The box to convert, with a root file system of 16 MiB: data, a hole, data, and an empty end."""
    monkeypatch.setattr(virtualbox_disk, "ROOT_BYTES", 16 * MEGABYTE)
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path))
    libvirt_box = Box("26.1.5.7", locations.boxes_directory() / "26.1.5.7")
    libvirt_box.directory.mkdir(parents=True)
    random_bytes = random.Random(1).randbytes
    libvirt_box.part_path("vmlinuz").write_bytes(random_bytes(3 * MEGABYTE))
    libvirt_box.part_path("initrd").write_bytes(random_bytes(MEGABYTE))
    raw = tmp_path / "root.raw"
    with raw.open("wb") as file:
        file.truncate(16 * MEGABYTE)
        file.write(random_bytes(2 * MEGABYTE))
        file.seek(9 * MEGABYTE)
        file.write(random_bytes(MEGABYTE))
    subprocess.run(["qemu-img", "convert", "-O", "qcow2", raw, libvirt_box.part_path("box.img")], check=True)
    return libvirt_box


@pytest.fixture
def scratch(tmp_path: Path) -> Path:
    """A directory whose name has characters that are special to a shell, qemu-img or mcopy."""
    directory = tmp_path / "Jürgen's, scratch"
    directory.mkdir()
    return directory


def test_the_disk_has_a_boot_loader_the_kernel_and_the_root_file_system(
    libvirt_box: Box, scratch: Path, tmp_path: Path
) -> None:
    disk = scratch / "disk.raw"
    virtualbox_disk.make_disk(libvirt_box, disk)
    sfdisk = find_program("sfdisk")
    assert sfdisk is not None
    table = json.loads(subprocess.run([sfdisk, "--json", disk], capture_output=True, check=True).stdout)
    boot, root = table["partitiontable"]["partitions"]
    # Offsets and sizes are in sectors. Partition type e is FAT16, and 83 is Linux.
    assert boot["start"] == 1 * MEGABYTE // SECTOR_BYTES
    assert boot["type"] == "e"
    assert boot["bootable"] is True
    assert root["start"] == 65 * MEGABYTE // SECTOR_BYTES
    assert root["size"] == 16 * MEGABYTE // SECTOR_BYTES
    assert root["type"] == "83"

    content = disk.read_bytes()
    assert content[:MBR_CODE_BYTES] == virtualbox.MBR.read_bytes().ljust(MBR_CODE_BYTES, b"\0")[:MBR_CODE_BYTES]
    # A FAT boot sector has the OEM name at offset 3, and at 0x1C the number of sectors that precede the partition.
    boot_partition = content[boot["start"] * SECTOR_BYTES :]
    assert boot_partition[3:].startswith(b"SYSLINUX")
    assert int.from_bytes(boot_partition[0x1C:0x20], "little") == boot["start"]
    assert content[root["start"] * SECTOR_BYTES :] == (tmp_path / "root.raw").read_bytes()
    for name in ("vmlinuz", "initrd"):
        mcopy = ["mcopy", "-i", f"{disk}@@1M", f"::{name}", "-"]  # prints a file of the FAT partition at 1 MiB
        assert subprocess.run(mcopy, capture_output=True, check=True).stdout == libvirt_box.part_path(name).read_bytes()


def read_as_virtualbox_does(vmdk: Path) -> Iterator[tuple[int, bytes]]:
    """Yield each block's offset and content, reading sequentially up to the end-of-stream marker.

    This follows vmdkStreamReadSequential in src/VBox/Storage/VMDK.cpp of VirtualBox 7.1.
    """
    with vmdk.open("rb") as file:
        header = struct.unpack(VMDK_HEADER_FORMAT, file.read(struct.calcsize(VMDK_HEADER_FORMAT)))
        magic, version, flags, _, sectors_per_grain, _, _, entries_per_table, _, _, metadata_sectors = header
        assert magic == b"KDMV"
        assert version == 3
        assert sectors_per_grain == 128
        assert entries_per_table == 512
        assert flags & VMDK_COMPRESSED_WITH_MARKERS == VMDK_COMPRESSED_WITH_MARKERS
        file.seek(metadata_sectors * SECTOR_BYTES)
        previous_sector = -1
        while True:
            # Each block starts with a marker: its position on the disk, and its compressed size.
            sector, size = struct.unpack("<QI", file.read(12))
            if size == 0:
                (marker_type,) = struct.unpack("<I", file.read(4))
                assert marker_type == 0, "expected the end-of-stream marker"
                return
            assert sector > previous_sector, "the blocks are not in order"
            previous_sector = sector
            yield sector * SECTOR_BYTES, zlib.decompress(file.read(size))
            padding = -file.tell() % SECTOR_BYTES
            file.seek(padding, os.SEEK_CUR)


def test_the_vmdk_can_be_read_from_front_to_back(libvirt_box: Box, scratch: Path) -> None:
    virtualbox_disk._build(libvirt_box, scratch)
    disk = bytearray((scratch / "disk.raw").stat().st_size)
    for offset, content in read_as_virtualbox_does(scratch / "box.vmdk"):
        disk[offset : offset + len(content)] = content
    assert disk == (scratch / "disk.raw").read_bytes()
    # Control: qemu-img's own output ends where the next marker should be.
    plain_convert = ["qemu-img", "convert", "-O", "vmdk", "-o", "subformat=streamOptimized"]
    subprocess.run([*plain_convert, scratch / "disk.raw", scratch / "without-end-marker.vmdk"], check=True)
    with pytest.raises(struct.error):
        list(read_as_virtualbox_does(scratch / "without-end-marker.vmdk"))


def test_box_contains_the_metadata_and_a_valid_ovf(libvirt_box: Box, scratch: Path) -> None:
    virtualbox_disk._build(libvirt_box, scratch)
    with tarfile.open(scratch / "box") as tar:
        assert tar.getnames() == ["metadata.json", "Vagrantfile", "box.ovf", "box.vmdk"]
        size = tar.getmember("box.vmdk").size
    assert json.loads((scratch / "metadata.json").read_text()) == {"provider": "virtualbox"}

    envelope = ET.parse(scratch / "box.ovf").getroot()
    assert envelope.tag == f"{OVF}Envelope"
    sections = [child.tag.removeprefix(OVF) for child in envelope]
    assert sections == ["References", "DiskSection", "NetworkSection", "VirtualSystem"]
    file = envelope.find(f"{OVF}References/{OVF}File")
    disk = envelope.find(f"{OVF}DiskSection/{OVF}Disk")
    assert file is not None
    assert disk is not None
    assert (file.attrib[f"{OVF}href"], int(file.attrib[f"{OVF}size"])) == ("box.vmdk", size)
    assert disk.attrib[f"{OVF}fileRef"] == file.attrib[f"{OVF}id"]
    assert int(disk.attrib[f"{OVF}capacity"]) == (scratch / "disk.raw").stat().st_size
    assert disk.attrib[f"{OVF}format"].endswith("vmdk.html#streamOptimized")

    items = [{child.tag.removeprefix(RASD): child.text or "" for child in item} for item in envelope.iter(f"{OVF}Item")]
    hardware = {CIM_RESOURCE_TYPES[item["ResourceType"]]: item for item in items}
    assert hardware.keys() == set(CIM_RESOURCE_TYPES.values())
    assert len({item["InstanceID"] for item in items}) == len(items) == 5
    assert hardware["disk"]["HostResource"] == f"/disk/{disk.attrib[f'{OVF}diskId']}"
    assert hardware["disk"]["Parent"] == hardware["SATA"]["InstanceID"]
    assert hardware["memory"]["VirtualQuantity"] == str(virtualbox_disk.MEMORY_MB)
    network = envelope.find(f"{OVF}NetworkSection/{OVF}Network")
    assert network is not None
    assert hardware["Ethernet"]["Connection"] == network.attrib[f"{OVF}name"] == "NAT"


def test_catalogue_lists_virtualbox_as_a_second_provider(libvirt_box: Box) -> None:
    libvirt = {"name": "libvirt", "url": "file:///swarmdrill.box", "checksum_type": "sha256", "checksum": "a"}
    versions = [{"version": version, "providers": [libvirt]} for version in ("26.1.5.6", libvirt_box.version)]
    box.catalogue_path().write_text(json.dumps({"name": box.BOX_NAME, "versions": versions}))
    file = libvirt_box.directory / "virtualbox-1.box"
    file.touch()
    file.with_suffix(".sha256").write_text("b")
    for _ in range(2):  # adding it twice changes nothing
        virtualbox_disk._add_to_catalogue()
        older, current = json.loads(box.catalogue_path().read_text())["versions"]
        assert older["providers"] == [libvirt]
        assert current["providers"] == [
            libvirt,
            {"name": "virtualbox", "url": file.as_uri(), "checksum_type": "sha256", "checksum": "b"},
        ]


def test_a_missing_tool_is_reported(libvirt_box: Box, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(virtualbox, "check_boot_loader_tools", lambda: ToolStatus(problem="missing: mcopy"))
    with pytest.raises(UsageProblem, match="missing: mcopy: run `make setup PROVIDER=virtualbox`"):
        virtualbox_disk._require_tools()
