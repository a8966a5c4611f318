"""The example procedure in examples/scenarios/README.md works and runs the commands that the page describes."""

import re
from typing import Any

import pytest

from fakes import ROOT
from fakes.cluster import FakeRemote, machine
from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.scenario_support.faulty_steps import InterruptedCopy
from swarmdrill._internal.scenario_support.unlocking import UnlockingSteps

PAGE = ROOT / "examples" / "scenarios" / "README.md"


@pytest.fixture
def example() -> dict[str, Any]:
    """The names that the page's code defines."""
    _, _, after_heading = PAGE.read_text(encoding="utf-8").partition("## A procedure")
    section, _, _ = after_heading.partition("\n##")
    (code,) = re.findall(r"```python\n(.*?)```", section, re.DOTALL)
    namespace: dict[str, Any] = {}
    exec(compile(code, str(PAGE), "exec"), namespace)
    return namespace


def test_example_runs_the_documented_commands(example: dict[str, Any]) -> None:
    procedure = example["keep_old"]()
    assert isinstance(procedure, DocumentProcedure)
    manager = machine("manager1")
    procedure.steps.copy_away(manager)
    procedure.steps.delete(manager)
    procedure.steps.copy_back(manager, Backup("/var/lib/docker/swarm-bk", {}))
    assert isinstance(manager.remote, FakeRemote)
    assert manager.remote.commands == [
        "cp -r /var/lib/docker/swarm /var/lib/docker/swarm-bk",
        "rm -rf /var/lib/docker/swarm.old && mv /var/lib/docker/swarm /var/lib/docker/swarm.old",
        "cp -a /var/lib/docker/swarm-bk /var/lib/docker/swarm",
    ]


def test_example_steps_compose_with_other_steps(example: dict[str, Any]) -> None:
    manager = machine("manager1")
    steps = UnlockingSteps(InterruptedCopy(example["KeepOld"](example["DocumentSteps"]()), manager), "SWMKEY-1-x")
    steps.copy_back(manager, Backup("/backup", {}))
    steps.delete(manager)
    assert isinstance(manager.remote, FakeRemote)
    copy_back_command, delete_command = manager.remote.commands
    assert "ulimit -f" in copy_back_command  # `InterruptedCopy` limits the file size
    assert delete_command.endswith("mv /var/lib/docker/swarm /var/lib/docker/swarm.old")
