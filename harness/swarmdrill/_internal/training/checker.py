"""Check, read-only, whether a swarm is repaired: report what is wrong, on which machine, and why it matters."""

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cached_property, partial
from typing import NamedTuple

from swarmdrill._internal.backup.raft.model import ReplicaFate
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, MachineErrors
from swarmdrill._internal.base.messages import Message, join_messages, message, summarize_error
from swarmdrill._internal.judge.volatile import VERSION_SPECIFIC_FIELDS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, DaemonSilent, is_leaderless_error
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.lab.swarm.views import NodeView, most_reported_leader
from swarmdrill._internal.lab.workload.network import ProbeTimeout
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.lab.workload.stuck_networks import STALE_INTERFACE_ERROR, read_task_errors
from swarmdrill._internal.observe import raft_logs
from swarmdrill._internal.observe.ignored_fields import SERVICE_HISTORY_FIELDS
from swarmdrill._internal.observe.state import ClusterState, compare_states, read_cluster_state
from swarmdrill._internal.training import data_service
from swarmdrill._internal.training.check_result import RepairCheckResult, RepairFinding
from swarmdrill._internal.training.engine_queries import (
    QUERY_TIMEOUT_SECONDS,
    query_engine,
    submit_traced,
    with_short_timeouts,
)
from swarmdrill._internal.training.node_facts import GOSSIP_PORT, WAL_PATTERN, NodeFacts, read_node_facts

MAX_NAMED_OBJECTS = 3  # further changed objects are only counted


class _Problem(NamedTuple):
    what: Message
    why: Message  # why it matters
    is_transient: bool = False  # whether it can heal by itself


