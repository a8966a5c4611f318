"""Roll back only the leader's VM, including its memory, so that it believes it is still the leader."""

import pytest

from swarmdrill._internal.backup.raft.model import ReplicaFate
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import as_message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.machines.capabilities import SNAPSHOTS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.snapshots import roll_back, snapshot
from swarmdrill._internal.observe import raft_logs
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.observe.state_markers import (
    ManagerState,
    common_state,
    make_newest_state,
    make_old_state,
    read_shown_states,
)
from swarmdrill._internal.pytestplugin.markers import scenario

BACKUP = "backup"
# Each change elects one of two followers, so a given one misses all ten changes once in a thousand runs.
CHANGES = 10


@scenario(
    id="rolled-back-leader",
    revision=1,
    title=message("Only the leader is rolled back"),
    claims=("R21",),
    needs=(SNAPSHOTS,),
    severity="critical",
)
def test_rolled_back_leader(cluster: Cluster) -> None:
    """Roll back only the leader: its log diverges, which goes unnoticed until it becomes the leader again.

    It resumes in its old term. Anything it writes before it learns of a newer term gets indexes at which the others
    already have entries. Raft identifies entries only by index and term, so the difference is never repaired.
    """
    if len(cluster.managers) < 3:
        pytest.skip("needs three managers or more: with fewer, one manager is a majority")
    make_old_state(cluster)
    raft_logs.wait_for_replicated_log(cluster)
    with phase("snapshot every manager"):
        snapshot(cluster, BACKUP)
    make_newest_state(cluster)
    raft_logs.wait_for_replicated_log(cluster)
    chosen = cluster.leader()

    with phase("roll back the leader, {chosen}", chosen=chosen):
        roll_back(cluster, BACKUP, [chosen])
        cluster.wait_ready()
    found = raft_logs.compare_settled_logs(cluster)
    with phase("change the leader until it is {chosen}", chosen=chosen):
        let_lead(cluster, chosen)
    shown = common_state(read_shown_states(cluster))
    trace.trial(message("{fate}; once it leads again: {state}", fate=found.fate, state=shown))
    expect(
        ("R21",),
        message("{chosen}'s log differs from the others at the same indexes", chosen=chosen),
        holds=found.fate is ReplicaFate.DIVERGED,
        observed=found.describe(),
    )
    expect(
        (),
        message("if all managers hold the same log, they show the newest state under any leader"),
        holds=shown == as_message(ManagerState.NEWEST) or not found.logs_match,
        observed=shown,
    )


def let_lead(cluster: Cluster, machine: Machine) -> None:
    """Change the leader until `machine` is elected. Raises ConditionNotMet after ten changes."""
    for _ in range(CHANGES):
        if cluster.leader() == machine:
            return
        cluster.change_leader()
    raise ConditionNotMet(
        message("{machine} was not elected in {changes} leader changes", machine=machine, changes=CHANGES)
    )
