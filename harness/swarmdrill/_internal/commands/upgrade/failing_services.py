"""Refuse to rehearse with a service that fails before the upgrade, because a GO would say nothing about it."""

from collections.abc import Mapping

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.upgrade.job import UpgradeResults
from swarmdrill._internal.commands.upgrade.restored.specs import image_name
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.pipeline import failing_services
from swarmdrill._internal.pipeline.context import Deployment, DrillContext


def find_startup_errors(deployment: Deployment, *, is_swarm_copy: bool) -> dict[str, str]:
    """Return the task error of each service that fails in the baseline."""
    services = deployment.services_that_never_ran
    if is_swarm_copy and deployment.baseline.state:  # leave out its stand-ins, and the services that the lab stopped
        objects = deployment.baseline.state.objects_with_prefix("service/")
        stand_ins = {each.name for each in objects if image_name(each.fields) == WORKLOAD_IMAGE}
        services = {name: each for name, each in services.items() if each.wanted and name not in stand_ins}
    return failing_services.read_startup_errors(services)


def require_excused(context: DrillContext, results: UpgradeResults, errors: Mapping[str, str]) -> None:
    """Record an assumption for each failing service. `errors` has their task errors.

    Raises UsageProblem unless `--allow-failing` or the drill names them all, or LabBroken if the lab is at fault.
    """
    failing_services.require_excused(context, errors, _describe_refusal, results.plan.request.allow_failing)
    results.notes.assumptions += [
        message("assumes that {service} survives the upgrade; it never ran in the lab: {why}", service=name, why=why)
        for name, why in errors.items()
    ]


def _describe_refusal(service: str, why: str) -> Message:
    return message(
        "{service} does not run even before the upgrade: {why}. Fix it, or rehearse without it: "
        "--allow-failing={service}",
        service=service,
        why=why,
    )
