"""Restore without deleting the state directory: `cp -r` nests the copy, and nothing is restored."""

from swarmdrill._internal.backup.manifest import CopyKind
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import as_control, phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import create_config, wait_everywhere, wait_nowhere
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.assertions import expecting
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.faulty_steps import SkippedDeletion


@scenario(
    id="restore-onto-existing-directory",
    revision=1,
    title=message("Restore onto an existing directory"),
    claims=("D5", "libnetwork#1765"),
    severity="critical",
    restarts=3,
)
def test_restore_onto_existing_directory(cluster: Cluster, procedure: DocumentProcedure, stack: Stack) -> None:
    """Restore without deleting the state directory (step 13): every manager starts, but nothing is restored.

    The backup ends up nested inside the old directory. As a control, the same backup is then restored with step 13,
    which shows that only the deletion was missing. It does not show that a deletion is always needed. If the control
    fails, the scenario fails and D5 is unknown.
    """
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    stack.take_away(cluster)
    with phase("create a config that only the newest state has"):
        create_config(cluster.client, "newest", "made after the backup")

    with expecting(
        ("D5",), message("every copy is nested, and nothing is restored although every engine starts")
    ) as seen:
        nested = DocumentProcedure(SkippedDeletion(procedure.steps)).restore(cluster, backup, kind=CopyKind.NESTED)
        seen += [finding.describe() for finding in nested.findings]
        cluster.wait_ready()
        seen.append(stack.wait_gone(cluster))
        wait_everywhere(cluster, "config/newest")

    with expecting((), message("with the directory deleted first, the same backup brings the stack back")) as seen:
        with as_control(), users.served_after(message("the restore")):
            procedure.restore(cluster, backup)
        seen.append(stack.wait_running(cluster))
        wait_nowhere(cluster, "config/newest")
