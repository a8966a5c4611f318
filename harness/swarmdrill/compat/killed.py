"""Legacy API: detect killed and unresponsive Docker engines. Superseded by `pipeline.health`."""

from collections.abc import Sequence

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.engine_log import ExitKind
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import EngineError, EngineSilent
from swarmdrill._internal.observe.health import read_health


def killed(cluster: Cluster) -> Sequence[str]:
    """Name the reachable machines whose engines are down after a kill (no cause logged) or resource exhaustion."""
    machines = read_health(cluster).machines
    fatal = (ExitKind.KILLED, ExitKind.EXHAUSTED)
    return [each.name for each in machines if any(end.kind in fatal and not end.restarted for end in each.exits)]


def require_none(cluster: Cluster) -> None:
    """Raise LabBroken if an engine was killed, because the drill under test is then not to blame."""
    if names := killed(cluster):
        raise LabBroken(message("Docker was killed on {machines:,} by an unknown process", machines=names))


def silent(cluster: Cluster) -> Sequence[str]:
    """Return the names of the machines whose engines time out on a swarm status query, which needs no leader."""

    def is_silent(machine: Machine) -> bool:
        try:
            listing.swarm_info(machine.engine, why=message("read the node's swarm status"))
        except (EngineError, LabBroken) as problem:
            return is_late(problem)
        return False

    return [name for name, timed_out in cluster.on_each(is_silent, cluster.machines).items() if timed_out]


def is_late(problem: Exception) -> bool:
    """Whether `problem` is a timeout of a running engine, as opposed to an engine that has exited."""
    return isinstance(problem, EngineSilent) and not problem.is_connection_failure
