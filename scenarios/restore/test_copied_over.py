"""Copy a backup's contents over the state directory: that works only until Raft has written a snapshot."""

from swarmdrill._internal.backup.manifest import CopyKind
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import as_control, phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.raft_history import write_raft_snapshot
from swarmdrill._internal.lab.workload.objects import wait_everywhere, wait_nowhere
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.state_markers import (
    BACKED_UP_MARKER,
    NEWEST_MARKER,
    make_newest_state,
    make_old_state,
)
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support.engine_start import wait_for_start_outcome
from swarmdrill._internal.scenario_support.faulty_steps import CopiedOver

PANIC = "is out of range"


@scenario(
    id="restore-copied-over-the-state",
    revision=1,
    title=message("A backup is copied over the state directory"),
    claims=("R24",),
    shape=Shape(managers=1),
    severity="critical",
    restarts=4,
)
def test_backup_copied_over_the_state(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Copy the backup's contents over the state directory, without step 13: after a newer snapshot, Docker panics.

    As a control, the same copy works while the swarm is young, because it then overwrites every file. A snapshot has a
    new name, so it stays, and Docker finds it ahead of the restored log. A real swarm writes one every 10,000 entries.
    With step 13, the same backup restores again. If it does not, the scenario fails and R24 has no verdict.
    """
    (manager,) = cluster.managers
    without_deletion = DocumentProcedure(CopiedOver(procedure.steps))
    make_old_state(cluster)
    backup = procedure.backup(cluster)
    make_newest_state(cluster)

    with expecting((), message("on a young swarm, the copy brings the backed-up state back")):
        with as_control():
            without_deletion.restore(cluster, backup)
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        wait_nowhere(cluster, f"config/{NEWEST_MARKER}")

    make_newest_state(cluster)
    with phase("Raft writes a snapshot that is newer than the backup"):
        write_raft_snapshot(cluster)
    without_deletion.replace_state_directories(cluster, backup, kind=CopyKind.STALE)
    mark = cluster.mark_logs([manager])
    manager.start_docker()
    start = wait_for_start_outcome(cluster, manager, mark)

    with expecting((), message("with the directory deleted first, the same backup restores")):
        procedure.restore(cluster, backup)
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        wait_nowhere(cluster, f"config/{NEWEST_MARKER}")
    expect(("R24",), message("its engine panics"), holds=PANIC in start.panic, observed=start.describe())
