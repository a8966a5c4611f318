"""One manager's backup in an archive, as tutorials have it: packed by one path, unpacked by another."""

from dataclasses import dataclass

import pytest

from swarmdrill.backup.inspector.inspection import Inspection
from swarmdrill.base.messages import Message, in_turn, quoted, said
from swarmdrill.base.trace import phase
from swarmdrill.members import quorum
from swarmdrill.members.repair import ask_new_cluster
from swarmdrill.observe.held_states import BACKED_UP, make_old_state
from swarmdrill.observe.recovery.users import Users
from swarmdrill.observe.state import state_of
from swarmdrill.observe.verdicts import expect, require
from swarmdrill.procedures import archives, looks
from swarmdrill.pytestplugin.markers import Shape, scenario
from swarmdrill.swarm.cluster import Cluster

# By what a swarm is known after a restore.
ALL, NOTHING = frozenset({"id", "config"}), frozenset[str]()


@scenario(
    id="archive-by-other-paths",
    revision=1,
    title=said("An archive is unpacked to the wrong path"),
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
        said("inspection detects the bad restore before Docker starts"),
        holds=not restored.unpacked.is_good,
        observed=in_turn(map(quoted, restored.unpacked.fatal), none=said("inspection found no problems")),
    )
    back, seen = restored.back, restored.seen
    require(
        said("the restore is complete, has no effect, or reports an error"),
        holds=back in (None, NOTHING, ALL),
        observed=seen,
    )
    expect(
        ("R13",),
        said("every command succeeds, but the result is a new, empty swarm"),
        holds=back == NOTHING,
        observed=seen,
    )


@scenario(
    id="archive-by-the-same-paths",
    revision=1,
    title=said("An archive is unpacked to its original path"),
    claims=("libnetwork#1765",),
    shape=Shape(managers=1),
    restarts=1,
)
def test_archive_by_the_same_paths(cluster: Cluster) -> None:
    """Unpack a backup archive to its original path: the swarm is restored with every object in the backup."""
    with Users.of(cluster).served_after(said("the restore from an archive")):
        restored = _restored(cluster, "by its name", "in the data root")
    expect(
        (),
        said("before Docker starts, the directory matches the archived one"),
        holds=restored.unpacked.digest == restored.packed.digest,
        observed=in_turn(map(quoted, restored.unpacked.fatal), none=said("inspection found no problems")),
    )
    expect(
        (), said("the swarm is back, with its id and its config"), holds=restored.back == ALL, observed=restored.seen
    )
    looks.expect_held(cluster.managers[0], [restored.packed])


@dataclass(frozen=True)
class Restored:
    """What came of an archive.

    Args:
        packed: what is read in the state directory before.
        unpacked: what is read there after, before the engine starts.
        back: which of `ALL` is back; None where a new cluster was refused, so that somebody is told.
        seen: the same in words.
    """

    packed: Inspection
    unpacked: Inspection
    back: frozenset[str] | None
    seen: Message


def _restored(cluster: Cluster, packed: str, unpacked: str) -> Restored:
    """Back up and restore the only manager so, and force a new cluster."""
    machine = cluster.managers[0]
    make_old_state(cluster)
    before = state_of(machine.engine)
    with phase("back up and restore, with tar"):
        machine.stop_docker()
        inspected = looks.looked_into(machine, machine.swarm_dir())
        archives.pack(machine, packed)
        archives.unpack(machine, unpacked)
        there = looks.looked_into(machine, machine.swarm_dir())
        machine.start_docker()
    reply = ask_new_cluster(machine)
    if not reply.done:
        return Restored(inspected, there, None, in_turn([reply.describe()]))
    quorum.wait_managed(cluster, machine)
    after = state_of(machine.engine)
    is_back = {"id": after.cluster_id == before.cluster_id, "config": {f"config/{BACKED_UP}"} <= after.names}
    seen = said(
        "{reply}; swarm ID: {new} (previously {old}); {objects:,}",
        reply=reply.describe(),
        old=before.cluster_id,
        new=after.cluster_id,
        objects=sorted(after.names),
    )
    return Restored(inspected, there, frozenset(name for name, holds in is_back.items() if holds), seen)
