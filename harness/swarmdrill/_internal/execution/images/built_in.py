"""Put the lab's built-in image back on a node on which a step has pruned it."""

from contextlib import suppress

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.images.loading import LOAD_SECONDS
from swarmdrill._internal.lab.swarm.api.lists import IMAGES
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.request.stacks.substitutes import STAND_IN_IMAGE

_LIST_SECONDS = 2
# A unit loads the image after Docker has started. `upgrade` learns from that unit's log that the image was lost.
_LOAD = "systemctl list-jobs swarmdrill-workload.service | grep -q workload || load-workload"
_ARCHIVE = "/usr/share/swarmdrill/workload.tar"
_WHY = message("load the lab's own image")


def reload_built_in_image(node: Machine, *, is_stand_in: bool) -> None:
    """Load the image if the node lacks it. A node or an engine that does not answer is left to the checks."""
    with suppress(DaemonError, LabBroken):
        if _find_image_id(node, STAND_IN_IMAGE if is_stand_in else WORKLOAD_IMAGE):
            return
        if is_stand_in:
            _load_as_stand_in(node)
        else:
            node.run(_LOAD, why=_WHY, timeout=LOAD_SECONDS)


def _load_as_stand_in(node: Machine) -> None:
    """The archive has the name that one of the user's images has taken, so give that name back afterwards."""
    users_image = _find_image_id(node, WORKLOAD_IMAGE)
    node.engine.typed(f"load --quiet --input {_ARCHIVE}", why=_WHY, timeout=LOAD_SECONDS).or_raise()
    node.engine.docker("tag", WORKLOAD_IMAGE, STAND_IN_IMAGE, why=_WHY).or_raise()
    give_back = ("tag", users_image) if users_image else ("rmi",)
    node.engine.docker(*give_back, WORKLOAD_IMAGE, why=_WHY).or_raise()


def _find_image_id(node: Machine, name: str) -> str:
    images = node.engine.listed(IMAGES, {"reference": name}, why=_WHY, timeout=_LIST_SECONDS).rows()
    return images[0]["ID"] if images else ""
