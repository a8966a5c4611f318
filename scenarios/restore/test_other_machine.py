"""Restore on another machine with a different address."""

from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import JOIN_TIMEOUT_ERROR, LEADERLESS_ERRORS
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import wait_listed
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_newest_state, make_old_state
from swarmdrill._internal.procedures.force_new_cluster import ForceNewClusterProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.change_outcome import has_change_failed
from swarmdrill._internal.scenario_support.joining import swarm_works_with


@scenario(
    id="restore-on-another-machine",
    revision=1,
    title=message("Restore on another machine"),
    claims=("E1", "E3", "moby#48066", "moby#34306"),
    severity="critical",
    restarts=2,
)
def test_restore_on_another_machine(cluster: Cluster) -> None:
    """Restore one manager's backup on another manager's machine: the state is restored, but no manager can join.

    The log contains the old machine's address, and forcing a new cluster does not change it. The manager list and the
    join command therefore point to a machine that is no longer in the swarm. A joining manager sends its replies there,
    and because the swarm now has two members, it loses its quorum. `docker swarm join` may still report success. If the
    join is refused and the leader is unaffected, the join may never have begun, so E3 is unknown.
    """
    procedure = ForceNewClusterProcedure()
    origin, target, joining = cluster.managers[:3]
    make_old_state(cluster)
    with phase("create a service"):
        services.create(origin, "keeper")
        services.wait_for_placement(cluster, origin, "keeper", message("runs"), lambda found: sum(found.values()) == 1)
    backup = procedure.backup(cluster)
    make_newest_state(cluster)

    def is_of_use() -> Message:
        procedure.restore_one(cluster, backup, target, backup_source=origin)
        wait_listed(cluster, target, f"config/{BACKED_UP_MARKER}")
        what = message("on {machine}", machine=target)
        return services.wait_for_placement(cluster, target, "keeper", what, lambda found: set(found) == {target.name})

    back, answer = try_wait(is_of_use)
    expect(
        ("E1",),
        message("the backup is unusable on another machine: its state is missing or its service does not run"),
        holds=not back,
        observed=message("{target}, from {origin}'s backup: {answer}", target=target, origin=origin, answer=answer),
    )
    require(message("the state is back on {target}", target=target), holds=back, observed=answer)
    listed = membership.advertised_address(target)
    expect(
        ("moby#48066",),
        message(
            "the node list shows {origin}'s address, although {target}'s was advertised", origin=origin, target=target
        ),
        holds=membership.host_of(listed) == origin.address,
        observed=message(
            "{listed}; {target}'s address is {address}", listed=listed, target=target, address=target.address
        ),
    )
    command = membership.read_join_command(target)
    expect(
        ("moby#34306",),
        message("the join command names {origin}'s address", origin=origin),
        holds=command.address == origin.address,
        observed=quoted(command.command_line),
    )
    with phase("{joining} joins as a manager", joining=joining):
        reply = membership.join_with_token(joining, membership.read_join_tokens(target).manager, target)
    require(
        message("{joining} was able to attempt the join", joining=joining),
        holds=reply.succeeded or reply.refused(JOIN_TIMEOUT_ERROR, *LEADERLESS_ERRORS),
        observed=reply.describe(),
    )
    works, answer = swarm_works_with(cluster, target, joining)
    expect(
        ("E3",),
        message(
            "after {joining} tries to join, it is not a reachable manager or the swarm has no leader", joining=joining
        ),
        holds=has_change_failed(cluster, reply, target, swarm_works=works),
        observed=message("{reply}; {answer}", reply=reply.describe(), answer=answer),
    )
