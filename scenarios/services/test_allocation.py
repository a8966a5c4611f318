"""Virtual IPs, subnets and VXLAN IDs stay allocated after a restore."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.network import wait_for_vip_count
from swarmdrill._internal.lab.workload.objects import create_network, remove
from swarmdrill._internal.observe.assertions import expect, refute_on_failure
from swarmdrill._internal.observe.state import read_cluster_state, summarize_changes, wait_for_same_state
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(
    id="allocation-after-a-restore",
    revision=1,
    title=message("Addresses and networks after a restore"),
    claims=("D1", "swarmkit#2472", "swarmkit#2656"),
    restarts=2,
)
def test_allocation(cluster: Cluster, procedure: Procedure) -> None:
    """After a restore, no virtual IP is allocated twice, even to new services on restored or new networks.

    The services have no tasks but still get addresses, so the scenario does not need IPVS.
    """
    client, first = cluster.client, cluster.managers[0]
    with phase("create services on two networks and on the ingress network"):
        create_network(client, "mesh", "10.214.0.0/24")
        create_network(client, "store")
        for number, network in enumerate(("mesh", "store")):
            published(first, f"early-{network}", network, 8080 + number)
        addresses = wait_for_vip_count(cluster, 4)
    kept = read_cluster_state(client)
    backup = procedure.backup(cluster)
    with phase("remove one service and its network, and create others"):
        services.remove(first, "early-store")
        remove(client, "network", "store")
        create_network(client, "meanwhile")
        for number, network in enumerate(("mesh", "meanwhile")):
            published(first, f"gone-{network}", network, 8090 + number)

    procedure.restore(cluster, backup)

    with refute_on_failure(("D1",), message("the restored state can be read")):
        after = wait_for_same_state(client, kept)
    expect(
        ("swarmkit#2656",),
        message("a network's ID, subnet or VXLAN ID has changed"),
        holds=kept.network_allocations() != after.network_allocations(),
        observed=summarize_changes(kept, after),
    )
    with phase("create new services on every restored network and on a new one"):
        create_network(client, "later")
        for number, network in enumerate(("mesh", "store", "later")):
            published(first, f"late-{network}", network, 8100 + number)
        now = wait_for_vip_count(cluster, 10)
    vxlan_ids = read_cluster_state(client).vxlan_ids()
    expect(
        ("swarmkit#2472",),
        message("a virtual IP is allocated twice, or a service's virtual IP has changed"),
        holds=not addresses.items() <= now.items() or len(set(now.values())) < len(now),
        observed=message(
            "{each:,}",
            each=[
                message("{service} {address}", service=service, address=address)
                for (service, _), address in sorted(now.items())
            ],
        ),
    )
    expect(
        ("swarmkit#2656",),
        message("a new network reuses an existing VXLAN ID"),
        holds=len(set(vxlan_ids)) < len(vxlan_ids),
        observed=message("VXLAN ids {vxlan_ids:,}", vxlan_ids=vxlan_ids),
    )


def published(machine: Machine, name: str, network: str, port: int) -> None:
    """Create a service without tasks that has two virtual IPs: one on `network` and one on the ingress network."""
    services.create(machine, name, replicas=0, networks=[network], port=port)
