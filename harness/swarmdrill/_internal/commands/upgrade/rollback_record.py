"""Record what the lab itself did during a rollback: its commands, and any repair that an operator would need too."""

from collections.abc import Iterator, Sequence
from itertools import groupby

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.outcome import DrillCommand
from swarmdrill._internal.execution.background import read_watcher_log
from swarmdrill._internal.execution.steps import StepRun, command_of


def list_commands(installer: DockerInstaller, built_in_runs: Sequence[StepRun]) -> Iterator[DrillCommand]:
    """Yield the steps of a built-in restore, and then the installer's commands."""
    yield from list_step_commands(installer, built_in_runs, "restore")
    for command, machines in installer.actions.machines_by_command.items():
        yield DrillCommand(command, "all", machines=sorted(machines))


def list_step_commands(
    installer: DockerInstaller, built_in_runs: Sequence[StepRun], phase: str
) -> Iterator[DrillCommand]:
    """Yield the steps of one phase of a built-in drill, such as its backup."""
    runs_of_phase = [run for run in built_in_runs if run.phase == phase]
    for step, runs in groupby(runs_of_phase, key=lambda run: run.step):
        # Only the lab's nodes have the program `data-root`.
        command = command_of(step).replace("$(data-root)", installer.cluster.managers[0].data_root())
        yield DrillCommand(command, step.on, machines=[run.machine for run in runs])


def list_repairs(installer: DockerInstaller, since: float) -> Iterator[Message]:
    """Yield the repairs in the installer's log, and those that the nodes' watchers have made since a Unix time."""
    yield from dict.fromkeys(installer.actions.repairs)
    for machine in installer.cluster.machines:
        removals = [line.split() for line in read_watcher_log(machine, "free-networks")]
        if names := [name for at, name in removals if float(at) >= since]:
            yield message(
                "stale overlay interfaces were removed on {machine} with `ip link delete`: {names:,} (libnetwork#1765)",
                machine=machine,
                names=names,
            )
