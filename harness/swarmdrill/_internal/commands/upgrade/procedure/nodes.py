"""Make the nodes behave as servers do: apt offers Docker's packages, and no unit of the lab starts Docker."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import repeating
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.procedure.apt_mirror import provide_mirror
from swarmdrill._internal.execution.background import start_watcher, stop_watcher
from swarmdrill._internal.lab.faults import reboot
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.swarm.api.lists import IMAGES
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError

# This unit loads the built-in image, and for that it starts Docker at every boot.
_DISABLE_IMAGE_LOADER = "systemctl disable --now --quiet swarmdrill-workload.service"
_REPAIRING_WATCHER = "free-networks"
_IMAGE_POLL_SECONDS = 2
REBOOT_FLAG = "/var/run/reboot-required"  # in memory, so a reboot removes it
_ASK_FOR_REBOOT = f"echo '*** System restart required ***' > {REBOOT_FLAG}; echo linux-base > {REBOOT_FLAG}.pkgs"


def offer_packages(installer: DockerInstaller, original: str, target: str) -> None:
    """Give each node an apt source with both engines. Raises UsageProblem if apt cannot install the target."""
    cluster = installer.cluster
    with trace.phase("offer the packages of Docker {version} to apt", version=target):
        if why := installer.stage_packages(cluster.machines, target):
            problem = message(
                "upgrade.steps cannot be rehearsed, because apt cannot install Docker {new} over {old}: {why}. "
                "Choose versions for the same Debian release, or use upgrade.before and upgrade.after, with which "
                "the lab replaces the node.",
                new=target,
                old=original,
                why=why,
            )
            raise UsageProblem(problem)
        installer.stage_packages(cluster.machines, original)
        builds = (releases.find_release(installer.build_of(name)) for name in (original, target))
        provide_mirror(installer.context.roles, *builds)


def ask_for_reboots(cluster: Cluster) -> list[str]:
    """Create the file by which Ubuntu asks for a reboot, and return those machines.

    The last of several does not get it, so that a procedure that looks for the file takes both branches.
    """
    machines = cluster.machines[:-1] or cluster.machines
    cluster.on_each(lambda machine: machine.shell.quietly(_ASK_FOR_REBOOT), machines)
    return [machine.name for machine in machines]


def leave_to_procedure(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Let the machines reboot themselves, and turn off the lab's units that start or repair Docker."""

    def prepare(machine: Machine) -> None:
        machine.shell.quietly(_DISABLE_IMAGE_LOADER)
        stop_watcher(machine, _REPAIRING_WATCHER)

    cluster.on_each(prepare, machines)
    reboot.allow_reboots(cluster, machines)


@contextmanager
def left_to_procedure(installer: DockerInstaller) -> Iterator[None]:
    """Leave the nodes to the block, and only supply lost images. Afterwards, wait for any node that still reboots."""
    cluster = installer.cluster
    leave_to_procedure(cluster, cluster.machines)
    images = _ImageSupplier(installer)
    images.poll()
    with reboot.following_reboots(cluster), repeating(images.poll, _IMAGE_POLL_SECONDS):
        yield
    cluster.on_each(lambda machine: start_watcher(machine, _REPAIRING_WATCHER), cluster.machines)


@dataclass
class _ImageSupplier:
    """Loads the images that vanish from a node, in place of the registry from which production would pull them."""

    installer: DockerInstaller
    _ids_by_machine: dict[str, set[str]] = field(default_factory=dict)

    def poll(self) -> None:
        for machine in self.installer.cluster.machines:
            with suppress(LabBroken, DaemonError, ConditionNotMet):  # the next poll tries again
                ids = _list_image_ids(machine)
                if self._ids_by_machine.get(machine.name, set()) - ids:
                    self.installer.reload_lost_images([machine])
                    ids = _list_image_ids(machine)  # a later step may delete them again
                self._ids_by_machine[machine.name] = ids


def _list_image_ids(machine: Machine) -> set[str]:
    reply = machine.engine.listed(IMAGES, timeout=_IMAGE_POLL_SECONDS)
    return {image["ID"] for image in reply.rows()}
