"""Find the steps with `service:` that cannot work, without a lab."""

from collections.abc import Iterator

from swarmdrill._internal.base.durations import parse_seconds
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.services import BATCH_DELAY_SECONDS
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.stacks.resolved import Model, section


def find_service_step_errors(declared: DeclaredData) -> Iterator[Message]:
    """Yield each error with its line in drill.yaml. `DeclaredData.problems` reports unknown services."""
    drill = declared.drill
    models = {f"{name}_{key}": each for name, stack in declared.stacks.items() for key, each in stack.services.items()}
    for place, steps in ((("backup",), drill.spec.backup), *drill.spec.restores.items()):
        for number, step in enumerate(steps):
            name = min(declared.resolve_services(step.service or ""), default="")
            if name in declared.stand_in_services:
                text = message(
                    "A stand-in replaces {service}, so this step cannot run. Add its image to `images`.", service=name
                )
            elif name and not step.run and _keeps_running(models[name]):
                text = message(
                    "{service} keeps running, so the step would never end. "
                    "Add run with the command that it should execute.",
                    service=name,
                )
            else:
                continue
            yield drill.file.error_at((*place, number, "service"), text).message


def _keeps_running(service: Model) -> bool:
    deploy, policy = section(service, "deploy"), section(service, "deploy", "restart_policy")
    if deploy.get("replicas") == 0 or str(deploy.get("mode")).endswith("-job"):
        return False
    delay = parse_seconds(str(policy.get("delay"))) or 0
    return policy.get("condition", "any") == "any" and delay < BATCH_DELAY_SECONDS
