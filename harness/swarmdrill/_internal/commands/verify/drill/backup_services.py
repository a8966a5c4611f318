"""Keep the stacks' own backup services from adding a backup of the lab to the real one.

Their processes are stopped, but their containers keep running, because a restore may run its commands in them.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.data.containers import running_containers
from swarmdrill._internal.execution.roles import current_leader
from swarmdrill._internal.execution.service_tasks import ENDED_STATES
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, TASKS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.monitoring.probe_counts import port_of
from swarmdrill._internal.preflight.real_restore import list_suspected_writers
from swarmdrill._internal.request.backup_services.recognition import recognise_backup_service
from swarmdrill._internal.request.backup_services.silencing import silence_backup_service
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.stacks.resolved import ResolvedStack, section
from swarmdrill._internal.request.stacks.stack_service import list_services

_WHY = message("keep the backup services from writing")
# A dump that is stopped halfway would keep its locks, so give its connections (state 01) 30 s to close.
_WAIT_FOR_CONNECTIONS = (
    "for _ in $(seq 60); do cat /proc/{pid}/net/tcp* | awk '$4 == \"01\"' | grep -q . || break; sleep 0.5; done"
)
_WAIT_SECONDS = 120
_STOP_ROUNDS = 5  # a process may start another before it is stopped


@dataclass(frozen=True)
class BackupWriters:
    """The services that may write backups. Those that are not also part of the application can be `stoppable`."""

    names: frozenset[str] = frozenset()
    stoppable: frozenset[str] = frozenset()
    unconfirmed: frozenset[str] = frozenset()  # they only look like backup services, so they keep running
    idle_containers: frozenset[str] = frozenset()  # the ids of those that have ended or were stopped

    @classmethod
    def of(cls, declared: DeclaredData) -> BackupWriters:
        spec = declared.drill.spec
        stacks = {name: stack for name, stack in declared.stacks.items() if isinstance(stack, ResolvedStack)}
        services = list_services(stacks)
        names = {service.name for service in services if recognise_backup_service(service)}
        for entry in spec.redirect:
            names |= declared.resolve_services(entry)
        stepped = {name for step in spec.backup for name in declared.resolve_services(step.service or "")}
        names |= stepped & declared.backup_agents & _list_destination_users(declared)
        application, suspected = _list_application(declared), list_suspected_writers(services) - names
        return cls(frozenset(names | suspected), frozenset(names - application), frozenset(suspected - application))

    def adapt(self, stacks: Mapping[str, ComposeFile]) -> None:
        """Change the stacks so that Swarm leaves the stoppable services' tasks alone."""
        for stack_name, stack in stacks.items():
            for key, service in (stack.adaptation.model or {}).get("services", {}).items():
                if f"{stack_name}_{key}" in self.stoppable:
                    silence_backup_service(service)
                    stack.adaptation = replace(stack.adaptation, silenced=stack.adaptation.silenced | {key})

    def stop(self, cluster: Cluster) -> BackupWriters:
        """Stop the processes of their current tasks. Raises DaemonError or LabBroken."""
        if not self.names:
            return self

        def stop_on(node: Machine) -> list[str]:
            ids = [container.id for container in running_containers(node) if container.service in self.stoppable]
            for container_id in ids:
                _stop_processes(node, container_id)
            return ids

        stopped = cluster.on_each(stop_on, cluster.machines).values()
        ended = frozenset(self._list_containers(cluster, only_ended=True))
        return replace(self, idle_containers=ended.union(*stopped))

    def list_active(self, cluster: Cluster) -> list[str]:
        """Return the services that have had a working task since `stop`. Raises DaemonError or LabBroken."""
        containers = self._list_containers(cluster) if self.names else {}
        return sorted({service for id_, service in containers.items() if id_ not in self.idle_containers})

    def _list_containers(self, cluster: Cluster, *, only_ended: bool = False) -> dict[str, str]:
        """Return the service of each container in their task history; none if the swarm has no leader."""
        if not (leader := current_leader(cluster)):
            return {}
        engine = cluster.machine(leader).engine
        services = {row["ID"]: row["Name"] for row in engine.listed(SERVICES, why=_WHY).rows()}
        containers = {}
        for task in engine.listed(TASKS.full_documents, why=_WHY).documents():
            container = section(task["Status"], "ContainerStatus").get("ContainerID")
            is_wanted = not only_ended or task["Status"]["State"] in ENDED_STATES
            if container and is_wanted and services.get(task["ServiceID"]) in self.names:
                containers[container] = services[task["ServiceID"]]
        return containers


def _stop_processes(node: Machine, container_id: str) -> None:
    def list_pids() -> list[str]:  # none if the container has ended meanwhile
        output = node.engine.docker("top", container_id, "-o", "pid", why=_WHY).stdout
        return [word for word in output.split() if word.isdecimal()]

    if pids := list_pids():
        node.run(_WAIT_FOR_CONNECTIONS.format(pid=pids[0]), why=_WHY, timeout=_WAIT_SECONDS)
    stopped: set[str] = set()
    for _ in range(_STOP_ROUNDS):
        if not (running := set(list_pids()) - stopped):
            return
        node.run(f"kill -STOP {' '.join(sorted(running))}", why=_WHY, check=False)
        stopped |= running


def _list_destination_users(declared: DeclaredData) -> set[str]:
    """Return the services that can write to a destination: to a `keep` path through a mount, or to any server."""
    spec = declared.drill.spec
    if spec.servers.sftp or spec.servers.s3:
        return set(declared.images)
    users = set()
    for mount in declared.mounts:
        path = PurePosixPath(mount.bound_path or mount.name)
        overlaps = any(path.is_relative_to(kept) or PurePosixPath(kept).is_relative_to(path) for kept in spec.keep)
        if not mount.read_only and (overlaps or mount.name in declared.kept_volumes):
            users.add(mount.service)
    return users


def _list_application(declared: DeclaredData) -> set[str]:
    """Return the services that a check needs."""
    spec = declared.drill.spec
    entries = [query.service for query in spec.data.queries] + [database.service for database in spec.data.databases]
    entries += [probe.service for probe in spec.probes if probe.service]
    services = {name for entry in entries for name in declared.resolve_services(entry)}
    probed_ports = {port_of(probe) for probe in spec.probes if probe.url}
    for name, stack in declared.stacks.items():
        for port in stack.ports():
            if any(port.first <= probed <= port.last for probed in probed_ports):
                services.add(f"{name}_{port.service}")
    return services
