"""Services with placement constraints on a node that is lost and rejoins."""

from functools import partial

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import services, tasks
from swarmdrill._internal.lab.workload.objects import label_node, unlabel_node
from swarmdrill._internal.members import membership
from swarmdrill._internal.members.repair import force_new_cluster, rejoin
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.pytestplugin.markers import scenario

LABEL, VALUE = "disk", "fast"
BY_LABEL, BY_ID, BY_NAME = "by-label", "by-id", "by-name"


@scenario(
    id="bound-to-a-machine-that-joins-again",
    revision=1,
    title=message("Services are pinned to a node that is lost and rejoins"),
    claims=("R16", "moby#31014"),
    restarts=1,
)
def test_bound_to_a_machine_that_joins_again(cluster: Cluster) -> None:
    """Check pinned services after the quorum is lost, a new cluster is forced and the other nodes rejoin.

    The nodes keep their hostnames but get new identities.
    """
    leader, *others = cluster.managers_leader_first()
    home = others[0]
    (id_,) = (node.id for node in membership.read_members(leader) if node.hostname == home.name)
    with phase("create services pinned to {home} by label, ID and hostname", home=home):
        label_node(leader.engine, home.name, LABEL, VALUE)
        services.create(leader, BY_LABEL, constraints=[f"node.labels.{LABEL}=={VALUE}"])
        services.create(leader, BY_ID, constraints=[f"node.id=={id_}"])
        services.create(leader, BY_NAME, constraints=[f"node.hostname=={home.name}"])
        for service in (BY_LABEL, BY_ID, BY_NAME):
            runs_on(cluster, leader, service, home)
    with phase("remove the label and add it again"):
        unlabel_node(leader.engine, home.name, LABEL)
        services.wait_for_placement(cluster, leader, BY_LABEL, message("nowhere"), lambda found: not found)
        label_node(leader.engine, home.name, LABEL, VALUE)
    again, seen = try_wait(partial(runs_on, cluster, leader, BY_LABEL, home))
    homeless, why = (False, seen) if again else tasks.wait_until_unschedulable(cluster, leader, BY_LABEL)
    require(
        message("the service runs there again or has no suitable node"),
        holds=again or homeless,
        observed=join_messages([seen, why]),
    )
    expect(
        ("moby#31014",),
        message("the service stays down although its node satisfies the constraint again"),
        holds=not again,
        observed=why,
    )
    engines.destroy_managers(cluster, others)
    force_new_cluster(cluster, leader)
    with phase("{others:,} join again", others=others):
        cluster.start_docker(others)
        cluster.wait_engines(others)
        rejoin(leader, others)
        cluster.wait_ready()
    found: list[tuple[bool, Message]] = [
        try_wait(partial(runs_on, cluster, leader, BY_NAME, home)),
        *(tasks.wait_until_unschedulable(cluster, leader, service) for service in (BY_LABEL, BY_ID)),
    ]
    expect(
        ("R16",),
        message("the service pinned by hostname runs again; those pinned by label or ID have no suitable node"),
        holds=all(holds for holds, _ in found),
        observed=join_messages([answer for _, answer in found]),
    )


def runs_on(cluster: Cluster, through: Machine, service: str, home: Machine) -> Message:
    """Wait until the service runs on that machine and nowhere else; return where it runs."""

    def there(found: services.Placement) -> bool:
        return set(found) == {home.name}

    return services.wait_for_placement(cluster, through, service, message("on {home}", home=home), there)
