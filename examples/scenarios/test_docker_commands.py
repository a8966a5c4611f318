"""Run Docker commands through python-on-whales."""

from swarmdrill.api import Cluster, Procedure, Shape, create_service, expect, message, phase, scenario


@scenario(id="scaling-undone", revision=1, title="A restore undoes scaling", shape=Shape(managers=1, workers=0))
def test_restore_undoes_scaling(cluster: Cluster, procedure: Procedure) -> None:
    """A service that is scaled after the backup has its old replica count after the restore."""
    create_service(cluster.client, "web", replicas=1)
    backup = procedure.backup(cluster)
    with phase("scale the service to zero"):
        cluster.client.ask(lambda docker: docker.service.scale({"web": 0}, detach=True))

    procedure.restore(cluster, backup)

    # Return plain values: python-on-whales objects work only inside `ask`.
    mode = cluster.client.ask(lambda docker: docker.service.inspect("web").spec.mode)
    expect(
        claims=(),
        expected=message("web has one replica again"),
        holds=mode == {"Replicated": {"Replicas": 1}},
        observed=message("its mode is {mode}", mode=str(mode)),
    )
