"""A disk that fills up during the backup, and the restore of a truncated log."""

from swarmdrill._internal.backup.backup import BACKUP_DIR
from swarmdrill._internal.backup.layout import SWARM_DIR
from swarmdrill._internal.base.messages import message, message_from_error
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults.directories import truncate_log
from swarmdrill._internal.lab.faults.disks import free_disk
from swarmdrill._internal.lab.machines.capabilities import OWN_DISK
from swarmdrill._internal.lab.swarm import files
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import IRREPARABLE_WAL_ERROR
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.engine_state import wait_engine_failure
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.faulty_steps import FullDisk
from swarmdrill._internal.scenario_support.refusals import expect_refusal

# A log segment is preallocated to 64 MB; half of that does not hold it.
LEFT_MB = 32


@scenario(
    id="disk-full-during-the-backup",
    revision=1,
    title=message("Disk full during the backup"),
    claims=("D1", "swarmkit#2959", "libnetwork#1765"),
    needs=(OWN_DISK,),
    severity="critical",
    restarts=3,
)
def test_disk_full_during_the_backup(cluster: Cluster, procedure: DocumentProcedure, stack: Stack) -> None:
    """Fill a manager's disk while its state directory is copied: the backup must fail with an error.

    Once space is freed, the procedure takes a backup that can be restored. A log truncated as by a full disk is
    detected before Docker starts, and Docker itself rejects it.
    """
    victim = cluster.followers()[0]
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)

    with expect_refusal(CommandFailed) as refusal:
        DocumentProcedure(FullDisk(procedure.steps, victim, free_megabytes=LEFT_MB)).backup(cluster)
    expect(
        (),
        message("the procedure fails with an error that names the node and the cause"),
        holds=refusal.message_contains(victim.name, "No space left"),
        observed=message_from_error(refusal.error),
    )
    with phase("free disk space and begin again"):
        free_disk(victim, "/var/lib/docker")
        cluster.on_each(lambda machine: files.remove(machine, BACKUP_DIR), cluster.managers)
        cluster.start_docker()
        cluster.leader()
        # Wait first: stopping Docker while a task starts can make it lose its name (docs/docker-behaviour.md).
        users.service.wait_running(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    stack.take_away(cluster)

    with phase("restore a truncated log"):
        procedure.replace_state_directories(cluster, backup)
        truncate_log(victim, SWARM_DIR)
    finding = procedure.inspect(cluster, backup, [victim])[0]
    require(message("the truncated log is detected"), holds=finding.kind == "incomplete", observed=finding.describe())
    with phase("start Docker despite the truncated log"):
        mark = cluster.mark_logs([victim])
        cluster.start_docker()
    failed, answer = try_wait(lambda: wait_engine_failure(cluster, victim, mark, IRREPARABLE_WAL_ERROR))
    expect(
        ("swarmkit#2959",),
        message("the node stays out of the swarm and reports why"),
        holds=failed,
        observed=answer,
    )

    with expecting((), message("restoring every manager again brings the stack back")) as seen:
        with users.served_after(message("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
        seen.append(stack.wait_running(cluster))
