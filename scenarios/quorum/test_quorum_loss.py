"""Manager loss: how many a swarm tolerates, what still works without a quorum, and how to recover."""

import pytest

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm import files
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import (
    create_config_with_retry,
    remove_config,
    wait_everywhere,
    wait_nowhere,
)
from swarmdrill._internal.members import membership, quorum, repair
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.raft_logs import wait_for_matching_logs
from swarmdrill._internal.observe.state import read_healthy_state, summarize_changes, wait_for_same_state
from swarmdrill._internal.observe.state_markers import (
    BACKED_UP_MARKER,
    NEWEST_MARKER,
    make_newest_state,
    make_old_state,
)
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

SERVICE = "everywhere"
ELSEWHERE = "/root/backup"
SIZES = [case(size, shape=Shape(managers=size)) for size in (3, 5)]
# Claim P5, in which one more manager leaves, needs two survivors.
LOSSES = [
    case(3, shape=Shape(managers=3), claims=("A1", "A2", "A16", "A17", "P3", "libnetwork#1765")),
    case(5, shape=Shape(managers=5)),
]


def even(size: int) -> object:
    """Build a case with an even number of managers."""
    return case(size, shape=Shape(managers=size, even_managers=True), id=f"{size // 2} of {size}")


def serve_everywhere(cluster: Cluster) -> None:
    """Create a global service and a config, which must survive the loss."""
    with phase("create a service with a task on every node"):
        make_old_state(cluster)
        services.run_global_service(cluster, cluster.managers[0], SERVICE)


def divided(cluster: Cluster, lost: int) -> tuple[tuple[Machine, ...], tuple[Machine, ...]]:
    """Split the managers into the survivors and the `lost` ones, which include the leader."""
    gone = cluster.managers_leader_first()[:lost]
    return tuple(machine for machine in cluster.managers if machine not in gone), gone


