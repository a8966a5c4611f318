"""A manager loses part of its state directory, or the rest of its data root, while the others run.

A follower that returns just as its heartbeat expires can stay listed as down (docs/docker-behaviour.md).
To avoid that race, the task database and data root scenarios wait until the leader has noticed the loss.
"""

import pytest

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase, trial
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults.directories import (
    damage_task_db,
    delete_all_but_state,
    delete_certificate,
    delete_raft_log,
    delete_task_db,
)
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.views import describe_members
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import wait_everywhere
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.engine_state import wait_for_log_line, wait_for_swarm_state
from swarmdrill._internal.observe.raft_logs import wait_for_matching_logs
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_old_state
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario
from swarmdrill._internal.scenario_support import state_directory
from swarmdrill._internal.scenario_support.engine_start import wait_for_start_outcome

PANIC = "is out of range"
# A manager logs this when it hears from a leader whose address it does not know (swarmkit manager/state/raft).
STRANGER = "to an unrecognized member ID"


@scenario(
    id="manager-loses-its-log",
    revision=1,
    title=message("A manager loses its log"),
    claims=("swarmkit#1815", "moby#29180", "R8", "A7"),
    shape=Shape(managers=3),
    severity="critical",
    restarts=1,
)
def test_manager_loses_its_log(cluster: Cluster) -> None:
    """Delete a manager's log: it rejoins with its old Raft ID, adding no extra member, but does not recover the log.

    The leader expects entries that the empty log lacks, so Docker panics, as it does on a restored follower
    (moby#29180). At the next start its log has no member addresses, so it cannot answer a leader. It must leave and
    rejoin.
    """
    leader, victim, third = cluster.managers_leader_first()
    make_old_state(cluster)
    before = state_directory.read_raft_id(victim)
    with phase("{victim} loses its log", victim=victim):
        victim.stop_docker()
        delete_raft_log(victim)
        mark = cluster.mark_logs([victim])
        victim.start_docker()
    start = wait_for_start_outcome(cluster, victim, mark)
    after, nodes = state_directory.read_raft_id(victim), membership.read_members(leader)
    expect(
        ("swarmkit#1815",),
        message("the manager is added as an extra Raft member"),
        holds=after != before or len(nodes) != len(cluster.machines),
        observed=message(
            "Raft ID {after} (previously {before}); {members}",
            after=after,
            before=before,
            members=describe_members(nodes),
        ),
    )
    expect(("moby#29180",), message("its engine panics"), holds=PANIC in start.panic, observed=start.describe())
    with phase("restart the leader, then the damaged manager"):
        leader.stop_docker()
        leader.start_docker()
        quorum.wait_can_manage(cluster, third)
        victim.stop_docker()
        mark = cluster.mark_logs([victim])
        victim.start_docker()
    answer = (
        try_wait(lambda: wait_for_log_line(cluster, victim, mark, STRANGER))[1]
        if start.failed
        else message("it caught up at its first start")
    )
    manages, reply = quorum.can_manage(cluster, victim)
    # A manager forwards requests to the leader, so only its own log shows what it has recovered.
    caught_up, logs = (
        try_wait(lambda: wait_for_matching_logs(cluster)) if manages else (False, message("its log was not compared"))
    )
    expect(
        ("R8",),
        message("the manager catches up and works again"),
        holds=caught_up,
        observed=join_messages([answer, reply, logs]),
    )
    with phase("{victim} leaves, is demoted and removed", victim=victim):
        membership.leave(victim)
        membership.demote(victim, through=third)
        states = {machine.name: "ready reachable" for machine in cluster.managers} | {victim.name: "down"}
        membership.wait_members(cluster, third, message("{victim} is a worker that is down", victim=victim), states)
        membership.remove(victim.name, through=third)
    with expecting(("A7",), message("after rejoining, the node is a working manager")) as seen:
        seen.append(membership.join_with_token(victim, membership.read_join_tokens(third).manager, third).describe())
        cluster.wait_ready()
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        seen.append(wait_for_matching_logs(cluster))


@scenario(
    id="manager-loses-its-certificate",
    revision=1,
    title=message("A manager loses its certificate"),
    claims=("swarmkit#2933",),
)
def test_manager_loses_its_certificate(cluster: Cluster) -> None:
    """Delete a manager's certificate: Docker silently erases its swarm state and starts outside any swarm."""
    victim = cluster.followers()[0]
    make_old_state(cluster)
    with phase("{victim} loses its certificate", victim=victim):
        victim.stop_docker()
        before = state_directory.list_state_files(victim)
        delete_certificate(victim)
        victim.start_docker()
    state, left = wait_for_swarm_state(cluster, victim), state_directory.list_state_files(victim)
    expect(
        ("swarmkit#2933",),
        message("the node is no longer in a swarm, and its log is erased"),
        holds=state.matches("inactive") and not state_directory.filter_raft_files(left),
        observed=message(
            "{state}; {number} of {all} files are left",
            state=state.describe(),
            number=len(left),
            all=len(before),
        ),
    )


