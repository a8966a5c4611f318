"""Check what Docker's guides say about demoting, removing and rejoining nodes, and about node health."""

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.views import describe_members
from swarmdrill._internal.lab.workload import services, tasks
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(
    id="last-manager-cannot-be-demoted", revision=1, title=message("The last manager cannot be demoted"), claims=("A4",)
)
def test_last_manager_cannot_be_demoted(cluster: Cluster) -> None:
    """Demote all managers but one: Docker refuses to demote the last."""
    last = cluster.leader()
    with phase("demote every manager but the leader"):
        for member in cluster.followers():
            reply = membership.demote(member, through=last)
            require(message("{member} is demoted", member=member), holds=reply.succeeded, observed=reply.describe())
            membership.wait_until_worker(cluster, last, member)

    reply = membership.demote(last, through=last)

    # The error text depends on whether the last demoted manager has already left the Raft cluster (swarmkit
    # manager/controlapi/node.go, UpdateNode).
    refused = reply.refused("last manager", "loss of quorum")
    expect(("A4",), message("Docker refuses to demote the last manager"), holds=refused, observed=reply.describe())


@scenario(
    id="node-inspect-says-who-is-well", revision=1, title=message("Node inspect reports node health"), claims=("A5",)
)
def test_node_inspect_says_who_is_well(cluster: Cluster) -> None:
    """Stop Docker on a manager: it is reported as down and unreachable, and as healthy after it starts again.

    `docker node ls` and `docker node inspect` run on the same manager, and both must report every node correctly.
    """
    watching, stopped = cluster.managers_leader_first()[:2]
    well = {machine.name: "ready reachable" for machine in cluster.managers}
    well |= {machine.name: "ready" for machine in cluster.workers}

    def both_say(what: Message, states: dict[str, str]) -> Message:
        found = membership.wait_members(cluster, watching, what, states)
        inspected = membership.wait_inspected_members(cluster, watching, what, states)
        return message(
            "{what}: `node ls` shows {listed}; `node inspect` shows {inspected}",
            what=what,
            listed=describe_members(found),
            inspected=inspected,
        )

    with expecting(
        ("A5",),
        message(
            "both commands report a stopped manager as down and unreachable, and a running one as ready and reachable"
        ),
    ) as seen:
        seen.append(both_say(message("all nodes are healthy"), well))
        stopped.stop_docker()
        seen.append(both_say(message("one node is down"), well | {stopped.name: "down unreachable"}))
        stopped.start_docker()
        seen.append(both_say(message("all nodes are healthy again"), well))


@scenario(
    id="remove-and-rejoin", revision=1, title=message("Remove a manager and let it join again"), claims=("A7", "A8")
)
def test_remove_and_rejoin(cluster: Cluster) -> None:
    """A manager cannot be removed until it is demoted. It can then be force-removed while running, and can rejoin."""
    through, member = cluster.managers_leader_first()[:2]

    reply = membership.remove(member.name, through=through, force=True)
    expect(("A8",), message("a manager cannot be removed"), holds=reply.refused("demote"), observed=reply.describe())
    with phase("demote {member}", member=member):
        membership.demote(member, through=through)
        membership.wait_until_worker(cluster, through, member)
    reply = membership.remove(member.name, through=through)
    expect(
        ("A8",),
        message("a node that is not down cannot be removed"),
        holds=reply.refused("down"),
        observed=reply.describe(),
    )
    reply = membership.remove(member.name, through=through, force=True)
    expect(("A8",), message("--force removes the node"), holds=reply.succeeded, observed=reply.describe())

    reply = membership.join_with_token(member, membership.read_join_tokens(through).manager, through)
    expect(
        ("A7",),
        message("the node cannot join until it has left the swarm"),
        holds=reply.refused("already part of a swarm"),
        observed=reply.describe(),
    )
    with expecting(
        ("A7",), message("the node rejoins as a manager after `node demote`, `node rm` and `swarm leave`")
    ) as seen:
        seen.append(membership.leave(member).describe())
        reply = membership.join_with_token(member, membership.read_join_tokens(through).manager, through)
        seen.append(reply.describe())
        cluster.wait_ready()


