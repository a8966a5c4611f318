"""Take a node or a service down for the time of a backup, without changing the swarm's objects.

A data service has a store (a volume or bind mount), or a query (a command in drill.yaml that prints its data).
"Listed" means under `data:` in drill.yaml.
"""

import shlex
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import PurePosixPath

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.certify.faults.injection import Injection, Injector, NotApplicable
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.data.containers import all_containers, running_containers
from swarmdrill._internal.execution.roles import wait_for_members
from swarmdrill._internal.judge.data_model import ON_SHARE
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.request.stacks.constraints import HOSTNAME, LABEL_PREFIX, Constraint

_DOWN_SECONDS = 90  # how long to wait for an outage to take effect
_MIN_MANAGERS_TO_LOSE_ONE = 3
_CHAIN = "SWARMDRILL-NODE-DOWN"  # the iptables chain that isolates a node
# A wrapper around runc that refuses to create one service's containers. containerd looks runc up in PATH every time,
# so it finds the wrapper first, even after a restart. The empty `for` loop leaves the last argument, the container id.
_RUNC_WRAPPER = "/usr/local/sbin/runc"
_RUNC_SCRIPT = """#!/bin/sh
for container; do :; done
case " $* " in *" create "*)
    if grep -qsF {label} {data_root}/containers/"$container"/config.v2.json; then
        echo "swarmdrill keeps this service down" >&2
        exit 1
    fi
esac
exec {runc} "$@"
"""


def plan_node_outage(deployment: Deployment, operator: Operator) -> list[Injector]:
    """Plan the outage of the worker or follower that runs the most services with data. Raises NotApplicable."""
    roles = deployment.context.roles
    followers = roles.machines_for("followers") if len(roles.cluster.managers) >= _MIN_MANAGERS_TO_LOSE_ONE else ()
    # Spare the leader, and the follower that runs the backup's steps with `on: any-follower`.
    stoppable = [*roles.cluster.workers, *(each for each in followers if each.name != roles.any_follower)]
    if not stoppable:
        raise NotApplicable(message("It needs a worker, or three managers"))
    nodes_by_service = _nodes_by_data_service(deployment, listed_only=True)
    services_on: dict[Machine, list[str]] = {}  # the data services of each node
    for node in stoppable:
        services_on[node] = [service for service, node_names in nodes_by_service.items() if node.name in node_names]
    # If Swarm moved a task away from its data, the backup procedure would be blamed. A pinned task cannot move.
    candidates = [node for node in stoppable if all(_keeps_its_data(deployment, each) for each in services_on[node])]
    if not candidates:
        raise NotApplicable(message("Swarm would move a service away from its data. Pin the service to its node."))
    # Choose the node with the most data services. In a tie, prefer a manager: it has a swarm state to back up.
    node = max(candidates, key=lambda each: (len(services_on[each]), each in followers))
    return [partial(_node_down, deployment, operator, node)]


def plan_service_outage(deployment: Deployment, operator: Operator) -> list[Injector]:
    """Choose a service that holds data, preferring one that is queried, as a database is. Raises NotApplicable."""
    with_listed_data = _nodes_by_data_service(deployment, listed_only=True)
    with_any_data = _nodes_by_data_service(deployment, listed_only=False)
    if not with_any_data:
        raise NotApplicable(message("No running service holds data"))
    data = deployment.context.data_tracker.baseline
    with_anonymous_volume = {each.service for each in data.stores if each.is_anonymous and each.is_listed}
    pinned = [each for each in (with_listed_data or with_any_data) if _keeps_its_data(deployment, each)]
    if not pinned:
        raise NotApplicable(message("Swarm would move a service away from its data. Pin the service to its node."))
    candidates = [each for each in pinned if each not in with_anonymous_volume]
    if not candidates:
        raise NotApplicable(message("Stopping the service would lose the data in its anonymous volume"))
    queried = {each.service for each in data.queries.values()}
    queried |= {each.service for each in data.databases.values() if each.is_listed}
    # A backup service mounts the data too, but its own outage does not test how it copes with a missing source.
    likely_backups = _find_likely_backup_services(deployment)
    service = min(candidates, key=lambda each: (each not in queried, each in likely_backups))
    return [partial(_service_down, deployment, operator, service)]


