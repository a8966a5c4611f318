"""Replace lost managers, with and without demoting them."""

from functools import partial

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.pytestplugin.markers import Shape, scenario


@scenario(
    id="replaced-without-demotion",
    revision=1,
    title=message("Lost managers are replaced without being demoted"),
    claims=("moby#30847",),
    shape=Shape(managers=3, workers=2),
    severity="critical",
)
def test_replaced_without_demotion(cluster: Cluster) -> None:
    """Replace lost managers as an autoscaling group would. A lost manager counts towards the quorum until demoted.

    The first lost manager is demoted, so the swarm survives the second loss. The second is not demoted, so the third
    loss leaves only two of four managers.
    """
    through, second, first = cluster.managers
    new, newer = cluster.workers
    replace(cluster, first, new, through)
    with phase("demote {first}", first=first):
        reply = membership.demote(first, through=through)
        require(message("{first} is demoted", first=first), holds=reply.succeeded, observed=reply.describe())
        states = {machine.name: "ready reachable" for machine in (through, second, new)}
        what = message("{first} is no longer a manager", first=first)
        membership.wait_members(cluster, through, what, states | {first.name: "down", newer.name: "ready"})
    with expecting(
        (), message("the swarm survives the loss of {second}: two of three managers are left", second=second)
    ) as seen:
        replace(cluster, second, newer, through)
        seen.append(quorum.wait_can_manage(cluster, through).describe())
    engines.kill_engines(cluster, [new])
    lost, answer = try_wait(partial(quorum.verify_leaderless, cluster, [through, newer]))
    expect(
        ("moby#30847",),
        message("if {second} is replaced but not demoted, losing another manager leaves no leader", second=second),
        holds=lost,
        observed=answer,
    )


def replace(cluster: Cluster, lost: Machine, new: Machine, through: Machine) -> None:
    """Kill one manager's engine and promote a worker to replace it."""
    engines.kill_engines(cluster, [lost])
    membership.wait_down(cluster, through, lost)
    with phase("promote {new}", new=new):
        reply = membership.promote(new, through=through)
        well, seen = membership.becomes_reachable(cluster, through, new)
        what = message("{new} replaces {lost} as a manager", new=new, lost=lost)
        require(what, holds=well, observed=message("{reply}; {seen}", reply=reply.describe(), seen=seen))
