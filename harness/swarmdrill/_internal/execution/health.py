"""Read a lab's health, to tell failures of the lab or of Docker from those of the user's procedure."""

import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import join_messages
from swarmdrill._internal.execution import docker_failures, servers
from swarmdrill._internal.execution.background import read_watcher_log
from swarmdrill._internal.execution.network_mounts import find_mount_failure, list_output
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge import attribution
from swarmdrill._internal.judge.engine_log import engine_exits
from swarmdrill._internal.judge.reasons import Reason, without_warnings
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.observe.health import read_health

# Docker adds neither rules to these chains nor such routes, so any that are there come from a step.
_LIST_BLOCKING_RULES = (
    "{ iptables -S INPUT; iptables -S OUTPUT; ip route; } | grep -E 'DROP|REJECT|blackhole|unreachable' || true"
)
# A machine that takes longer to list its processes is overloaded. Emulated machines that lost their leader on a busy
# host took 4 s. The limit is not scaled for slow labs, because SwarmKit's timeouts are not either.
OVERLOADED_SECONDS = 2.0


def find_overloaded_machines(cluster: Cluster) -> Sequence[str]:
    """Return the machines that are too slow twice in a row. Managers in that state lose their leader."""

    def is_slow(machine: Machine) -> bool:
        began = time.monotonic()
        try:
            dockerd_pids(machine)  # lists processes; only its duration matters
        except LabBroken:
            return False  # unreachable, which `read_health` reports
        return time.monotonic() - began > OVERLOADED_SECONDS

    overloaded_by_name = cluster.on_each(lambda machine: is_slow(machine) and is_slow(machine), cluster.machines)
    return [name for name, is_overloaded in overloaded_by_name.items() if is_overloaded]


def find_crashed_machines(cluster: Cluster, earlier_logs: Mapping[str, Sequence[tuple[float, str]]]) -> Sequence[str]:
    """Return the machines that stopped without a shutdown, according to the log of their `watch-engine` script.

    `earlier_logs` has that log's (time, event) pairs from before the disaster, for machines that cannot be read now.
    """

    def has_crashed(machine: Machine) -> bool:
        try:
            return any(line.endswith(" crashed") for line in read_watcher_log(machine, "watch-engine"))
        except LabBroken:
            return False

    crashed_now = {name for name, is_crashed in cluster.on_each(has_crashed, cluster.machines).items() if is_crashed}
    crashed_earlier = {name for name, log in earlier_logs.items() if any(event == "crashed" for _, event in log)}
    return sorted(crashed_now | crashed_earlier)


def read_drill_health(
    cluster: Cluster,
    reasons: Sequence[Reason] = (),
    step_runs: Sequence[StepRun] = (),
    earlier_watcher_logs: Mapping[str, Sequence[tuple[float, str]]] | None = None,
    intended_faults: Collection[attribution.MachineFault] = attribution.SCRIPTABLE_FAULTS,
) -> attribution.LabHealth:
    """Return the machines' health, with power losses, overload, failed lab servers and known Docker bugs.

    `reasons` are the drill's failures. `intended_faults` are those that the user's steps may cause on purpose.
    """
    with trace.polling():  # marks these commands as swarmdrill's own reads
        machines = read_health(cluster, intended_faults).machines
        reachable = cluster.of_machines([cluster.machine(each.name) for each in machines if not each.unreachable])
        logs = docker_failures.read_engine_logs(reachable)
        crashed_names = find_crashed_machines(reachable, earlier_watcher_logs or {})
        overloaded_names = find_overloaded_machines(reachable)
        heartbeat_races = tuple(docker_failures.find_heartbeat_races(reachable, reasons))
        is_partitioned = any(each.cut_off_from for each in machines)  # `cut_off_from`: the peers that it cannot reach
        # A partition that a step's own firewall rules explain is intended, and not the lab's failure.
        is_firewalled = is_partitioned and any(map(_has_firewall, reachable.machines))
        firewall_faults = {attribution.MachineFault.NETWORK} if is_firewalled else set()

    def add_details(health: attribution.MachineHealth) -> attribution.MachineHealth:
        name = health.name
        if not health.exits and name in logs:  # `read_health` lists how dockerd runs ended only after an unexpected end
            health = replace(health, exits=engine_exits(logs[name].text, running=True))
        intended = health.intended | firewall_faults
        return replace(health, intended=intended, lost_power=name in crashed_names, overloaded=name in overloaded_names)

    docker_bugs = (
        *docker_failures.find_bugs_in_logs(logs, step_runs),
        *docker_failures.find_bugs_in_steps(step_runs),
        *docker_failures.find_bugs_in_tasks(reasons),
        *docker_failures.find_bugs_in_nodes(reasons),
        *heartbeat_races,
    )
    server_failures = servers.read_server_failures(cluster)
    if failures := without_warnings(reasons):  # a script may have ignored the error, or left the mount to a task
        server_failures += tuple(
            find_mount_failure(cluster, [*list_output(step_runs), *(each.text for each in failures)])
        )
    return attribution.LabHealth(tuple(map(add_details, machines)), docker_bugs, server_failures)


def _has_firewall(machine: Machine) -> bool:
    try:
        return bool(machine.shell.quietly(_LIST_BLOCKING_RULES).strip())
    except LabBroken:
        return False


def require_healthy_lab(
    cluster: Cluster,
    findings: Iterable[str] = (),
    intended_faults: Collection[attribution.MachineFault] = attribution.SCRIPTABLE_FAULTS,
    *,
    reasons: Sequence[Reason] = (),
) -> None:
    """Raise LabBroken if the lab itself is faulty. The error names the fault, followed by the `findings` so far.

    Overload and known Docker bugs raise only if they explain all `reasons`, the failures that the caller would report.
    Any other engine crash does not raise: it may be the fault of the version under test, which the caller must report.
    """
    health = read_drill_health(cluster, reasons, intended_faults=intended_faults)
    causes = {each.cause for each in reasons}
    if not all(map(attribution.is_timeout, reasons)):  # overload explains only timeouts, so disregard it
        health = replace(health, machines=tuple(replace(each, overloaded=False) for each in health.machines))
    blame = attribution.find_culprit(causes, health)
    is_docker_blamed = blame.culprit is attribution.Culprit.DOCKER  # for a known bug (in `health.docker`) or a crash
    is_known_bug = is_docker_blamed and attribution.is_explained_by_docker(causes, health.docker)
    if blame.culprit is attribution.Culprit.LAB or is_known_bug:
        raise LabBroken(join_messages([*blame.explanation, *findings]))