def find_replaceable_backup_services(deployment: Deployment) -> list[str]:
    """Return the services that run backup steps, and whose containers can be replaced without a risk to the data."""
    context = deployment.context
    data = context.data_tracker.baseline
    used = {each.service for each in context.step_runner.runs if each.phase == "backup"}
    used -= {each.service for each in data.queries.values()}
    used -= {each.service for each in data.databases.values() if each.is_listed}
    used -= {each.service for each in data.stores if each.is_anonymous and each.is_listed}
    services = deployment.baseline.services or {}
    restarting = (name for name, each in services.items() if name in used and each.running and each.always_restarts)
    return [name for name in restarting if _is_pinned(deployment, name)]


def _find_likely_backup_services(deployment: Deployment) -> set[str]:
    """Return the running services that mount a `keep` path, or that mount the data only to read it."""
    context = deployment.context
    keep_paths = [PurePosixPath(each) for each in context.spec.keep]
    stores = context.data_tracker.baseline.stores
    data_stores = [each for each in stores if each.is_listed] or stores
    services = set()
    for container in all_containers(context.cluster):
        volumes = PurePosixPath(context.cluster.machine(container.machine).data_root(), "volumes")
        sources = [volumes / each.source for each in container.mounts]  # a bind's absolute source replaces the prefix
        mounts_keep = any(
            each.is_relative_to(path) or path.is_relative_to(each) for each in sources for path in keep_paths
        )
        writes_data = any(mount and mount.writable for mount in map(container.mount_of, data_stores))
        if mounts_keep or not writes_data:
            services.add(container.service)
    return services


def _nodes_by_data_service(deployment: Deployment, *, listed_only: bool) -> dict[str, set[str]]:
    """Return the nodes of each long-running data service. Without `listed_only`, unlisted volumes count too."""
    data = deployment.context.data_tracker.baseline
    services = deployment.baseline.services or {}  # one with `completed` tasks (exit status 0) is not long-running
    stores = {each.name for each in data.stores if each.is_listed}
    if not listed_only:
        stores |= {each.name for each in data.stores if each.policy == "unlisted" and each.kind == "volume"}
    nodes: defaultdict[str, set[str]] = defaultdict(set)
    for copy in data.originals:  # the stores on each node at the time of the baseline
        if copy.store in stores:
            for service in copy.services:
                tasks = services[service].running if copy.machine == ON_SHARE and service in services else ()
                nodes[service] |= {each.machine for each in tasks} or {copy.machine}
    for query in data.queries.values():
        nodes[query.service].add(query.machine)
    return {name: nodes[name] for name in sorted(nodes) if name in services and not services[name].completed}


def _keeps_its_data(deployment: Deployment, service: str) -> bool:
    """Return whether a new task of the service finds its data: all of that is on shares, or the task cannot move."""
    data = deployment.context.data_tracker.baseline
    stores = {each.name for each in data.stores if each.is_listed or each.kind == "volume" or each.share}
    locations = {each.machine for each in data.originals if service in each.services and each.store in stores}
    return locations == {ON_SHARE} or _is_pinned(deployment, service)


def _is_pinned(deployment: Deployment, service: str) -> bool:
    """Return whether the service's tasks cannot move: it is global, or its constraints match at most one node."""
    state = deployment.baseline.state
    assert state, "a baseline is complete"
    spec = next(each for each in state.objects_with_prefix("service/") if each.name == service).fields["Spec"]
    constraints = [*map(Constraint.parse, spec["TaskTemplate"].get("Placement", {}).get("Constraints") or ())]
    eligible_node_count = 0
    for node in state.objects_with_prefix("node/"):
        labels = {LABEL_PREFIX + key: value for key, value in (node.fields["Spec"].get("Labels") or {}).items()}
        attributes = {"node.id": node.id, HOSTNAME: node.hostname or node.name, **labels}
        if all(each.is_satisfied_by(node.name, attributes) for each in constraints):
            eligible_node_count += 1
    return "Global" in spec["Mode"] or eligible_node_count <= 1


