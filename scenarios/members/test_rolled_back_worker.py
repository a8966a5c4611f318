"""Roll a worker back to an earlier state, then promote it."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS
from swarmdrill._internal.lab.workload.objects import create_config, wait_everywhere
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.raft_logs import wait_for_matching_logs
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.rolling import back_up_single_manager, restore_single_manager
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.change_outcome import has_change_failed


@scenario(
    id="worker-is-rolled-back-and-promoted",
    revision=1,
    title=message("A worker is rolled back and promoted"),
    claims=("moby#34160",),
)
def test_worker_is_rolled_back_and_promoted(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Restore an earlier state directory on a worker that used to be a manager, then promote it."""
    through, member = cluster.managers_leader_first()[:2]
    states = {machine.name: "ready reachable" for machine in cluster.managers} | {member.name: "ready"}
    with phase("demote {member}", member=member):
        membership.demote(member, through=through)
        membership.wait_until_worker(cluster, through, member)
    backup = back_up_single_manager(procedure, member)
    with phase("change the state after the copy"):
        membership.wait_members(cluster, through, message("all nodes are healthy"), states)
        create_config(through.engine, "meanwhile", "made after the copy")
    restore_single_manager(procedure, cluster, member, backup)
    membership.wait_members(cluster, through, message("all nodes are healthy again"), states)

    reply = membership.promote(member, through=through)
    require(
        message("the request to become a manager is accepted or times out"),
        holds=reply.succeeded or reply.refused(*LEADERLESS_ERRORS),
        observed=reply.describe(),
    )
    reachable, answer = membership.becomes_reachable(cluster, through, member)
    expect(
        ("moby#34160",),
        message("it does not become a reachable manager"),
        holds=has_change_failed(cluster, reply, through, swarm_works=reachable),
        observed=message("{reply}; {answer}", reply=reply.describe(), answer=answer),
    )
    with expecting((), message("the node has the changes made in the meantime")) as seen:
        wait_everywhere(cluster, "config/meanwhile")
        seen.append(wait_for_matching_logs(cluster))
