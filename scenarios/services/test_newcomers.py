"""Tasks on a node that has just joined."""

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_network
from swarmdrill._internal.lab.workload.stuck_networks import read_task_errors
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.pytestplugin.markers import scenario

SERVICE, NETWORK = "everywhere", "everywhere"
# The error of a task that starts before its node has the swarm's networks (moby daemon/cluster/executor).
TOO_EARLY = "cannot create a swarm scoped network when swarm is not active"


@scenario(
    id="newcomer-without-a-second-try",
    revision=1,
    title=message("A manager rejoins while a service has restarts disabled"),
    claims=("moby#35288",),
)
def test_newcomer_without_a_second_try(cluster: Cluster) -> None:
    """Rejoin a manager while a global service has restarts disabled.

    If its task starts before the node has joined the swarm's networks, it fails and is never replaced.
    """
    through, member = cluster.managers_leader_first()[:2]
    with phase("create a service with its own network and restarts disabled"):
        create_network(through.engine, NETWORK)
        services.create(through, SERVICE, is_global=True, networks=[NETWORK], restarted=False)
        services.wait_everywhere(cluster, through, SERVICE)
    with phase("{member} leaves, and joins again as a manager", member=member):
        membership.demote(member, through=through)
        membership.wait_until_worker(cluster, through, member)
        membership.leave(member)
        membership.wait_down(cluster, through, member)
        reply = membership.remove(member.name, through=through)
        require(message("its old entry is removed"), holds=reply.succeeded, observed=reply.describe())
        membership.join_with_token(member, membership.read_join_tokens(through).manager, through)
        cluster.wait_ready()
    served, seen = try_wait(lambda: services.wait_everywhere(cluster, through, SERVICE))
    error = read_task_errors(through, SERVICE).get(member.name, "")
    observed = join_messages([seen, error or message("no task has an error")])
    require(
        message("a task runs on that node or reports an error"), holds=served or TOO_EARLY in error, observed=observed
    )
    expect(
        ("moby#35288",),
        message("{member} never runs a task of the service", member=member),
        holds=not served,
        observed=observed,
    )
