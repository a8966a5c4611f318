"""An exception in a Python procedure is a failed step, unless the lab broke."""

import errno
from collections.abc import Callable, Mapping, Sequence
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.base.errors import ConditionNotMet, HarnessError, LabBroken, MachineErrors, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.procedure import create_procedure
from swarmdrill._internal.execution.steps import StepRunner
from swarmdrill._internal.lab.machines.ssh import CommandTimeout
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.request.drill_file import Drill, read_drill

DRILL = Drill(version=1, stack="compose.yaml", procedure="nightly")
# The backup's directory, and a manifest of its files for each machine.
BACKUP = Backup("/srv/backup", {"manager1": {"state.json": "1"}, "manager2": {"state.json": "2"}})


class Nightly:
    """A user's procedure class whose behaviour the test sets."""

    def __init__(self, on_backup: Callable[[], None]) -> None:
        self.on_backup = on_backup
        self.restored_backups: list[Backup] = []

    def backup(self, cluster: object) -> Backup:
        self.on_backup()
        return BACKUP

    def restore(self, cluster: object, backup: Backup, *, only: object = None) -> None:
        self.restored_backups.append(backup)


def fake_roles(
    manager_names: Sequence[str] = ("manager1", "manager2"), predecessors: Mapping[str, tuple[str, str]] | None = None
) -> Any:
    """Return a fake `MachineRoles`. `predecessors` maps a replacement machine to the old machine's name and address."""
    managers = tuple(SimpleNamespace(name=name) for name in manager_names)
    return SimpleNamespace(cluster=SimpleNamespace(managers=managers), predecessors=predecessors or {})


@pytest.fixture
def make_procedure() -> Callable[..., Any]:
    """Return a factory for (the drill's procedure, the user's object inside it, the runner that records its steps)."""

    def make(on_backup: Callable[[], None] = lambda: None) -> Any:
        user_procedure, runner = Nightly(on_backup), StepRunner({})
        return create_procedure(DRILL, user_procedure, runner), user_procedure, runner

    return make


def callback_that_raises(problem: BaseException) -> Callable[[], None]:
    def on_backup() -> None:
        raise problem

    return on_backup


def test_backup_and_restore_methods_count_as_steps(make_procedure: Callable[..., Any]) -> None:
    procedure, user_procedure, runner = make_procedure()
    runs = [*procedure.backup(fake_roles()), *procedure.restore(fake_roles())]
    assert [(run.phase, run.step.run, run.succeeded) for run in runs] == [
        ("backup", "nightly.backup", True),
        ("restore", "nightly.restore", True),
    ]
    assert runner.runs == runs
    assert user_procedure.restored_backups == [BACKUP]


@pytest.mark.parametrize(
    ("problem", "output_by_machine"),
    [
        (CommandFailed(message("tar: no space left")), {"": "tar: no space left"}),
        (ConditionNotMet(message("no leader")), {"": "no leader"}),
        (KeyError("manager4"), {"": "KeyError: 'manager4'"}),
        (
            MachineErrors(
                {"manager2": CommandFailed(message("exit status 2")), "manager3": CommandFailed(message("3"))}
            ),
            {"manager2": "exit status 2", "manager3": "3"},
        ),
        (
            MachineErrors({"manager2": KeyError("x"), "manager3": ConditionNotMet(message("no leader"))}),
            {"manager2": "KeyError: 'x'", "manager3": "no leader"},
        ),
    ],
    ids=["a command", "a condition", "a bug in the procedure", "commands on two machines", "mixed errors"],
)
def test_exception_is_a_failed_step(
    make_procedure: Callable[..., Any], problem: Exception, output_by_machine: dict[str, str]
) -> None:
    """An error that names no machine is recorded under the empty name. The restore then fails for lack of a backup."""
    procedure, _, _ = make_procedure(callback_that_raises(problem))
    runs = procedure.backup(fake_roles())
    assert {run.machine: run.result.output_tail for run in runs} == output_by_machine
    assert not any(run.succeeded for run in runs)
    (restore,) = procedure.restore(fake_roles())
    assert restore.result.output_tail == "no backup succeeded"


