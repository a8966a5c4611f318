"""Release and renew apt's holds on Docker's packages, as a rollback must."""

import shlex

from swarmdrill._internal.commands.upgrade.engines import PACKAGE_DIRECTORY, DockerInstaller
from swarmdrill._internal.lab.swarm.machine import Machine

_LIST_ENGINE_PACKAGES = f'for file in {PACKAGE_DIRECTORY}/*/*.deb; do dpkg-deb --field "$file" Package; done'


def release_holds(installer: DockerInstaller, machine: Machine) -> list[str]:
    """Release the held packages that belong to any of the rehearsal's engines, and return their names."""
    held = set(machine.shell.quietly("apt-mark showhold").split())
    if held:
        held.intersection_update(machine.shell.quietly(_LIST_ENGINE_PACKAGES).split())
    _mark(installer, machine, "unhold", sorted(held))
    return sorted(held)


def renew_holds(installer: DockerInstaller, machine: Machine, released: list[str]) -> None:
    """Hold those of the released packages again that the node's engine has."""
    engine = installer.engine_by_node[machine.name]
    if released and engine:
        installed = {pin.partition("=")[0] for pin in installer.pin_packages(machine, engine)}
        _mark(installer, machine, "hold", [name for name in released if name in installed])


def _mark(installer: DockerInstaller, machine: Machine, action: str, names: list[str]) -> None:
    if names:
        command = shlex.join(["apt-mark", action, *names])
        machine.run(command)
        installer.actions.add_commands([machine], command)
