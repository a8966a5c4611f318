"""A scenario that skips the restore, so that the managers' objects differ from the backup.

It is input for a lab test, which expects it to fail.
"""

from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import create_config, create_secret, remove_config
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.copy_checks import expect_restored_objects
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="not-restored", title="Not restored")
def test_not_restored(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """The scenario must fail without an exception, and report the missing config and the extra secret."""
    create_config(cluster.client, "before", "x")
    backup = procedure.backup(cluster)
    remove_config(cluster.client, "before")
    create_secret(cluster.client, "since", "x")
    expect_restored_objects(cluster.leader(), backup.inspections.values())
