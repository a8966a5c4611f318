"""A rolling upgrade that begins with the leader."""

from swarmdrill.base.messages import in_turn, said
from swarmdrill.base.settings import Settings
from swarmdrill.machines.capabilities import ENGINE_CHANGE
from swarmdrill.members import membership, upgrade
from swarmdrill.observe.verdicts import expect
from swarmdrill.pytestplugin.markers import Shape, scenario
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.views import describe_members


@scenario(
    id="leader-upgraded-first",
    revision=1,
    title=said("Rolling upgrade, the leader first"),
    claims=("moby#46167",),
    needs=(ENGINE_CHANGE,),
    shape=Shape(
        managers=3,
        engine=lambda run: upgrade.to_newest(run).before,
        engine_after=lambda run: upgrade.to_newest(run).after,
    ),
    restarts=4,
)
def test_leader_upgraded_first(cluster: Cluster, drill_settings: Settings) -> None:
    """Upgrade the leader first, and check whether a node is then listed with another node's ID.

    Issue threads report this, and that demoting such a node loses the quorum.
    """
    versions, limit = upgrade.to_newest(drill_settings.engine), upgrade.longest_leaderless(cluster)
    upgrade.provide(cluster, versions.after)
    leader, *others = cluster.led()
    before = {node.id: node.hostname for node in membership.members(leader)}
    steps = [upgrade.upgrade(cluster, machine, versions.after) for machine in (leader, *others)]
    after = membership.members(leader)
    expect(
        ("moby#46167",),
        said("a node is listed with another node's ID"),
        holds=any(before.get(node.id, node.hostname) != node.hostname for node in after),
        observed=in_turn([versions.describe(), describe_members(after)]),
    )
    expect(
        (),
        said("each manager comes back, and the others have a leader within {limit:.0f} s", limit=limit),
        holds=not any(step.stuck(limit) for step in steps),
        observed=in_turn([step.describe() for step in steps]),
    )
