"""Check the host's inotify limit, which bounds the number of container nodes because each runs systemd.

The kernel counts instances per user, and all containers belong to one user (inotify(7), max_user_instances). Without a
free instance, systemd exits silently at startup. Many parallel labs exhaust the default of 128.
"""

from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.host.tools import ToolStatus

LIMIT_FILE = Path("/proc/sys/fs/inotify/max_user_instances")
RECOMMENDED_LIMIT = 1024  # allows more parallel labs than any test host has run (ten labs of seven machines)
INSTANCES_PER_MACHINE = 4  # measured with a running engine: three for systemd, one for containerd
RESERVED_INSTANCES = 24  # left for the host's own services that run as the same user


def instance_limit() -> int:
    return int(LIMIT_FILE.read_text(encoding="ascii"))


def max_nodes() -> int:
    return max(0, instance_limit() - RESERVED_INSTANCES) // INSTANCES_PER_MACHINE


def check_inotify_limit() -> ToolStatus:
    current = instance_limit()
    too_low = message(
        "the limit is {there}, enough for {machines} nodes; raise it to {enough} to run more",
        there=current,
        machines=max_nodes(),
        enough=RECOMMENDED_LIMIT,
    )
    return ToolStatus(version=str(current), problem=too_low if current < RECOMMENDED_LIMIT else "")


def require_capacity(node_count: int) -> None:
    """Raise UsageProblem unless the limit allows `node_count` container nodes."""
    if max_nodes() < node_count:
        problem = message(
            "{wanted} container nodes need {needed} inotify instances, but this host allows {there}: run "
            "`{setup}`, or `sysctl -w fs.inotify.max_user_instances={enough}` as root, or use fewer labs at a "
            "time",
            wanted=node_count,
            needed=node_count * INSTANCES_PER_MACHINE + RESERVED_INSTANCES,
            there=instance_limit(),
            setup=suggest_command("setup"),
            enough=RECOMMENDED_LIMIT,
        )
        raise UsageProblem(problem)
