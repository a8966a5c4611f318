"""Networks of a swarm that a machine has left."""

from swarmdrill.base.messages import said
from swarmdrill.base.trace import phase
from swarmdrill.members import membership
from swarmdrill.observe.verdicts import expect, require
from swarmdrill.procedures.interface import Procedure
from swarmdrill.pytestplugin.markers import Shape, scenario
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.formation import form
from swarmdrill.workload import containers
from swarmdrill.workload.objects import create_network

NETWORK, OWN = "shared", "own"


@scenario(
    id="network-of-a-swarm-that-was-left",
    revision=1,
    title=said("A swarm is left while a container that is no service's is on one of its networks"),
    claims=("moby#30084",),
    shape=Shape(managers=1),
    restarts=2,
)
def test_network_of_a_swarm_that_was_left(cluster: Cluster, procedure: Procedure) -> None:
    """The engine keeps the network for the container, and a new swarm does not know it."""
    manager = cluster.managers[0]
    create_network(manager.engine, NETWORK, attachable=True)
    backup = procedure.backup(cluster)
    with phase("a container on that network; then leave the swarm, and make a new one"):
        containers.start(manager, OWN, network=NETWORK)
        there = containers.runs(manager, OWN)
        require(said("the container runs"), holds=there, observed=said("it does") if there else said("it has ended"))
        membership.leave(manager)
        form(cluster)
    left = containers.scopes(manager, NETWORK)
    expect(
        ("moby#30084",),
        said("the network is there still, as one of the machine alone"),
        holds=containers.LOCAL in left,
        observed=said("{scopes:,}", scopes=left or [said("no network of that name")]),
    )
    procedure.restore(cluster, backup)
    restored = containers.scopes(manager, NETWORK)
    expect(
        (),
        said("after the restore the network is there once, as the swarm's"),
        holds=restored == ("swarm",),
        observed=said("{scopes:,}", scopes=restored or [said("no network of that name")]),
    )
