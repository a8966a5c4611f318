"""Query this host's libvirt without changing it."""

from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.host import services, tools
from swarmdrill._internal.host.services import ServiceAnswer
from swarmdrill._internal.host.tools import ToolStatus

URI = "qemu:///system"
TUN = Path("/dev/net/tun")
TUN_MISSING_MESSAGE = message(
    "{path} is missing: run `modprobe tun`, or start this container with `--device {path}`", path=TUN
)


def query_libvirt() -> ServiceAnswer:
    """Query the system's libvirt (monolithic or modular) and return the client's version, or its error.

    `virsh version` is avoided: it makes libvirt 9.0 probe QEMU's capabilities, which takes 4 s each time if libvirtd
    may open /dev/kvm but QEMU's user may not.
    """
    client = tools.find_program("virsh")
    if client is None:
        return ServiceAnswer(error=message("virsh is missing"))
    answer = services.query_service([client, "--connect", URI, "uri"], str.strip)
    return answer if answer.error else ServiceAnswer(version=tools.check_program(client).version)


def check_libvirt() -> ToolStatus:
    answer = query_libvirt()
    return ToolStatus(answer.version, answer.error)


def check_tun_device() -> ToolStatus:
    """Check for the TUN device, which libvirt needs for network interfaces. Containers lack it by default."""
    return ToolStatus(str(TUN)) if TUN.is_char_device() else ToolStatus(problem=TUN_MISSING_MESSAGE)


def require_libvirt() -> None:
    if error := query_libvirt().error:
        setup = suggest_command("setup", "libvirt")
        raise UsageProblem(message("libvirt does not answer ({error}): run `{setup}`", error=error, setup=setup))
    if not check_tun_device().ok:
        raise UsageProblem(TUN_MISSING_MESSAGE)


def list_running_domains() -> tuple[str, ...]:
    """Return the names of all running virtual machines; none if libvirt does not respond."""
    virsh = tools.find_program("virsh") or "virsh"
    return tuple(tools.command_output([virsh, "--connect", URI, "list", "--name"]).split())
