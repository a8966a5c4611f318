"""Refuse a deployment that cannot run the user's commands, and show the task errors behind a refusal."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.service_steps import NO_SHELL
from swarmdrill._internal.judge.services import fails_to_start, task_error
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks.resolved import KeyPath


@contextmanager
def showing_task_errors(observer: Observer) -> Iterator[None]:
    """Add the errors of the services that fail to start to a UsageProblem, which probably follows from them."""
    try:
        yield
    except UsageProblem as problem:
        with suppress(ConditionNotMet, LabBroken):  # the problem stands without them
            services = sorted((observer.observe_basics().services or {}).items())
            errors = {name: task_error(each) for name, each in services if fails_to_start(each)}
            lines = [
                message("{service} is not running: {why}", service=name, why=error)
                for name, error in errors.items()
                if error not in problem.message
            ]
            if lines:
                problem.message = message("{lines:lines}", lines=[problem.message, *lines])
        raise


def require_shells(context: DrillContext) -> None:
    """Raise UsageProblem if a data step, query or probe is to run in a service that has no `sh`."""
    declared = context.declared
    uses = reversed([*_list_shell_uses(context.spec)])
    first_use = {service: key for key, name in uses if name for service in declared.resolve_services(name)}
    for machine in context.cluster.machines:
        for task in list_task_containers(machine) if first_use else ():
            if key := first_use.pop(task.service, None):
                line = f"exec {task.container_id} sh -c : 2>&1 | cat"
                if NO_SHELL.search(machine.engine.typed(line, why=message("look for a shell")).stdout):
                    text = message(
                        "The image of {service} has no sh, which this command needs. Run it in another service that "
                        "reaches the same data. A data step or query can instead have `shell: false`.",
                        service=task.service,
                    )
                    raise declared.drill.file.error_at(key, text)


def _list_shell_uses(drill: Drill) -> Iterator[tuple[KeyPath, str | None]]:
    """Yield the place in drill.yaml and the service of each command that a shell must run."""
    data = drill.data
    for key, steps in (("seed", data.seed), ("change", data.change), ("traffic", data.traffic)):
        yield from (
            (("data", key, index), each.service)
            for index, each in enumerate(steps)
            if each.shell and not each.allow_failure
        )
    yield from ((("data", "queries", index), each.service) for index, each in enumerate(data.queries) if each.shell)
    yield from ((("probes", index), each.service) for index, each in enumerate(drill.probes) if each.exec)
