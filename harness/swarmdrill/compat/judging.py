"""Legacy API: judge a restore, by delegating to the current observations, checks and failure attribution.

The public names are those of an earlier release:

- A `Course` is one drill's state. Its `cast` is the machines with their roles, and `watched` records when each
  engine stopped and started during the backups.
- A `WayBack` times the recovery after a restore. Its `pulse` is the monitor, which sends the user's probes.
- Marks are configs that the monitor keeps creating. Those that survive a restore show how much was lost.
- Canaries are a secret and a config with known content, which must be the same after the restore.
- A `RestorePoint` (`before`) describes the swarm at the backup: the state that the restore must bring back.
- The probe service is swarmdrill's own service, which tests service discovery. It is unrelated to the user's probes.

The current checks compare an `Observation` of the swarm with a `Baseline`, which wraps an earlier observation. Legacy
callers have neither, so most code here builds them from the old arguments and converts the findings back.
"""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.judge.attribution import DockerFailure, LabHealth, MachineHealth
from swarmdrill._internal.judge.checks import (
    assess,
    check_discovery,
    check_leader,
    check_nodes,
    check_probes,
    check_services,
)
from swarmdrill._internal.judge.observation import Baseline, MachineReport, Member, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.lab.swarm.api.lists import TASKS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.views import NodeView
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.recovery.wait import wait_for_recovery
from swarmdrill._internal.observe.tasks import TaskReader, hash_mounted_files
from swarmdrill._internal.pipeline.execution.roles import MachineRoles, working_manager
from swarmdrill._internal.pipeline.health import read_drill_health
from swarmdrill._internal.pipeline.monitoring import probe_counts
from swarmdrill._internal.pipeline.outcome import Costs
from swarmdrill._internal.pipeline.raft_starts import RaftStarts
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.pipeline.restore import RestorePoint, build_restore_baseline
from swarmdrill.compat.course import Course, restore, unknown_causes
from swarmdrill.compat.upgrade import workload_failures
from swarmdrill.compat.way_back import WayBack, active

# Unused here; kept for code that imports them.
ALIKE_SECONDS = 30
SETTLED_SECONDS = 15


class Judge:
    """Compares a restored swarm with `before`, its state at the backup, which has no task counts or network paths.

    Args:
        cast: the machines and their roles.
        way_back: the recovery, with its start time (`began`), probe monitor (`pulse`) and phase timings (`spans`).
        started: the managers' engine starts since before the restore, to detect unrestored state; None skips that.
        same_ids: whether restored objects must keep their ids; false if the procedure deploys them again.

    Attributes:
        reasons: the failures that were found; empty if the swarm was restored.
        marks: the names of the marks that survived the restore.
    """

    def __init__(
        self,
        before: RestorePoint,
        cast: MachineRoles,
        way_back: WayBack,
        started: RaftStarts | None,
        *,
        same_ids: bool,
    ) -> None:
        self._restore_point = before
        self._roles = cast
        self._recovery = way_back
        self._raft_starts = started
        self._same_ids = same_ids
        self.reasons: list[Reason] = []
        self.marks: frozenset[str] = frozenset()

    def look(self, service: ProbeService) -> None:
        """Wait for the swarm to recover, check it, and store the result in `reasons` and `marks`.

        `service` is the probe service. Raises LabBroken if the swarm or the canaries cannot be read.
        """
        checkpoint = self._wait_for_recovery(service)
        self.reasons = list(checkpoint.assess().failures)
        self.marks = frozenset(checkpoint.observation.marks or ())
        if self.reasons:
            return
        # Without a failure, `problems` lists the required checks that could not be made.
        if unchecked := checkpoint.assess().problems:
            raise LabBroken(join_messages(unchecked))
        # The baseline has no services, so the checks above say nothing about their tasks.
        self._check_services_run()
        self._check_canaries(service)

    def _check_services_run(self) -> None:
        """Wait until every service runs, and add a failure to `reasons` if one does not."""
        all_services_run = self._recovery.run()
        if not all_services_run:
            problem = self._recovery.problems[Milestone.SERVICES_RUN]  # keyed by the phase that `run` waits for
            self.reasons.append(Reason(Cause.NOT_SERVING, problem))

    def _check_canaries(self, probe_service: ProbeService) -> None:
        """Add a failure to `reasons` for each machine on which a canary's content has changed."""
        canaries = self._restore_point.canaries
        if canaries:
            mismatches = canaries.find_mismatches(active(self._roles.cluster), probe_service)
            self.reasons += [Reason(Cause.OBJECTS_CHANGED, text, machine_name) for machine_name, text in mismatches]

    def _wait_for_recovery(self, probe_service: ProbeService) -> Checkpoint:
        """Observe the swarm until the checks pass or time runs out, and record the recovery's phases."""
        recovery = self._recovery
        at_backup = _healthy_observation(self._restore_point)
        baseline = build_restore_baseline(self._restore_point, at_backup, self._roles, same_ids=self._same_ids)
        observer = self._create_observer(probe_service)
        times = RecoveryTimes(recovery.began, recovery.spans)  # appends each finished phase to `recovery.spans`
        checkpoint = wait_for_recovery(
            message("restore"), observer, baseline, on_observation=partial(times.record, baseline)
        )
        recovery.problems |= times.problems  # why each unfinished phase did not finish
        return checkpoint

    def _create_observer(self, probe_service: ProbeService) -> Observer:
        """Return an observer that also reads the user's probes, and finds managers that started on unrestored state."""
        before = self._restore_point
        recovery = self._recovery
        observer = Observer(
            self._roles.cluster,
            recovery.began,
            probe_service=probe_service,
            recreate_probe_service=True,
            ignored_fields=before.ignored_fields,
        )
        observer.read_probes = lambda: probe_counts.probe_results(
            recovery.pulse.fresh_samples(), before.required_responses
        )
        if self._raft_starts:
            observer.read_unrestored_managers = partial(
                self._raft_starts.unrestored_managers, before.newest_log_position
            )
        return observer


