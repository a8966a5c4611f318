"""List the programs on the lab's machines, to tell one that a disaster destroyed from one that was never there."""

import json
from contextlib import suppress
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.swarm.machine import Machine

SEARCH_PATH = ("/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin")
# A script may add a directory below the others to its PATH.
_FIND = "find /usr/bin /usr/sbin /usr/local /opt /root /home /srv /mnt -maxdepth 4 -executable ! -type d 2>/dev/null"


def list_programs(machine: Machine) -> set[PurePosixPath]:
    """Return the paths of a machine's programs. Raises LabBroken."""
    return set(map(PurePosixPath, machine.shell.quietly(f"{_FIND} | head --lines=20000").splitlines()))


def record_programs(roles: MachineRoles) -> None:
    """Add the programs that the machines have now to those that `read_recorded_programs` returns."""
    recorded = read_recorded_programs(roles)

    def record(machine: Machine) -> None:
        with suppress(LabBroken):  # a fault may have stopped it
            recorded[machine.name] = recorded.get(machine.name, set()) | list_programs(machine)

    roles.cluster.on_each(record, roles.all_machines)
    texts = {name: sorted(map(str, paths)) for name, paths in recorded.items()}
    _record_file(roles).write_text(json.dumps(texts), encoding="utf-8")


def read_recorded_programs(roles: MachineRoles) -> dict[str, set[PurePosixPath]]:
    """Return the programs by the name that each machine had when they were recorded."""
    file = _record_file(roles)
    texts = json.loads(file.read_bytes()) if file.exists() else {}
    return {name: set(map(PurePosixPath, paths)) for name, paths in texts.items()}


def _record_file(roles: MachineRoles) -> Path:
    return roles.cluster.lab.directory / "programs.json"
