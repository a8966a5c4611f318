"""Collect diagnostics after a failure: each machine's engine log, view of the swarm and list of state files."""

from functools import partial

from swarmdrill._internal.backup.layout import SWARM_DIR
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message, message_from_error
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.machine import FIND_DATA_ROOT, Machine
from swarmdrill._internal.lab.swarm.replies import DockerCallFailed

DIAGNOSTICS_SECONDS = 20
_REASON = message("collect diagnostics")
# Names, sizes and hashes only: the raft files and keys never leave the machine.
_LIST_STATE_FILES = (
    f"find {FIND_DATA_ROOT}/swarm {SWARM_DIR}-* -type f -printf '%s\\t%M\\t%TT\\t' -exec sha256sum {{}} \\; 2>&1"
)
_DOCKER_COMMANDS = ("info", "node ls", "service ps --no-trunc $(docker service ls --quiet)")


def collect_diagnostics(cluster: Cluster, log_mark: LogMark) -> None:
    """Add each machine's diagnostics to the run's trace, with its engine log from `log_mark` on.

    An unreachable machine is only noted, because an error here would hide the original failure.
    """

    def collect_from(machine: Machine) -> None:
        record = partial(trace.observe, machine=machine.name)
        try:
            engine_log = log_mark.read_since(machine)
            record(message("{machine}: engine log since the scenario began", machine=machine), engine_log)
            for line in _DOCKER_COMMANDS:
                record(message("{machine}: docker {line}", machine=machine, line=line), _docker_output(machine, line))
            listing = machine.run(_LIST_STATE_FILES, check=False, timeout=DIAGNOSTICS_SECONDS, why=_REASON)
            record(message("{machine}: state directory: size, mode, time, sha256", machine=machine), listing.stdout)
        except LabBroken as problem:
            record(message("{machine} does not answer", machine=machine), message_from_error(problem))

    with trace.step("state of each node after the failure"):
        cluster.on_each(collect_from, cluster.machines)


def _docker_output(machine: Machine, line: str) -> str:
    """Return a docker command's output, or its error, so that the remaining diagnostics are still collected."""
    try:
        reply = machine.engine.typed(line, timeout=DIAGNOSTICS_SECONDS, why=_REASON)
    except DockerCallFailed as problem:
        return problem.stderr
    return reply.stdout + reply.stderr


def record_boot_log(lab: Lab) -> None:
    """Add Vagrant's output from a failed boot to the trace."""
    if lab.vagrant_log.exists():
        trace.observe(message("Vagrant output"), lab.vagrant_log.read_text(errors="replace"))
