"""Add a manager to a swarm with hundreds of megabytes of state."""

import time

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import configure_raft_snapshots
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support import state_directory
from swarmdrill._internal.scenario_support.change_outcome import has_change_failed
from swarmdrill._internal.scenario_support.network_faults import limit_bandwidth
from swarmdrill._internal.scenario_support.snapshot_transfer import eventually_accepts_writes
from swarmdrill._internal.scenario_support.write_load import write_configs, write_large_configs

# A manager that is more than 500 entries behind gets a snapshot (swarmkit, LogEntriesForSlowFollowers).
NUMBER, BYTES = 600, 450_000
# Docker's default snapshot interval, which is more entries than a drill writes.
USUAL_INTERVAL = 10_000
# On one host, 270 MB arrive within the 2 s for which older leaders wait. At this bandwidth they take 4 s.
MEGABITS = 500


@scenario(
    id="manager-joins-a-large-swarm",
    revision=1,
    title=message("A manager joins a swarm that holds 270 MB"),
    claims=("swarmkit#3113",),
    shape=Shape(managers=1, workers=1),
)
def test_manager_joins_a_large_swarm(cluster: Cluster) -> None:
    """Join a manager to a swarm with a large state, which the leader sends as a single snapshot.

    The new manager counts as a follower once a change that needs both managers is committed. Managers are added this
    way after forcing a new cluster from one backup. Bandwidth is limited to that of a real network.
    """
    manager, worker = cluster.managers[0], cluster.workers[0]
    with phase("create {number} configs of {bytes} bytes and a Raft snapshot", number=NUMBER, bytes=BYTES):
        write_large_configs(manager, NUMBER, BYTES)
        configure_raft_snapshots(manager, interval_entries=1, keep_old_snapshots=0)
        write_configs(manager, 1)
        state_directory.wait_for_snapshot_count(cluster, manager, 1)
        size = state_directory.largest_snapshot_megabytes(manager)
        configure_raft_snapshots(manager, interval_entries=USUAL_INTERVAL, keep_old_snapshots=0)
    require(
        message("the snapshot has all configs"),
        holds=size >= NUMBER * BYTES // 10**6,
        observed=message("{size} MB", size=size),
    )

    began = time.monotonic()
    with limit_bandwidth(manager, megabits_per_second=MEGABITS):
        reply = membership.promote(worker, through=manager)
        require(
            message("the request to become a manager is accepted or times out"),
            holds=reply.succeeded or reply.refused(*LEADERLESS_ERRORS),
            observed=reply.describe(),
        )
        reachable, seen = membership.becomes_reachable(cluster, manager, worker)
        # The first answer is evidence of a delay. Only the last one decides.
        _, at_first = quorum.accepts_writes(cluster, manager)
        changes, change = eventually_accepts_writes(cluster, manager)
    seconds = time.monotonic() - began
    well = reachable and changes
    trace.trial(
        message("it joins") if well else message("it does not join"),
        {
            message("snapshot"): message("{size} MB", size=size),
            message("after"): message("{seconds:.0f} s", seconds=seconds),
        },
    )
    expect(
        ("swarmkit#3113",),
        message("the new manager never becomes a follower"),
        holds=has_change_failed(cluster, reply, manager, swarm_works=well),
        observed=join_messages([reply.describe(), seen, at_first, change]),
    )
