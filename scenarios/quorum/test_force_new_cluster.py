"""Docker's documented recovery: restore one manager's backup and force a new cluster."""

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import (
    create_network,
    create_secret,
    label_node,
    remove,
    wait_everywhere,
    wait_nowhere,
)
from swarmdrill._internal.lab.workload.options import FileMount
from swarmdrill._internal.lab.workload.stuck_networks import wait_placed_with_cleanup
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.raft_logs import wait_for_matching_logs
from swarmdrill._internal.observe.state import read_healthy_state, summarize_changes, wait_for_same_state
from swarmdrill._internal.observe.state_markers import (
    BACKED_UP_MARKER,
    NEWEST_MARKER,
    make_newest_state,
    make_old_state,
)
from swarmdrill._internal.procedures.force_new_cluster import ForceNewClusterProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe


@scenario(
    id="force-new-cluster",
    revision=1,
    title=message("Force a new cluster from one backup"),
    claims=("A9", "A14", "A17", "P3", "E5", "portainer#2113", "libnetwork#1765"),
    severity="critical",
    restarts=1,
)
@pytest.mark.parametrize("restored", ["leader", "follower"])
def test_force_new_cluster(cluster: Cluster, restored: str) -> None:
    """Force a new cluster from one manager's backup: the whole swarm state is restored.

    All objects keep their IDs, and the join tokens and cluster ID are unchanged. The other managers are listed as
    unknown or down until they rejoin and their old entries are removed.
    """
    procedure, first, client = ForceNewClusterProcedure(), cluster.managers[0], cluster.client
    with phase("create a service, a secret, a network, a config and a node label"):
        make_old_state(cluster)
        create_secret(client, "password", "in no compose file")
        create_network(client, "backbone", "10.214.0.0/24")
        services.create(first, "keeper", secrets=[FileMount("password")], networks=["backbone"])
        for machine in cluster.machines:
            label_node(client, machine.name, "site", f"rack-{machine.name}")
        services.wait_for_placement(cluster, first, "keeper", message("runs"), lambda found: sum(found.values()) == 1)
    users = AvailabilityProbe.of(cluster)
    before = read_healthy_state(client)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    make_newest_state(cluster)
    with phase("lose the remaining objects"):
        membership.rotate_tokens(first)
        services.remove(first, "keeper")
        remove(client, "secret", "password")
        # Stopping Docker while it removes a task's network leaves a VXLAN interface that blocks the next one.
        services.wait_for_no_orphans(cluster, first)

    chosen = cluster.leader() if restored == "leader" else cluster.followers()[0]
    others = [machine for machine in cluster.managers if machine != chosen]
    with expecting(
        ("A9", "A14"), message("the swarm is restored from {chosen}'s backup alone and can be managed", chosen=chosen)
    ):
        procedure.restore_one(cluster, backup, chosen)
        what = message("on {chosen}", chosen=chosen)
        again = wait_placed_with_cleanup(cluster, chosen, "keeper", what, lambda found: set(found) == {chosen.name})
    expect(
        ("libnetwork#1765",),
        message("Docker cannot create the service's network because the interface already exists"),
        holds=bool(again.cleaned_machines),
        observed=again.describe(),
    )
    expect(("A9", "A14"), message("its service runs again"), holds=again.is_placed, observed=again.describe())
    lost = [machine.name for machine in others]
    before = before.without_members(lost)
    with expecting(("A17", "P3", "E5"), message("{chosen} reports the state", chosen=chosen)):
        after = wait_for_same_state(chosen.engine, before, lambda state: state.without_members(lost))
    expect(
        ("portainer#2113",),
        message("the cluster ID has changed"),
        holds=before.cluster_id != after.cluster_id,
        observed=message("before: {before}; after: {after}", before=before.cluster_id, after=after.cluster_id),
    )
    expect(
        ("A17", "P3", "E5"),
        message(
            "the cluster ID, root CA, join tokens, services, secrets, configs, networks, nodes and labels are unchanged"
        ),
        holds=before == after,
        observed=summarize_changes(before, after),
    )
    with expecting(
        ("A17",), message("{chosen} is the only manager; the others are listed but unavailable", chosen=chosen)
    ) as seen:
        seen.append(membership.wait_only_manager(cluster, chosen))
    with expecting(("A9", "A14"), message("the others join, and every manager has the old state and not the newest")):
        with users.served_after(message("the others have joined"), ("A9", "A14")):
            procedure.rejoin(cluster, chosen, others)
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        wait_nowhere(cluster, f"config/{NEWEST_MARKER}")
        wait_for_matching_logs(cluster)
