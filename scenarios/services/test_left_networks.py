"""Overlay networks that remain on a node after it leaves the swarm."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import ensure_swarm_formed
from swarmdrill._internal.lab.workload.objects import create_network
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support import containers

NETWORK, OWN = "shared", "own"


@scenario(
    id="network-of-a-swarm-that-was-left",
    revision=1,
    title=message("A node leaves the swarm while a standalone container uses an overlay network"),
    claims=("moby#30084",),
    shape=Shape(managers=1),
    restarts=2,
)
def test_network_of_a_swarm_that_was_left(cluster: Cluster, procedure: Procedure) -> None:
    """Leave a swarm while a standalone container uses one of its overlay networks.

    The reported issue is that Docker keeps the network for the container, unknown to the next swarm.
    """
    manager = cluster.managers[0]
    create_network(manager.engine, NETWORK, attachable=True)
    backup = procedure.backup(cluster)
    with phase("attach a container to the network, leave the swarm and create a new one"):
        containers.start(manager, OWN, network=NETWORK)
        there = containers.is_container_running(manager, OWN)
        require(
            message("the container runs"),
            holds=there,
            observed=message("it is running") if there else message("it has exited"),
        )
        membership.leave(manager)
        ensure_swarm_formed(cluster)
    left = containers.network_scopes(manager, NETWORK)
    expect(
        ("moby#30084",),
        message("the network remains as a local network"),
        holds=containers.LOCAL_SCOPE in left,
        observed=message("{scopes:,}", scopes=left or [message("no network of that name")]),
    )
    procedure.restore(cluster, backup)
    restored = containers.network_scopes(manager, NETWORK)
    expect(
        (),
        message("after the restore the network exists once, with swarm scope"),
        holds=restored == ("swarm",),
        observed=message("{scopes:,}", scopes=restored or [message("no network of that name")]),
    )
