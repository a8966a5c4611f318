"""Read an `Observation` from a lab: the data that the checks judge a recovery by.

The probe service is swarmdrill's own service with a task on every node, which tests service discovery. An eligible node
is ready and active. `hosts` are the machines' own reports, by name. An observation's field is None if it was not read.
Requests use swarmdrill's own socket, so they never start a stopped engine through socket activation.
"""

import re
import secrets
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial

from swarmdrill._internal.backup.inspector import identity
from swarmdrill._internal.backup.layout import WAL
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.judge.data_model import DataState
from swarmdrill._internal.judge.observation import (
    OWN_PREFIX,
    PROBE_SERVICE,
    MachineReport,
    Member,
    NetworkPath,
    Observation,
    ProbeResult,
    Service,
)
from swarmdrill._internal.judge.recording import conceal_secrets
from swarmdrill._internal.judge.services import stable_tasks
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, TASKS, Document
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.machine import FIND_DATA_ROOT, Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, is_leaderless_error, short_error
from swarmdrill._internal.lab.swarm.views import ManagerView, NodeView, read_manager_view
from swarmdrill._internal.lab.workload.objects import list_object_names
from swarmdrill._internal.lab.workload.probes import ProbeService, supports_vips
from swarmdrill._internal.observe import raft_logs
from swarmdrill._internal.observe.addresses import find_cut_off_nodes, read_advertised_addresses
from swarmdrill._internal.observe.engine_state import swarm_state
from swarmdrill._internal.observe.ignored_fields import SERVICE_HISTORY_FIELDS
from swarmdrill._internal.observe.plain_containers import ContainerReader
from swarmdrill._internal.observe.processes import RoleProcess, read_processes, select_unfinished
from swarmdrill._internal.observe.state import read_cluster_state
from swarmdrill._internal.observe.tasks import Container, TaskReader, hash_mounted_files
from swarmdrill._internal.observe.traffic import send_traffic

SCHEDULING_TEST_PREFIX = f"{OWN_PREFIX}task-"
_CALL_SECONDS = 10
_ADDRESSES_HEADING = "addresses:"

# Fields to ignore in addition to those that `observe.state` drops.
_IGNORED_FIELDS = (
    *SERVICE_HISTORY_FIELDS,
    IgnoredField("node", "ManagerStatus", "is compared by who is a member, and by the advertised addresses"),
    IgnoredField("node", "Status", "is compared by who is a member"),
    IgnoredField("node", "Description", "is the machine's, which may be a new one"),
)
# Prints one line each: the time, 0 if dockerd runs, 0 if a Raft log (WAL) exists, and the path of a state directory
# nested in the real one. The node certificate and the addresses follow. It is polled, so it prefers builtins.
_HOST_SCRIPT = f"""
echo "${{EPOCHREALTIME/,/.}}"
{{ read -r pid </run/docker.pid; read -r name <"/proc/$pid/comm"; }} 2>/dev/null
[ "$name" = dockerd ] || pgrep -x dockerd >/dev/null || [ "$(systemctl is-active docker)" = activating ]; echo $?
state={FIND_DATA_ROOT}/swarm
compgen -G "$state/{WAL}/*.wal" >/dev/null; echo $?
find "$state" -mindepth 2 -maxdepth 7 -name docker-state.json -printf '%P' -quit 2>/dev/null; echo
read -rd '' certificate 2>/dev/null <"$state"/{identity.CERTIFICATE_FILE}; echo "$certificate"
echo {_ADDRESSES_HEADING}; ip -brief address 2>/dev/null || true
"""


def read_user_objects(manager: Machine) -> ClusterState:
    """Read the user's objects, with HMACs for config contents and environment values. Raises ConditionNotMet."""
    with trace.hiding_command_output():
        state = read_cluster_state(manager.engine).without(_IGNORED_FIELDS)
    user_objects = (each for each in state.objects if not each.name.startswith(OWN_PREFIX))
    return ClusterState(tuple(replace(each, fields=conceal_secrets(each.fields)) for each in user_objects))


