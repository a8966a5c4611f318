"""Bring a lab to the state in which `certify` starts a restore, but without any data and without any backup."""

import time
from dataclasses import dataclass, replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill import destinations
from swarmdrill._internal.commands.verify.drill.backup_services import BackupWriters
from swarmdrill._internal.commands.verify.drill.data import DataReader
from swarmdrill._internal.commands.verify.drill.fresh import FreshDeployment
from swarmdrill._internal.commands.verify.drill.machines import choose_leader_and_follower
from swarmdrill._internal.commands.verify.drill.real_checks import without_test_data
from swarmdrill._internal.commands.verify.drill.request import RealBackupRequest
from swarmdrill._internal.commands.verify.drill.start import choose_disaster
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.context import Deployment, DrillContext, DrillRequest
from swarmdrill._internal.pipeline.deploy import deploy_workload
from swarmdrill._internal.pipeline.disaster_stage import run_disaster
from swarmdrill._internal.pipeline.restore_supplies import provision_replacements
from swarmdrill._internal.pipeline.settle_wait import wait_until_settled
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.disaster_traits import DataImpact, traits_of
from swarmdrill._internal.request.drill_file import CustomName, DisasterName


@dataclass(frozen=True)
class EmptiedLab:
    """A lab whose stacks have lost their data, and whose destinations are ready for the real backup."""

    roles: MachineRoles
    fresh: FreshDeployment
    backup_writers: BackupWriters
    notes: list[Message]

    def describe_own_backups(self, declared: DeclaredData, since: float) -> list[Message]:
        """Say so if the restore, which began at `since`, may have used a backup of the lab. Raises LabBroken."""
        active = self.backup_writers.list_active(self.roles.cluster)
        if not active or not destinations.has_used_new_files(declared, self.roles, self.fresh.began_at, since):
            return []
        text = message(
            "{services:,} ran during the restore, and the destination has new files, so the restore may have used a "
            "backup of the lab. Start backup services only after the data is back, and not with a backup.",
            services=active,
        )
        return [text]


def deploy_and_empty(request: RealBackupRequest, cluster: Cluster, client: Machine) -> EmptiedLab:
    """Deploy the stacks, cause a disaster, and remove all data and backups. Raises UsageProblem or LabBroken."""
    declared = DeclaredData(request.drill, request.stacks)
    writers = BackupWriters.of(declared)
    writers.adapt(request.stacks)
    fresh = FreshDeployment(began_at=time.time())
    drill = without_test_data(request.drill)
    as_host = drill.spec.lab.publish_as_host
    drill_request = DrillRequest(drill, request.stacks, as_host, environment=request.environment)
    context = DrillContext.create(drill_request, cluster, client)
    deployed_at = 0.0

    def note_time() -> None:
        nonlocal deployed_at
        deployed_at = float(cluster.managers[0].shell.quietly("date +%s.%N"))  # the clock that dates the nodes' files

    try:
        deployment = deploy_workload(context, on_prepared=note_time, has_own_history=True)
    finally:
        context.monitor.stop()
    context.probe_deployment.remove(cluster)
    disaster = choose_disaster(request.drill, len(cluster.managers))
    with servers.attribute_errors_to_failed_servers(cluster):
        fresh = _observe(fresh, request, context)
        notes = _lose_all_data(deployment, disaster)
    if writers.unconfirmed:
        text = message(
            "{services:,} may write backups, but kept running. To stop a backup service, name it with `service` in a "
            "backup step.",
            services=sorted(writers.unconfirmed),
        )
        notes.append(text)
    roles = context.roles
    with trace.phase("remove the lab's own backups"):
        writers = writers.stop(roles.cluster)
        destinations.clear_destinations(declared, roles, deployed_at)
        destinations.clear_own_stores(declared, roles, writers.stoppable, deployed_at)
    fresh = _observe(fresh, request, context)
    return EmptiedLab(_with_backup_holder(request, roles), fresh, writers, notes)


def _lose_all_data(deployment: Deployment, disaster: DisasterName) -> list[Message]:
    """Cause the disaster, empty the listed stores, and let the swarm settle. Return notes for the result."""
    context, tracker = deployment.context, deployment.context.data_tracker
    assert deployment.baseline.state, "a baseline is complete"
    notes = [message("restored into newly deployed stacks, after {disaster}", disaster=disaster.value)]
    tracker.before_backup(context.roles, 1, is_healthy=False)  # finds the nodes with data, as `worker-lost` needs
    impact = traits_of(disaster).data
    if impact is not DataImpact.DAMAGED:  # there is nothing to damage, and emptying the stores goes further
        try:
            run_disaster(context, disaster, deployment.baseline.state)
        except UsageProblem as problem:
            if not isinstance(disaster, CustomName):
                raise
            trace.observe(message("the disaster"), problem.message)
            notes.append(
                message("A step of {disaster} failed, perhaps for lack of test data.", disaster=disaster.value)
            )
    provision_replacements(context)
    if impact is not DataImpact.ALL_LOST:
        with trace.phase("empty the listed stores"):
            tracker.wipe(context.cluster, only_listed=True)
    if unsettled := wait_until_settled(context.cluster, deployment.baseline):
        notes.append(unsettled)
    return notes + list(tracker.databases.wait_after_disaster(context.cluster, {}))


def _observe(fresh: FreshDeployment, request: RealBackupRequest, context: DrillContext) -> FreshDeployment:
    """Add what the queries print and what the stores hold now."""
    cluster = context.cluster
    reader = DataReader(DeclaredData(request.drill, request.stacks), cluster, request.private_log, fresh.began_at)
    with trace.hiding_command_output(), trace.polling():
        _, queries = reader.read([machine.name for machine in cluster.machines], ())
        return fresh.with_queries(queries).with_files(cluster, context.data_tracker.listed_paths())


def _with_backup_holder(request: RealBackupRequest, roles: MachineRoles) -> MachineRoles:
    """Give the role that takes the backup to a manager that holds it, since production had another leader."""
    survivors = [machine.name for machine in roles.cluster.managers if machine.name not in roles.replacement_names]
    if not any(part.machine in survivors for part in request.parts):
        return roles
    leader, follower = choose_leader_and_follower(request, survivors)
    return replace(roles, leader=leader, any_follower=follower or roles.any_follower)
