"""Look at libvirt on this host; change nothing."""

from pathlib import Path

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.settings import how_to
from swarmdrill.host import services, tools
from swarmdrill.host.services import ServiceAnswer
from swarmdrill.host.tools import ToolFinding

URI = "qemu:///system"
TUN = Path("/dev/net/tun")
NO_TUN = said("{path} is missing: run `modprobe tun`, or start this container with `--device {path}`", path=TUN)


def ask() -> ServiceAnswer:
    """Ask the libvirt of the system, one daemon or several, whether it answers; its version is that of its client.

    Not `virsh version`, for which libvirt 9.0 asks QEMU what it can do, 4 s each time where QEMU's user may not
    open /dev/kvm and libvirtd may.
    """
    client = tools.find("virsh")
    if client is None:
        return ServiceAnswer(error=said("virsh is missing"))
    answer = services.ask([client, "--connect", URI, "uri"], str.strip)
    return answer if answer.error else ServiceAnswer(tools.examine(client).version)


def examine() -> ToolFinding:
    """Whether libvirt answers, and with which version."""
    answer = ask()
    return ToolFinding(answer.version, answer.error)


def examine_tun() -> ToolFinding:
    """Whether the device is there from which libvirt makes network cards; a container has none of itself."""
    return ToolFinding(str(TUN)) if TUN.is_char_device() else ToolFinding(problem=NO_TUN)


def require() -> None:
    """Raise UsageProblem unless libvirt answers and can connect machines."""
    if error := ask().error:
        raise UsageProblem(
            said("libvirt does not answer ({error}): run `{setup}`", error=error, setup=how_to("setup", "libvirt"))
        )
    if not examine_tun().ok:
        raise UsageProblem(NO_TUN)


def machines() -> tuple[str, ...]:
    """The names of all virtual machines that run now; none where libvirt does not answer."""
    return tuple(tools.output([tools.find("virsh") or "virsh", "--connect", URI, "list", "--name"]).split())
