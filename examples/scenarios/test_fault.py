"""Inject faults, and recover from them."""

from swarmdrill.api import (
    Cluster,
    FaultLoader,
    Procedure,
    Shape,
    create_secret,
    expecting,
    message,
    scenario,
    wait_everywhere,
)


@scenario(id="crash-repaired", revision=1, title="A restore repairs a crash", shape=Shape(managers=1, workers=0))
def test_restore_repairs_a_crash(cluster: Cluster, procedure: Procedure, faults: FaultLoader) -> None:
    """A manager that crashed with a truncated Raft log has its secret again after the restore."""
    create_secret(cluster.client, "token", "test value")
    backup = procedure.backup(cluster)
    faults("engines-killed").inject(cluster, cluster.managers)
    faults("log-cut-off").inject(cluster, cluster.managers)

    procedure.restore(cluster, backup)

    with expecting(claims=(), expected=message("the secret is back")):
        wait_everywhere(cluster, "secret/token")
