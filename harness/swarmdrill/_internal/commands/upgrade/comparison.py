"""Compare an upgraded swarm with its baseline: objects, workload, task placement and node membership."""

import math
import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Done
from swarmdrill._internal.commands.upgrade.preflight.sources.lab import list_cluster_volume_names
from swarmdrill._internal.execution.roles import wait_for_members, working_manager
from swarmdrill._internal.judge.attribution import difference_finding
from swarmdrill._internal.judge.checks import WORKLOAD_CHECKS, Check
from swarmdrill._internal.judge.objects import find_new_members, find_rotated_credentials
from swarmdrill._internal.judge.observation import Baseline
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonSilent
from swarmdrill._internal.lab.workload import network
from swarmdrill._internal.lab.workload.services import Placement, read_running_containers
from swarmdrill._internal.observe.observer import read_user_objects
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS
from swarmdrill._internal.observe.state import ClusterState
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.pipeline.monitoring.monitor import OWN_NAME_PREFIX
from swarmdrill._internal.pipeline.recovery import check_recovery, create_observer
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes


def read_objects(context: DrillContext) -> ClusterState:
    """Return the user's objects without the ignored fields. Raises ConditionNotMet."""
    try:
        return read_user_objects(working_manager(context.cluster)).without(context.ignored_fields)
    except DaemonSilent as problem:  # the version under test may be the cause, so the caller checks the lab's health
        raise ConditionNotMet(problem.message) from None


def find_changes(
    deployment: Deployment,
    before: ClusterState,
    replaced_machines: Collection[str] = (),
    *,
    seconds: float = RECOVERY_SECONDS,
    conclusive_keys: Collection[str] = (),
    times: RecoveryTimes | None = None,
    same_ids: bool = True,
    writes_until: float = math.inf,
) -> Iterator[Reason]:
    """Yield each way in which the swarm differs from `before`. Replaced machines may have new node ids.

    `times` receives the progress of the recovery. Without `same_ids`, objects may have been created again.
    The monitor's writes after the Unix time `writes_until` may be gone.
    Raises ConditionNotMet, after the findings, if the swarm's objects cannot be read.
    """
    context = deployment.context
    stage = message("compare the swarm with the baseline")
    # Marks are the configs that the monitor keeps creating. A missing one is a lost write.
    marks = tuple(each.name for each in context.monitor.timed_writes if each.acknowledged_at < writes_until)
    expected = replace(deployment.baseline, state=before, marks=marks)  # what the swarm must contain
    baseline = Baseline(expected, same_ids, data=context.data_tracker.baseline)  # that, plus the data in its volumes
    observer = create_observer(deployment, time.time())
    record_times = partial(times.record, baseline) if times else lambda _: None
    checkpoint = check_recovery(
        context,
        stage,
        observer,
        baseline,
        seconds=seconds,
        on_observation=record_times,
        conclusive_keys=conclusive_keys,
    )
    yield from checkpoint.assess().failures
    after = checkpoint.observation.state or read_objects(context)  # read again if the last observation has none
    yield from find_rotated_credentials(before, after)
    yield from map(difference_finding, find_new_members(before, after, replaced_machines))


def check_workload(
    deployment: Deployment,
    stage: Message,
    since: float,
    checks: Sequence[Check] = WORKLOAD_CHECKS,
    *,
    after_failure: bool = False,
    times: RecoveryTimes | None = None,
) -> dict[str, str]:
    """Wait until the workload runs as in the baseline, and note its progress in `times`. Return the failures by id.

    Each wait adds a checkpoint (its last observation) to the journal. With `after_failure`, the wait stops early
    instead of waiting again for the failures that the previous checkpoint has already reported.
    """
    context = deployment.context
    checkpoints = context.journal.checkpoints
    earlier_failure_keys = {each.key for each in checkpoints[-1].assess().failures} if after_failure else set()
    baseline = Baseline(deployment.baseline, data=context.data_tracker.baseline)
    observer = create_observer(deployment, since)
    record_times = partial(times.record, baseline) if times else lambda _: None
    checkpoint = check_recovery(
        context,
        stage,
        observer,
        baseline,
        checks,
        applies_stable_for=False,  # only the whole upgrade's result waits that long
        on_observation=record_times,
        reported_keys=earlier_failure_keys,
    )
    if earlier_failure_keys and not checkpoint.assess().failures:
        # After an early stop, `assess` omits failures that might still have recovered. Don't pass only for that reason.
        checkpoint = replace(checkpoint, stopped_early=False)
        checkpoints[-1] = checkpoint
    if failures := checkpoint.assess().failures:
        trace.fail_step(failures[0].text)
    causes = dict.fromkeys(each.cause for each in failures)  # without duplicates; a cause's value is the reason id
    return {cause.value: join_messages(each.text for each in failures if each.cause is cause) for cause in causes}


