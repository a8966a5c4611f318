"""Restore on another machine that also has the original address, which the Raft log refers to."""

from functools import partial

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import ensure_swarm_formed
from swarmdrill._internal.lab.workload.objects import wait_listed
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_old_state
from swarmdrill._internal.procedures.force_new_cluster import ForceNewClusterProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support import address_faults
from swarmdrill._internal.scenario_support.joining import swarm_works_with

AWAY = 100


@scenario(
    id="restore-with-the-old-address",
    revision=1,
    title=message("Restore on another machine that also has the old address"),
    claims=("R17", "R18"),
    severity="critical",
    restarts=2,
)
def test_restore_with_the_old_address(cluster: Cluster) -> None:
    """Restore a backup on another machine that also has the original address.

    Joining nodes reply to the address in the log, so they can join as long as the machine has that address.
    """
    procedure = ForceNewClusterProcedure()
    origin, target, joining = cluster.managers[:3]
    with address_faults.offset_addresses(cluster, [origin], AWAY) as there:
        old = there.machine(origin.name).address
        with phase("recreate the swarm with {origin} at {old}", origin=origin, old=old):
            for machine in reversed(cluster.managers):
                membership.leave(machine)
            ensure_swarm_formed(there)
            make_old_state(there)
        backup = procedure.backup(there)
        with phase("stop all managers: {origin} is lost, and its address is free", origin=origin):
            cluster.stop_docker()
    with address_faults.extra_addresses(cluster, {target.name: old}):
        procedure.restore_one(cluster, backup, target, backup_source=origin)
        wait_listed(cluster, target, f"config/{BACKED_UP_MARKER}")
        with phase("{joining} joins as a manager", joining=joining):
            reply = membership.join_with_token(joining, membership.read_join_tokens(target).manager, target)
        works, answer = swarm_works_with(cluster, target, joining)
        expect(
            ("R17",),
            message(
                "the swarm works with {joining}, because {target} also has {old}",
                joining=joining,
                target=target,
                old=old,
            ),
            holds=works,
            observed=message("{reply}; {answer}", reply=reply.describe(), answer=answer),
        )
    lost, answer = try_wait(partial(quorum.verify_leaderless, cluster, [target, joining]))
    expect(
        ("R18",),
        message("once {old} is removed from {target}, there is no leader", target=target, old=old),
        holds=lost,
        observed=answer,
    )