def read_node_ids(cluster: Cluster) -> Mapping[str, str]:
    command = f"cat {FIND_DATA_ROOT}/swarm/{identity.CERTIFICATE_FILE} 2>/dev/null || true"
    node_ids = cluster.on_each(lambda machine: _parse_ids(machine.shell.quietly(command))[0], cluster.machines)
    return {name: id_ for name, id_ in node_ids.items() if id_}


def _parse_ids(certificate: str) -> tuple[str, str]:
    """Return the ids of the node and of its swarm; empty without a valid certificate."""
    try:
        node = identity.read_identity(certificate.encode())
    except identity.PARSE_ERRORS:
        return "", ""
    return node.node_id, node.cluster_id


@dataclass(frozen=True)
class _MachineStatus:
    """A machine's state, with the nodes that it lists. `clock_offset` is how many seconds its clock is ahead."""

    report: MachineReport
    nodes: Sequence[NodeView] = ()
    clock_offset: float = 0.0
    has_raft_log: bool = False


def _read_machine(machine: Machine) -> _MachineStatus:
    is_manager = machine.node.role == "manager"
    try:
        call_started_at = time.time()
        output = machine.shell.quietly(_HOST_SCRIPT)
        time_text, dockerd_status, wal_status, nested_state_path, rest = output.split("\n", 4)
        certificate, _, interfaces = rest.partition(_ADDRESSES_HEADING)
        addresses = sorted(re.findall(r"(\S+)/\d+", interfaces), key=lambda each: each != machine.address)
        machine_time = float(time_text)
        # The machine read its clock at some point during the call, so only a time outside the call proves an offset.
        closest_time_in_call = min(max(machine_time, call_started_at), time.time())
        clock_offset = machine_time - closest_time_in_call
        node_id, cluster_id = _parse_ids(certificate)
        host = MachineReport(is_manager, running=dockerd_status == "0", node_id=node_id, nested=nested_state_path)
        host = replace(host, cluster_id=cluster_id, addresses=tuple(addresses))
        may_manage = is_manager or wal_status == "0"  # a worker with a Raft log was promoted
        view = read_manager_view(machine.engine) if may_manage and host.running else ManagerView(machine.name)
    except LabBroken as problem:
        return _MachineStatus(MachineReport(is_manager, running=None, error=summarize_error(problem)))
    leader_id = next((node.id for node in view.nodes if node.is_leader), "")
    host = replace(host, leader=leader_id, error=view.error if is_manager else "")
    return _MachineStatus(host, view.nodes, clock_offset, has_raft_log=wal_status == "0")


def _find_leader(hosts: Mapping[str, MachineReport]) -> str:
    """Return the name of the machine to ask as leader, or "".

    Of several, choose one with the user's services, and then the one that most managers name.
    """
    times_named_leader = Counter(host.leader for host in hosts.values() if host.leader)  # by the leader's node id
    self_declared = [name for name, host in hosts.items() if host.leader and host.leader == host.node_id]
    # If the leader itself cannot be read, any manager that knows it will do, because it forwards every request.
    candidates = self_declared or [name for name, host in hosts.items() if host.leader]
    return max(
        candidates,
        key=lambda name: (bool(hosts[name].has_services), times_named_leader[hosts[name].leader]),
        default="",
    )


