"""Join tokens, node certificates and the root CA."""

from datetime import timedelta

import pytest

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import configure_raft_snapshots
from swarmdrill._internal.lab.workload.objects import wait_everywhere
from swarmdrill._internal.members import membership, pki
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_old_state
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario
from swarmdrill._internal.scenario_support import state_directory, write_load
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

MINUTE = timedelta(minutes=1)


@scenario(
    id="certificate-lifetime", revision=1, title=message("How long certificates last"), claims=("P1",), severity="minor"
)
def test_certificate_lifetime(cluster: Cluster) -> None:
    """Node certificates last 90 days by default, and the minimum lifetime is one hour."""
    manager = cluster.managers[0]
    answer, issued = pki.read_cert_lifetime(manager), pki.read_certificate(manager).lifetime
    # Certificates are backdated by an hour to allow for slow clocks (swarmkit ca/certificates.go).
    slack = timedelta(hours=1) + 5 * MINUTE
    expect(
        ("P1",),
        message("certificates last 90 days by default"),
        holds=answer == timedelta(days=90) and abs(issued - answer) <= slack,
        observed=message(
            "the configured lifetime is {days} days; this certificate lasts {issued}",
            days=answer.days,
            issued=str(issued),
        ),
    )
    short, hour = (pki.set_cert_lifetime(manager, lifetime) for lifetime in (59 * MINUTE, 60 * MINUTE))
    expect(
        ("P1",),
        message("a lifetime of one hour is accepted, and a shorter one is refused"),
        holds=short.refused("minimum") and hour.succeeded,
        observed=message("{short}; {hour}", short=short.describe(), hour=hour.describe()),
    )


@scenario(
    id="root-rotation-invalidates-tokens",
    revision=1,
    title=message("A new root CA makes old join tokens invalid"),
    claims=("P2",),
)
def test_root_rotation_invalidates_tokens(cluster: Cluster) -> None:
    """After `docker swarm ca --rotate`, the old join token is refused and the new one is accepted."""
    leader, joining = cluster.managers_leader_first()[:2]
    old = membership.read_join_tokens(leader)
    with phase("{joining} leaves, and the root CA is rotated", joining=joining):
        membership.demote(joining, through=leader).or_raise()
        membership.wait_until_worker(cluster, leader, joining)
        membership.leave(joining).or_raise()
        membership.remove(joining.name, through=leader, force=True).or_raise()
        pki.rotate_root_ca(leader)
    refused = membership.join_with_token(joining, old.manager, leader)
    expect(
        ("P2",),
        message("the old token is refused, since it names another root CA"),
        holds=refused.refused("does not match fingerprint", "invalid join token"),
        observed=refused.describe(),
    )
    with expecting(("P2",), message("the new token is accepted")) as seen:
        seen.append(membership.join_with_token(joining, membership.read_join_tokens(leader).manager, leader).describe())
        cluster.wait_ready()


@scenario(
    id="snapshots-kept",
    revision=1,
    title=message("How many snapshots of the log are kept"),
    claims=("P4",),
    severity="minor",
)
@pytest.mark.parametrize("kept", [0, 3])
def test_snapshots_kept(cluster: Cluster, kept: int) -> None:
    """`--max-snapshots` is the number of older Raft snapshots kept in addition to the newest."""
    leader = cluster.leader()
    configure_raft_snapshots(leader, interval_entries=5, keep_old_snapshots=kept)
    with phase("many changes, each triggering a snapshot"):
        write_load.write_configs(leader, 60)
    with expecting(("P4",), message("the newest snapshot and {kept} older ones are kept", kept=kept)) as seen:
        seen.append(state_directory.wait_for_snapshot_count(cluster, leader, kept + 1))


@scenario(
    id="rotated-after-the-backup",
    revision=1,
    title=message("Tokens or root CA rotated after the backup"),
    claims=("E5", "libnetwork#1765"),
    restarts=2,
)
@pytest.mark.parametrize("rotated", ["tokens", case("root CA", shape=Shape(workers=1))])
def test_rotated_after_the_backup(cluster: Cluster, procedure: Procedure, rotated: str) -> None:
    """A restore brings back the old join tokens and root CA, invalidating those issued after the backup.

    Workers are not restored. If the root CA was rotated, a worker and the restored managers do not trust each other's
    certificates, so the worker must leave and rejoin.
    """
    client = cluster.managers[0]
    make_old_state(cluster)
    users = AvailabilityProbe.of(cluster)
    old, root = membership.read_join_tokens(client), pki.root_ca_digest(client)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    with phase("rotate the {rotated}", rotated=rotated):
        if rotated == "tokens":
            new = membership.rotate_tokens(client)
        else:
            pki.rotate_root_ca(client)
            new = membership.read_join_tokens(client)
    require(message("the tokens are new"), holds=new != old, observed=compared(message("tokens"), new == old))

    def restore() -> None:
        with expecting(("E5",), message("the backup's join tokens and root CA are restored")) as seen:
            procedure.restore(cluster, backup)
            now = membership.read_join_tokens(client)
            same_root = pki.root_ca_digest(client) == root
            seen += [compared(message("tokens"), now == old), compared(message("root CA"), same_root)]
            require(message("both match the backup"), holds=now == old and same_root, observed=join_messages(seen))

    if rotated == "tokens":
        with users.served_after(message("the restore")):
            restore()
        with expecting(("E5",), message("every node is ready, and the old state is back")):
            cluster.wait_ready()
            wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        return
    restore()
    worker = cluster.workers[0]
    with expecting(
        (), message("the worker cannot reconnect, because its certificate is from the newer root CA")
    ) as seen:
        seen.append(membership.wait_down(cluster, client, worker))
    with (
        users.served_after(message("the worker's return")),
        expecting((), message("the worker leaves and joins again")) as seen,
    ):
        membership.leave(worker).or_raise()
        membership.remove(worker.name, through=client, force=True).or_raise()
        seen.append(membership.join_with_token(worker, old.worker, client).describe())
        cluster.wait_ready()


def compared(what: Message, same: bool) -> Message:
    """Describe whether something matches the backup."""
    return (
        message("{what}: same as in the backup", what=what)
        if same
        else message("{what}: different from the backup", what=what)
    )
