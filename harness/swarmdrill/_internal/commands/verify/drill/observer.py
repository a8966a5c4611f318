"""Observe a swarm restored from a real backup. With no baseline to compare with, derive what to expect of it."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message
from swarmdrill._internal.commands.verify.drill.data import DataReader, listed_mounts
from swarmdrill._internal.commands.verify.drill.databases import DatabaseReader
from swarmdrill._internal.commands.verify.drill.fresh import FreshDeployment
from swarmdrill._internal.commands.verify.drill.images import ImageSupplier
from swarmdrill._internal.commands.verify.drill.request import RealBackupRequest
from swarmdrill._internal.commands.verify.report import RequirementKind
from swarmdrill._internal.commands.verify.requirements import service_needs
from swarmdrill._internal.commands.verify.service_startup import find_startup_blockers
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.task_output import select_task_output
from swarmdrill._internal.judge.expectation_model import Expectations, ExpectedService
from swarmdrill._internal.judge.observation import Observation, ProbeResult, Service
from swarmdrill._internal.lab.swarm.api.lists import NETWORKS, NODES, Document
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.monitoring import exec_probe, probe_counts
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor
from swarmdrill._internal.request.accept_rules import with_stack_prefixes
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Probe
from swarmdrill._internal.request.stacks.resolved import Model, section

# Probe rarely and wait long: these probes measure no outage, and real pages are slower than those with test data.
_PROBE_INTERVAL_FACTOR = 10
_PROBE_TIMEOUT_SECONDS = 15
_MISSING_BIND_ERROR = "bind source path does not exist: "
# These unmet requirements do not excuse a service that fails to start. The first two are faults of the restored swarm.
# A missing bind path is found in the task's error instead (`_describe_missing_bind`).
_NEVER_BLOCKERS = (RequirementKind.AVAILABILITY, RequirementKind.CONSTRAINT_IN_BACKUP, RequirementKind.BIND_PATH)


class RealBackupObserver(Observer):
    """An observer that also fills in `expectations` and runs the drill's probes.

    The inherited `_services` and `_tasks` are the Engine API's documents from the latest observation.
    `copy_began` is the Unix time at which the backup entered the lab.
    """

    def __init__(
        self,
        request: RealBackupRequest,
        roles: MachineRoles,
        images: ImageSupplier,
        copy_began: float,
        fresh: FreshDeployment | None = None,
    ) -> None:
        super().__init__(roles.cluster, copy_began)
        self._request = request
        self._images = images
        # Reports hide all text from the backup, which is production data, unless it is passed to `declare_public`.
        self._concealer = request.private_log.concealer
        self.task_reader.output_filter = select_task_output  # never declared public
        self._declared = DeclaredData(request.drill, request.stacks)
        self._blockers: dict[str, Message] = {}  # by service: what it needs and the lab lacks, which excuses it
        self.data = DataReader(self._declared, roles.cluster, request.private_log, copy_began, fresh)
        self._databases = DatabaseReader(
            self._declared, roles.cluster, request.private_log, has_placeholders=bool(request.placeholders)
        )
        self._monitor = Monitor(
            roles.cluster,
            roles.client,
            request.drill.spec.probes,
            resolve_service=lambda name: [*self._declared.resolve_services(name), name],
            mark_file=roles.cluster.lab.directory / "mark",
            interval_factor=_PROBE_INTERVAL_FACTOR,
            timeout_seconds=_PROBE_TIMEOUT_SECONDS,
            waits_for_responses=True,
        )
        self._concealer.declare_public(*self._monitor.probe_names.values())
        self._monitor.start_network_probes()

    @property
    def uses_virtual_ips(self) -> bool:
        """True if the drill's services may reach each other through virtual IPs."""
        specs = [each["Spec"] for each in self._services if self._is_drill_service(each["Spec"]["Name"])]
        return len(specs) > 1 and any((each.get("EndpointSpec") or {}).get("Mode") != "dnsrr" for each in specs)

    def observe_basics(self) -> Observation:
        self._images.supply()
        observation = super().observe_basics()
        if observation.services is None:  # no manager listed them
            return replace(observation, probes=None)
        self._concealer.declare_public(*observation.services, *self._images.stand_ins.values())
        with trace.hiding_command_output(), trace.polling():
            # If the function fails, `_read_section` returns None and adds the error to `_read_errors`.
            expectations = self._read_section("expectations", partial(self._read_expectations, observation))
            observation = replace(observation, expectations=expectations)
            probes = None
            if expectations:
                probes = self._read_section("probes", partial(self._read_probes, observation, expectations))
        return replace(observation, probes=probes, unread=dict(self._read_errors))  # errors by section

    def add_details(self, basics: Observation) -> Observation:
        observation = super().add_details(basics)
        expectations = observation.expectations
        if expectations is None:
            return observation
        machines = [name for name, host in observation.hosts.items() if host.running]
        with trace.hiding_command_output(), trace.polling():
            data = self._read_section("data", partial(self.data.read, machines, self._images.stand_ins))
            databases = self._read_section("databases", partial(self._databases.read, machines, self._images.stand_ins))
        if data and databases is not None:
            volumes, queries = data
            expectations = replace(expectations, volumes=volumes, queries=queries, databases=databases)
        return replace(observation, expectations=expectations, unread=dict(self._read_errors))

    def _is_drill_service(self, name: str) -> bool:
        return name in self._declared.images  # `images` has a key for every service in the drill's stacks

    def _read_expectations(self, observation: Observation) -> Expectations:
        restored = {each["Spec"]["Name"]: each for each in self._services}
        # Look for blockers again only when another of the drill's services has appeared.
        if any(self._is_drill_service(name) and name not in self._blockers for name in restored):
            self._blockers = self._find_blockers(self.cluster.machine(observation.leader))
        services = {}
        for stack_name, stack in self._request.stacks.items():
            for key, model in stack.services.items():
                name = f"{stack_name}_{key}"
                if name in restored:
                    services[name] = self._expect_service(model, restored[name], observation)
                else:
                    services[name] = ExpectedService()  # missing from the restored swarm, but still expected to run
        skipped = {}  # the reason, by probe name
        for probe, name in self._monitor.probe_names.items():
            if reason := self._why_probe_cannot_run(probe, services, observation):
                skipped[name] = reason
        return Expectations(services, skipped_probes=skipped)

    def _expect_service(self, model: Model, service: Document, observation: Observation) -> ExpectedService:
        """Return what to expect of a service, given its definition in the stack file (`model`) and the lab's limits."""
        spec = service["Spec"]
        tasks = [each for each in self._tasks if each["ServiceID"] == service["ID"]]
        container = spec["TaskTemplate"].get("ContainerSpec") or {}
        is_server = bool(container.get("Healthcheck") or (spec.get("EndpointSpec") or {}).get("Ports"))
        may_fail = with_stack_prefixes(self._request.drill.spec.judge.allow_failing, self._request.stacks)
        return ExpectedService(
            may_fail=spec["Name"] in may_fail,
            has_replicas=section(model, "deploy").get("replicas") != 0,
            may_exit=not is_server,  # without a health check or a port, it may be a one-off job
            lacks=self._describe_blocker(spec, (observation.services or {})[spec["Name"]]),
            unplaceable=_count_excused_pending_tasks(tasks, observation),
            has_completed=any(each["Status"]["State"] == "complete" for each in tasks),
        )

    def _describe_blocker(self, spec: Document, state: Service) -> Message:
        """Return why the service cannot run in the lab; empty if it can."""
        name = spec["Name"]
        if name in self._images.stand_ins:  # it runs a placeholder instead of its missing image
            image = self._images.stand_ins[name]
            return message("The lab does not have the image {name}. Supply it with --images.", name=image)
        known_blocker = self._blockers.get(name, NO_MESSAGE)
        if known_blocker or state.running:  # a task's error matters only if no task runs
            return known_blocker
        missing_bind = self._describe_missing_bind(spec, state.error)
        if not missing_bind and "failed to initialize logging driver" in state.error:
            return message("Its log driver cannot reach its server from the lab")
        return missing_bind

    def _describe_missing_bind(self, spec: Document, task_error: str) -> Message:
        """Describe the missing bind path in `task_error`, unless it is under `data:`: the restore must create those."""
        listed = {each.target for each in listed_mounts(self._declared) if each.service == spec["Name"]}
        for mount in (spec["TaskTemplate"].get("ContainerSpec") or {}).get("Mounts") or ():
            is_missing = task_error.endswith(f"{_MISSING_BIND_ERROR}{mount.get('Source')}")
            if is_missing and mount["Target"].rstrip("/") not in listed:
                self._concealer.declare_public(mount["Source"])
                return message("the bind path {path} does not exist in the lab", path=mount["Source"])
        return NO_MESSAGE

    def _find_blockers(self, manager: Machine) -> dict[str, Message]:
        """Return what each service needs and the lab lacks, such as a volume plugin; an empty message if nothing."""
        objects = list(_read_nodes_and_networks(manager))  # `find_startup_blockers` takes a backup's objects
        hostnames = {each.hostname for each in self._request.identities.values()}
        lab_node_ids = [each.id for each in objects if each.kind is ObjectKind.NODE and each.name in hostnames]
        unmet = find_startup_blockers(self.cluster, manager, objects, lab_node_ids)  # requirements by service id
        blockers = {}
        for service in self._services:
            missing = [each.what for each in unmet.get(service["ID"], ()) if each.kind not in _NEVER_BLOCKERS]
            constraints = service_needs(service).constraints
            if any(each.lower().startswith("engine.labels.") and "==" in each for each in constraints):
                missing.append(message("The lab's engines have no labels"))
            self._concealer.declare_public(*missing)
            blockers[service["Spec"]["Name"]] = join_messages(missing) if missing else NO_MESSAGE
        return blockers

    def _find_probed_service(self, probe: Probe) -> tuple[str, bool]:
        """Return the service whose published port a probe calls ("" if none), and whether it is an ingress port."""
        if not probe.url or not probe_counts.targets_lab_machine(probe):
            return "", False
        for spec in (each["Spec"] for each in self._services):
            for port in (spec.get("EndpointSpec") or {}).get("Ports") or ():
                if (port.get("PublishedPort"), port.get("Protocol", "tcp")) == (probe_counts.port_of(probe), "tcp"):
                    return spec["Name"], port.get("PublishMode") != "host"
        return "", False

    def _why_probe_cannot_run(self, probe: Probe, services: Mapping[str, ExpectedService], now: Observation) -> str:
        service, is_ingress_port = self._find_probed_service(probe)
        if not service:  # perhaps an exec probe, which names its service. If several stacks have it, take the first.
            service = min(self._declared.resolve_services(probe.service or ""), default="")
        if service in services and services[service].lacks:  # `lacks` is the service's blocker
            return services[service].lacks
        return message("The lab's kernel has no IPVS") if is_ingress_port and not now.has_ipvs else ""

    def _read_probes(self, observation: Observation, expectations: Expectations) -> dict[str, ProbeResult]:
        skipped = expectations.skipped_probes
        names = {probe: name for probe, name in self._monitor.probe_names.items() if name not in skipped}
        url_probes = {name: probe for probe, name in names.items() if probe.url}
        required = {name: self._count_required_responses(probe, observation) for name, probe in url_probes.items()}
        results = probe_counts.probe_results(self._monitor.fresh_samples(), required)
        for probe, name in names.items():
            if probe.service:  # an exec probe, which runs a command in the service's container
                problem, _ = exec_probe.run(self.cluster, probe, self._monitor.resolve_service(probe.service))
                problems = {"": problem} if problem else {}  # an exec probe's error has no machine name
                results[name] = ProbeResult(good=0 if problem else 1, wanted=1, problems=problems)
        return results

    def _count_required_responses(self, probe: Probe, observation: Observation) -> int:
        """Return how many machines must answer: for a URL with `{node}`, all that serve its port, otherwise one."""
        service, is_ingress_port = self._find_probed_service(probe)
        if not service or "{node}" not in probe.url:
            return 1
        task_machines = {task.machine for task in (observation.services or {})[service].running}
        # Every ready, active node serves an ingress port. A host-mode port is served only where a task runs.
        serving_machines = set(observation.eligible_machines) if is_ingress_port else task_machines
        return max(len(serving_machines), 1)


