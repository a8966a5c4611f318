"""Restore after services, secrets and configs were changed or created since the backup."""

from functools import partial

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_config, create_secret, remove
from swarmdrill._internal.lab.workload.options import FileMount, MountReplacement
from swarmdrill._internal.lab.workload.tasks import read_files
from swarmdrill._internal.members import quorum
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.state import (
    compare_states,
    read_cluster_state,
    read_healthy_state,
    summarize_changes,
    wait_for_same_state,
)
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe

OLD, NEW = "as at the backup", "rotated since"
READ = ("/run/secrets/password", "/settings")


@scenario(
    id="services-changed-after-the-backup",
    revision=1,
    title=message("Services are changed after the backup"),
    claims=("D1", "libnetwork#1765"),
    restarts=2,
)
def test_services_changed_after_the_backup(cluster: Cluster, procedure: Procedure) -> None:
    """Change services after the backup: the restore undoes every change.

    A secret and a config are replaced, one service is scaled and updated, and another is rolled back.
    """
    client, first = cluster.client, cluster.managers[0]
    with phase("create services with a secret and a config, and one with an earlier update"):
        for number, text in (("1", OLD), ("2", NEW)):
            create_secret(client, f"password-{number}", text)
            create_config(client, f"settings-{number}", text)
        services.create(first, "keeper", secrets=[password("1")], configs=[settings("1")])
        services.create(first, "growing", replicas=2, environment={"VERSION": "1"})
        services.create(first, "updated", environment={"VERSION": "1"})
        services.update(first, "updated", environment={"VERSION": "2"})
        wait_running(cluster, growing=2)
    users = AvailabilityProbe.of(cluster)
    before = read_healthy_state(client)
    content = read_files(cluster, "keeper", *READ)

    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)

    with phase("rotate a secret and a config, scale and update one service, and roll back another"):
        rotated = services.rotate_secret_and_config(
            first,
            "keeper",
            secret=MountReplacement("password-1", password("2")),
            config=MountReplacement("settings-1", settings("2")),
        )
        grown = services.update(first, "growing", replicas=4, environment={"VERSION": "2"})
        rolled_back = services.roll_back(first, "updated")
        wait_running(cluster, growing=4)
        remove(client, "secret", "password-1")
        remove(client, "config", "settings-1")
    changed = {each.subject for each in compare_states(before, read_cluster_state(client))}
    require(
        message("all three services changed"),
        holds=changed >= {"service/keeper", "service/growing", "service/updated"},
        observed=join_messages(reply.describe() for reply in (rotated, grown, rolled_back)),
    )

    with expecting(("D1",), message("the services run as many tasks as at backup time")) as seen:
        with users.served_after(message("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
        seen.append(wait_running(cluster, growing=2))
        now = wait_for_same_state(client, before)
    expect(
        ("D1",),
        message("everything matches the backup, including each service's rollback spec"),
        holds=now == before,
        observed=summarize_changes(before, now),
    )
    read = read_files(cluster, "keeper", *READ)
    expect(
        ("D1",),
        message("the service reads the secret and the config from backup time"),
        holds=read == content == OLD * 2,
        observed=message("it reads {read!r}", read=read),
    )


@scenario(
    id="tasks-running-during-the-restore",
    revision=1,
    title=message("Tasks that run during the restore"),
    claims=("R6", "R7"),
    shape=Shape(managers=3, workers=1),
    severity="critical",
    restarts=2,
)
def test_tasks_running_during_the_restore(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Restore while a service created after the backup runs on every node, including a worker that stays up.

    The managers' containers stop with Docker. The worker's container keeps running until a restored manager sends task
    assignments that do not include it.
    """
    worker, first = cluster.workers[0], cluster.managers[0]
    with phase("create a service on every node before the backup"):
        services.run_global_service(cluster, first, "early")
    kept = quorum.running_containers(worker, "early")
    backup = procedure.backup(cluster)
    services.wait_everywhere(cluster, first, "early")
    with phase("create a new service on every node after the backup"):
        services.run_global_service(cluster, first, "late")
    late = quorum.running_containers(worker, "late")

    procedure.replace_state_directories(cluster, backup)
    require(
        message("{worker} runs both services while the managers are down", worker=worker),
        holds=quorum.running_containers(worker, "late") == late != (),
        observed=message("{number} containers", number=len(services.list_task_containers(worker))),
    )

    with expecting(("R7",), message("only the tasks of the restored state have running containers")) as seen:
        with phase("start all managers"):
            procedure.steps.start(cluster)
            cluster.wait_ready()
        services.wait_everywhere(cluster, first, "early")
        seen.append(services.wait_for_no_orphans(cluster, first))
    running = quorum.running_containers(worker, "early")
    expect(
        ("R6",),
        message("{worker}'s task runs in the same container as before the backup", worker=worker),
        holds=running == kept != (),
        observed=message(
            "container {container:,} (previously {before:,})",
            container=services.short_ids(running) or message("none"),
            before=services.short_ids(kept),
        ),
    )


def password(number: str) -> FileMount:
    """Return one version of the secret. Both versions are mounted under the same name."""
    return FileMount(f"password-{number}", "password")


def settings(number: str) -> FileMount:
    """Return one version of the config. Both versions are mounted at the same path."""
    return FileMount(f"settings-{number}", "/settings")


def _runs(count: int, found: services.Placement) -> bool:
    return sum(found.values()) == count


def wait_running(cluster: Cluster, *, growing: int) -> Message:
    """Wait until each service runs its expected number of containers, and no old task's container is left."""
    first = cluster.managers[0]
    answer = [
        services.wait_for_placement(
            cluster, first, name, message("{count} running", count=count), partial(_runs, count)
        )
        for name, count in (("keeper", 1), ("growing", growing), ("updated", 1))
    ]
    return join_messages([*answer, services.wait_for_no_orphans(cluster, first)])
