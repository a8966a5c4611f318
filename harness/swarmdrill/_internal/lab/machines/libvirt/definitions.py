"""Generate libvirt's XML definitions of a lab's network and of the storage pool for boxes."""

import hashlib
import xml.etree.ElementTree as ET
from pathlib import Path

from swarmdrill._internal.lab.machines.plan import CLIENT_OCTET, FIRST_MANAGER_OCTET

NAMESPACE = "urn:swarmdrill:lab"  # the XML namespace of the network metadata that records the lab's directory
ET.register_namespace("swarmdrill", NAMESPACE)
MACHINE_OCTETS = range(FIRST_MANAGER_OCTET, CLIENT_OCTET + 1)  # the possible last octets of a machine's IPv4 address


def network_xml(name: str, lab: str, directory: Path, subnet: str) -> str:
    """Return the XML of an isolated network whose DHCP server assigns fixed addresses by MAC address."""
    prefix = subnet.rsplit(".", 1)[0]  # `subnet` is a /24, so 10.213.7.0/24 gives 10.213.7
    root = ET.Element("network")
    ET.SubElement(root, "name").text = name
    metadata = ET.SubElement(root, "metadata")
    ET.SubElement(metadata, f"{{{NAMESPACE}}}lab", directory=str(directory))
    ET.SubElement(root, "bridge", stp="off", delay="0")
    ET.SubElement(root, "dns", enable="no")
    ip = ET.SubElement(root, "ip", address=f"{prefix}.1", prefix="24")
    dhcp = ET.SubElement(ip, "dhcp")
    ET.SubElement(dhcp, "range", start=f"{prefix}.200", end=f"{prefix}.220")
    for octet in MACHINE_OCTETS:
        ET.SubElement(dhcp, "host", mac=f"{mac_prefix(lab)}:{octet:02x}", ip=f"{prefix}.{octet}")
    return ET.tostring(root, encoding="unicode")


def pool_xml(name: str, directory: Path) -> str:
    root = ET.Element("pool", type="dir")
    ET.SubElement(root, "name").text = name
    ET.SubElement(ET.SubElement(root, "target"), "path").text = str(directory)
    return ET.tostring(root, encoding="unicode")


def mac_prefix(lab: str) -> str:
    """Return the first five bytes of the lab's MAC addresses. The sixth is the last octet of the IPv4 address."""
    digest = hashlib.sha256(lab.encode()).hexdigest()
    return f"52:54:{digest[:2]}:{digest[2:4]}:{digest[4:6]}"