@dataclass
class SchedulingTest:
    """Tests that every eligible node runs a new task, with a temporary global service whose task exits at once."""

    _passed_nodes: set[str] = field(default_factory=set)  # the ids of the nodes on which the task has completed
    _name: str = ""  # of the service; set before the request to create it
    _is_created: bool = False

    def poll(self, manager: Machine, nodes: Mapping[str, str]) -> str:
        """Advance the test on `nodes` (machine names by node id). Return why it has not passed, or "" if it has."""
        if not nodes:
            return message("no node is ready and active")
        if nodes.keys() <= self._passed_nodes:  # all passed in earlier polls
            return ""
        try:
            tasks = self._ensure_service_and_list_tasks(manager)
        except DaemonError as problem:
            return short_error(problem.stderr)
        self._passed_nodes |= {each["NodeID"] for each in tasks if each["Status"]["State"] == "complete"}
        pending_id = next((node_id for node_id in nodes if node_id not in self._passed_nodes), None)
        if pending_id is None:
            self.remove(manager)
            return ""
        errors = (each["Status"].get("Err") for each in tasks if each.get("NodeID") == pending_id)
        error = next(filter(None, errors), message("the task has not started"))
        return message("{machine}: {line}", machine=nodes[pending_id], line=error)

    def _ensure_service_and_list_tasks(self, manager: Machine) -> Sequence[Document]:
        why = message("test that a new task can be scheduled")
        if not self._is_created:
            self.remove(manager)  # a request that timed out may have created it
            self._name = f"{SCHEDULING_TEST_PREFIX}{secrets.token_hex(4)}"
            options = (
                *("--detach", "--no-resolve-image", "--log-driver=none", "--network=host", "--entrypoint=sh"),
                *("--restart-condition=on-failure", "--mode=global", f"--name={self._name}", WORKLOAD_IMAGE),
            )
            manager.engine.docker("service", "create", *options, why=why, timeout=_CALL_SECONDS).or_raise()
            self._is_created = True
        return manager.engine.listed(TASKS.full_documents, {"service": self._name}, why=why).documents()

    def remove(self, manager: Machine) -> None:
        """Remove the service if possible. Comparisons ignore one that is left behind."""
        if self._name:
            why = message("remove service {name}", name=self._name)
            with suppress(LabBroken):
                manager.engine.docker("service", "rm", self._name, why=why, timeout=_CALL_SECONDS)
        self._name, self._is_created = "", False