def _count_excused_pending_tasks(tasks: list[Document], observation: Observation) -> int:
    """Count the tasks that cannot be placed because the lab has fewer resources or nodes than the original swarm."""
    lacks_nodes = len({each.hostname for each in observation.members or ()}) > len(observation.hosts)
    excuses = ("insufficient resources", "no suitable node") if lacks_nodes else ("insufficient resources",)
    pending = [each for each in tasks if each["Status"]["State"] == "pending" and each["DesiredState"] == "running"]
    errors = [each["Status"].get("Err", "") for each in pending]
    return len([error for error in errors if any(excuse in error for excuse in excuses)])


def _read_nodes_and_networks(manager: Machine) -> Iterator[StoredObject]:
    why = message("check which services can run in the lab")
    for node in manager.engine.listed(NODES.full_documents, why=why).documents():
        spec, address = node["Spec"], node["Status"].get("Addr", "")
        hostname = (node.get("Description") or {}).get("Hostname", "")
        details = {"role": spec["Role"], "availability": spec["Availability"], "address": address}
        labels = spec.get("Labels") or {}
        yield StoredObject(ObjectKind.NODE, node["ID"], hostname, version=0, labels=labels, details=details)
    for network in manager.engine.listed(NETWORKS.full_documents, why=why).documents():
        details = {"driver": network["Driver"]}
        yield StoredObject(ObjectKind.NETWORK, network["Id"], network["Name"], version=0, details=details)