class SwarmCheck:
    """One check of a swarm against `healthy_state`, its state before the fault.

    `service` is the service that users call, and `expected_version` the Docker version that all nodes must run, if any.
    With `has_data`, the data service must run with its data, and pins are accepted.
    """

    def __init__(
        self,
        cluster: Cluster,
        healthy_state: ClusterState,
        service: ProbeService,
        expected_version: str = "",
        *,
        has_data: bool = False,
    ) -> None:
        self._has_data = has_data
        self._cluster = with_short_timeouts(cluster)
        self._healthy_state, self._service, self._expected_version = healthy_state, service, expected_version
        with ThreadPoolExecutor(1) as pool:  # query Docker while the nodes' files and processes are read
            engines_future = submit_traced(pool, lambda: cluster.on_each(query_engine, self._cluster.machines))
            read_facts = partial(read_node_facts, cluster.machines)
            self._facts: Mapping[str, NodeFacts] = cluster.on_each(read_facts, cluster.machines)  # by machine name
        # Keep only the answers of running engines. An engine that does not answer has an empty `version`.
        self._engines = {name: each for name, each in engines_future.result().items() if self._facts[name].is_running}
        self._manager_views = {name: each.manager_view for name, each in self._engines.items()}
        # The machines whose Docker runs but does not answer. The checks update this when their own queries time out.
        self._unresponsive_machines = tuple(name for name, each in self._engines.items() if not each.version)

    def result(self) -> RepairCheckResult:
        """Return each machine's most urgent problem, then the swarm's. Raises LabBroken if a machine is unreachable."""
        min_uptime_seconds = min((each.uptime_seconds for each in self._facts.values() if each.is_running), default=0)
        with ThreadPoolExecutor(2) as pool:
            swarm_future = submit_traced(pool, lambda: list(self._check_swarm()))
            data_future = submit_traced(pool, self._check_data)
            machine_findings = list(filter(None, map(self._most_urgent_problem, self._cluster.machines)))
            # Traffic cannot recover while a machine or an object is missing, so report it only if all else is fine.
            # It is probed before the swarm check has ended, and the result is dropped if that check finds a problem.
            traffic_findings = [] if machine_findings or self._leader is None else list(self._check_traffic())
        swarm_findings = swarm_future.result() or traffic_findings
        findings = (*machine_findings, *swarm_findings)
        # A task that only waits is no news while something else is wrong, but one without its data is.
        if (data_finding := data_future.result()) and not (findings and data_finding.is_transient):
            findings = (*findings, data_finding)
        return RepairCheckResult(findings, min_uptime_seconds, self._unresponsive_machines)

    @cached_property
    def _leader(self) -> Machine | None:
        """The leader that most managers name. One answer is not enough: a manager that split off names itself."""
        name = most_reported_leader(self._manager_views.values())
        return self._cluster.machine(name) if name else None

    @cached_property
    def _nodes(self) -> tuple[NodeView, ...]:
        """The swarm's members, as listed by a manager that agrees with `_leader` on who leads."""
        views = [view for view in self._manager_views.values() if self._leader and view.leader == self._leader.name]
        return views[0].nodes if views else ()

    @cached_property
    def _log_comparisons(self) -> Mapping[str, ReplicaFate]:
        """Compare each manager's own log with the leader's. Asking a manager would only return the leader's state."""
        listed_managers = {node.hostname for node in self._nodes if node.reachability}  # workers have none
        members = [each for each in self._cluster.managers if self._is_member(each) and each.name in listed_managers]
        members_with_log = [each for each in members if WAL_PATTERN not in self._facts[each.name].missing_files]
        if self._leader is None or self._leader not in members_with_log:
            return {}
        return raft_logs.compare_logs(self._cluster, self._leader, members_with_log).result_by_manager

    def _is_member(self, machine: Machine) -> bool:
        """Whether the machine's engine answers and is active in the original swarm."""
        engine = self._engines.get(machine.name)
        # A manager that waits for a leader reports its version, but no swarm state.
        active = engine is not None and bool(engine.version) and engine.swarm.state in ("active", "")
        return active and self._facts[machine.name].swarm_id == self._healthy_state.cluster_id

    def _most_urgent_problem(self, machine: Machine) -> RepairFinding | None:
        for check in (self._check_engine, self._check_membership, self._check_next_boot, self._check_log):
            if problem := next(check(machine), None):
                return RepairFinding(machine.name, problem.what, problem.why, problem.is_transient)
        return None

    def _check_engine(self, machine: Machine) -> Iterator[_Problem]:
        """Yield a problem unless Docker runs, answers, and is active in the original swarm."""
        facts = self._facts[machine.name]
        if not facts.is_running:
            what = message("Docker is not running (docker.service: {unit})", unit=facts.unit_summary)
            yield _Problem(what, self._impact_of_absence(machine))
            return
        swarm = self._engines[machine.name].swarm  # the swarm section of `docker info`
        if facts.certificate_expired:
            why = message("other nodes reject it, and swarm mode does not start")
            yield _Problem(message("its certificate has expired"), why)
        elif not self._engines[machine.name].version:
            yield _Problem(message("Docker does not answer yet"), message("its state is unknown"), is_transient=True)
        elif swarm.matches("locked"):
            yield _Problem(message("its swarm is locked"), message("it stays inactive until it is unlocked"))
        elif swarm.error and not (swarm.matches("active") and is_leaderless_error(swarm.error)):
            # An active node that only lacks a leader is handled below. Of the swarm states, only `error` cannot heal.
            what = message("Docker reports: {error}", error=swarm.error)
            yield _Problem(what, self._impact_of_absence(machine), is_transient=not swarm.matches("error"))
        elif facts.swarm_id and facts.swarm_id != self._healthy_state.cluster_id:
            yield _Problem(message("it is in another swarm"), message("that swarm has none of your objects"))
        elif swarm.error or not swarm.state:  # it says that it has no leader, or its swarm state could not be read
            why = message("an election needs a connected majority of the managers")
            yield _Problem(message("it gets no answer from a leader"), why, is_transient=True)
        elif swarm.matches("pending"):  # it has a swarm's state, or is joining one
            why = message("it waits for a leader, which needs a connected majority of the managers")
            yield _Problem(message("its swarm mode is still starting"), why, is_transient=True)
        elif not swarm.matches("active"):
            yield _Problem(message("it is not in a swarm"), self._impact_of_absence(machine))

    def _check_membership(self, machine: Machine) -> Iterator[_Problem]:
        """Yield a problem if others cannot reach the machine, or the leader does not list it as a healthy member."""
        blocked_peers = [
            name
            for name, facts in self._facts.items()
            if name != machine.name and machine.address in facts.unreachable_addresses and facts.is_running
        ]
        if blocked_peers:
            what = message("{others} cannot reach its port {port}", others=blocked_peers, port=GOSSIP_PORT)
            # A newly started engine opens the port once it has received its keys.
            is_transient = not self._facts[machine.name].listens_for_gossip
            yield _Problem(what, message("service discovery uses that port"), is_transient)
        if self._leader is None:
            return
        entries = [each for each in self._nodes if each.hostname == machine.name]
        node = entries[0] if entries else None
        if node is None:
            yield _Problem(message("the leader does not list it"), message("it cannot vote or receive tasks"))
        elif len(entries) > 1:
            why = message("a stale entry counts as a node that is down, and may count towards the quorum")
            yield _Problem(message("it is listed {number} times", number=len(entries)), why)
        elif node.state != "ready" or node.reachability == "unreachable":
            what = message("it is listed as {state}", state=node.describe())
            yield _Problem(what, message("the leader gets no heartbeat from it"), is_transient=True)
        elif node.availability != "active":
            what = message("its availability is set to {availability}", availability=node.availability)
            yield _Problem(what, message("no tasks are scheduled on it"))
        elif machine in self._cluster.managers and not node.reachability:  # only managers have a reachability
            why = message("the swarm tolerates fewer failures than before")
            if self._may_be_in_promotion(node):
                yield _Problem(message("it is becoming a manager"), why, is_transient=True)
            else:
                yield _Problem(message("it is no longer a manager"), why)

    def _may_be_in_promotion(self, node: NodeView) -> bool:
        """Whether the node may already have the desired role `manager`. Its promotion then takes a few seconds."""
        assert self._leader is not None
        why = message("check whether the node is being promoted")
        try:
            reply = self._leader.engine.docker("node", "inspect", "--format", "{{.Spec.Role}}", node.id, why=why)
        except DaemonSilent:
            self._unresponsive_machines += (self._leader.name,)
            return True
        return reply.text.strip() != "worker"

    def _check_log(self, machine: Machine) -> Iterator[_Problem]:
        comparison = self._log_comparisons.get(machine.name, ReplicaFate.ALIKE)
        if comparison is not ReplicaFate.ALIKE:  # its Raft log lags behind the leader's or conflicts with it
            why = message("the swarm's state will change if it becomes the leader")
            what = message("its log differs from the leader's: {fate}", fate=comparison)
            yield _Problem(what, why, is_transient=True)

    def _check_next_boot(self, machine: Machine) -> Iterator[_Problem]:
        """Yield damage that will show only at Docker's next start, or an unfinished upgrade."""
        facts = self._facts[machine.name]
        unfinished = message("its upgrade is not finished")
        # Only managers need a Raft log (`WAL_PATTERN`).
        missing = [each for each in facts.missing_files if each != WAL_PATTERN or machine in self._cluster.managers]
        if facts.started_outside_systemd:
            why = message("it will not restart after a crash or a reboot")
            yield _Problem(message("Docker was started by hand, outside systemd"), why)
        elif not facts.starts_at_boot:
            what = message("docker.service is not enabled (status: {unit})", unit=facts.unit_summary)
            yield _Problem(what, message("it will not start at boot"))
        elif missing:
            # A manager that has just joined is about to write these files.
            is_joining = self._manager_views[machine.name].leader is None and machine in self._cluster.managers
            why = message("the node will drop out of the swarm at its next start")
            yield _Problem(message("its state directory lacks {files}", files=missing), why, is_transient=is_joining)
        elif facts.has_bad_daemon_json:
            what = message("daemon.json is invalid JSON or enables live-restore")
            yield _Problem(what, message("Docker will fail at its next start"))
        elif facts.changes_data_root:
            why = message("the node will drop out of the swarm at its next start")
            yield _Problem(message("daemon.json sets a different data-root"), why)
        elif facts.validation_error:
            what = message("dockerd rejects daemon.json: {words}", words=facts.validation_error)
            yield _Problem(what, message("Docker will fail at its next start"))
        elif facts.half_installed_packages:
            yield _Problem(message("{packages} are half installed", packages=facts.half_installed_packages), unfinished)
        elif self._expected_version and self._engines[machine.name].version != self._expected_version:
            version = self._engines[machine.name].version
            what = message("it runs Docker {found}, not {wanted}", found=version, wanted=self._expected_version)
            yield _Problem(what, unfinished)

    def _impact_of_absence(self, machine: Machine) -> Message:
        managers = self._cluster.managers
        if machine not in managers:
            return message("its tasks have moved to other nodes or stopped")
        return message(
            "{members} of {all} managers are active, and the quorum is {needed}",
            members=sum(map(self._is_member, managers)),
            all=len(managers),
            needed=len(managers) // 2 + 1,
        )

    def _may_have_unseen_leader(self) -> bool:
        """Whether timeouts may hide a leader: most managers may be running, and no node says that it has no leader."""
        managers = self._cluster.managers
        maybe_running = [each for each in managers if self._is_member(each) or each.name in self._unresponsive_machines]
        leaderless = any(each.reports_no_leader or self._facts[name].leaderless for name, each in self._engines.items())
        return len(maybe_running) > len(managers) // 2 and not leaderless

    def _check_swarm(self) -> Iterator[RepairFinding]:
        """Report a missing leader, nodes that are not in the lab, and changed objects. These name no machine ("")."""
        if self._leader is None:
            why = message("nothing can be changed, and failed tasks are not replaced")
            if self._may_have_unseen_leader():
                why = message("this result is based only on timeouts; on a busy host, raise --timeout-scale")
                running_managers = (each.name for each in self._cluster.managers if each.name in self._engines)
                self._unresponsive_machines = tuple(running_managers)  # replaced: only managers can hide a leader
            yield RepairFinding("", message("no manager reports a leader"), why, is_transient=True)
            return
        why = message("a stale entry counts as a node that is down, and may count towards the quorum")
        for node in self._nodes:
            if node.hostname not in self._facts:
                what = message("{node} is listed but is not a node of this lab", node=node.hostname)
                yield RepairFinding("", what, why)
        yield from self._check_objects(self._leader)

    def _check_objects(self, leader: Machine) -> Iterator[RepairFinding]:
        ignored = (*VERSION_SPECIFIC_FIELDS, *(data_service.PIN_FIELDS if self._has_data else ()))
        try:
            now = read_cluster_state(leader.engine).without((*SERVICE_HISTORY_FIELDS, *ignored))
        except (DaemonError, ConditionNotMet) as problem:
            if isinstance(problem, DaemonSilent):
                self._unresponsive_machines += (leader.name,)
            yield RepairFinding("", summarize_error(problem), message("its state is unknown"), is_transient=True)
            return
        before = self._healthy_state.without(ignored)
        differences = [each for each in compare_states(before, now) if not each.subject.startswith("node/")]
        # Keep each object's first difference: in reverse order, it overwrites the later ones.
        changes = {each.subject: each for each in reversed(differences)}
        recreated = {each.subject for each in differences if each.path == "CreatedAt"}
        why = message("it must be restored to its original state")
        for subject in sorted(changes)[:MAX_NAMED_OBJECTS]:
            what = changes[subject].describe_briefly()
            if subject in recreated:
                what = message("{name} was recreated, not restored", name=subject)
            if subject in before.names:
                yield RepairFinding("", what, why)
            else:
                is_transient = subject.startswith("network/")  # a removed network is listed until its last task ends
                yield RepairFinding("", what, message("it did not exist before the challenge"), is_transient)
        if len(changes) > MAX_NAMED_OBJECTS:
            what = message("{number} more objects differ from the original", number=len(changes) - MAX_NAMED_OBJECTS)
            yield RepairFinding("", what, why)

    def _check_data(self) -> RepairFinding | None:
        """Return a finding unless the data service runs with its data. Without a leader, its tasks are unknown."""
        if not self._has_data or self._leader is None:
            return None
        members = list(filter(self._is_member, self._cluster.machines))
        try:
            return data_service.find_problem(self._cluster, self._leader, members)
        except (DaemonError, ConditionNotMet, MachineErrors) as problem:
            causes = list(problem.causes.values()) if isinstance(problem, MachineErrors) else [problem]
            if not all(isinstance(each, DaemonError | ConditionNotMet) for each in causes):
                raise
            self._unresponsive_machines += tuple(each.machine for each in causes if isinstance(each, DaemonSilent))
            return RepairFinding("", summarize_error(problem), message("its state is unknown"), is_transient=True)

    def _check_traffic(self) -> Iterator[RepairFinding]:
        """Probe the service once, and report the machines that cannot resolve or reach its tasks."""
        try:
            failure = self._service.find_network_problems(self._cluster, QUERY_TIMEOUT_SECONDS)
        except LabBroken as problem:
            # A task or an engine may have just stopped. Any other error is a lab failure.
            causes = problem.causes.values() if isinstance(problem, MachineErrors) else [problem]
            if not all(isinstance(each, CommandFailed | DaemonSilent | ProbeTimeout) for each in causes):
                raise
            silent = (each.machine for each in causes if isinstance(each, DaemonSilent | ProbeTimeout))
            self._unresponsive_machines += tuple(silent)
            failure = summarize_error(problem)
        if failure:
            why = join_messages([message("requests to that node get no answer"), *self._task_errors()])
            yield RepairFinding("", failure, why, is_transient=True)

    def _task_errors(self) -> Iterator[Message]:
        """Yield the errors of tasks that fail to start, so that a trainee can recognise a Docker bug."""
        assert self._leader is not None
        with suppress(DaemonError):
            for error in dict.fromkeys(read_task_errors(self._leader, self._service.name).values()):
                yield message("Docker reports: {error}", error=error)
                if STALE_INTERFACE_ERROR in error:
                    line = "systemctl stop docker.socket docker; umount -l /run/docker/netns/*; systemctl start docker"
                    yield message("this is a Docker bug (libnetwork#1765); on that node, try: {line}", line=line)
