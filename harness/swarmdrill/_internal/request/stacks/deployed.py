"""Represent the stacks that a drill's `deploy` steps deploy, which have no file on this host."""

from collections.abc import Mapping
from copy import deepcopy
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.documents.yaml_file import YamlFile
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.carried_files import find_carried_file
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill
from swarmdrill._internal.request.stacks.redirection import redirect_services
from swarmdrill._internal.request.stacks.resolved import OBJECT_KINDS, KeyPath, Model, ResolvedStack, section


class DeployedStack(ResolvedStack):
    """A stack as `docker stack config` printed it on a lab machine, with the drill's `redirect` applied."""

    def __init__(self, name: str, model: Mapping[str, Any], drill: Drill) -> None:
        own_model = deepcopy(dict(model))
        for service in own_model["services"].values():
            service.pop("env_file", None)  # `environment` has its values
        super().__init__([YamlFile(Path(f"stack {name}"), own_model, positions={})], {}, own_model)
        self.name = name
        redirect_services(drill, name, self)

    def with_location(self, key_path: KeyPath, problem: Message) -> Message:
        place = ".".join(map(str, key_path))
        return message("stack {name}, {place}: {problem}", name=self.name, place=place, problem=problem)


def load_deployed_stacks(drill: LoadedDrill) -> dict[str, ResolvedStack]:
    """Return the stacks that a lab has shown. They name no file of this host but those that the drill carries."""
    stacks: dict[str, ResolvedStack] = {}
    for name, model in drill.spec.deployment.stacks.items() if drill.spec.deployment else ():
        stack = stacks[name] = DeployedStack(name, model, drill.spec)
        for definition in (*stack.objects("secrets").values(), *stack.objects("configs").values()):
            original = find_carried_file(definition.pop("file", ""), drill.carried)
            if original and original.stat().st_size:  # a step fills an empty one
                definition["file"] = str(original.absolute())
    return stacks


def merge_deployments(earlier: Mapping[str, Any], later: Mapping[str, Any]) -> Model:
    """Return the stack that results from deploying two models under one name."""
    merged = {**earlier, **later}
    for kind in ("services", *OBJECT_KINDS):
        merged[kind] = section(earlier, kind) | section(later, kind)
    return merged
