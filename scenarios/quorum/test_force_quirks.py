"""Reported problems with forcing a new cluster and with demoting the leader."""

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS
from swarmdrill._internal.lab.swarm.views import describe_members
from swarmdrill._internal.lab.workload.objects import create_config, wait_listed
from swarmdrill._internal.members import autolock, membership, quorum
from swarmdrill._internal.members.conditions import count_elections
from swarmdrill._internal.members.repair import force_new_cluster, request_new_cluster
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.engine_state import wait_for_swarm_state
from swarmdrill._internal.observe.state_markers import make_old_state
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.ports import data_path_port

OTHER_PORT = 5789
# The error with which a manager refuses to force a new cluster in moby#34384 (comment of 2019-01-09).
NO_MANAGER = "not a swarm manager"


@scenario(
    id="data-path-port-is-ignored",
    revision=1,
    title=message("Another data path port with a forced new cluster"),
    claims=("swarmkit#2932",),
    severity="minor",
)
def test_data_path_port_is_ignored(cluster: Cluster) -> None:
    """`--data-path-port` is accepted together with `--force-new-cluster`, but has no effect."""
    survivor, *others = cluster.managers_leader_first()
    before = data_path_port(survivor)
    engines.kill_engines(cluster, others)
    reply = request_new_cluster(survivor, data_path_port=OTHER_PORT)
    with expecting((), message("the new cluster has a leader")):
        quorum.wait_can_manage(cluster, survivor)
        port = data_path_port(survivor)
    expect(
        ("swarmkit#2932",),
        message("the port is unchanged"),
        holds=reply.succeeded and port == before != OTHER_PORT,
        observed=message(
            "{reply}; the port is {port} (previously {before})", reply=reply.describe(), port=port, before=before
        ),
    )


@scenario(
    id="force-with-autolock",
    revision=1,
    title=message("A new cluster cannot be forced with autolock"),
    claims=("moby#36852",),
    severity="critical",
)
def test_force_with_autolock(cluster: Cluster) -> None:
    """Force a new cluster with autolock on: the unlocked manager asks to be unlocked, and ends up outside any swarm."""
    survivor, *others = cluster.managers_leader_first()
    autolock.set_autolock(survivor, enabled=True)
    key = autolock.read_unlock_key(survivor)
    engines.kill_engines(cluster, others)
    forced = request_new_cluster(survivor)
    unlocked = autolock.unlock(survivor, key)
    state = wait_for_swarm_state(cluster, survivor)
    expect(
        ("moby#36852",),
        message(
            "forcing a new cluster fails with a request to unlock, and unlocking fails because the node is no longer"
            " in a swarm"
        ),
        holds=forced.refused("unlock") and unlocked.refused("not part of a swarm"),
        observed=message(
            "{forced}; {unlocked}; {state}",
            forced=forced.describe(),
            unlocked=unlocked.describe(),
            state=state.describe(),
        ),
    )


@scenario(id="leader-is-demoted", revision=1, title=message("The leader is demoted"), claims=("moby#34384",))
def test_leader_is_demoted(cluster: Cluster) -> None:
    """Demote the leader from another manager.

    The issue reports that no leader was elected afterwards and that a new cluster could not be forced.
    """
    former, other = cluster.managers_leader_first()[:2]
    with phase("demote {former}, the leader", former=former):
        reply = membership.demote(former, through=other)
    require(
        message("the leader is demoted, or the swarm has no leader"),
        holds=reply.succeeded or reply.refused(*LEADERLESS_ERRORS),
        observed=reply.describe(),
    )
    led, answer = try_wait(lambda: membership.wait_new_leader(cluster, other, former))
    seen, forced, refused = [reply.describe(), answer], False, False
    if not led:
        # If the former leader still leads, it was not demoted, and the trial gives no verdict on the issue.
        seen.append(quorum.wait_leaderless(cluster, other).describe())
        again = request_new_cluster(other)
        forced, refused = again.succeeded, again.refused(NO_MANAGER)
        seen.append(again.describe())
    require(
        message("either a leader is elected, or forcing a new cluster succeeds or fails with the known error"),
        holds=led or forced or refused,
        observed=join_messages(seen),
    )
    expect(
        ("moby#34384",),
        message("there is no leader, and a new cluster cannot be forced"),
        holds=not led and refused,
        observed=join_messages(seen),
    )
    if led:
        with expecting((), message("another manager leads, and the former leader is a worker")) as seen:
            membership.wait_until_worker(cluster, other, former)
            seen.append(describe_members(membership.read_members(other)))


@scenario(
    id="managers-return-after-a-forced-new-cluster",
    revision=1,
    title=message("Managers return after a new cluster was forced"),
    claims=("R12",),
    severity="critical",
)
def test_managers_return_after_a_forced_new_cluster(cluster: Cluster) -> None:
    """Force a new cluster while two of three managers are down, then start those two again.

    According to their own state, they are still a majority.
    """
    survivor, *returning = cluster.managers_leader_first()
    make_old_state(cluster)
    engines.kill_engines(cluster, returning)
    with phase("force a new cluster without the other managers"):
        force_new_cluster(cluster, survivor)
        create_config(survivor.engine, "meanwhile", "made while they were away")
    mark = cluster.mark_logs(returning)
    with expecting(("R12",), message("no manager reports a leader other than {survivor}", survivor=survivor)) as seen:
        cluster.start_docker(returning)
        seen.append(quorum.verify_no_other_leader(cluster, survivor, returning))
        seen.append(count_elections(mark).describe())
        wait_listed(cluster, survivor, "config/meanwhile")
