"""Restore one manager while the others keep running."""

import pytest

from swarmdrill._internal.backup.raft.model import Prediction, ReplicaFate, StartOutcome
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe import raft_logs, restart_analysis, state_markers
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.state_markers import make_newest_state, make_old_state
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.rolling import restore_single_manager
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.engine_start import EngineStartResult, wait_for_start_outcome

PANIC = "is out of range"


@scenario(
    id="restore-a-follower-while-the-others-run",
    revision=1,
    title=message("Restore a follower while the others run"),
    claims=("moby#29180", "D6", "R2"),
    severity="critical",
    restarts=1,
)
@pytest.mark.parametrize("which", [0, 1], ids=["first", "second"])
def test_restore_a_follower_while_the_others_run(cluster: Cluster, procedure: DocumentProcedure, which: int) -> None:
    """Restore a follower while the others run: Docker panics when the leader tells it to commit entries it lacks.

    It panics at every start under the same leader, unless a new entry arrives before the heartbeat, in which case it
    reports the gap and catches up. A new leader has no record of its earlier log position and sends the missing
    entries, so every manager ends up with the newest state.
    """
    make_old_state(cluster)
    mark = cluster.mark_logs(cluster.managers)
    backup = procedure.backup(cluster)
    begun = restart_analysis.read_restart(mark)
    make_newest_state(cluster)
    newest = raft_logs.wait_for_replicated_log(cluster)
    leader, *others = cluster.managers_leader_first()
    victim = others[which]

    mark = cluster.mark_logs([victim])
    restore_single_manager(procedure, cluster, victim, backup)
    first = again = wait_for_start_outcome(cluster, victim, mark)
    if first.failed:
        with phase("start {victim} again", victim=victim):
            victim.stop_docker()
            mark = cluster.mark_logs([victim])
            victim.start_docker()
        again = wait_for_start_outcome(cluster, victim, mark)
    seen = message("first start: {first}", first=first.describe())
    if first.failed:
        seen = message("{first}; second start: {second}", first=seen, second=again.describe())
    trace.trial(how_often(first, again), {message("leader"): leader.name, message("restored"): victim.name})
    expect(("moby#29180",), message("its engine panics"), holds=PANIC in first.panic, observed=seen)
    with phase("another manager becomes the leader"):
        leader.stop_docker()
        leader.start_docker()
    with expecting((), message("the manager starts after the leader changes")) as ready:
        victim.start_docker()
        cluster.wait_ready()
        ready.append(
            message(
                "all managers are ready; the leader is {now} (previously {before})", now=cluster.leader(), before=leader
            )
        )
    found = raft_logs.expect_newest(cluster, newest)
    allowed = begun.predict_single_restore(leader.name, victim.name)
    expect_allowed(allowed, cluster, ReplicaFate.PANIC if PANIC in first.panic else found.fate)


@scenario(
    id="restore-the-leader-while-the-others-run",
    revision=1,
    title=message("Restore the leader while the others run"),
    claims=("D6", "R2"),
    severity="critical",
    restarts=1,
)
def test_restore_the_leader_while_the_others_run(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Restore the leader while the others run: it returns as a follower without a panic.

    Another manager is elected as soon as it stops, and has no record of its earlier log position.
    """
    make_old_state(cluster)
    mark = cluster.mark_logs(cluster.managers)
    backup = procedure.backup(cluster)
    begun = restart_analysis.read_restart(mark)
    make_newest_state(cluster)
    newest = raft_logs.wait_for_replicated_log(cluster)
    victim = cluster.leader()

    with expecting(
        ("D6",), message("all managers are ready although {victim}, the leader, was restored", victim=victim)
    ):
        restore_single_manager(procedure, cluster, victim, backup)
        cluster.wait_ready()
    found = raft_logs.expect_newest(cluster, newest)
    expect_allowed(begun.predict_single_restore(victim.name, victim.name), cluster, found.fate)


def how_often(first: EngineStartResult, again: EngineStartResult) -> Message:
    """Name the outcome of the two starts. If the first succeeded, `again` is the same start."""
    if not first.failed:
        return message("catches up without a panic")
    if not first.panic:
        return message("has no swarm at its first start")
    return message("panics at each start") if again.panic else message("panics once")


def expect_allowed(allowed: Prediction, cluster: Cluster, fate: ReplicaFate) -> None:
    """Check that the Raft model allows the state that the managers show and the outcome for their logs."""
    trace.observe(message("what the model allows"), allowed.reasoning)
    observed = StartOutcome(state_markers.common_state(state_markers.read_shown_states(cluster)), fate)
    expect(
        (),
        message("what the model allows: {possible:;}", possible=allowed.describe()),
        holds=allowed.allows(observed),
        observed=observed.describe(),
    )
