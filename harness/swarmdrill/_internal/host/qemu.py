"""Check QEMU's version. Emulation (libvirt's driver "qemu") needs a newer one than KVM does."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import tools
from swarmdrill._internal.host.acceleration import QEMU, Acceleration
from swarmdrill._internal.host.tools import ToolStatus, Version

PACKAGES = ("qemu-system-x86", "qemu-utils")
# Debian 12's version. Older Debian releases have no vagrant-libvirt that is new enough.
MINIMUM_WITH_KVM: Version = (7, 2)
# 7.2 corrupts emulated guests: with `-cpu max` they fault, with Nehalem two of three hung. 10.0.2 was stable.
MINIMUM_WITH_EMULATION: Version = (10, 0)


def minimum_qemu_version(acceleration: Acceleration) -> Version:
    return MINIMUM_WITH_EMULATION if acceleration.driver == "qemu" else MINIMUM_WITH_KVM


def minimum_version_reason(acceleration: Acceleration) -> str:
    if acceleration.driver != "qemu":
        return message("older versions are untested")
    return message(
        "older versions corrupt emulated VMs, and this host needs emulation ({reason}); with KVM, version "
        "{under_kvm} would be enough",
        reason=acceleration.reason,
        under_kvm=tools.format_version(MINIMUM_WITH_KVM),
    )


def check_qemu(acceleration: Acceleration) -> ToolStatus:
    qemu = tools.check_program(QEMU)
    if not qemu.ok:
        return qemu
    minimum = minimum_qemu_version(acceleration)
    if tools.parse_version(qemu.version) < minimum:
        problem = message(
            "QEMU {version} is installed, but {oldest} or later is needed: {why}",
            version=qemu.version,
            oldest=tools.format_version(minimum),
            why=minimum_version_reason(acceleration),
        )
        return ToolStatus(qemu.version, problem)
    qemu_img = tools.check_program("qemu-img")
    return qemu if qemu_img.ok else ToolStatus(qemu.version, qemu_img.problem)
