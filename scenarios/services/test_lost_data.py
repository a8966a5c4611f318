"""A backup of the swarm state brings back neither a volume's files nor a registry's images."""

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support import node_images, volumes

ONE_NODE = Shape(managers=1, workers=0)
RUNNING = message("one task runs")


@scenario(
    id="lost-volume",
    revision=1,
    title=message("A lost volume comes back empty"),
    claims=("D3",),
    shape=ONE_NODE,
    restarts=2,
)
def test_lost_volume(cluster: Cluster, procedure: Procedure) -> None:
    """Docker creates a missing volume without an error, so the restored service looks healthy and has no data.

    The control is a second service whose volume survives.
    """
    manager, names = cluster.managers[0], ("lost", "kept")
    with phase("create two services that each write a file to a volume"):
        for name in names:
            services.create(manager, name, volume=name)
        for name in names:
            volumes.write_file(cluster, name, "orders")

    backup = procedure.backup(cluster)
    cluster.wait_ready()

    with phase("remove both services and one volume"):
        for name in names:
            services.remove(manager, name)
        volumes.remove_volume_when_unused(cluster, manager, "lost")

    with expecting((), message("both services run again after the restore")) as seen:
        procedure.restore(cluster, backup)
        seen.extend(services.wait_for_placement(cluster, manager, name, RUNNING, bool) for name in names)
        lost, kept = (volumes.list_files(cluster, name) for name in names)
    expect(
        ("D3",),
        message("the lost volume is empty, and the other still has its file"),
        holds=not lost and kept == ["orders"],
        observed=message("files in the lost volume: {lost:,}; in the other: {kept:,}", lost=lost, kept=kept),
    )


@scenario(
    id="lost-registry",
    revision=1,
    title=message("A lost registry keeps a restored service down"),
    shape=ONE_NODE,
    restarts=2,
)
def test_lost_registry(cluster: Cluster, procedure: Procedure) -> None:
    """A node's image cache hides the loss of a registry. Without the cache, tasks are rejected until it is refilled."""
    manager = cluster.managers[0]
    with phase("run a service from a private registry"):
        try:
            registry = node_images.start_registry(cluster, manager)
        except UsageProblem as problem:
            pytest.skip(problem.message)
        node_images.publish(registry)
        registry.remove_images_from(manager)
        services.create(manager, "web", image=node_images.PRIVATE_IMAGE)
        services.wait_for_placement(cluster, manager, "web", RUNNING, bool)

    backup = procedure.backup(cluster)
    cluster.wait_ready()

    with expecting((), message("with an empty registry, a new task starts from the node's cache")) as seen:
        registry.wipe()
        services.create(manager, "cached", image=node_images.PRIVATE_IMAGE)
        seen.append(services.wait_for_placement(cluster, manager, "cached", RUNNING, bool))

    with phase("remove the services and the cached image"):
        services.remove(manager, "web")
        services.remove(manager, "cached")
        registry.remove_images_from(manager)

    with expecting((), message("the service is restored, but its tasks are rejected for the missing image")) as seen:
        procedure.restore(cluster, backup)
        seen.append(node_images.wait_for_missing_image_error(cluster, manager, "web"))

    with expecting((), message("the service starts by itself once the image is pushed again")) as seen:
        node_images.publish(registry)
        seen.append(services.wait_for_placement(cluster, manager, "web", RUNNING, bool))
