"""Measure how backing up one manager affects the running swarm."""

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.observe.leadership import LeaderWatch
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.rolling import back_up_single_manager
from swarmdrill._internal.pytestplugin.markers import Shape, scenario


@scenario(
    id="back-up-leader-or-follower",
    revision=1,
    title=message("Back up a follower, and the leader"),
    claims=("E2",),
    shape=Shape(managers=3),
    restarts=1,
)
def test_leader_or_follower(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Back up a follower and then the leader, and measure how long the swarm cannot be managed.

    After each backup, the other managers are asked which node is the leader and when it was elected.
    """
    leader, follower = cluster.managers_leader_first()[:2]
    without_follower = back_up(cluster, procedure, follower)
    without_leader = back_up(cluster, procedure, leader)
    expect(
        ("E2",),
        message("backing up a follower causes no election, but backing up the leader does"),
        holds=without_follower is None and without_leader is not None,
        observed=message(
            "backup of follower {follower}: {first}; backup of leader {leader}: {second}",
            follower=follower,
            leader=leader,
            first=in_words(without_follower),
            second=in_words(without_leader),
        ),
    )


def back_up(cluster: Cluster, procedure: DocumentProcedure, machine: Machine) -> float | None:
    """Back up one manager and wait until it is ready again.

    Return the seconds from the start of the backup until the others had a new leader, or None if they kept theirs.
    """
    watch = LeaderWatch.start([manager for manager in cluster.managers if manager != machine])
    back_up_single_manager(procedure, machine)
    cluster.wait_ready()
    return watch.leaderless_seconds()


def in_words(seconds: float | None) -> Message:
    """Describe whether and when the leader changed."""
    if seconds is None:
        return message("the others kept their leader")
    return message("the others had a new leader {seconds:.1f} s after the backup began", seconds=seconds)