def _healthy_observation(point: RestorePoint) -> Observation:
    """Build the observation of a healthy swarm with the restore point's nodes and secrets.

    The current checks compare two observations, but a legacy caller has only a restore point from before the disaster.
    """
    members = tuple(
        Member(node.id, node.name, "ready", node.fields["Spec"]["Availability"], reachability="")
        for node in point.state.objects_with_prefix("node/")
    )
    machines = {name: MachineReport(manager=False, running=True) for name in point.node_ids}
    contents = {f"secret/{name}": (digest,) for name, digest in point.secret_digests.items()}
    return Observation(machines, members=members, services={}, paths=(), contents=contents)


def restore_and_judge(course: Course, before: RestorePoint, *, state_goes_on: bool) -> Judge:
    """Restore the last backup, and return a `Judge` that holds the result. Its `look` checks the swarm again.

    `state_goes_on` is true if the managers survived the disaster with state that is newer than the backup. The restore
    must replace that state, so their dockerd logs are noted first, to recognise a manager that keeps it.
    """
    raft_starts = RaftStarts.from_current_logs(course.cast.cluster) if state_goes_on else None
    result = restore(course, before, state_goes_on=state_goes_on)
    assert course.way_back, "the restore has begun"
    judge = Judge(before, course.cast, course.way_back, raft_starts, same_ids=course.same_ids)
    judge.reasons = list(result.failures)
    judge.marks = result.surviving_writes
    return judge


def secret_digests(cluster: Cluster, state: ClusterState) -> Mapping[str, str]:
    """Return a digest of each mounted secret of `state`, by name."""
    machines_with_docker = (machine for machine in cluster.machines if dockerd_pids(machine))
    containers = [
        container
        for machine in machines_with_docker
        for container in TaskReader().read_running_containers(machine, clock_offset=0)
    ]
    tasks = working_manager(cluster).engine.listed(TASKS.full_documents).documents()
    digests = hash_mounted_files(cluster, containers, tasks)  # the distinct digests of each "secret/NAME"
    first_digest_by_name = {}
    for secret in state.objects_with_prefix("secret/"):
        key = str(secret)  # "secret/NAME"
        if key in digests:  # otherwise no running container mounts it
            first_digest_by_name[secret.name] = digests[key][0]
    return first_digest_by_name


def lost_nodes(
    before: ClusterState, nodes: Sequence[NodeView], members: Sequence[Machine], former: Mapping[str, str]
) -> Iterator[Reason]:
    """Yield a failure for each machine whose swarm membership differs from the state `before`.

    Args:
        before: the swarm's objects at the backup. Its nodes are taken to have been ready.
        nodes: the current rows of `docker node ls`.
        members: the machines that should be in the swarm now.
        former: the old name of each replaced machine, by its new name.
    """
    members_before = tuple(
        Member(node.id, node.name, "ready", node.fields["Spec"].get("Availability"), reachability="")
        for node in before.objects_with_prefix("node/")
    )
    members_now = tuple(
        Member(node.id, node.hostname, node.state, node.availability, node.reachability) for node in nodes
    )
    # `running=None` means that the machine itself was not read, so the check goes by the node list alone.
    unread_machines = {machine.name: MachineReport(manager=False, running=None) for machine in members}
    now = Observation(hosts=unread_machines, members=members_now)
    baseline = Baseline(Observation(hosts={}, members=members_before), former=former)
    yield from assess(baseline, now, [check_nodes]).failures


def doubts(
    course: Course, measured: Costs, docker: Sequence[DockerFailure], reached: Collection[str]
) -> Iterator[Message]:
    """Return the reasons why the verdict is unknown, such as a fault of the lab or of Docker.

    Args:
        measured: the drill's recovery time, recovery point and outages.
        docker: Docker's own failures, for which the procedure is not to blame.
        reached: the names of the machines that still answer.
    """
    health = read_drill_health(course.cast.cluster, earlier_watcher_logs=course.watched)
    machines = {each.name: each for each in health.machines}
    unreachable_names = [each.name for each in course.cast.all_machines if each.name not in reached]
    for name in unreachable_names:
        machines[name] = MachineHealth(name, unreachable=message("{machines:,} cannot be reached", machines=[name]))
    return unknown_causes(course, measured, LabHealth(tuple(machines.values()), tuple(docker)))


def unserved(course: Course) -> str:
    """Wait until the services run and the probes pass. Return the failures as text, or "" on success."""
    checks = (check_leader, check_services, check_probes)
    return "; ".join(workload_failures(course, message("Services"), time.time(), checks).values())


def undiscovered(course: Course) -> str:
    """Wait until service discovery works. Return the failures as text, or "" on success."""
    checks = (check_leader, check_discovery)
    return "; ".join(workload_failures(course, message("Service discovery"), time.time(), checks).values())
