"""Managers whose addresses or ports differ from those stored in the swarm."""

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import ensure_swarm_formed
from swarmdrill._internal.lab.workload.objects import wait_everywhere
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.members.repair import request_new_cluster, request_new_cluster_without_address
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_old_state
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support import address_faults
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.ports import MANAGEMENT_PORT, listening_ports

BEFORE, AFTER = 100, 150
OTHER_PORT = 2378


@scenario(
    id="all-managers-change-their-addresses",
    revision=1,
    title=message("All managers change their addresses"),
    claims=("A3", "libnetwork#1765"),
    severity="critical",
    restarts=3,
)
def test_all_managers_change_their_addresses(cluster: Cluster) -> None:
    """Change all managers' addresses: no leader is elected until the old addresses are restored."""
    with address_faults.offset_addresses(cluster, cluster.managers, BEFORE) as there:
        with phase("recreate the swarm on removable addresses"):
            for machine in reversed(cluster.managers):
                membership.leave(machine)
            address_faults.use_source_addresses(there)
            ensure_swarm_formed(there)
            make_old_state(there)
        users = AvailabilityProbe.of(there)
        with phase("stop all managers, and change all addresses"):
            cluster.stop_docker()
    with address_faults.offset_addresses(cluster, cluster.managers, AFTER):
        cluster.start_docker()
        with expecting(("A3",), message("the managers cannot reach each other, so there is no leader")) as seen:
            seen.append(quorum.verify_leaderless(cluster, cluster.managers))
        cluster.stop_docker()
    with (
        address_faults.offset_addresses(cluster, cluster.managers, BEFORE),
        phase("start all managers at the old addresses"),
    ):
        address_faults.use_source_addresses(there)
        with users.served_after(message("the restart with the old addresses")):
            cluster.start_docker()
        with expecting((), message("the swarm is back")):
            cluster.wait_ready()
            wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")


@scenario(
    id="force-with-another-port",
    revision=1,
    title=message("A new cluster is forced with another port"),
    claims=("swarmkit#642",),
)
def test_force_with_another_port(cluster: Cluster) -> None:
    """Force a new cluster on another port: the manager listens there, but joining nodes are sent to the old port.

    The node list also shows the old port.
    """
    survivor, joining, *others = cluster.managers_leader_first()
    engines.destroy_managers(cluster, [joining, *others])
    reply = request_new_cluster(survivor, port=OTHER_PORT)
    with expecting((), message("the new cluster has a leader")):
        quorum.wait_can_manage(cluster, survivor)
    listed = membership.advertised_address(survivor)
    ports = sorted(listening_ports(survivor) & {MANAGEMENT_PORT, OTHER_PORT})
    expect(
        ("swarmkit#642",),
        message("the manager listens on port {other_port} but is listed with 2377", other_port=OTHER_PORT),
        holds=ports == [OTHER_PORT] and listed == f"{survivor.address}:{MANAGEMENT_PORT}",
        observed=message(
            "{reply}; it listens on {ports:,} and is listed at {listed}",
            reply=reply.describe(),
            ports=ports,
            listed=listed,
        ),
    )
    with phase("{joining} joins as a worker, through port {port}", joining=joining, port=str(OTHER_PORT)):
        cluster.start_docker([joining])
        cluster.wait_engines([joining])
        joined = membership.join_with_token(
            joining, membership.read_join_tokens(survivor).worker, survivor, port=OTHER_PORT
        )
    with expecting(
        ("swarmkit#642",), message("{joining} is told to contact the manager on port 2377", joining=joining)
    ) as seen:
        seen.append(joined.describe())
        seen.append(membership.wait_knows_manager(cluster, joining, f"{survivor.address}:{MANAGEMENT_PORT}"))


@scenario(
    id="force-at-another-address",
    revision=1,
    title=message("A new cluster is forced at another address"),
    claims=("for-linux#523",),
)
def test_force_at_another_address(cluster: Cluster) -> None:
    """Force a new cluster at another address: a worker that joins there is given the old address and then uses it."""
    survivor, joining, *others = cluster.managers_leader_first()
    engines.destroy_managers(cluster, [joining, *others])
    with address_faults.offset_addresses(cluster, [survivor], BEFORE) as there:
        moved = there.machine(survivor.name)
        reply = request_new_cluster(survivor, address=moved.address)
        with expecting((), message("the new cluster has a leader")):
            quorum.wait_can_manage(cluster, survivor)
        with phase("{joining} joins as a worker, through {address}", joining=joining, address=moved.address):
            cluster.start_docker([joining])
            cluster.wait_engines([joining])
            joined = membership.join_with_token(joining, membership.read_join_tokens(survivor).worker, moved)
        what = message(
            "the worker is told to contact {old}, although {new} was advertised",
            old=survivor.address,
            new=moved.address,
        )
        with expecting(("for-linux#523",), what) as seen:
            seen += [reply.describe(), joined.describe()]
            seen.append(membership.wait_knows_manager(cluster, joining, f"{survivor.address}:{MANAGEMENT_PORT}"))


@scenario(
    id="force-with-two-addresses",
    revision=1,
    title=message("A new cluster is forced on a manager with two addresses"),
    claims=("R14",),
    severity="critical",
    restarts=1,
)
def test_force_with_two_addresses(cluster: Cluster) -> None:
    """Force a new cluster on a manager with two addresses: Docker reports that it cannot choose one.

    By then the node has stopped being a manager, and Docker must be restarted.
    """
    survivor, *others = cluster.managers_leader_first()
    engines.destroy_managers(cluster, others)
    with address_faults.offset_addresses(cluster, [survivor], BEFORE):
        without, with_it = request_new_cluster_without_address(survivor), request_new_cluster(survivor)
        expect(
            ("R14",),
            message(
                "forcing a new cluster without an address fails; a retry with an address also fails, because the "
                "node is no longer a manager"
            ),
            holds=without.refused("could not choose an IP address") and with_it.refused("not a swarm manager"),
            observed=join_messages([without.describe(), with_it.describe()]),
        )
        with phase("restart the engine"):
            survivor.stop_docker()
            survivor.start_docker()
        with expecting(
            ("R14",), message("after a restart, forcing a new cluster with an explicit address succeeds")
        ) as seen:
            forced = request_new_cluster(survivor)
            require(message("the new cluster is forced"), holds=forced.succeeded, observed=forced.describe())
            seen.append(forced.describe())
            seen.append(quorum.wait_can_manage(cluster, survivor).describe())
