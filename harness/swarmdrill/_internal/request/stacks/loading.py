"""Load a drill's stacks with their variables."""

from collections.abc import Mapping
from typing import Any

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.request.compose_file import ComposeFile, read_compose_yaml
from swarmdrill._internal.request.drill_file import Drill, External, LoadedDrill, NodeSection, StackFile
from swarmdrill._internal.request.stacks.redirection import redirect_services
from swarmdrill._internal.request.stacks.resolved import ResolvedStack, resolve
from swarmdrill._internal.request.variables import find_uses, interpolate


def load_stack(drill: LoadedDrill, entry: StackFile, environment: Mapping[str, str], engine: str = "") -> ResolvedStack:
    """Read and resolve a stack for a lab with `engine`, or else with the drill's. Raises UsageProblem.

    Only the variables that it uses are taken from `environment`.
    """
    sources = [read_compose_yaml(drill.resolve_path(entry.file))]
    sources += [read_yaml(drill.resolve_path(each)) for each in entry.overrides]
    placeholders = drill.spec.external.variables
    used = [use.name for use in find_uses(sources)]
    exported = {name: environment[name] for name in used if name in environment}
    from_env_file = {name: value for name, value in drill.spec.env_file_variables.items() if name in used}
    values = exported | from_env_file
    needed_placeholders = {name: value for name, value in placeholders.items() if not values.get(name)}
    # The drill's own variables override the environment, and placeholders fill in what is unset or empty.
    stack = resolve(sources, values | needed_placeholders | drill.spec.variables, engine or drill.spec.lab.engine or "")
    redirect_services(drill.spec, entry.name, stack)
    return stack


def interpolated_externals(drill: Drill, stacks: Mapping[str, ComposeFile]) -> External:
    return External(**_interpolated(drill.external.model_dump(), _variables_of(stacks)))


def interpolated_nodes(drill: Drill, stacks: Mapping[str, ComposeFile]) -> dict[str, NodeSection]:
    variables = _variables_of(stacks)
    return {name: NodeSection(**_interpolated(each.model_dump(), variables)) for name, each in drill.lab.nodes.items()}


def _variables_of(stacks: Mapping[str, ComposeFile]) -> dict[str, str]:
    return {name: value for stack in stacks.values() for name, value in stack.variables.items()}


def _interpolated(value: Any, variables: Mapping[str, str]) -> Any:
    if isinstance(value, dict):
        return {_interpolated(key, variables): _interpolated(each, variables) for key, each in value.items()}
    if isinstance(value, list):
        return [_interpolated(each, variables) for each in value]
    return interpolate(value, variables) if value else value
