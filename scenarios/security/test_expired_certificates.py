"""Restore a backup whose node certificates have expired, and recover from the errors."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.machines.capabilities import OWN_CLOCK
from swarmdrill._internal.lab.swarm import clock
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import wait_everywhere
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.members import pki
from swarmdrill._internal.members.repair import force_new_cluster, rejoin, request_new_cluster, restart_outside_swarm
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.engine_state import wait_for_swarm_error
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

# Node certificates last 90 days (docker swarm init --cert-expiry, default 2160h0m0s).
TOO_LATE = 100


@scenario(
    id="restore-after-the-certificates-expired",
    revision=1,
    title=message("Restore after the certificates expired"),
    claims=("P3", "moby#24132", "moby#42660", "swarmkit#1919", "libnetwork#1765"),
    needs=(OWN_CLOCK,),
    severity="critical",
    restarts=2,
)
def test_restore_after_the_certificates_expired(cluster: Cluster, procedure: DocumentProcedure, stack: Stack) -> None:
    """Restore all managers from a 100-day-old backup: swarm mode fails on each with an expired certificate error.

    `docker swarm init --force-new-cluster` is refused at first. Once the node's swarm membership is cleared, the
    command accepts the expired certificate, renews it and keeps the state. The other managers then rejoin.
    """
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    stack.take_away(cluster)

    with phase("restore every manager, {days} days later", days=TOO_LATE):
        procedure.replace_state_directories(cluster, backup)
        clock.shift_clocks(cluster, days=TOO_LATE)
        cluster.start_docker()
    with expecting(
        ("moby#24132",), message("swarm mode fails to start on every manager with an expired certificate error")
    ) as seen:
        seen.append(wait_for_swarm_error(cluster, cluster.managers, "certificate"))

    survivor, *others = cluster.managers
    expired = pki.read_certificate(survivor)
    reply = request_new_cluster(survivor)
    expect(
        ("moby#42660",),
        message("forcing a new cluster is refused while the node belongs to a swarm that cannot start"),
        holds=reply.refused("not a swarm manager"),
        observed=reply.describe(),
    )
    with phase("{survivor} forgets its swarm", survivor=survivor):
        restart_outside_swarm(survivor)
        cluster.wait_engines([survivor])
    with expecting(
        ("swarmkit#1919",),
        message("after forcing a new cluster from the same state, the manager leads and has a new certificate"),
    ) as seen:
        force_new_cluster(cluster, survivor)
        seen.append(pki.wait_renewed(cluster, survivor, expired))
    with expecting(("P3",), message("the swarm has all its members again, and the backup's state")) as seen:
        with users.served_after(message("the others have joined again"), ("P3",)):
            rejoin(survivor, others)
        seen.append(stack.wait_running(cluster))
        wait_everywhere(cluster, "config/test_index")
        seen += [view.describe() for view in cluster.views().values()]