@scenario(
    id="loss-of-a-minority",
    revision=1,
    title=message("A swarm survives the loss of a minority"),
    claims=("A1", "A16", "libnetwork#1765"),
    severity="critical",
)
@pytest.mark.parametrize("size", SIZES, ids=["1 of 3", "2 of 5"])
def test_loss_of_a_minority(cluster: Cluster, size: int) -> None:
    """Kill the largest possible minority of managers, including the leader.

    The rest elect a leader and keep working.
    """
    staying, gone = divided(cluster, (size - 1) // 2)
    serve_everywhere(cluster)
    users = AvailabilityProbe.of(cluster)
    engines.kill_engines(cluster, gone)
    with expecting(
        ("A1",),
        message(
            "with {number} of {size} managers lost, the others elect a leader and accept a change",
            number=len(gone),
            size=size,
        ),
    ) as seen:
        seen.append(quorum.wait_can_manage(cluster, staying[0]).describe())
        create_config_with_retry(cluster, staying[0], "meanwhile", "made while a minority is away")
    with expecting(("A16",), message("once the managers return, all have the changes made in the meantime")) as seen:
        with users.served_after(message("the return of the lost managers"), ("A16",)):
            cluster.start_docker(gone)
        wait_everywhere(cluster, "config/meanwhile")
        seen.append(wait_for_matching_logs(cluster))


@scenario(
    id="even-number-bears-no-more",
    revision=1,
    title=message("An even number of managers adds no fault tolerance"),
    claims=("A1",),
)
@pytest.mark.parametrize("size", [even(4), even(6)])
def test_even_number_bears_no_more(cluster: Cluster, size: int) -> None:
    """An even number of managers adds no fault tolerance: losing half of them loses the quorum.

    Three or four managers tolerate one failure; five or six tolerate two.
    """
    staying, gone = divided(cluster, size // 2)
    survivor, minority = staying[0], gone[:-1]
    engines.kill_engines(cluster, minority)
    with expecting(
        ("A1",),
        message(
            "with {number} of {size} managers lost, the others elect a leader and accept a change",
            number=len(minority),
            size=size,
        ),
    ) as seen:
        seen.append(quorum.wait_can_manage(cluster, survivor).describe())
        create_config_with_retry(cluster, survivor, "meanwhile", "made while a minority is away")
    engines.kill_engines(cluster, gone[-1:])
    with expecting(
        ("A1",),
        message(
            "with {number} of {size} managers lost, there is no leader and management calls fail",
            number=len(gone),
            size=size,
        ),
    ) as seen:
        seen.append(quorum.verify_leaderless(cluster, staying))


@scenario(
    id="quorum-lost-for-a-while",
    revision=1,
    title=message("The quorum is lost for a while"),
    claims=("A16", "libnetwork#1765"),
    severity="critical",
    restarts=1,
)
def test_quorum_lost_for_a_while(cluster: Cluster) -> None:
    """Kill two of three managers and restart them with their state intact: the swarm recovers without a repair."""
    staying, gone = divided(cluster, 2)
    serve_everywhere(cluster)
    users = AvailabilityProbe.of(cluster)
    before = read_healthy_state(cluster.client)
    engines.kill_engines(cluster, gone)
    with phase("the quorum is lost"):
        quorum.wait_leaderless(cluster, staying[0])
    with expecting(
        ("A16",), message("once the managers return, the swarm recovers by itself and its service runs")
    ) as seen:
        with users.served_after(message("the others are back"), ("A16",)):
            cluster.start_docker(gone)
            seen.append(quorum.wait_can_manage(cluster, staying[0]).describe())
        create_config_with_retry(cluster, staying[0], "afterwards", "made when the quorum was back")
        remove_config(staying[0].engine, "afterwards")
        seen.append(services.wait_everywhere(cluster, staying[0], SERVICE))
        after = wait_for_same_state(cluster.client, before)
        seen.append(wait_for_matching_logs(cluster))
    expect(
        ("A16",), message("the state is unchanged"), holds=before == after, observed=summarize_changes(before, after)
    )


@scenario(
    id="loss-of-the-quorum",
    revision=1,
    title=message("Loss of the quorum"),
    claims=("A1", "A2", "A16", "A17", "P3", "P5", "libnetwork#1765"),
    severity="critical",
)
@pytest.mark.parametrize("size", LOSSES, ids=["2 of 3", "3 of 5"])
def test_loss_of_the_quorum(cluster: Cluster, size: int) -> None:
    """Permanently lose a majority of the managers, including the leader, and recover from a survivor without a backup.

    Tasks keep running, but management commands are refused. Forcing a new cluster on a survivor restores management
    with the whole swarm state. The lost managers stay listed until they are removed.
    """
    staying, gone = divided(cluster, size // 2 + 1)
    survivor = staying[0]
    serve_everywhere(cluster)
    users = AvailabilityProbe.of(cluster)
    before = read_healthy_state(cluster.client)
    running = quorum.running_containers(survivor, SERVICE)

    engines.destroy_managers(cluster, gone)

    with expecting(("A1", "A16"), message("the survivors cannot elect a leader")) as seen:
        seen.append(quorum.verify_leaderless(cluster, staying))
    replies = quorum.try_management_calls(survivor, "meanwhile")
    expect(
        ("A2",),
        message("management calls are refused"),
        holds=all(reply.refused(*LEADERLESS_ERRORS) for reply in replies),
        observed=join_messages(reply.describe() for reply in replies),
    )
    now = quorum.running_containers(survivor, SERVICE)
    expect(
        ("A2",),
        message("the survivor's task keeps running"),
        holds=now == running != (),
        observed=message(
            "containers of the task: before {before:,}, now {now:,}",
            before=services.short_ids(running),
            now=services.short_ids(now),
        ),
    )
    if len(staying) > 1:
        left = membership.leave(staying[-1])
        require(
            message("{machine} leaves with --force", machine=staying[-1]),
            holds=left.succeeded,
            observed=left.describe(),
        )
        with expecting(("P5",), message("leaving with --force does not restore the quorum")) as seen:
            seen += [left.describe(), quorum.verify_leaderless(cluster, [survivor])]

    with expecting(
        ("A17", "P3"), message("a new cluster forced on the survivor keeps services, tasks and data")
    ) as seen:
        repair.force_new_cluster(cluster, survivor)
        seen.append(
            services.wait_for_placement(
                cluster, survivor, SERVICE, message("on the survivor"), lambda found: survivor.name in found
            )
        )
        lost = [machine.name for machine in cluster.managers if machine != survivor]
        before = before.without_members(lost)
        after = wait_for_same_state(survivor.engine, before, lambda state: state.without_members(lost))
    expect(
        ("A17", "P3"),
        message("the cluster ID, services, configs and networks are unchanged"),
        holds=before == after,
        observed=summarize_changes(before, after),
    )
    with expecting(
        ("A17",), message("the survivor is the only manager; the others are listed but unavailable")
    ) as seen:
        seen.append(membership.wait_only_manager(cluster, survivor))
    with expecting(("A17", "P3"), message("the other nodes rejoin, and the swarm has all its members and its state")):
        others = [machine for machine in cluster.managers if machine != survivor]
        cluster.start_docker(others)
        cluster.wait_engines(others)
        with users.served_after(message("the others have joined again"), ("A17", "P3")):
            repair.rejoin(survivor, others)
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        wait_for_matching_logs(cluster)


@scenario(
    id="loss-of-the-quorum-with-a-backup",
    revision=1,
    title=message("Loss of the quorum, with a backup"),
    claims=("D1", "libnetwork#1765"),
    severity="critical",
    restarts=1,
)
@pytest.mark.parametrize("size", SIZES, ids=["2 of 3", "3 of 5"])
def test_loss_of_the_quorum_with_a_backup(cluster: Cluster, procedure: Procedure, size: int) -> None:
    """Lose a majority of the machines with all their data, rebuild them, and restore every manager.

    The backup is stored off the nodes. The rebuilt machines have only their images.
    """
    make_old_state(cluster)
    users = AvailabilityProbe.of(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    _, gone = divided(cluster, size // 2 + 1)
    with phase("the backup is kept elsewhere"):
        cluster.on_each(lambda machine: files.copy(machine, backup.directory, ELSEWHERE), gone)
    make_newest_state(cluster)

    engines.destroy_managers(cluster, gone)
    with phase("{gone:,} are rebuilt and get their backups", gone=gone):
        cluster.on_each(Machine.wipe_engine, gone)
        cluster.wait_engines(gone)
        cluster.on_each(lambda machine: files.move(machine, ELSEWHERE, backup.directory), gone)
    with expecting(("D1",), message("the backup is sufficient: every manager is ready and has its state")) as seen:
        with users.served_after(message("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
        cluster.wait_ready()
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        wait_nowhere(cluster, f"config/{NEWEST_MARKER}")
        seen.append(join_messages(view.describe() for view in cluster.views().values()))
