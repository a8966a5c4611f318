"""Managers lose their state directory and rejoin without being removed first."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import JOIN_TIMEOUT_ERROR, LEADERLESS_ERRORS
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(
    id="reinstalled-managers-join-again",
    revision=1,
    title=message("Reinstalled managers join again"),
    claims=("moby#34722", "moby#30059"),
    severity="critical",
)
def test_reinstalled_managers_join_again(cluster: Cluster) -> None:
    """Reinstall two managers in turn.

    The first counts twice after rejoining, so reinstalling the second loses quorum.
    """
    leader, first, second = cluster.managers_leader_first()[:3]
    token = membership.read_join_tokens(leader).manager
    engines.destroy_managers(cluster, [first])
    with phase("{first} is reinstalled and joins under its old name", first=first):
        cluster.start_docker([first])
        cluster.wait_engines([first])
        reply = membership.join_with_token(first, token, leader)
        reply.or_raise()
    with expecting(("moby#30059",), message("it is listed twice, once as down")) as seen:
        seen += [reply.describe(), membership.wait_listed_twice(cluster, leader, first)]

    engines.destroy_managers(cluster, [second])
    lost, answer = try_wait(lambda: quorum.verify_leaderless(cluster, [leader]))
    with phase("{second} is reinstalled and tries to join", second=second):
        cluster.start_docker([second])
        cluster.wait_engines([second])
        reply = membership.join_with_token(second, token, leader)
    expect(
        ("moby#34722",),
        message("two of four members are left, so there is no leader and no node can join"),
        holds=lost and reply.refused(*LEADERLESS_ERRORS, JOIN_TIMEOUT_ERROR),
        observed=message("{answer}; {reply}", answer=answer, reply=reply.describe()),
    )