@dataclass
class Observer:
    """Reads a recovering swarm. `observe_basics` reads what is cheap to poll, and `add_details` adds the rest."""

    cluster: Cluster
    started_at: float  # the Unix time when the action under test, such as a restore, began
    task_reader: TaskReader = field(default_factory=TaskReader)
    probe_service: ProbeService | None = None  # without one, `add_details` only compares the Raft logs
    ignored_fields: Sequence[IgnoredField] = ()  # left out when the swarm's objects are read
    read_probes: Callable[[], Mapping[str, ProbeResult]] = dict  # returns the results of the user's probes, if any
    # Returns the managers that kept their state through a restore, and whether each was restarted.
    read_unrestored_managers: Callable[[], Mapping[str, bool]] = dict
    scheduling_test: SchedulingTest = field(default_factory=SchedulingTest)
    read_only: bool = False  # skip the scheduling test, which creates a service
    read_data: Callable[[Observation], DataState] = lambda _: DataState()  # reads the volumes and runs the queries
    read_registry: Callable[[], Mapping[str, str]] | None = None  # returns the image ids in the lab's registry
    tests_network: bool = field(default=True, kw_only=True)  # test service discovery and traffic
    # Those of the healthy swarm. Without them, `find_unfinished_work` finds nothing.
    usual_processes: frozenset[RoleProcess] = field(default=frozenset(), kw_only=True)
    container_reader: ContainerReader = field(default_factory=ContainerReader, kw_only=True)
    _created_at: float = field(default_factory=time.time)  # serves as the end of the action under test
    # The latest readings of `observe_basics`, which `add_details` reuses.
    _machines: Mapping[str, _MachineStatus] = field(default_factory=dict)
    _running_containers: Sequence[Container] = ()
    _services: Sequence[Document] = ()
    _tasks: Sequence[Document] = ()
    _read_errors: dict[str, str] = field(default_factory=dict)

    def observe_basics(self) -> Observation:
        """Read machines, nodes, services and probes, and advance the scheduling test."""
        self._read_errors = {}
        with trace.hiding_command_output(), trace.polling():
            # A registry stays unread (None) until `add_details`. Without a registry, there are simply no images.
            registry_images: dict[str, str] | None = None if self.read_registry else {}
            observation = replace(self._read_membership(), registry=registry_images)
            if observation.leader:
                summaries = self._read_section("services", partial(self._read_services, observation))
                observation = replace(observation, services=summaries)
            if observation.services is not None:  # they were read, so `_tasks` is current
                machines = self._responsive_machines(observation)
                node_ids = {each.name: observation.hosts[each.name].node_id for each in machines}
                unmanaged = self.task_reader.unmanaged_containers(node_ids, self._tasks)  # those without a live task
                observation = replace(observation, unmanaged=unmanaged)
            read_containers = partial(self.container_reader.read, self._responsive_machines(observation))
            observation = replace(observation, containers=self._read_section("containers", read_containers))
            if observation.leader and not self.read_only:
                observation = self._test_scheduling(observation)
            probes = self._read_section("probes", self.read_probes)
            return replace(observation, probes=probes, unread=dict(self._read_errors))  # errors, by section

    def _test_scheduling(self, observation: Observation) -> Observation:
        leader = self.cluster.machine(observation.leader)
        names_by_id = {observation.hosts[name].node_id: name for name in observation.eligible_machines}
        problem = self._read_section("scheduling", partial(self.scheduling_test.poll, leader, names_by_id))
        return replace(observation, scheduling=problem)  # "" if the test has passed

    def _responsive_machines(self, observation: Observation) -> list[Machine]:
        hosts = observation.hosts
        return [each for each in self.cluster.machines if hosts[each.name].running and not hosts[each.name].error]

    def add_details(self, basics: Observation) -> Observation:
        """Add objects, secrets, Raft logs, discovery and traffic to `basics`, the latest result of `observe_basics`."""
        if not basics.leader:
            return basics
        leader = self.cluster.machine(basics.leader)
        with trace.hiding_command_output(), trace.polling():
            result = replace(basics, raft=self._read_section("raft", partial(self._compare_logs, basics)))
            if self.probe_service:
                with in_background(partial(self._add_objects, result, leader)) as with_objects:
                    tested = self._test_workload(result, self.probe_service)
                    data = self._read_section("data", partial(self.read_data, tested))
                result = replace(
                    with_objects.result(),
                    contents=tested.contents,
                    discovery=tested.discovery,
                    paths=tested.paths,
                    data=data,
                )
            if basics.scheduling:  # its task may have run meanwhile
                result = self._test_scheduling(result)
        return replace(result, unread=dict(self._read_errors))

    def list_processes(self, basics: Observation) -> list[RoleProcess]:
        """List the processes of the machines that answer. `basics` is the latest result of `observe_basics`."""
        processes = []
        with trace.hiding_command_output(), trace.polling():
            for machine in self._responsive_machines(basics):
                with suppress(LabBroken):  # the next observation reports it
                    processes += read_processes(machine, self._running_containers)
        return processes

    def find_unfinished_work(self, basics: Observation) -> list[RoleProcess]:
        """Return the processes that the action under test may have left running in the background."""
        if not self.usual_processes:
            return []
        return select_unfinished(self.list_processes(basics), self.usual_processes, time.time() - self.started_at)

    def _read_section[T](self, section: str, read: Callable[[], T]) -> T | None:
        """Return `read()`, or None after recording the error under `section`, usually a field of `Observation`."""
        try:
            return read()
        except (ConditionNotMet, LabBroken) as problem:
            self._read_errors[section] = summarize_error(problem)
            return None

    def _add_objects(self, observation: Observation, leader: Machine) -> Observation:
        advertised = self._read_section("advertised", partial(read_advertised_addresses, leader))
        observation = replace(observation, advertised=advertised)
        cut_off = self._read_section("advertised", partial(find_cut_off_nodes, self.cluster, observation))
        return replace(
            observation,
            advertised=None if cut_off is None else advertised,
            cut_off=cut_off or {},
            state=self._read_section("state", lambda: read_user_objects(leader).without(self.ignored_fields)),
            marks=self._read_section("marks", partial(_list_marker_configs, leader)),
            unrestored=self._read_section("unrestored", self.read_unrestored_managers) or {},
            registry=self._read_section("registry", self.read_registry) if self.read_registry else {},
        )

    def _read_membership(self) -> Observation:
        """Return an observation with only the machines' reports, the leader and its list of nodes."""
        self._machines = self.cluster.on_each(_read_machine, self.cluster.machines)
        hosts = {name: each.report for name, each in self._machines.items()}
        hosts |= self._ask_rival_leaders(hosts)
        leader = _find_leader(hosts)
        nodes = self._machines[leader].nodes if leader else ()
        members = tuple(Member(n.id, n.hostname, n.state, n.availability, n.reachability) for n in nodes)
        ready_ids = {each.id for each in members if each.is_ready}
        ready_worker_ids = {each.id for each in members if each.is_ready and not each.reachability}
        for name, host in hosts.items():  # ask each unhealthy engine for its own swarm state, such as `locked`
            if not host.running or is_leaderless_error(host.error):  # without a leader, asking blocks for seconds
                continue
            is_failing_manager = host.manager and bool(host.error)  # it cannot list the nodes
            is_unready_worker = not host.manager and bool(leader) and host.node_id not in ready_ids
            if is_failing_manager or is_unready_worker:
                swarm = self._read_section(name, partial(swarm_state, self.cluster.machine(name).engine))
                if swarm:
                    # A demoted manager works, although it lists no nodes. The check of objects reports its new role.
                    is_demoted = swarm.state == "active" and host.node_id in ready_worker_ids
                    error = swarm.error or ("" if is_demoted else host.error)
                    hosts[name] = replace(host, swarm=swarm.state, error=error)
        accepted = tuple(each for each in self.ignored_fields if each.name and each.kind != "service")
        return Observation(hosts, leader, members if leader else None, has_ipvs=self._has_ipvs, accepted=accepted)

    def _ask_rival_leaders(self, hosts: Mapping[str, MachineReport]) -> dict[str, MachineReport]:
        """If there are several leaders or swarms, return the leaders' reports with `has_services`."""
        leaders = [name for name, host in hosts.items() if host.leader and host.leader == host.node_id]
        if len(leaders) < 2 and len({host.cluster_id for host in hosts.values() if host.manager} - {""}) < 2:
            return {}
        reports = {}
        for name in leaders:
            names = self._read_section(name, partial(list_object_names, self.cluster.machine(name).engine, "service"))
            if names is not None:
                reports[name] = replace(
                    hosts[name], has_services=any(not each.startswith(OWN_PREFIX) for each in names)
                )
        return reports

    @cached_property
    def _has_ipvs(self) -> bool:
        return supports_vips(self.cluster)

    def _read_services(self, observation: Observation) -> dict[str, Service]:
        """Summarize the user's services and the probe service, from the leader's lists and each node's containers."""
        leader = self.cluster.machine(observation.leader)
        why = message("list the services")
        self._services = leader.engine.listed(SERVICES.full_documents, why=why).documents()
        self._tasks = leader.engine.listed(TASKS.full_documents, why=why).documents()

        def read_containers(machine: Machine) -> list[Container]:
            return self.task_reader.read_running_containers(machine, self._machines[machine.name].clock_offset)

        running = self.cluster.on_each(read_containers, self._responsive_machines(observation))
        self._running_containers = [each for containers in running.values() for each in containers]
        summaries = {}
        for service in self._services:
            name = service["Spec"]["Name"]
            tasks = [task for task in self._tasks if task["ServiceID"] == service["ID"]]
            if name == PROBE_SERVICE or not name.startswith(OWN_PREFIX):
                summaries[name] = self.task_reader.summarize_service(
                    service["Spec"], tasks, self._running_containers, self.started_at, self._created_at
                )
        return summaries

    def _test_workload(self, observation: Observation, probe: ProbeService) -> Observation:
        """Add the mounted secrets, service discovery and network paths of the eligible nodes to `observation`."""
        if observation.services is None:
            return observation
        eligible = self.cluster.of_machines([*map(self.cluster.machine, observation.eligible_machines)])
        # Use only containers that will outlast the test: none that may crash again, or whose service's tasks complete.
        long_running = (each for each in observation.services.values() if not each.completed)
        stable_task_ids = {task.id for service in long_running for task in stable_tasks(service, min_seconds=0)}
        stable_containers = (each for each in self._running_containers if each.task_id in stable_task_ids)
        running = [each for each in stable_containers if each.machine in observation.eligible_machines]
        dns_problems = paths = None  # None means not tested
        if self.tests_network and probe.name in observation.services:
            dns_problems = self._read_section("discovery", partial(probe.find_dns_problems, eligible))
            probed = {container.machine for container in self._running_containers if container.service == probe.name}
            if dns_problems == "" and not probed.issuperset(observation.eligible_machines):
                dns_problems = None  # a task has only just started, so the other tests would leave it out
        secret_hashes = self._read_section("contents", partial(hash_mounted_files, eligible, running, self._tasks))
        if dns_problems == "":  # test traffic only once DNS works: routes spread by the same gossip as names
            paths = self._read_section("paths", partial(self._test_traffic, observation, eligible, running))
        return replace(observation, contents=secret_hashes, discovery=dns_problems, paths=paths)

    def _test_traffic(
        self, observation: Observation, eligible: Cluster, running: Sequence[Container]
    ) -> tuple[NetworkPath, ...]:
        """Test the overlay networks that tasks are attached to and, if the kernel has IPVS, the load balancers."""
        attached = (each["Network"] for task in self._tasks for each in task.get("NetworksAttachments") or ())
        overlays = (each for each in attached if each["DriverState"].get("Name") == "overlay")
        networks = {each["ID"]: each["Spec"]["Name"] for each in overlays if not each["Spec"].get("Ingress")}
        load_balanced_services = self._services if observation.has_ipvs else ()
        return send_traffic(eligible, running, networks, load_balanced_services)

    def _compare_logs(self, observation: Observation) -> str:
        """Describe how the managers' Raft logs differ, or return "" if they match.

        Managers that are stopped, have no log, or are in another swarm or no member list are skipped: they are lost.
        """
        listed_nodes = (node for status in self._machines.values() for node in status.nodes)
        manager_ids = {node.id for node in listed_nodes if node.reachability}  # workers have no reachability
        of_swarm = {observation.leader, *observation.list_peers(observation.leader)}
        hosts_in_swarm = {
            name: host for name, host in observation.hosts.items() if name in of_swarm and not host.is_outside_swarm
        }
        manager_names = [name for name, host in hosts_in_swarm.items() if host.node_id in manager_ids]
        managers = [self.cluster.machine(name) for name in manager_names if self._machines[name].has_raft_log]
        if len(managers) < 2:
            return ""
        comparison = raft_logs.compare_logs(self.cluster, self.cluster.machine(observation.leader), managers)
        return "" if comparison.logs_match else comparison.describe()


def _list_marker_configs(manager: Machine) -> tuple[str, ...]:
    """Return the names of the marks: the configs that the drill created to detect lost writes."""
    configs = list_object_names(manager.engine, "config")
    return tuple(sorted(name for name in configs if name.startswith(f"{OWN_PREFIX}mark-")))
