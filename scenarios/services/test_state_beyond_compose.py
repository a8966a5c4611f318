"""State that is not in any Compose file is lost with the swarm, and recovered by a restore."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import ensure_swarm_formed
from swarmdrill._internal.lab.workload.canaries import Canaries
from swarmdrill._internal.lab.workload.objects import create_network, label_node
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.state import (
    read_cluster_state,
    read_healthy_state,
    summarize_changes,
    wait_for_same_state,
)
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

BY_COMMAND = {"secret/canary", "config/canary", "service/canary", "network/backbone"}


@scenario(
    id="state-beyond-compose",
    revision=1,
    title=message("State beyond compose files"),
    claims=("D1", "D2", "libnetwork#1765"),
    shape=Shape(workers=0),
    severity="critical",
    restarts=2,
)
def test_state_beyond_compose(cluster: Cluster, procedure: Procedure, stack: Stack) -> None:
    """Only a backup recovers a manually created secret, config, service, node label and overlay network.

    All managers lose the swarm. In a new swarm, the Compose file recreates only what it describes. The restore recovers
    everything, including the cluster object and the secret's contents.
    """
    client, labelled, canaries = cluster.client, cluster.managers[-1].name, Canaries()
    with phase("deploy a stack and create other objects manually"):
        stack.deploy(cluster)
        create_network(client, "backbone", "10.214.0.0/24")
        canaries.create(cluster, networks=["backbone"])
        label_node(client, labelled, "zone", "north")
        stack.wait_running(cluster)
    users = AvailabilityProbe.of(cluster)
    backed_up = read_healthy_state(client)

    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)

    with phase("lose the swarm: every manager leaves it"):
        cluster.on_each(lambda machine: membership.leave(machine).or_raise(), cluster.managers)
    with phase("create a new swarm and deploy the Compose file"):
        ensure_swarm_formed(cluster)
        stack.deploy(cluster)
        stack.wait_running(cluster)
        redeployed = read_cluster_state(client)
    lost = BY_COMMAND - redeployed.names
    expect(
        ("D2",),
        message("the Compose file does not recreate the manually created secret, config, service or network"),
        holds=lost == BY_COMMAND and not redeployed.has_label("zone", "north"),
        observed=message("not restored: {lost:,}", lost=sorted(lost)),
    )

    with expecting(("D1", "D2"), message("the manually created service reads its secret and its config again")) as seen:
        with users.served_after(message("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
        seen.append(stack.wait_running(cluster))
        seen.append(canaries.wait_intact(cluster))
        after = wait_for_same_state(client, backed_up)
    expect(
        ("D1", "D2"),
        message("every swarm object is restored unchanged"),
        holds=after == backed_up,
        observed=summarize_changes(backed_up, after),
    )
