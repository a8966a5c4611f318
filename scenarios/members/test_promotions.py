"""Promote workers in situations where issue threads report that the promotion never finishes."""

import pytest

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS
from swarmdrill._internal.lab.swarm.views import describe_members
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support.change_outcome import has_change_failed


@scenario(
    id="two-workers-promoted-at-once",
    revision=1,
    title=message("Two workers are promoted at once"),
    claims=("swarmkit#2196",),
    shape=Shape(managers=1, workers=2),
)
def test_two_workers_are_promoted_at_once(cluster: Cluster) -> None:
    """Promote two workers at once in a swarm with one manager.

    Both must join the Raft cluster, and adding the second requires the first for a quorum.
    """
    manager, workers = cluster.managers[0], cluster.workers
    with phase("promote {workers:,}", workers=workers):
        reply = membership.promote(*workers, through=manager)
    require(
        message("both are promoted, or the swarm loses its leader"),
        holds=reply.succeeded or reply.refused(*LEADERLESS_ERRORS),
        observed=reply.describe(),
    )
    states = {machine.name: "ready reachable" for machine in cluster.machines}
    what = message("all three are reachable managers")
    well, seen = try_wait(lambda: describe_members(membership.wait_members(cluster, manager, what, states)))
    expect(
        ("swarmkit#2196",),
        message("one of them does not become a reachable manager"),
        holds=has_change_failed(cluster, reply, manager, swarm_works=well),
        observed=join_messages([reply.describe(), seen]),
    )


@scenario(
    id="promoted-after-its-manager-went",
    revision=1,
    title=message("A worker is promoted after the manager it joined through is removed"),
    claims=("moby#37175",),
    shape=Shape(managers=3, workers=1),
)
@pytest.mark.parametrize("went", ["demoted", "lost"])
def test_promoted_after_its_manager_went(cluster: Cluster, went: str) -> None:
    """Remove the manager that all nodes joined through, then promote a worker to replace it."""
    (first, through, _), (worker,) = cluster.managers, cluster.workers
    if went == "lost":
        engines.kill_engines(cluster, [first])
        membership.wait_down(cluster, through, first)
    with phase("demote {first}", first=first):
        reply = membership.demote(first, through=through)
        require(message("{first} is demoted", first=first), holds=reply.succeeded, observed=reply.describe())
    if went == "lost":
        with phase("remove {first}", first=first):
            reply = membership.remove(first.name, through=through)
            require(message("{first} is removed", first=first), holds=reply.succeeded, observed=reply.describe())
    else:
        membership.wait_until_worker(cluster, through, first)
    with phase("promote {worker}", worker=worker):
        reply = membership.promote(worker, through=through)
        require(message("{worker} is promoted", worker=worker), holds=reply.succeeded, observed=reply.describe())
    well, seen = membership.becomes_reachable(cluster, through, worker)
    expect(
        ("moby#37175",),
        message("the worker never becomes a reachable manager"),
        holds=not well,
        observed=join_messages([reply.describe(), seen]),
    )