def find_lost_volumes(cluster: Cluster, before: Collection[str]) -> list[Reason]:
    """Report the cluster volumes of `before` that are missing. Raises ConditionNotMet."""
    lost = {*before} - {*list_cluster_volume_names(working_manager(cluster))}
    return [difference_finding(message("{object} is lost", object=f"volume/{name}")) for name in sorted(lost)]


def read_placements(cluster: Cluster) -> Mapping[str, Placement]:
    """Return the task count per node for each user service; empty if it cannot be read."""
    with trace.step("read the task placement"):
        answer = read_running_containers(cluster, working_manager(cluster))
    if not isinstance(answer, Done):
        return {}
    services = {each.service for each in answer.value.containers if not each.service.startswith(OWN_NAME_PREFIX)}
    return {name: answer.value.placement(name) for name in sorted(services)}


def count_moved_tasks(before: Mapping[str, Placement], after: Mapping[str, Placement]) -> dict[str, int]:
    """Return how many tasks of each service moved to another node. Services without a move are omitted."""
    move_counts = {}
    for name, placement in before.items():
        old, new = Counter(placement), Counter(after.get(name, {}))
        removed_count, added_count = (old - new).total(), (new - old).total()
        move_counts[name] = min(removed_count, added_count)  # a move needs both; the rest are lost or extra tasks
    return {name: count for name, count in move_counts.items() if count}


def unbalanced_services(before: Mapping[str, Placement], after: Mapping[str, Placement]) -> list[str]:
    """Return the services that run on fewer nodes than before. Swarm does not rebalance them."""
    return [name for name in count_moved_tasks(before, after) if len(after[name]) < len(before[name])]


def wait_for_workload(deployment: Deployment) -> None:
    """Wait for the workload to recover. Raises ConditionNotMet.

    Stopping an engine while it starts tasks can leave them without DNS records (docs/docker-behaviour.md).
    """
    if failures := check_workload(deployment, message("the swarm has recovered"), time.time()):
        raise ConditionNotMet(join_messages(failures.values()))


@dataclass(frozen=True)
class Membership:
    """The node ids and ingress members before the upgrade. HTTP probes on host-mode ports miss changes to either."""

    cluster: Cluster
    hostname_by_id: Mapping[str, str]
    ingress_network_id: str
    ingress_members: Sequence[Machine]

    @classmethod
    def read(cls, cluster: Cluster) -> Membership:
        """Read the current membership. Raises ConditionNotMet if no manager answers."""
        hostname_by_id = {each.id: each.hostname for each in wait_for_members(cluster)}
        ingress = network.read_ingress_network_id(working_manager(cluster))
        joined = [each for each in cluster.machines if isinstance(network.poll_ingress_joined(each, ingress), Done)]
        return cls(cluster, hostname_by_id, ingress_network_id=ingress, ingress_members=joined)

    def with_new_ids(self, id_by_hostname: Mapping[str, str]) -> Membership:
        """Return the membership that is expected after these nodes have left and joined again."""
        kept = {id_: name for id_, name in self.hostname_by_id.items() if name not in id_by_hostname}
        return replace(self, hostname_by_id=kept | {id_: name for name, id_ in id_by_hostname.items()})

    def describe_misnamed_nodes(self) -> str:
        """Describe the node ids that are missing or renamed (moby#46167); empty if none. Raises ConditionNotMet."""
        listed = wait_for_members(self.cluster)
        problems = []
        for id_, name in self.hostname_by_id.items():
            names = [each.hostname for each in listed if each.id == id_]
            if not names:
                problems.append(message("{machine} is not a member of the swarm", machine=name))
            elif names != [name]:
                text = message("the node ID of {machine} is listed for {others:,}", machine=name, others=names)
                problems.append(text)
        return message("{problems:;}", problems=problems) if problems else ""

    def describe_missing_ingress(self, machines: Sequence[Machine]) -> str | None:
        """Describe the nodes that did not rejoin ingress (moby#35941): "" if all did, None if none was a member."""
        expected = (each for each in machines if each in self.ingress_members)
        answers = [network.wait_for_ingress_join(self.cluster, each, self.ingress_network_id) for each in expected]
        return "; ".join(str(problem) for has_joined, problem in answers if not has_joined) if answers else None
