"""Back up with VM snapshots instead of copies of the state directory."""

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, MachineErrors
from swarmdrill._internal.base.messages import join_messages, message, message_from_error
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.machines.capabilities import SNAPSHOTS
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.lab.swarm.snapshots import roll_back, snapshot
from swarmdrill._internal.lab.workload.objects import (
    create_config_with_retry,
    wait_everywhere,
    wait_for_same_configs,
    wait_nowhere,
)
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe import raft_logs
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.engine_state import PANIC_SIGN, find_divergence_signs
from swarmdrill._internal.observe.state import read_healthy_state, summarize_changes, wait_for_same_state
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

BACKUP = "backup"


@scenario(
    id="snapshots-of-every-manager",
    revision=1,
    title=message("Snapshots instead of copies"),
    claims=("D7", "libnetwork#1765"),
    needs=(SNAPSHOTS,),
    severity="critical",
)
def test_snapshots_of_every_manager(cluster: Cluster, stack: Stack) -> None:
    """Snapshot every manager with its memory at the same time, then roll all back: the stack is restored.

    Each manager resumes where it was, so the swarm is unchanged and there is no election.
    """
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    with phase("snapshot every manager at one point in time"):
        kept = read_healthy_state(cluster.client)
        snapshot(cluster, BACKUP)
    stack.take_away(cluster)
    with phase("create a config that only the newest state has"):
        create_config_with_retry(cluster, cluster.managers[0], "newest", "made after the snapshot")

    with expecting(("D7",), message("rolling every manager back brings the stack back")) as seen:
        with users.served_after(message("the rollback"), ("D7",)):
            roll_back(cluster, BACKUP)
        seen.append(stack.wait_running(cluster))
        wait_nowhere(cluster, "config/newest")
        after = wait_for_same_state(cluster.client, kept)
    expect(
        ("D7",),
        message("every swarm object is unchanged"),
        holds=after == kept,
        observed=summarize_changes(kept, after),
    )


@scenario(
    id="snapshot-of-one-manager",
    revision=1,
    title=message("Snapshot of one follower"),
    claims=("D6",),
    needs=(SNAPSHOTS,),
    severity="critical",
)
def test_snapshot_of_one_follower(cluster: Cluster, stack: Stack) -> None:
    """Roll back one follower while the others run: it catches up with the newest state.

    Its connections are stale, so it starts elections that it cannot win until a manager with a longer log is elected
    (Raft paper, section 5.4.1). `test_rolled_back_leader.py` covers rolling back the leader.
    """
    if len(cluster.managers) < 3:
        pytest.skip("needs three managers or more: with fewer, one manager is a majority")
    with phase("deploy the stack, snapshot every manager, remove the stack"):
        stack.deploy(cluster)
        stack.wait_running(cluster)
        snapshot(cluster, BACKUP)
        stack.remove(cluster)
        stack.wait_gone(cluster)
        create_config_with_retry(cluster, cluster.managers[0], "newest", "made after the snapshot")
        newest = raft_logs.wait_for_replicated_log(cluster)
    chosen = cluster.followers()[0]

    with phase("roll back the follower {chosen}", chosen=chosen):
        roll_back(cluster, BACKUP, [chosen])

    with expecting(
        ("D6",), message("every manager shows the newest state; only {chosen} was rolled back", chosen=chosen)
    ) as seen:
        wait_everywhere(cluster, "config/newest", seconds=ELECTION_SECONDS)
        cluster.wait_ready()
        seen.append(stack.wait_gone(cluster))
    found = raft_logs.compare_settled_logs(cluster)
    expect(
        ("D6",),
        message("every manager's own log has all of the newest state"),
        holds=found.logs_match and found.all_logs_extend(newest),
        observed=found.describe(),
    )


@scenario(
    id="snapshots-at-different-times",
    revision=1,
    title=message("Snapshots taken at different times"),
    claims=("R3",),
    needs=(SNAPSHOTS,),
    severity="critical",
)
def test_snapshots_at_different_times(cluster: Cluster) -> None:
    """Snapshot the managers one after another with changes in between, then roll all of them back.

    Changes that are in a majority of the snapshots are always restored, and those in none are always lost. Changes that
    are only in the last snapshot may or may not survive, depending on whether that manager, which has the longest log,
    takes part in the election.
    """
    order = cluster.managers
    # Each engine log is rolled back with its machine, so mark its position at the snapshot.
    mark = LogMark({})
    with phase("snapshot the managers one after another, with a change before each"):
        for number, machine in enumerate(order):
            create_config_with_retry(cluster, cluster.managers[0], f"change{number}", "made between the snapshots")
            raft_logs.wait_for_replicated_log(cluster)
            mark |= cluster.mark_logs([machine])
            snapshot(cluster, BACKUP, [machine])
        create_config_with_retry(cluster, cluster.managers[0], "newest", "made after the last snapshot")

    with phase("roll every manager back"):
        roll_back(cluster, BACKUP)
    majority = len(order) // 2 + 1
    certain = {f"change{number}" for number in range(len(order) - majority + 1)}
    possible = {f"change{number}" for number in range(len(order))}
    names = agreement(cluster, f"config/{max(certain)}")
    found = None if names is None else raft_logs.compare_settled_logs(cluster)
    outcome = message("the managers show no common state")
    if names is not None:
        outcome = message("all show {names:,}", names=sorted(names))
    answer = find_divergence_signs(mark)
    seen = join_messages(
        [
            outcome,
            *(message("{machine}: {words:,}", machine=name, words=words) for name, words in answer.items() if words),
        ]
    )
    kinds = sorted({each for words in answer.values() for each in words})
    trace.trial(seen, {message("engines' complaints"): message("{complaints:,}", complaints=kinds)})
    expect(
        ("R3",),
        message("all managers hold the same log, and no engine panics"),
        holds=found is not None and found.logs_match and PANIC_SIGN not in kinds,
        observed=join_messages([seen, *([found.describe()] if found else [])]),
    )
    if names is not None:
        expect(
            (),
            message(
                "the restored state contains {certain:,} and nothing newer than the last snapshot",
                certain=sorted(certain),
            ),
            holds=certain <= names <= possible,
            observed=seen,
        )


def agreement(cluster: Cluster, certain: str) -> frozenset[str] | None:
    """Wait until all managers show the same configs, including `certain`, and return them; None if they never do.

    An engine that panicked does not respond although its machine does, so that is not a broken lab.
    """
    try:
        wait_everywhere(cluster, certain, seconds=ELECTION_SECONDS)
        cluster.wait_ready()
        return wait_for_same_configs(cluster)
    except MachineErrors as problem:
        if not all(isinstance(cause, DaemonError | ConditionNotMet) for cause in problem.causes.values()):
            raise
        trace.observe(message("why the managers disagree"), message_from_error(problem))
    except (ConditionNotMet, DaemonError) as problem:
        trace.observe(message("why the managers disagree"), message_from_error(problem))
    return None
