"""Define the inputs of every stage: the request, the lab that runs it, and the deployed stacks."""

from collections.abc import Iterable, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.kept_volumes import with_keep_paths
from swarmdrill._internal.data.tracker import DataTracker
from swarmdrill._internal.data.traffic import Traffic
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.health_intervals import IntervalShortener, shortened_fields
from swarmdrill._internal.execution.images.loading import replaces_built_in
from swarmdrill._internal.execution.procedure import UserProcedure, create_procedure
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.service_steps import ProcedureRunner
from swarmdrill._internal.execution.stack_adapter import StackAdapter
from swarmdrill._internal.execution.steps import StepRunner
from swarmdrill._internal.execution.supplied_images import SuppliedImage
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.judge.observation import Observation, ProbeResult, Service
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Checkpoint, RecordedStep, Recording, StageFinding
from swarmdrill._internal.judge.services import never_ran
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.plain_containers import ContainerReader
from swarmdrill._internal.observe.processes import RoleProcess
from swarmdrill._internal.observe.tasks import TaskReader
from swarmdrill._internal.pipeline.backup_transfer import TakenBackup
from swarmdrill._internal.pipeline.monitoring import probe_counts, probes
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor
from swarmdrill._internal.pipeline.monitoring.probe_service import ProbeDeployment
from swarmdrill._internal.pipeline.outcome import Disruption, DrillCourse
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.request.accept_rules import accepted_fields
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import DisasterName, Drill, LoadedDrill
from swarmdrill._internal.request.python_procedure import ProcedureClass

PROBE_WAIT_SECONDS = 120
_MAX_PROBE_SLOWDOWN = 5.0
_REQUESTS_PER_SECOND_WITHOUT_TARGETS = 5


@dataclass(frozen=True)
class DrillRequest:
    """A drill to run. Only the process that runs the lab fills in `python_procedure` and `environment`."""

    drill: LoadedDrill
    stacks: Mapping[str, ComposeFile]  # by stack name
    as_host: bool = False  # publish every port in host mode
    python_procedure: ProcedureClass | None = None  # None if the procedure is shell steps
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)  # contains passwords
    disasters: Sequence[DisasterName] = ()
    faults: Sequence[Fault] = ()
    # Receives the names of lost files and keys, which must stay out of every event and report.
    private_names: list[Message] = field(default_factory=list, repr=False, compare=False, kw_only=True)


@dataclass
class Journal:
    """A drill's results in order. Stages append each result immediately, so that a lab failure loses none."""

    findings: list[StageFinding] = field(default_factory=list)  # those that no checkpoint shows
    unknown_causes: list[Message] = field(default_factory=list)  # the explanations of an unknown verdict
    checkpoints: list[Checkpoint] = field(default_factory=list)
    assumptions: list[Message] = field(default_factory=list)  # what the lab supplied and a real disaster would not
    backups: list[TakenBackup] = field(default_factory=list)
    recovery_times: list[RecoveryTimes] = field(default_factory=list)
    unenforced_limits: list[Message] = field(default_factory=list)
    course: DrillCourse | None = None
    snapshot_times: list[float] = field(default_factory=list, kw_only=True)  # when the lab began each Raft snapshot
    lost_machines: set[str] = field(default_factory=set, kw_only=True)
    disruptions: list[Disruption] = field(default_factory=list, kw_only=True)  # those after backups, which healed
    round_number: int = field(default=1, kw_only=True)

    def add_findings(self, findings: Iterable[Reason]) -> None:
        for finding in findings:
            self.findings.append(StageFinding.from_reason(finding, len(self.checkpoints), self.round_number))

    def as_recording(self) -> Recording:
        return Recording(tuple(self.checkpoints), findings=tuple(self.findings), doubts=tuple(self.unknown_causes))


@dataclass
class CurrentRoles:
    """The mutable holder of a context's roles, such as leader and follower, which change during a drill."""

    roles: MachineRoles