@contextmanager
def _node_down(deployment: Deployment, operator: Operator, node: Machine) -> Iterator[Injection]:
    roles = deployment.context.roles
    why = message("take the node down")
    services = sorted({each.service for each in running_containers(node) if each.service})
    peers = ",".join(each.address for each in roles.all_machines if each != node)
    jump_rules = (f"INPUT -s {peers} -j {_CHAIN}", f"OUTPUT -d {peers} -j {_CHAIN}")
    # Cut the node off from its peers. Reject TCP, as the network does when a host is off: dropping would only make
    # clients wait for their timeouts. Let TCP resets pass, or the chain would also block its own rejections.
    rules = [f"-N {_CHAIN}", f"-A {_CHAIN} -p tcp --tcp-flags RST RST -j ACCEPT"]
    rules += [f"-A {_CHAIN} -p tcp -j REJECT --reject-with tcp-reset", f"-A {_CHAIN} -j DROP"]
    rules += [f"-I {jump}" for jump in jump_rules]
    node.run(" && ".join(f"iptables -w {rule}" for rule in rules), why=why)
    node.stop_docker()
    others = roles.cluster.of_machines([each for each in roles.cluster.machines if each != node])  # a smaller cluster

    def poll_listed_as_down() -> Answer[None]:
        is_down = any(each.hostname == node.name and each.state == "down" for each in wait_for_members(others))
        return Done(None) if is_down else NotYet(message("{machine} is still listed as ready", machine=node))

    others.wait(message("{machine} is listed as down", machine=node), poll_listed_as_down, seconds=_DOWN_SECONDS)
    if roles.client.run(f"ssh -o ConnectTimeout=5 {node.name} true", why=why, check=False).exit_status == 0:
        raise LabBroken(message("{machine} can still be reached", machine=node))
    effect = message("{machine} refused connections, and the managers listed it as down", machine=node)
    yield Injection(effect, node_down=node, stopped_services=services)  # the backup runs here
    undo = [f"-D {jump}" for jump in jump_rules] + [f"-F {_CHAIN}", f"-X {_CHAIN}"]  # unhook, empty, delete the chain
    node.run("; ".join(f"iptables -w {each}" for each in undo), why=message("bring the node back"), check=False)
    operator.start_engines([node])
    operator.restart_stopped_services(services)  # those that Swarm may not restart by itself
    operator.start_containers([node])


@contextmanager
def _service_down(deployment: Deployment, operator: Operator, service: str) -> Iterator[Injection]:
    cluster = deployment.context.cluster

    def containers_on(machine: Machine) -> Sequence[str]:
        return [each.id for each in running_containers(machine) if each.service == service]

    def block_and_kill_containers(machine: Machine) -> None:
        runc = machine.shell.quietly("command -v runc").strip()
        if runc == _RUNC_WRAPPER:
            raise LabBroken(message("{path} exists already on {machine}", path=runc, machine=machine))
        label = shlex.quote(f'"com.docker.swarm.service.name":"{service}"')  # as it appears in a container's config
        script = _RUNC_SCRIPT.format(label=label, data_root=machine.data_root(), runc=shlex.quote(runc))
        machine.shell.quietly(f"cat | install /dev/stdin {_RUNC_WRAPPER}", script)
        if containers := containers_on(machine):
            # Kill, not stop: a task that exits 0 would count as finished work, and no longer be checked.
            machine.engine.docker("kill", *containers, why=message("take the service down"))

    def describe_if_running(machine: Machine) -> Message:
        text = message("{service} still runs on {machine}", service=service, machine=machine)
        return text if containers_on(machine) else NO_MESSAGE

    cluster.on_each(block_and_kill_containers, cluster.machines)
    what = message("{service} has no running task", service=service)
    cluster.wait_for_each(what, describe_if_running, seconds=_DOWN_SECONDS, machines=cluster.machines)
    effect = message("{service} had no running task before and after the backup", service=service)
    yield Injection(effect, stopped_services=[service])  # the backup runs here
    still_running = [text for text in cluster.on_each(describe_if_running, cluster.machines).values() if text]
    cluster.on_each(lambda machine: machine.shell.quietly(f"rm {_RUNC_WRAPPER}"), cluster.machines)
    operator.restart_stopped_services([service])
    if still_running:  # the service came back during the backup, so the outage was not tested
        raise LabBroken(still_running[0])
