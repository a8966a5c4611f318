"""Back up one manager with tar, as tutorials do, and unpack the archive to the right or the wrong path."""

from dataclasses import dataclass

import pytest

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.base.messages import Message, join_messages, message, quoted
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.members import quorum
from swarmdrill._internal.members.repair import request_new_cluster
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.observe.state import read_cluster_state
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_old_state
from swarmdrill._internal.procedures import copy_checks
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support import archives
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

# The features that identify the original swarm after a restore.
ALL, NOTHING = frozenset({"id", "config"}), frozenset[str]()


@scenario(
    id="archive-by-other-paths",
    revision=1,
    title=message("An archive is unpacked to the wrong path"),
    claims=("R13",),
    shape=Shape(managers=1),
    severity="critical",
    restarts=1,
)
@pytest.mark.parametrize(
    ("packed", "unpacked"),
    [("by its name", "in itself"), ("by its path", "in the data root"), ("by its path", "in itself")],
)
def test_archive_by_other_paths(cluster: Cluster, packed: str, unpacked: str) -> None:
    """Unpack a backup archive to the wrong path: every command succeeds, but the result is a new, empty swarm.

    Inspecting the state directory before Docker starts detects the mistake.
    """
    restored = _restored(cluster, packed, unpacked)
    expect(
        (),
        message("inspection detects the bad restore before Docker starts"),
        holds=not restored.unpacked.is_good,
        observed=join_messages(map(quoted, restored.unpacked.fatal), if_empty=message("inspection found no problems")),
    )
    back, seen = restored.back, restored.seen
    require(
        message("the restore is complete, has no effect, or reports an error"),
        holds=back in (None, NOTHING, ALL),
        observed=seen,
    )
    expect(
        ("R13",),
        message("every command succeeds, but the result is a new, empty swarm"),
        holds=back == NOTHING,
        observed=seen,
    )


@scenario(
    id="archive-by-the-same-paths",
    revision=1,
    title=message("An archive is unpacked to its original path"),
    claims=("libnetwork#1765",),
    shape=Shape(managers=1),
    restarts=1,
)
def test_archive_by_the_same_paths(cluster: Cluster) -> None:
    """Unpack a backup archive to its original path: the swarm is restored with every object in the backup."""
    with AvailabilityProbe.of(cluster).served_after(message("the restore from an archive")):
        restored = _restored(cluster, "by its name", "in the data root")
    expect(
        (),
        message("before Docker starts, the directory matches the archived one"),
        holds=restored.unpacked.digest == restored.packed.digest,
        observed=join_messages(map(quoted, restored.unpacked.fatal), if_empty=message("inspection found no problems")),
    )
    expect(
        (), message("the swarm is back, with its id and its config"), holds=restored.back == ALL, observed=restored.seen
    )
    copy_checks.expect_restored_objects(cluster.managers[0], [restored.packed])


@dataclass(frozen=True)
class Restored:
    """The result of restoring an archive.

    Args:
        packed: the inspection of the state directory before the backup.
        unpacked: its inspection after the restore, before Docker starts.
        back: the restored parts of `ALL`; None if forcing a new cluster failed, which the operator would notice.
        seen: a description of the result.
    """

    packed: Inspection
    unpacked: Inspection
    back: frozenset[str] | None
    seen: Message


def _restored(cluster: Cluster, packed: str, unpacked: str) -> Restored:
    """Back up and restore the only manager with the given tar paths, then force a new cluster."""
    machine = cluster.managers[0]
    make_old_state(cluster)
    before = read_cluster_state(machine.engine)
    with phase("back up and restore, with tar"):
        machine.stop_docker()
        inspected = copy_checks.inspect_copy(machine, machine.swarm_dir())
        archives.pack(machine, packed)
        archives.unpack(machine, unpacked)
        there = copy_checks.inspect_copy(machine, machine.swarm_dir())
        machine.start_docker()
    reply = request_new_cluster(machine)
    if not reply.succeeded:
        return Restored(inspected, there, None, join_messages([reply.describe()]))
    quorum.wait_can_manage(cluster, machine)
    after = read_cluster_state(machine.engine)
    is_back = {"id": after.cluster_id == before.cluster_id, "config": {f"config/{BACKED_UP_MARKER}"} <= after.names}
    seen = message(
        "{reply}; swarm ID: {new} (previously {old}); {objects:,}",
        reply=reply.describe(),
        old=before.cluster_id,
        new=after.cluster_id,
        objects=sorted(after.names),
    )
    return Restored(inspected, there, frozenset(name for name, holds in is_back.items() if holds), seen)