@dataclass(frozen=True)
class DrillContext:
    """The request, and the helpers that run its steps, monitor its lab and record its results.

    `probe_deployment` has the service that swarmdrill runs on every node during its checks, to test service discovery.
    """

    request: DrillRequest
    current_roles: CurrentRoles
    step_runner: StepRunner
    procedure: UserProcedure
    monitor: Monitor
    data_tracker: DataTracker
    ignored_fields: Sequence[IgnoredField] = ()
    journal: Journal = field(default_factory=Journal)
    probe_deployment: ProbeDeployment = field(default_factory=ProbeDeployment)
    task_reader: TaskReader = field(default_factory=TaskReader)
    interval_shortener: IntervalShortener = field(default_factory=IntervalShortener)
    traffic: Traffic = field(default_factory=Traffic, kw_only=True)
    container_reader: ContainerReader = field(default_factory=ContainerReader, kw_only=True)

    @classmethod
    def create(
        cls, request: DrillRequest, cluster: Cluster, client: Machine, ignored_fields: Sequence[IgnoredField] = ()
    ) -> DrillContext:
        """Create the context of a drill on these machines. `ignored_fields` adds to drill.yaml's `judge.accept`."""
        if not all(each.startswith("/") for each in request.drill.spec.keep):
            request = replace(request, drill=with_keep_paths(request.drill, request.stacks, cluster.managers[0]))
        drill, stacks = request.drill.spec, request.stacks
        declared = DeclaredData(request.drill, stacks)
        directory = cluster.lab.directory

        def full_names(service: str) -> tuple[str, ...]:  # the names that Swarm may have for this service
            return (service, *(f"{stack}_{service}" for stack in stacks))

        monitor = Monitor(cluster, client, probes.adapt_probes(drill.probes, stacks), full_names, directory / "mark")
        if not drill.targets.model_dump(exclude_none=True):  # drill.yaml sets no time target
            # At the full rate, probing alone can saturate a slow host. Only a drill with time targets needs that rate.
            monitor.requests_per_second = _REQUESTS_PER_SECOND_WITHOUT_TARGETS
            monitor.interval_factor = min(cluster.clock.slowdown(cluster.lab.plan().pace), _MAX_PROBE_SLOWDOWN)
            monitor.timeout_seconds *= monitor.interval_factor
            monitor.waits_for_responses = True
        all_ignored_fields = [*accepted_fields(drill, stacks), *ignored_fields]
        shortener = IntervalShortener(
            on_shortened=lambda name: all_ignored_fields.extend(shortened_fields(name)), follows_deployment=True
        )
        adapter = StackAdapter(request.drill, stacks, request.environment)
        step_runner = ProcedureRunner(servers.step_variables(drill), declared.resolve_services, shortener, adapter)
        roles = CurrentRoles(MachineRoles.from_cluster(cluster, client))
        procedure = create_procedure(drill, request.python_procedure, step_runner)
        data_tracker = DataTracker(declared, directory / "manifests")
        return cls(
            request,
            roles,
            step_runner,
            procedure,
            monitor,
            data_tracker,
            all_ignored_fields,
            probe_deployment=ProbeDeployment(
                has_canaries=drill.judge.ids == "same", uses_stand_in=replaces_built_in(stacks, cluster.lab)
            ),
            interval_shortener=shortener,
        )

    def fork(self, request: DrillRequest) -> DrillContext:
        """Return a context with a copy of the results so far, and with the restore of `request`."""
        loaded, edited = self.request.drill, request.drill.spec
        drill = loaded.spec.model_copy(update={"restore": edited.restore, "carry": edited.carry})
        step_runner = copy(self.step_runner)
        step_runner.runs, step_runner.remarks = [*step_runner.runs], [*step_runner.remarks]
        return replace(
            self,
            request=replace(
                self.request,
                drill=LoadedDrill(request.drill.file, drill, loaded.kept_volumes),
                private_names=request.private_names,
            ),
            step_runner=step_runner,
            procedure=create_procedure(drill, self.request.python_procedure, step_runner),
            data_tracker=self.data_tracker.fork(),
            journal=Journal(**{name: copy(entries) for name, entries in vars(self.journal).items()}),
        )

    @property
    def roles(self) -> MachineRoles:
        return self.current_roles.roles

    @property
    def cluster(self) -> Cluster:
        """The machines that currently form the swarm."""
        return self.roles.cluster

    @property
    def spec(self) -> Drill:
        return self.request.drill.spec

    @property
    def declared(self) -> DeclaredData:
        return DeclaredData(self.request.drill, self.request.stacks)

    @property
    def substitutions(self) -> tuple[Message, ...]:
        """The differences from production that only the running lab showed."""
        return (*self.journal.unenforced_limits, *self.interval_shortener.substitutions.values())

    @property
    def requires_same_ids(self) -> bool:
        """Whether objects must keep their ids, as they do when restored rather than recreated."""
        return self.spec.judge.ids == "same"

    def list_recorded_steps(self) -> tuple[RecordedStep, ...]:
        runs = (run for run in self.step_runner.runs if run.phase in ("backup", "restore"))
        return tuple(
            RecordedStep(run.phase, run.machine, run.result.exit_code, (*run.result.masked_errors,)) for run in runs
        )

    def assign_roles(self, roles: MachineRoles) -> None:
        """Run steps on these machines from now on, and monitor them."""
        self.current_roles.roles = roles
        self.monitor.cluster = roles.cluster

    def repeat_traffic(self) -> None:
        """Let the users try again. Call it after the last reading, so that their writes affect no comparison."""
        failures, errors = self.traffic.try_again(self.roles)
        self.journal.checkpoints[-1] = replace(self.journal.checkpoints[-1], failed_traffic=failures)
        self.request.private_names.extend(errors)

    def refresh_roles(self) -> None:
        """Assign the roles by the current leader. Raises ConditionNotMet if there is none."""
        self.assign_roles(MachineRoles.from_cluster(self.cluster, self.roles.client, self.roles.any_follower))


