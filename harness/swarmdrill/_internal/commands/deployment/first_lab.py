"""Run a drill's `deploy` steps in a lab of their own, and record what they deploy.

The drill's own labs then start from a complete request, as with `stacks`: they have the images, shares and checks
before the steps run again.
"""

from swarmdrill._internal.base import trace
from swarmdrill._internal.commands.deployment.ports import find_answering_ports
from swarmdrill._internal.execution import servers
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.context import DrillContext, DrillRequest
from swarmdrill._internal.pipeline.deploy import prepare_lab
from swarmdrill._internal.pipeline.deploy_steps import run_deploy_steps
from swarmdrill._internal.request.deployment import ObservedDeployment
from swarmdrill._internal.request.drill_file import Data, LoadedDrill


def reduce_to_deployment(drill: LoadedDrill) -> LoadedDrill:
    """Return the drill without the entries that name services or volumes, which are not known yet."""
    keep = [path for path in drill.spec.keep if path.startswith("/")]
    changes = {"keep": keep, "data": Data(), "probes": [], "stacks": [], "procedure": None}
    return drill.with_spec(drill.spec.model_copy(update=changes))


def observe_deployment(request: DrillRequest, cluster: Cluster, client: Machine) -> ObservedDeployment:
    """Raises UsageProblem if a step fails or the lab cannot run what it deploys, and otherwise LabBroken."""
    context = DrillContext.create(request, cluster, client)
    with servers.attribute_errors_to_failed_servers(cluster):
        prepare_lab(context)
        deployed = run_deploy_steps(context)
    with trace.phase("find the ports that answer"):
        ports = find_answering_ports(context, deployed.models)
    images = deployed.adapter.images
    return ObservedDeployment(
        deployed.models, images.mentioned, sorted(images.built), deployed.adapter.missing_paths, ports
    )
