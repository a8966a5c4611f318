"""Power loss right after the backup, and during the restore."""

from swarmdrill._internal.backup.manifest import CopyKind
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.faults.power import POWER_CUT_CAVEAT, cut_power, power_on
from swarmdrill._internal.lab.machines.capabilities import SNAPSHOTS
from swarmdrill._internal.lab.swarm import files
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.suspended_copy import start_suspended_copy


@scenario(
    id="power-loss-after-the-backup",
    revision=1,
    title=message("Power loss right after the backup"),
    claims=("libnetwork#1765",),
    needs=(SNAPSHOTS,),
    severity="critical",
    restarts=2,
)
def test_power_loss_after_the_backup(cluster: Cluster, procedure: Procedure, stack: Stack) -> None:
    """Cut the power to all machines right after the backup: the swarm recovers without a restore.

    Data that was not yet flushed to disk is lost, and that can include the backup. The backup's manifest detects this.
    """
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    with expecting((), message("the swarm and its stack recover without a restore")) as seen:
        with users.served_after(message("the power loss")):
            cut_power(cluster, cluster.machines)
            power_on(cluster, cluster.machines)
        seen += [stack.wait_running(cluster), POWER_CUT_CAVEAT]
    now = cluster.on_each(lambda machine: files.read_manifest(machine, backup.directory), cluster.managers)
    lost = {name: sorted(set(backup.manifests[name].items()) - set(now[name].items())) for name in now}
    expect(
        (),
        message("every copy that was verified before the power cut is unchanged"),
        holds=not any(lost.values()),
        observed=join_messages(
            message("{machine}: {number} files differ", machine=name, number=len(paths)) for name, paths in lost.items()
        ),
    )


@scenario(
    id="power-loss-during-the-restore",
    revision=1,
    title=message("Power loss during the restore"),
    claims=("D1", "libnetwork#1765"),
    needs=(SNAPSHOTS,),
    severity="critical",
    restarts=3,
)
def test_power_loss_during_the_restore(cluster: Cluster, procedure: DocumentProcedure, stack: Stack) -> None:
    """Cut the power to one machine while its backup is copied back (step 14); the others are restored and wait.

    Its Docker service is masked, so the state directory stays as the power cut left it. The directory must be detected
    as different from the backup. Restoring every manager again repairs the swarm.
    """
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    stack.take_away(cluster)

    victim = cluster.followers()[0]
    with phase("steps 12 to 15; one node's power fails in step 14"):
        procedure.replace_state_directories(
            cluster, backup, only=[machine for machine in cluster.managers if machine != victim]
        )
        engines.mask_docker(victim)
        procedure.steps.delete(victim)
        start_suspended_copy(victim, backup).require_alive()
        cut_power(cluster, [victim])
        power_on(cluster, [victim])
    running = dockerd_pids(victim)
    require(
        message("the engine did not start at boot"),
        holds=not running,
        observed=message("dockerd is running with PID {ids:,}", ids=running) if running else message("no dockerd"),
    )
    files.make_directory(
        victim, victim.swarm_dir(), why=message("create an empty directory if the copy never reached the disk")
    )
    finding = procedure.inspect(cluster, backup, [victim])[0]
    expect(
        (),
        message(
            "the node's directory is detected as a partial copy (or as the old state, if the deletion never reached "
            "the disk)"
        ),
        holds=finding.kind in (CopyKind.INCOMPLETE, CopyKind.STALE),
        observed=finding.describe(),
    )
    engines.unmask_docker(victim)
    with expecting(("D1",), message("restoring every manager once more brings the stack back")) as seen:
        with users.served_after(message("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
        seen += [stack.wait_running(cluster), POWER_CUT_CAVEAT]
