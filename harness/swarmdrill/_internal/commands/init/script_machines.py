"""Give the user's scripts what they seem to need from their machines: packages, a terminal and input."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.commands.init.answers import Answers, Operation
from swarmdrill._internal.commands.init.procedure import Procedure, Script
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.lab.machines.programs import find_package
from swarmdrill._internal.preflight.step_lacks import list_step_lacks
from swarmdrill._internal.request.drill_file import LoadedDrill, Step
from swarmdrill._internal.request.fields import On
from swarmdrill._internal.request.shell.calls import StepCode, read_step_code
from swarmdrill._internal.request.shell.needs import list_extra_programs
from swarmdrill._internal.request.stacks.resolved import KeyPath


def read_script_code(script: Script) -> StepCode:
    return read_step_code(script.command, map(Path, [*script.files, *script.data_files]))


def draft_step(name: str, script: Script, place: str, operation: Operation) -> dict[str, Any]:
    """Return the step that runs a script. Without a place, its `on` is a blank."""
    step: dict[str, Any] = {"name": name, "run": script.command, "on": place or None}
    if operation.has_terminal:
        step["tty"] = True
    if operation.input:
        step["stdin"] = operation.input
    return step


def find_packages(backup: Script, restore: Script, answers: Answers) -> tuple[list[str], list[str]]:
    """Return the packages that the scripts need on the nodes, and those that they need on the client."""
    on_nodes, on_client = set[str](), set[str]()
    if sources.has_apt():  # the lab gets them through this host's apt
        for script, place in ((backup, answers.backup_on), (restore, answers.restore_on)):
            for call in list_extra_programs(read_script_code(script)):
                if package := answers.packages.get(call.program) or find_package(call.program):
                    (on_client if place == On.CLIENT and not call.is_remote else on_nodes).add(package)
    return sorted(on_nodes), sorted(on_client)


def warn_of_steps(drill: LoadedDrill, procedure: Procedure) -> Iterator[Message]:
    """Yield what the check will say about the drafted steps. `drill` lacks them while the draft has blanks."""
    steps: dict[KeyPath, list[Step]] = {}
    for key in ("backup", "restore"):
        (drafted,) = procedure.sections[key]
        steps[key,] = [Step.model_validate({name: value for name, value in drafted.items() if value is not None})]
    for _key_path, warning in list_step_lacks(drill, steps):
        yield warning
