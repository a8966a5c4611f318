"""Restore after managers were added, demoted or removed, while a worker keeps running."""

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.views import describe_members
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import wait_everywhere
from swarmdrill._internal.members import membership, quorum
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_newest_state, make_old_state
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

SERVICE = "everywhere"
REACHABLE, READY = "ready reachable", "ready"


@scenario(
    id="manager-added-after-the-backup",
    revision=1,
    title=message("A manager was added after the backup"),
    claims=("R4", "R6"),
    shape=Shape(managers=3, workers=2),
    severity="critical",
    restarts=2,
)
def test_manager_added_after_the_backup(cluster: Cluster, procedure: Procedure) -> None:
    """Restore every manager except one that joined after the backup and is left running.

    The restored managers do not know it, so they ignore its vote and its newer log. It still considers itself one of
    four managers, has no leader and keeps running its task. It must leave and rejoin.
    """
    worker, added = cluster.workers
    first = cluster.managers[0]
    known = {machine.name: REACHABLE for machine in cluster.managers} | {worker.name: READY}
    with phase("{added} has not joined the swarm yet", added=added):
        membership.leave(added)
        membership.wait_down(cluster, first, added)
        membership.remove(added.name, through=first)
    make_old_state(cluster)
    services.create(first, SERVICE, is_global=True)
    services.wait_for_placement(
        cluster, first, SERVICE, message("on every member"), lambda found: set(found) == set(known)
    )
    kept = quorum.running_containers(worker, SERVICE)
    backup = procedure.backup(cluster)
    with phase("{added} joins as a manager", added=added):
        membership.join_with_token(added, membership.read_join_tokens(first).manager, first)
        membership.wait_members(cluster, first, message("four managers"), known | {added.name: REACHABLE})
        services.wait_everywhere(cluster, first, SERVICE)
    make_newest_state(cluster)
    running = quorum.running_containers(added, SERVICE)

    with expecting(("R4",), message("the others have the old state and do not list {added}", added=added)) as seen:
        procedure.restore(cluster, backup)
        found = membership.wait_members(cluster, first, message("only the members from backup time are listed"), known)
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        seen.append(describe_members(found))
    expect_worker_goes_on(cluster, kept)
    with expecting(("R4",), message("{added} has no leader", added=added)) as seen:
        seen.append(quorum.verify_leaderless(cluster, [added]))
    left = services.orphaned_containers(cluster, first)
    strays = tuple(one.container_id for one in left)
    expect(
        ("R4",),
        message("its task keeps running, unknown to the restored managers"),
        holds=strays == running != (),
        observed=message(
            "orphaned containers: {containers:,}; task container: {container:,} (previously {before:,})",
            containers=[message("{service} on {machine}", service=one.service, machine=one.machine) for one in left]
            or message("nothing"),
            container=services.short_ids(strays) or message("none"),
            before=services.short_ids(running) or message("none"),
        ),
    )
    with expecting(("R4",), message("after leaving and rejoining, the node is a working manager")) as seen:
        seen.append(membership.leave(added).describe())
        seen.append(membership.join_with_token(added, membership.read_join_tokens(first).manager, first).describe())
        cluster.wait_ready()
        seen.append(services.wait_everywhere(cluster, first, SERVICE))


@scenario(
    id="manager-gone-after-the-backup",
    revision=1,
    title=message("A manager was demoted or removed after the backup"),
    claims=("R5", "R6", "libnetwork#1765"),
    shape=Shape(managers=3, workers=1),
    severity="critical",
    restarts=2,
)
@pytest.mark.parametrize("change", ["demoted", "removed"])
def test_manager_gone_after_the_backup(cluster: Cluster, procedure: Procedure, change: str) -> None:
    """Restore all backed-up managers, including one that was demoted or removed after the backup.

    It gets its old certificate, key and log back, and the others list it as a member, so it is a manager again.
    """
    worker, member = cluster.workers[0], cluster.followers()[-1]
    through = cluster.leader()
    make_old_state(cluster)
    services.run_global_service(cluster, through, SERVICE)
    users = AvailabilityProbe.of(cluster)
    kept = quorum.running_containers(worker, SERVICE)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    with phase("{member} is {change}", member=member, change=change):
        membership.demote(member, through=through)
        membership.wait_until_worker(cluster, through, member)
        if change == "removed":
            membership.leave(member)
            membership.remove(member.name, through=through, force=True)

    with expecting(("R5",), message("{member} is a manager again, and every node is ready", member=member)) as seen:
        with users.served_after(message("the restore")):
            procedure.restore(cluster, backup)
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        seen.append(describe_members(membership.read_members(through)))
    with expecting(("R5",), message("{member} runs its task again", member=member)) as seen:
        seen.append(services.wait_everywhere(cluster, through, SERVICE))
    expect_worker_goes_on(cluster, kept)


def expect_worker_goes_on(cluster: Cluster, kept: tuple[str, ...]) -> None:
    """Check R6: the first worker is ready and still runs the containers `kept` from before the backup."""
    worker, first = cluster.workers[0], cluster.managers[0]
    node = next(node for node in membership.read_members(first) if node.hostname == worker.name)
    running = quorum.running_containers(worker, SERVICE)
    expect(
        ("R6",),
        message("{worker} is ready, and its task runs in the same container as before the backup", worker=worker),
        holds=node.state == READY and running == kept != (),
        observed=message(
            "{member}; container {container:,} (previously {before:,})",
            member=node.describe(),
            container=services.short_ids(running) or message("none"),
            before=services.short_ids(kept),
        ),
    )