@scenario(
    id="tasks-are-not-rebalanced",
    revision=1,
    title=message("Tasks stay where they are when a node returns"),
    claims=("A18",),
)
def test_tasks_are_not_rebalanced(cluster: Cluster) -> None:
    """Tasks do not move back to a node that returns; `docker service update --force` rebalances them."""
    through, away = cluster.managers_leader_first()[:2]
    names = {machine.name for machine in cluster.machines}
    count = 2 * len(names)
    with phase("create a service with two tasks on every node"):
        services.create(through, "spread", replicas=count)
        services.wait_for_placement(
            cluster, through, "spread", message("on every machine"), lambda found: set(found) == names
        )
    with phase("{away} goes away and comes back", away=away):
        away.stop_docker()
        services.wait_for_placement(
            cluster,
            through,
            "spread",
            message("all tasks run, none on {away}", away=away),
            lambda found: away.name not in found and sum(found.values()) == count,
        )
        away.start_docker()
        cluster.wait_ready()
    node = next(node.id for node in membership.read_members(through) if node.hostname == away.name)
    stayed, answer = try_wait(lambda: tasks.verify_no_task_on_node(cluster, through, "spread", node))
    expect(
        ("A18",),
        message("{away} gets no task within {seconds} s", away=away, seconds=tasks.WATCH_SECONDS),
        holds=stayed,
        observed=answer,
    )
    with expecting(("A18",), message("a forced update rebalances the tasks")) as seen:
        services.rebalance(through, "spread")
        seen.append(
            services.wait_for_placement(
                cluster,
                through,
                "spread",
                message("on every machine again"),
                lambda found: set(found) == names and sum(found.values()) == count,
            )
        )


@scenario(
    id="tasks-of-a-removed-node",
    revision=1,
    title=message("A node rejoins and its old entry is removed"),
    claims=("moby#34122", "moby#30059"),
)
def test_tasks_of_a_removed_node(cluster: Cluster) -> None:
    """After a node leaves and rejoins, its old task is wrongly listed as running until its old entry is removed."""
    through, member = cluster.managers_leader_first()[:2]
    with phase("{member} is a worker, and every machine has a task", member=member):
        membership.demote(member, through=through)
        membership.wait_until_worker(cluster, through, member)
        services.run_global_service(cluster, through, "everywhere")
        old = next(node.id for node in membership.read_members(through) if node.hostname == member.name)
    with phase("{member} leaves", member=member):
        membership.leave(member)
        membership.wait_down(cluster, through, member)
    with expecting(("moby#30059",), message("after rejoining, the node is listed twice")) as seen:
        seen.append(membership.join_with_token(member, membership.read_join_tokens(through).worker, through).describe())
        seen.append(membership.wait_listed_twice(cluster, through, member))
    before = [task for task in tasks.list_service_tasks(through, "everywhere") if task.node_id == old]
    require(message("the old entry has a task"), holds=bool(before), observed=tasks.describe_tasks(before))

    reply = membership.remove(old, through=through)
    require(message("the old entry is removed"), holds=reply.succeeded, observed=reply.describe())

    ids = {task.id for task in before}
    try_wait(lambda: tasks.wait_not_running(cluster, through, "everywhere", ids))
    after = [task for task in tasks.list_service_tasks(through, "everywhere") if task.id in ids]
    expect(
        ("moby#34122",),
        message("its task is still listed as running for {seconds} s", seconds=tasks.WATCH_SECONDS),
        holds=tasks.has_running_task(after),
        observed=message(
            "before: {tasks}; {reply}; {after}",
            tasks=tasks.describe_tasks(before),
            reply=reply.describe(),
            after=tasks.describe_tasks(after),
        ),
    )
