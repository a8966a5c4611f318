"""Work that a restore left running is told apart from the processes of a healthy swarm."""

from unittest.mock import Mock

import pytest

from swarmdrill._internal.observe.processes import read_processes, select_unfinished

OLD_TASK, NEW_TASK, HELPER = "a" * 64, "b" * 64, "c" * 64
HEALTHY = [
    (1, 0, 200, "Ss", "init.scope", "systemd"),
    (20, 1, 30, "Sl", "containerd.service", "containerd-shim"),
    (21, 20, 30, "Ss", "TASK", "nginx"),
    (22, 21, 30, "S", "TASK", "nginx"),
    (30, 1, 30, "Ss", "session-1.scope", "sshd"),
    (31, 30, 30, "Ss", "session-1.scope", "bash"),
]


def listed(rows, cgroups, task):
    lines = (
        f" {pid} {parent} {seconds} {state} {cgroups.format(unit.replace('TASK', task))} {name}"
        for pid, parent, seconds, state, unit, name in rows
    )
    machine = Mock()
    machine.shell.quietly.return_value = "\n".join(lines)
    return read_processes(machine, [Mock(directory=f"/var/lib/docker/containers/{task}", service="app_web")])


@pytest.mark.parametrize(
    "cgroups", ["0::/system.slice/{}", "10:pids:/other,9:name=systemd:/system.slice/{},1:cpu,cpuacct:/"]
)
@pytest.mark.parametrize(
    ("row", "is_unfinished"),
    [
        pytest.param((1, 9, "S", "swarmdrill-step@7.service", "my restore"), True, id="left by a step"),
        pytest.param((1, 9, "S", "session-2.scope", "bash"), True, id="left by ssh"),
        pytest.param((20, 9, "S", "docker-TASK.scope", "sh"), True, id="docker exec"),
        pytest.param((20, 9, "S", HELPER, "nginx"), True, id="docker run"),
        pytest.param((21, 9, "S", "docker-TASK.scope", "nginx"), False, id="one more worker"),
        pytest.param((30, 9, "S", "session-2.scope", "bash"), False, id="one more login"),
        pytest.param((20, 0, "S", "TASK", "curl"), False, id="health check"),
        pytest.param((21, 9, "Z", "TASK", "cp"), False, id="zombie"),
        pytest.param((1, 9, "S", "swarmdrill-watch@x.service", "python3"), False, id="the drill's own"),
        pytest.param((1, 90, "S", "swarmdrill-step@2.service", "gpg-agent"), False, id="older than the restore"),
    ],
)
def test_only_new_and_lasting_processes_are_unfinished_work(cgroups, row, is_unfinished):
    usual = frozenset(listed(HEALTHY, cgroups, OLD_TASK))
    found = select_unfinished(listed([*HEALTHY, (99, *row)], cgroups, NEW_TASK), usual, seconds=60)
    assert [each.name for each in found] == ([row[-1]] if is_unfinished else [])
