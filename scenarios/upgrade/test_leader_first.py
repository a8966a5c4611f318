"""A rolling upgrade that begins with the leader."""

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.views import describe_members
from swarmdrill._internal.members import membership, upgrade
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.pytestplugin.markers import Shape, scenario


@scenario(
    id="leader-upgraded-first",
    revision=1,
    title=message("Rolling upgrade, the leader first"),
    claims=("moby#46167",),
    needs=(ENGINE_CHANGE,),
    shape=Shape(
        managers=3,
        engine=lambda run: upgrade.upgrade_to_newest(run).before,
        engine_after=lambda run: upgrade.upgrade_to_newest(run).after,
    ),
    restarts=4,
)
def test_leader_upgraded_first(cluster: Cluster, drill_settings: Settings) -> None:
    """Upgrade the leader first, and check whether a node is then listed with another node's ID.

    Issue threads report this, and that demoting such a node loses the quorum.
    """
    versions, limit = upgrade.upgrade_to_newest(drill_settings.engine), upgrade.max_leaderless_seconds(cluster)
    upgrade.prepare_engine_image(cluster, versions.after)
    leader, *others = cluster.managers_leader_first()
    before = {node.id: node.hostname for node in membership.read_members(leader)}
    steps = [upgrade.upgrade_manager(cluster, machine, versions.after) for machine in (leader, *others)]
    after = membership.read_members(leader)
    expect(
        ("moby#46167",),
        message("a node is listed with another node's ID"),
        holds=any(before.get(node.id, node.hostname) != node.hostname for node in after),
        observed=join_messages([versions.describe(), describe_members(after)]),
    )
    expect(
        (),
        message("each manager comes back, and the others have a leader within {limit:.0f} s", limit=limit),
        holds=not any(step.is_stuck(limit) for step in steps),
        observed=join_messages([step.describe() for step in steps]),
    )
