"""Redeploy a stack after a restore, from files that are newer than the backup."""

from pathlib import Path

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.example_stack import write_compose_file, write_index
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

LABELS_ONLY = "only updates to Labels are allowed"


@scenario(
    id="deployed-again-after-a-restore",
    revision=1,
    title=message("Redeploy a changed stack after a restore"),
    claims=("D1", "moby#35048", "libnetwork#1765"),
    restarts=2,
)
def test_deployed_again_after_a_restore(cluster: Cluster, procedure: Procedure, tmp_path: Path) -> None:
    """Redeploy a changed stack after a restore: it fails, because the restored config is immutable.

    That config has the same name but contains the old page.
    """
    write_index(tmp_path)
    stack = Stack("test", write_compose_file(tmp_path))
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    stack.take_away(cluster)
    with phase("change the page and redeploy the stack"):
        write_index(tmp_path, "a newer page\n")
        stack.bring_up(cluster)
    with expecting((), message("the stack is back as it was at the backup")) as seen:
        with users.served_after(message("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
        seen.append(stack.wait_running(cluster))
    reply = stack.deploy_again(cluster)
    expect(
        ("moby#35048",),
        message("the stack cannot be deployed from its files"),
        holds=reply.refused(LABELS_ONLY),
        observed=reply.describe(),
    )