@dataclass(frozen=True)
class Deployment:
    """The user's stacks as they ran before any backup or upgrade. Later observations are compared with this."""

    context: DrillContext
    baseline: Observation = field(default_factory=lambda: Observation({}))
    required_responses: Mapping[str, int] = field(default_factory=dict)  # how many nodes must answer each probe
    image_ids: Mapping[str, str] = field(default_factory=dict)  # by image name
    supplied_images: Mapping[str, SuppliedImage] = field(default_factory=dict)  # by service
    usual_processes: frozenset[RoleProcess] = field(default=frozenset(), kw_only=True)  # those that ran at the baseline
    has_lab_history: bool = field(default=False, kw_only=True)  # False for a restored real swarm, which has its own

    @property
    def services_that_never_ran(self) -> dict[str, Service]:
        """The services that did not work even in the baseline, by name. Stand-ins are left out."""
        stacks = self.context.request.stacks
        stand_ins = {f"{name}_{key}" for name, stack in stacks.items() for key in stack.adaptation.stand_ins}
        services = self.baseline.services or {}
        return {name: each for name, each in sorted(services.items()) if never_ran(each) and name not in stand_ins}

    def read_probes(self) -> dict[str, ProbeResult]:
        return probe_counts.probe_results(self.context.monitor.fresh_samples(), self.required_responses)

    def wait_for_probes(self) -> None:
        """Wait until the probes pass. Raises ConditionNotMet."""
        if self.required_responses:
            self.context.cluster.wait(
                message("the probes pass"),
                lambda: probe_counts.poll_probes(self.context.monitor.fresh_samples(), self.required_responses),
                seconds=PROBE_WAIT_SECONDS,
            )
