"""Restore several managers, but not all of them."""

from collections.abc import Mapping
from contextlib import suppress

import pytest

from swarmdrill._internal.backup.raft.model import StartOutcome
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, as_message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe import raft_logs, restart_analysis, state_markers
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.state_markers import ManagerState, ReferenceLogs, make_newest_state, make_old_state
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario


def chosen(cluster: Cluster, restored: str | int) -> list[Machine]:
    """Return the managers to restore: all of three except the named one, or the first N of five, followers first."""
    leader, *followers = cluster.managers_leader_first()
    order = [*followers, leader]
    if isinstance(restored, int):
        return order[:restored]
    spared = {"leader": order[-1], "first follower": order[0], "second follower": order[1]}[restored]
    return [machine for machine in order if machine != spared]


def five(restored: int) -> object:
    """Build a case with five managers."""
    return case(restored, id=f"{restored} of 5", shape=Shape(managers=5))


def record_failed_restore(
    cluster: Cluster, mark: LogMark, states: ReferenceLogs, led: str, factors: Mapping[Message, Message]
) -> None:
    """Record a restore that left no leader, or some nodes not ready. `led` is the leader before the restore."""
    # The verdict is already given, and an error here must not replace it.
    with suppress(LabBroken, ConditionNotMet):
        now = state_markers.read_leader_of_unready_cluster(cluster)
        outcome = message("nobody leads after the restore")
        if now.name:
            outcome = message("{state}, but not all are ready after the restore", state=now.reported_state)
        trace.trial(outcome, factors)
        begun = restart_analysis.read_restart(mark)
        factors = {**factors, **begun.trial_factors(begun.states_by_manager(states.newest))}
        trace.trial(outcome, factors, begun.format_timeline(states.newest, led, now.name))


@scenario(
    id="restore-some",
    revision=1,
    title=message("Restore some managers"),
    claims=("R1", "R2"),
    severity="critical",
    restarts=2,
)
@pytest.mark.parametrize(
    "restored",
    [
        pytest.param("leader", id="2 of 3, not the leader"),
        pytest.param("first follower", id="2 of 3, not the first follower"),
        pytest.param("second follower", id="2 of 3, not the second follower"),
        *(five(number) for number in (2, 3, 4)),
    ],
)
def test_restore_some(cluster: Cluster, procedure: Procedure, restored: str | int) -> None:
    """Restore some managers while all are stopped: the old state can win only if a majority was restored.

    All managers report the leader's state, so each manager's own state is read from its log. Another manager is then
    made the leader, and must report the state in its own log.
    """
    make_old_state(cluster)
    old = raft_logs.wait_for_replicated_log(cluster)
    backup = procedure.backup(cluster)
    make_newest_state(cluster)
    states = ReferenceLogs(old, newest=raft_logs.wait_for_replicated_log(cluster))
    some = chosen(cluster, restored)
    led = cluster.leader().name
    factors = {message("restored"): message("{number} of {all}", number=len(some), all=len(cluster.managers))}

    mark = cluster.mark_logs(cluster.managers)
    try:
        with expecting(("R1",), message("a leader is elected after the restore, and all nodes are ready")) as seen:
            procedure.restore(cluster, backup, only=some)
            begun = restart_analysis.read_restart(mark)
            cluster.wait_ready()
            shown = state_markers.common_state(state_markers.read_shown_states(cluster))
            seen.append(message("every manager shows {shown}", shown=shown))
    except ClaimRefuted:  # every machine passed its health check, so the lab is not the cause
        record_failed_restore(cluster, mark, states, led, factors)
        raise
    started_with = begun.states_by_manager(states.newest)
    require(
        message("restored managers start with the old state, and the others with the newest"),
        holds=started_with
        == {m.name: ManagerState.OLD if m in some else ManagerState.NEWEST for m in cluster.managers},
        observed=state_markers.describe_states(started_with),
    )
    allowed = begun.predict(started_with)
    trace.observe(message("what the model allows"), allowed.reasoning)
    # Each later step can fail, most often where the old state won. So the trial is recorded now; the last call counts.
    factors |= begun.trial_factors(started_with)
    trace.trial(shown, factors, begun.format_timeline(states.newest, led))
    expect(("R1",), message("the newest state wins"), holds=shown == str(ManagerState.NEWEST), observed=shown)
    found = raft_logs.compare_settled_logs(cluster)
    factors[message("logs after it")] = as_message(found.fate)
    trace.trial(shown, factors, begun.format_timeline(states.newest, led, found.leader))
    expect(
        ("R2",),
        message("all managers hold the same log"),
        holds=found.logs_match,
        observed=message(
            "all show {shown}; according to their own logs, {held}; {logs}",
            shown=shown,
            held=state_markers.describe_states(states.states_by_manager(found.logs)),
            logs=found.describe(),
        ),
    )
    with phase("another manager becomes the leader"):
        later = state_markers.force_leader_change(cluster)
    trace.trial(
        later.describe_outcome(shown), factors, begun.format_timeline(states.newest, led, found.leader, later.name)
    )
    expect(
        (),
        message("what the model allows: {possible:;}", possible=allowed.describe()),
        holds=allowed.allows(StartOutcome(shown, found.fate)),
        observed=StartOutcome(shown, found.fate).describe(),
    )
    if later.name and later.is_ready:
        holds = as_message(states.state_in_log(found.logs[later.name]))
        expect(
            (),
            message(
                "the next leader, {leader}, shows the state in its own log: {holds}", leader=later.name, holds=holds
            ),
            holds=later.reported_state == holds,
            observed=later.reported_state,
        )
