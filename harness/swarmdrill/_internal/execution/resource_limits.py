"""Name the services whose resource limits the lab does not enforce.

On a cgroup v1 host, container nodes get a cgroup v2 hierarchy without controllers (see `node-init`). Docker then
discards a task's limits, and Swarm does not report that.
"""

from collections.abc import Iterator
from contextlib import suppress

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, ListEndpoint
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.request.stacks.resolved import section

_INFO = ListEndpoint("info", "/info", {})
# By the limit's field in a service: the flag of `docker info` that shows support for it, and its name.
_LIMITS = {
    "MemoryBytes": ("MemoryLimit", message("memory limits")),
    "NanoCPUs": ("CpuCfsQuota", message("CPU limits")),
    "Pids": ("PidsLimit", message("process limits")),
}
_WHY = message("check whether resource limits are enforced")


def describe_unenforced_limits(manager: Machine) -> list[Message]:
    """Return a note if any limit has no effect. It skips an engine that does not answer, which other checks report."""
    with suppress(DaemonError, LabBroken), trace.polling(), trace.hiding_command_output():
        if unenforced := sorted(_find_unenforced_limits(manager)):
            note = message(
                "{names:,}: this lab does not enforce {limits:,} (use a cgroup v2 host or VMs)",
                names=[*dict.fromkeys(name for name, _ in unenforced)],
                limits=[*dict.fromkeys(limit for _, limit in unenforced)],
            )
            return [note]
    return []


def _find_unenforced_limits(manager: Machine) -> Iterator[tuple[str, Message]]:
    specs = (each["Spec"] for each in manager.engine.listed(SERVICES.full_documents, why=_WHY).documents())
    limits = {each["Name"]: section(each, "TaskTemplate", "Resources", "Limits") for each in specs}
    if not any(limits.values()):
        return
    (info,) = manager.engine.listed(_INFO, why=_WHY).documents()  # all nodes of a lab have the same kernel
    for field, (flag, name) in _LIMITS.items():
        if not info.get(flag):
            yield from ((service, name) for service in limits if limits[service].get(field))
