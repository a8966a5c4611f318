"""Start a host service, such as Docker or libvirt, with or without systemd."""

import shlex
from collections.abc import Callable, Sequence
from pathlib import Path

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.programs import HOST_TIMEOUT_SCALE
from swarmdrill._internal.host.setup import apt, steps

SYSTEMD_RUN_DIRECTORY = Path("/run/systemd/system")  # exists only if systemd runs
START_SECONDS = round(90 * HOST_TIMEOUT_SCALE)


def start(name: Message, units: Sequence[str], launch: Callable[[], None]) -> None:
    """Start a service through its systemd `units`, or without systemd by calling `launch`, which needs root.

    Raises UserMustAct with the command to run if the user lacks permission, and StepFailed if the start fails.
    """
    sudo_prefix = apt.root_prefix()
    if SYSTEMD_RUN_DIRECTORY.exists():
        command = ("systemctl", "start", *units)
        if sudo_prefix is None:  # neither root nor allowed to use sudo
            raise _root_needed_error(name, shlex.join(("sudo", *command)))
        with steps.step("start {name}", name=name):
            # The units are of type notify: systemctl returns when the service answers.
            steps.run([*sudo_prefix, *command], timeout=START_SECONDS)
    elif sudo_prefix == ():  # this process is root
        with steps.step("start {name}", name=name):
            launch()
    else:
        raise _root_needed_error(name, " && ".join(f"sudo service {unit} start" for unit in units))


def _root_needed_error(name: Message, command_line: str) -> steps.UserMustAct:
    return steps.UserMustAct(message("root is needed; start {name}: {line}", name=name, line=command_line))
