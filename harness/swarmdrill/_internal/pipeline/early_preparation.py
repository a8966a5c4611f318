"""Do the parts of a lab's preparation that need no machine while the machines boot."""

from contextlib import suppress

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.images.exports import list_host_images, start_exports
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.isolation import IsolatingProvider
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.pipeline.context import DrillRequest


def prepare_during_boot(request: DrillRequest, lab: Lab) -> None:
    """Start the images' export and the firewall. The deployment does whatever is left. Raises LabBroken."""
    start_exports(list_host_images(request.stacks), lab)
    provider = registry.provider_of_lab(lab)
    if isinstance(provider, IsolatingProvider) and provider.has_firewall:
        with suppress(UsageProblem):  # the deployment reports it, as a mistake in the drill
            network.isolate(request.drill.spec.lab, lab)
