"""Run the user's backup and restore, whether they are lists of steps or a Python class."""

import errno
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Protocol

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.base import errors, trace
from swarmdrill._internal.base.messages import NO_MESSAGE, message, summarize_error
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import CommandExit, StepRun, StepRunner, show_step_result
from swarmdrill._internal.lab.machines.ssh import CommandTimeout
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.request.drill_file import Drill, Step
from swarmdrill._internal.request.python_procedure import ProcedureClass

# These are a LabBroken or a HarnessError, but not the lab's fault.
_CAUSED_BY_PROCEDURES = (CommandFailed, CommandTimeout, errors.UnfaithfulCopy, errors.ScenarioMistake)
_HOST_EXHAUSTION_ERRNOS = (errno.ENOSPC, errno.EDQUOT, errno.ENOMEM, errno.EMFILE)  # a Python class runs on this host


class UserProcedure(Protocol):
    """A backup and a restore. Each method returns its steps' results, or raises LabBroken."""

    def backup(self, roles: MachineRoles) -> tuple[StepRun, ...]: ...

    def restore(self, roles: MachineRoles) -> tuple[StepRun, ...]: ...


class StepsProcedure:
    """A procedure defined by the `backup` and `restore` steps of drill.yaml."""

    def __init__(self, drill: Drill, runner: StepRunner) -> None:
        self._drill, self._runner = drill, runner

    def backup(self, roles: MachineRoles) -> tuple[StepRun, ...]:
        return self._runner.run("backup", self._drill.backup, roles)

    def restore(self, roles: MachineRoles) -> tuple[StepRun, ...]:
        return self._runner.run("restore", self._drill.restore, roles)


class PythonProcedure:
    """A procedure defined by a Python class. Each of its two methods counts as one step.

    An exception, including a bug in the class, is a failed step. Only a lab failure propagates.
    """

    def __init__(self, name: str, procedure: ProcedureClass, runner: StepRunner) -> None:
        self._name, self._procedure, self._runner = name, procedure, runner
        self._backups: list[object] = []  # the return values of the class's `backup`; its `restore` receives the last

    def backup(self, roles: MachineRoles) -> tuple[StepRun, ...]:
        def back_up() -> None:
            self._backups.append(_call_allowing_clean_exit(partial(self._procedure.backup, roles.cluster)))

        return self._run("backup", back_up)

    def restore(self, roles: MachineRoles) -> tuple[StepRun, ...]:
        def restore_last() -> None:
            if not self._backups:
                raise errors.ConditionNotMet(message("no backup succeeded"))
            last = self._backups[-1]
            backup = _rekey_for_replacements(last, roles) if isinstance(last, Backup) else last
            self._procedure.restore(roles.cluster, backup)

        return self._run("restore", restore_last)

    def _run(self, phase: str, action: Callable[[], None]) -> tuple[StepRun, ...]:
        """Call a method of the class, and record it as a step: a result per failed machine, or one success under ""."""
        method = f"{self._name}.{phase}"
        step = Step(run=method, name=method)
        began = time.time()
        failures: Mapping[str, CommandExit] = {}
        with trace.phase("procedure class {name}: {phase}", name=self._name, phase=phase):
            try:
                _call_allowing_clean_exit(action)
            except (Exception, SystemExit) as problem:
                failures = _failures_by_machine(problem)
            ended = time.time()
            results = failures or {"": CommandExit(exit_code=0, interruption=NO_MESSAGE, output_tail="")}
            runs = [StepRun(phase, machine, step, result, began, ended) for machine, result in results.items()]
            show_step_result(runs)
        self._runner.runs += runs
        return tuple(runs)


def _call_allowing_clean_exit(action: Callable[[], object]) -> object:
    """Return the call's result, or None if it exits with code 0."""
    try:
        return action()
    except SystemExit as exit_request:
        if exit_request.code:
            raise
        return None


def _failures_by_machine(problem: BaseException) -> Mapping[str, CommandExit]:
    """Return the failures by machine, or under an empty name if none is involved. Re-raises a lab failure."""
    causes = problem.causes if isinstance(problem, errors.MachineErrors) else {"": problem}
    for error in causes.values():
        if isinstance(error, OSError) and error.errno in _HOST_EXHAUSTION_ERRNOS:
            raise errors.LabBroken(message("operating system error: {problem}", problem=error)) from problem
    for error in causes.values():
        if isinstance(error, (errors.LabBroken, errors.HarnessError)) and not isinstance(error, _CAUSED_BY_PROCEDURES):
            raise problem
    return {name: _as_command_exit(cause) for name, cause in causes.items()}


def _as_command_exit(problem: BaseException) -> CommandExit:
    if isinstance(problem, CommandTimeout):
        return CommandExit(exit_code=None, interruption=summarize_error(problem), output_tail="")
    if isinstance(problem, errors.SwarmdrillError):
        return CommandExit(exit_code=1, interruption=NO_MESSAGE, output_tail=str(summarize_error(problem)))
    return CommandExit(exit_code=1, interruption=NO_MESSAGE, output_tail=f"{type(problem).__name__}: {problem}")


def _rekey_for_replacements(backup: Backup, roles: MachineRoles) -> Backup:
    """Return the backup with each replaced machine's entries under the name of its replacement."""
    old_names = {new_name: old_name for new_name, (old_name, _address) in roles.predecessors.items()}
    names_at_backup = {manager.name: old_names.get(manager.name, manager.name) for manager in roles.cluster.managers}
    manifests = {new: backup.manifests[old] for new, old in names_at_backup.items() if old in backup.manifests}
    return replace(backup, manifests=manifests)


def create_procedure(drill: Drill, python_procedure: ProcedureClass | None, runner: StepRunner) -> UserProcedure:
    if drill.procedure is None:
        return StepsProcedure(drill, runner)
    assert python_procedure is not None, "the caller loads the class"
    return PythonProcedure(drill.procedure, python_procedure, runner)