@pytest.mark.parametrize(
    "problem",
    [
        LabBroken(message("ssh: no route")),
        HarnessError(message("no route")),
        MachineErrors(
            {"manager1": LabBroken(message("no route")), "manager2": CommandFailed(message("exit status 1"))}
        ),
    ],
)
def test_lab_failure_is_not_a_failed_step(make_procedure: Callable[..., Any], problem: Exception) -> None:
    """One machine's lab error is enough, even if another machine only had a failed command."""
    procedure, _, _ = make_procedure(callback_that_raises(problem))
    with pytest.raises(type(problem), match="no route"):
        procedure.backup(fake_roles())


def test_command_timeout_is_a_step_timeout_not_a_lab_failure(make_procedure: Callable[..., Any]) -> None:
    procedure, _, _ = make_procedure(callback_that_raises(CommandTimeout(message("timed out after 60 s"))))
    (run,) = procedure.backup(fake_roles())
    assert run.result.exit_code is None
    assert str(run.result.interruption) == "timed out after 60 s"


def test_backup_is_keyed_by_the_names_of_replacement_machines(make_procedure: Callable[..., Any]) -> None:
    """manager4 replaces manager2 before the restore, so it gets manager2's manifest."""
    procedure, user_procedure, _ = make_procedure()
    procedure.backup(fake_roles())
    procedure.restore(fake_roles(["manager1", "manager4"], predecessors={"manager4": ("manager2", "10.0.0.3")}))
    assert user_procedure.restored_backups[0].manifests == {
        "manager1": {"state.json": "1"},
        "manager4": {"state.json": "2"},
    }


@pytest.mark.parametrize(
    ("steps", "error"),
    [
        ("procedure: nightly", ""),
        ("procedure: nightly\nrestore: [{run: 'true'}]", "set procedure or restore, not both"),
        ("restore: [{run: 'true'}]", "backup is missing"),
        ("backup: [{run: 'true'}]", "restore is missing"),
    ],
)
def test_drill_needs_either_steps_or_a_procedure_but_not_both(tmp_path: Any, steps: str, error: str) -> None:
    (tmp_path / "compose.yaml").write_text("services: {}\n", encoding="utf-8")
    file = tmp_path / "drill.yaml"
    file.write_text(f"version: 1\nstack: compose.yaml\n{steps}\n", encoding="utf-8")
    if not error:
        assert read_drill(file).spec.procedure == "nightly"
        return
    with pytest.raises(UsageProblem, match=error):
        read_drill(file)


@pytest.mark.parametrize("backup_result", [None, "/srv/backup"])
def test_a_restore_gets_whatever_the_backup_returned(make_procedure: Callable[..., Any], backup_result: object) -> None:
    procedure, user_procedure, _ = make_procedure()
    user_procedure.backup = lambda _: backup_result
    runs = [*procedure.backup(fake_roles()), *procedure.restore(fake_roles())]
    assert [run.succeeded for run in runs] == [True, True]
    assert user_procedure.restored_backups == [backup_result]


def test_nonzero_exit_is_a_failed_step(make_procedure: Callable[..., Any]) -> None:
    procedure, _, _ = make_procedure(callback_that_raises(SystemExit("tar failed")))
    (run,) = procedure.backup(fake_roles())
    assert run.result.exit_code == 1
    assert run.result.output_tail == "SystemExit: tar failed"


def test_zero_exit_is_a_successful_step(make_procedure: Callable[..., Any]) -> None:
    procedure, _, _ = make_procedure(callback_that_raises(SystemExit(0)))
    assert [run.succeeded for run in procedure.backup(fake_roles())] == [True]


def test_full_host_disk_is_a_lab_failure(make_procedure: Callable[..., Any]) -> None:
    """An OSError comes from the host that runs the drill. A full disk on a node would be a CommandFailed."""
    procedure, _, _ = make_procedure(callback_that_raises(OSError(errno.ENOSPC, "No space left on device")))
    with pytest.raises(LabBroken, match="operating system error"):
        procedure.backup(fake_roles())
