"""Wrappers around a procedure's steps simulate operator mistakes. When combined, each still changes only its own step,
on its target machine.
"""

from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.procedures.steps import DocumentSteps, Steps
from swarmdrill._internal.scenario_support import unlocking
from swarmdrill._internal.scenario_support.faulty_steps import ForgottenMachine, InterruptedCopy, SkippedDeletion
from swarmdrill._internal.scenario_support.unlocking import UnlockingSteps

BACKUP = Backup("/var/lib/docker/swarm-bk", {})
DELETE, COPY_BACK = "rm -r /var/lib/docker/swarm", "cp -r /var/lib/docker/swarm-bk /var/lib/docker/swarm"


@dataclass
class RecordingMachine:
    """A fake machine that records its commands."""

    name: str
    commands: list[str] = field(default_factory=list)

    def swarm_dir(self) -> str:
        return "/var/lib/docker/swarm"

    def run(self, command: str, **_: Any) -> None:
        self.commands.append(command)


def run_restore(steps: Steps, *machines: RecordingMachine) -> None:
    for machine in machines:
        steps.delete(machine)  # type: ignore[arg-type]
        steps.copy_back(machine, BACKUP)  # type: ignore[arg-type]


def test_default_steps_run_cp_and_rm() -> None:
    manager = RecordingMachine("manager1")
    DocumentSteps().copy_away(manager)  # type: ignore[arg-type]
    run_restore(DocumentSteps(), manager)
    assert manager.commands == ["cp -r /var/lib/docker/swarm /var/lib/docker/swarm-bk", DELETE, COPY_BACK]


def test_two_mistakes_each_affect_only_their_target_machine() -> None:
    unaffected, interrupted, forgotten = (RecordingMachine(f"manager{number}") for number in (1, 2, 3))
    steps = ForgottenMachine(InterruptedCopy(DocumentSteps(), victim=interrupted), victim=forgotten)  # type: ignore[arg-type]
    run_restore(steps, unaffected, interrupted, forgotten)
    assert unaffected.commands == [DELETE, COPY_BACK]
    assert interrupted.commands[0] == DELETE
    assert "ulimit -f" in interrupted.commands[1]  # a file size limit kills the copy
    assert forgotten.commands == []


def test_the_deletion_is_skipped_on_every_machine() -> None:
    manager = RecordingMachine("manager1")
    run_restore(SkippedDeletion(DocumentSteps()), manager)
    assert manager.commands == [COPY_BACK]


def test_unlocking_composes_with_an_interrupted_copy(monkeypatch: pytest.MonkeyPatch) -> None:
    manager = RecordingMachine("manager1")
    calls = []
    monkeypatch.setattr(unlocking, "wait_locked", lambda cluster, machines: calls.append("found locked"))
    unlock_reply = SimpleNamespace(or_raise=lambda: calls.append("unlocked"))
    monkeypatch.setattr(unlocking, "unlock", lambda machine, key: unlock_reply if key == "KEY" else None)
    cluster = SimpleNamespace(
        managers=[manager],
        start_docker=lambda: calls.append("started"),
        on_each=lambda action, machines: [action(machine) for machine in machines],
    )
    steps = UnlockingSteps(InterruptedCopy(DocumentSteps(), manager), "KEY")  # type: ignore[arg-type]
    run_restore(steps, manager)
    steps.start(cluster)  # type: ignore[arg-type]
    assert "ulimit -f" in manager.commands[1]
    assert calls == ["started", "found locked", "unlocked"]
