"""The program that reads a task's first process, run on this kernel's /proc."""

import json
import subprocess
import sys
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.commands.upgrade.outcome import TaskProperty
from swarmdrill._internal.commands.upgrade.task_changes import parse_task

PROGRAM = locations.INTERNAL_DIRECTORY / "execution" / "on_machines" / "read-tasks"


def test_a_control_groups_process_is_read_without_its_environment():
    group = Path("/proc/self/cgroup").read_text().splitlines()[-1]  # stands in for a container's id
    command = [sys.executable, "-IS", PROGRAM, group, "no-such-container"]
    result = subprocess.run(command, capture_output=True, check=True)
    readings = json.loads(result.stdout)
    assert readings.keys() == {group}
    assert readings[group].keys() <= {"limits", "status", "mountinfo", "net/fib_trie", "net/if_inet6", "node-limits"}
    task = parse_task(readings[group])
    assert {kind for kind, _ in task} == set(TaskProperty)
    assert (TaskProperty.SOFT_LIMIT, "open files") in task
    assert "IPv4" in task[TaskProperty.LOOPBACK_FAMILIES, ""]
