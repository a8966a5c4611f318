"""Run a drill's `deploy` steps, and make sure that the lab has seen every stack that they deployed."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.provisioning import StackRefused
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.execution.service_steps import ProcedureRunner
from swarmdrill._internal.execution.stack_adapter import StackAdapter
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.stack import NAMESPACE_LABEL
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.deploy_needs import list_unmet_needs
from swarmdrill._internal.pipeline.step_needs import require_step_needs_met
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import list_mounts
from swarmdrill._internal.request.stacks.deployed import DeployedStack
from swarmdrill._internal.request.stacks.resolved import Model, section

_OUTPUT_LINES = 6
_USE_STACKS = message("List its stack files under `stacks` instead of using `deploy`.")


@dataclass(frozen=True)
class DeployedStacks:
    """The stacks that remain after the deploy steps, and the adapter that they passed through."""

    models: dict[str, Model]
    adapter: StackAdapter


def run_deploy_steps(context: DrillContext) -> DeployedStacks:
    """Run the steps, whose output only the private log gets. Raises UsageProblem or LabBroken."""
    request, cluster = context.request, context.cluster
    adapter = StackAdapter(request.drill, request.stacks, request.environment)
    if not context.spec.deploy:
        return DeployedStacks({}, adapter)
    if context.spec.has_unknown_stacks:  # otherwise `provision` has loaded them with the stacks' images
        adapter.images.supply_named(context.roles)
    earlier_services = _read_services(cluster)
    shortener = replace(context.interval_shortener, follows_deployment=False)  # a step may wait for a health check
    runner = ProcedureRunner(
        servers.step_variables(context.spec), context.declared.resolve_services, shortener, adapter
    )
    with trace.phase("deploy"):
        for step in context.spec.deploy:
            with trace.hiding_command_output():
                runs = runner.run("deploy", [step], context.roles)
            _require_success(runs, context, adapter)
    context.step_runner.remarks += runner.remarks
    for run in runner.runs:
        context.step_runner.deploy_errors.update(run.result.masked_errors)
    services = {name: service for name, service in _read_services(cluster).items() if name not in earlier_services}
    models = _select_remaining(adapter.models, services)
    _require_adapted(models, services)
    if not context.spec.has_unknown_stacks:
        _require_same_stacks(models, context)
    return DeployedStacks(models, adapter)


def _require_success(runs: Sequence[StepRun], context: DrillContext, adapter: StackAdapter) -> None:
    for run in runs:
        trace.log_privately(f"output of {run.title} on {run.machine}", run.result.masked_output)
    if unreachable := [run.machine for run in runs if run.result.connection_lost]:
        raise LabBroken(message("{machines:,} cannot be reached", machines=unreachable))
    failed = next((run for run in runs if not run.succeeded and not run.step.allow_failure), None)
    if not failed:
        return
    last_lines = failed.result.masked_output.strip().splitlines()[-_OUTPUT_LINES:]
    context.request.private_names.extend(map(quoted, last_lines))
    needs = list_unmet_needs(context.spec, adapter.models, context.cluster, failed)
    if not needs:
        require_step_needs_met([failed], context.declared, context.roles)
    why = failed.result.interruption or message("exit {status}", status=failed.result.exit_code or 0)
    text = message(
        "The {phase} step `{line}` failed on {machine}: {why}",
        phase=failed.phase,
        line=failed.title,
        machine=failed.machine,
        why=why,
    )
    raise UsageProblem(message("{lines:lines}", lines=[text, *needs]))


def _read_services(cluster: Cluster) -> dict[str, Document]:
    listed = wait_for_leader(cluster).engine.listed(SERVICES.full_documents).documents()
    return {service["Spec"]["Name"]: service for service in listed}


def _select_remaining(models: Mapping[str, Model], services: Mapping[str, Document]) -> dict[str, Model]:
    """Return the stacks without the services that the steps have removed, and with those that they have scaled up."""
    remaining = {}
    for name, model in models.items():
        kept = {key: service for key, service in model["services"].items() if f"{name}_{key}" in services}
        for key, service in kept.items():
            if section(service, "deploy").get("replicas") == 0:
                mode = services[f"{name}_{key}"]["Spec"]["Mode"]
                service["deploy"]["replicas"] = section(mode, "Replicated").get("Replicas", 0)
        if kept:
            remaining[name] = model | {"services": kept}
    return remaining


def _require_adapted(models: Mapping[str, Model], services: Mapping[str, Document]) -> None:
    """Raise StackRefused unless the steps have deployed a stack, and each of them through the `docker` command."""
    namespaces = {section(service["Spec"], "Labels").get(NAMESPACE_LABEL) for service in services.values()}
    if unseen := sorted(filter(None, namespaces - models.keys())):
        text = message(
            "The deploy steps deployed {names:,} without the `docker` command in PATH, so the lab cannot adapt that.",
            names=unseen,
        )
        raise StackRefused(message("{first} {then}", first=text, then=_USE_STACKS))
    if not models:
        text = message("The deploy steps left no stack that `docker stack deploy` has deployed.")
        raise StackRefused(message("{first} {then}", first=text, then=_USE_STACKS))


def _require_same_stacks(models: Mapping[str, Model], context: DrillContext) -> None:
    """Raise StackRefused if the services or stores differ from those that the drill has learnt from its first lab."""
    assert context.spec.deployment, "the stacks are known"
    names = []
    for deployed in (context.spec.deployment.stacks, models):
        stacks = {name: DeployedStack(name, model, context.spec) for name, model in deployed.items()}
        names.append(set(_list_names(stacks)))
    if different := sorted(names[0] ^ names[1]):
        text = message(
            "The deploy steps do not deploy the same each time, so the lab cannot tell what to check: {names:,}. "
            "Give what varies a fixed value under `variables`.",
            names=different,
        )
        raise StackRefused(text)


def _list_names(stacks: Mapping[str, ComposeFile]) -> Iterator[str]:
    for name, stack in stacks.items():
        yield from (f"{name}_{key}" for key in stack.services)
    yield from (mount.name for mount in list_mounts(stacks))