@scenario(
    id="damaged-list-of-tasks",
    revision=1,
    title=message("A node's task database is damaged"),
    claims=("for-linux#984",),
    severity="critical",
    restarts=3,
)
@pytest.mark.parametrize(
    ("damage", "failing"),
    [case("cut in half", 1, id="cut in half"), case("a page of zeroes", 2, id="a page of zeroes")],
)
def test_damaged_list_of_tasks(cluster: Cluster, damage: str, failing: int) -> None:
    """Damage a node's task database as a crash or a full disk would: Docker panics or starts without swarm mode.

    Deleting the file repairs the node. Docker is started twice, and `failing` is the number of starts that must fail.
    The first start modifies a truncated file, so the second may succeed.
    """
    leader, victim = cluster.managers_leader_first()[:2]
    services.run_global_service(cluster, leader, "everywhere")
    with phase("{victim}'s task database is damaged", victim=victim):
        victim.stop_docker()
        damage_task_db(victim, damage)
    ends = []
    for _ in range(2):
        mark = cluster.mark_logs([victim])
        victim.start_docker()
        ends.append(wait_for_start_outcome(cluster, victim, mark))
        victim.stop_docker()
    first, second = ends
    observed = join_messages([first.describe(), second.describe()])
    trial(message("the second start fails") if second.failed else message("the second start works"), {})
    expect(
        ("for-linux#984",),
        message("at the first start, Docker panics or fails to start swarm mode"),
        holds=first.failed,
        observed=observed,
    )
    require(
        message("consecutive failed starts: at least {number}", number=failing),
        holds=all(end.failed for end in ends[:failing]),
        observed=observed,
    )
    with phase("delete the task database"):
        delete_task_db(victim)
        membership.wait_down(cluster, leader, victim)
        victim.start_docker()
    with expecting((), message("without the database the node is healthy and runs its tasks")) as seen:
        cluster.wait_ready()
        seen.append(services.wait_everywhere(cluster, cluster.leader(), "everywhere"))


@scenario(id="empty-list-of-tasks", revision=1, title=message("A node's task database is an empty file"), restarts=1)
def test_empty_list_of_tasks(cluster: Cluster) -> None:
    """Empty a node's task database: Docker treats it as new, so no repair is needed (unlike for-linux#984).

    This was observed on 26.1.5 before the scenario was written.
    """
    leader, victim = cluster.managers_leader_first()[:2]
    services.run_global_service(cluster, leader, "everywhere")
    with phase("{victim}'s task database is damaged", victim=victim):
        victim.stop_docker()
        damage_task_db(victim, "empty")
        membership.wait_down(cluster, leader, victim)
        mark = cluster.mark_logs([victim])
        victim.start_docker()
    with expecting((), message("with an empty database the node is healthy and runs its tasks")) as seen:
        start = wait_for_start_outcome(cluster, victim, mark)
        require(message("Docker started without a panic"), holds=not start.failed, observed=start.describe())
        cluster.wait_ready()
        seen += [start.describe(), services.wait_everywhere(cluster, leader, "everywhere")]


@scenario(
    id="manager-loses-all-but-its-state",
    revision=1,
    title=message("A manager loses its data root except the swarm state, images and volumes"),
    claims=("R15",),
    restarts=1,
)
def test_manager_loses_all_but_its_state(cluster: Cluster) -> None:
    """Delete a manager's data root except the swarm state, images and volumes.

    Docker recreates its networks, containers and engine ID.
    """
    leader, victim = cluster.managers_leader_first()[:2]
    services.run_global_service(cluster, leader, "everywhere")
    before = {node.id for node in membership.read_members(leader)}
    with phase("{victim} loses everything except the swarm state, images and volumes", victim=victim):
        victim.stop_docker()
        delete_all_but_state(victim)
        membership.wait_down(cluster, leader, victim)
        victim.start_docker()
    with expecting(("R15",), message("the manager keeps its identity and runs its tasks")) as seen:
        cluster.wait_ready()
        seen.append(services.wait_everywhere(cluster, leader, "everywhere"))
        after = membership.read_members(leader)
        same = {node.id for node in after} == before
        require(message("no node was added"), holds=same, observed=describe_members(after))
        seen.append(wait_for_matching_logs(cluster))
