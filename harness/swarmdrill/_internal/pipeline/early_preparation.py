"""Do the parts of a lab's preparation that need no machine while the machines boot."""

from swarmdrill._internal.execution.images.exports import list_host_images, start_exports
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.pipeline.context import DrillRequest


def prepare_during_boot(request: DrillRequest, lab: Lab) -> None:
    """Start the images' export. The deployment does whatever is left."""
    start_exports(list_host_images(request.stacks), lab)
