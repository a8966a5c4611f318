"""Pass a change of a backup directory on to the running containers that have mounted it."""

import shlex
from collections.abc import Sequence
from importlib.resources import files
from typing import Literal

from swarmdrill._internal.lab.swarm.machine import Machine

_SCRIPT = files("swarmdrill._internal.execution") / "on_machines" / "share-mounts"


def share_mounts(machine: Machine, action: Literal["cover", "uncover"], paths: Sequence[str]) -> set[str]:
    """Make the containers see `paths` as their machine does. Return those that may write there. Raises LabBroken.

    "cover" follows a mount over the paths. "uncover" follows its removal, or the replacement of a directory.
    """
    if not paths:
        return set()
    command = shlex.join(["python3", "-IS", "-", action, machine.data_root(), *paths])
    return set(machine.shell.quietly(command, _SCRIPT.read_text(encoding="utf-8")).split())
