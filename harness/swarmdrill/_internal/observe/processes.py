"""Find work that an action, such as a restore, has left running on the machines or in their containers."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.tasks import Container

# The name is last, because it may contain spaces. Arguments are not read, because they may contain passwords.
LIST_COMMAND = "ps -ww --ppid 2 --deselect -o pid=,ppid=,etimes=,stat=,cgroup:4000=,comm= | tr -s ' '"
_SHORTEST_SECONDS = 2  # a younger process is usually a health check or a probe
_STEP_UNIT_PREFIX = f"{OWN_PREFIX}step@"
_SYSTEMD_CGROUP = re.compile(r"(?:name=systemd|\b0:):([^,;]*)")  # with cgroup v1 or v2
_CONTAINER_ID = re.compile(r"[0-9a-f]{64}")


@dataclass(frozen=True)
class RoleProcess:
    """A process, which equals another that has the same role on any machine."""

    name: str
    parent_name: str
    owner: str  # its Swarm service, or else its container or systemd unit
    machine: str = field(compare=False)
    seconds: int = field(compare=False)  # its age


def read_processes(machine: Machine, containers: Sequence[Container]) -> list[RoleProcess]:
    """List a machine's processes, without the kernel's and the drill's. Raises LabBroken."""
    service_by_id = {PurePosixPath(each.directory).name: each.service for each in containers}
    return list(_parse(machine.shell.quietly(LIST_COMMAND), machine.name, service_by_id))


def select_unfinished(
    processes: Sequence[RoleProcess], usual: frozenset[RoleProcess], seconds: float
) -> list[RoleProcess]:
    """Return the lasting processes that began in the last `seconds`, and that the healthy swarm does not have."""
    return [each for each in processes if _SHORTEST_SECONDS <= each.seconds <= seconds + 1 and each not in usual]


def _parse(output: str, machine: str, service_by_id: Mapping[str, str]) -> Iterator[RoleProcess]:
    rows = [row for line in output.splitlines() if len(row := line.split(maxsplit=5)) == 6]
    name_by_pid = {row[0]: row[-1] for row in rows}
    for _pid, parent_pid, seconds, state, cgroups, name in rows:
        owner = _find_owner(cgroups, service_by_id)
        is_own = owner.startswith(OWN_PREFIX) and not owner.startswith(_STEP_UNIT_PREFIX)
        if not is_own and not state.startswith("Z"):  # a zombie has ended
            yield RoleProcess(name, name_by_pid.get(parent_pid, ""), owner, machine, int(seconds))


def _find_owner(cgroups: str, service_by_id: Mapping[str, str]) -> str:
    path = _SYSTEMD_CGROUP.search(cgroups)
    unit = PurePosixPath(path[1]).name if path else ""
    if container_id := _CONTAINER_ID.search(unit):
        return service_by_id.get(container_id[0], container_id[0])
    return "session" if unit.startswith("session-") else unit  # each login has a new number
