"""Start a host service, such as Docker or libvirt, with or without systemd."""

from collections.abc import Callable, Sequence
from pathlib import Path

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.programs import HOST_TIMEOUT_SCALE
from swarmdrill._internal.host.setup import apt, steps, sudo
from swarmdrill._internal.host.setup.sudo import RootChange

SYSTEMD_RUN_DIRECTORY = Path("/run/systemd/system")  # exists only if systemd runs
START_SECONDS = round(90 * HOST_TIMEOUT_SCALE)


def start_change(name: Message, units: Sequence[str], without_systemd: Sequence[Sequence[str]] = ()) -> RootChange:
    """Return the change that starts a system service. `without_systemd` are commands that replace its init scripts."""
    description = message("start {name}", name=name)
    if SYSTEMD_RUN_DIRECTORY.exists():
        return RootChange(description, [("systemctl", "start", *units)])
    return RootChange(description, without_systemd or [("service", unit, "start") for unit in units])


def start(
    name: Message, units: Sequence[str], launch: Callable[[], None], without_systemd: Sequence[Sequence[str]] = ()
) -> None:
    """Start a service as `start_change` describes. Root calls `launch` instead if there is no systemd.

    Raises UserMustAct with the command to run if the user lacks permission, and StepFailed if the start fails.
    """
    sudo_prefix = apt.root_prefix()
    if sudo_prefix is None:  # neither root nor allowed to use sudo
        raise _root_needed_error(name, sudo.command_line([start_change(name, units)]))
    if sudo_prefix or SYSTEMD_RUN_DIRECTORY.exists():
        # The units are of type notify: systemctl returns when the service answers.
        start_change(name, units, without_systemd).apply(sudo_prefix, START_SECONDS)
    else:
        with steps.step("start {name}", name=name):
            launch()


def _root_needed_error(name: Message, command_line: str) -> steps.UserMustAct:
    return steps.UserMustAct(message("root is needed; start {name}: {line}", name=name, line=command_line))
