"""Refuse to test a stack with a service that never ran, because a pass would say nothing about that service."""

from collections.abc import Callable, Collection, Mapping

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.judge.observation import PROBE_SERVICE, Service
from swarmdrill._internal.judge.services import fails_to_start, never_ran, task_error
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.request.accept_rules import with_stack_prefixes


def require_running_services(deployment: Deployment) -> None:
    """Raise UsageProblem if no service ran, or one that the drill does not excuse; LabBroken if the lab explains it."""
    _require_any_service(deployment)
    require_excused(deployment.context, read_startup_errors(deployment.services_that_never_ran), _describe_refusal)


def read_startup_errors(services: Mapping[str, Service]) -> dict[str, str]:
    """Return the task error of each service that got tasks, of which none was stable or finished its work."""
    return {name: _describe_error(service) for name, service in services.items() if fails_to_start(service)}


def require_excused(
    context: DrillContext,
    errors: Mapping[str, str],
    describe_refusal: Callable[[str, str], Message],
    also_excused: Collection[str] = (),
) -> None:
    """Raise UsageProblem unless `judge.allow_failing` or `also_excused` names each service in `errors`.

    Raises LabBroken if the lab explains their failure. `describe_refusal` gets a service and its error.
    """
    excused = with_stack_prefixes([*context.spec.judge.allow_failing, *also_excused], context.request.stacks)
    if refusals := [describe_refusal(name, why) for name, why in errors.items() if name not in excused]:
        require_healthy_lab(context.cluster, reasons=[timeout_finding(refusal) for refusal in refusals])
        raise UsageProblem(message("{lines:lines}", lines=refusals))


def _require_any_service(deployment: Deployment) -> None:
    context = deployment.context
    errors = []
    for name, service in sorted((deployment.baseline.services or {}).items()):
        if name == PROBE_SERVICE:
            continue
        if never_ran(service):
            errors.append(message("{name}: {why}", name=name, why=_describe_error(service)))
        elif service.running or service.completed:
            return
    if errors:
        require_healthy_lab(context.cluster, reasons=[timeout_finding(error) for error in errors])
        text = message("No service ran even before the backup, so there is nothing to test: {errors:;}", errors=errors)
        raise UsageProblem(text)


def _describe_error(service: Service) -> str:
    return task_error(service) or message("no task is stable yet")


def _describe_refusal(service: str, why: str) -> Message:
    return message(
        "{service} does not run even before the backup: {why}. Fix it, or write `{entry}` under `judge` to test "
        "without it.",
        service=service,
        why=why,
        entry=f"allow_failing: [{service}]",
    )
