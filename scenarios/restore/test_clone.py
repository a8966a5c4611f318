"""Test a backup on another machine while the original swarm is still running."""

import pytest

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.members import membership
from swarmdrill._internal.members.repair import request_new_cluster
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.observe.engine_state import swarm_state
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.rolling import back_up_single_manager
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario
from swarmdrill._internal.scenario_support.unaffected_swarm import ManagersSnapshot


@scenario(
    id="backup-tried-in-reach-of-its-swarm",
    revision=1,
    title=message("A backup is tested on a machine that can reach the live swarm"),
    claims=("R19",),
    shape=Shape(managers=3, workers=1),
    severity="critical",
)
@pytest.mark.parametrize("forced", [case(True, id="forced at once"), case(False, id="started only")])
def test_backup_tried_in_reach_of_its_swarm(cluster: Cluster, procedure: DocumentProcedure, forced: bool) -> None:
    """Start a manager's backup on a spare machine that can reach the live swarm, and check for disruption.

    The clone has the manager's ID, certificate and log, and the addresses of the other managers.
    """
    (leader, origin, *_), (spare,) = cluster.managers_leader_first(), cluster.workers
    services.run_global_service(cluster, leader, "everywhere")
    backup = back_up_single_manager(procedure, origin)
    cluster.wait_ready()
    services.wait_everywhere(cluster, leader, "everywhere")
    with phase("{spare} leaves the swarm, and gets {origin}'s backup", spare=spare, origin=origin):
        membership.leave(spare)
        membership.wait_down(cluster, leader, spare)
        spare.stop_docker()
        origin.send(backup.directory, spare)
        procedure.steps.delete(spare)
        procedure.steps.copy_back(spare, backup)
    disturbed, seen = ManagersSnapshot.capture(cluster, cluster.managers).watch_for_disturbance()
    require(message("the swarm is stable before the cloned manager starts"), holds=not disturbed, observed=seen)
    swarm = ManagersSnapshot.capture(cluster, cluster.managers)
    with phase("start the cloned manager on {spare}", spare=spare):
        spare.start_docker()
        if forced:
            request_new_cluster(spare)
    (noticed, seen), copy = swarm.watch_for_disturbance(), swarm_state(spare.engine)
    require(
        message("the cloned manager is running"),
        holds=copy.matches("active") or copy.matches("pending"),
        observed=copy.describe(),
    )
    expect(
        ("R19",),
        message("the swarm is disturbed: a manager's address changes, tasks stop, or there is an election"),
        holds=noticed,
        observed=join_messages([copy.describe(), seen]),
    )
