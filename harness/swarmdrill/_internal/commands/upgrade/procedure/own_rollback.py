"""Rehearse `upgrade.rollback`. It goes through the same stage as the upgrade, and the same rules judge it."""

import time
from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import comparison, load
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.job import (
    StopCause,
    UpgradeNotes,
    UpgradeResults,
    UpgradeStopped,
)
from swarmdrill._internal.commands.upgrade.procedure.stage import ProcedureStage
from swarmdrill._internal.commands.upgrade.task_moves import TaskMoves
from swarmdrill._internal.commands.upgrade.watch import SwarmWatch
from swarmdrill._internal.observe.state import ClusterState
from swarmdrill._internal.pipeline.context import Deployment

_VERSION_ADVICE = message(
    "Make the rollback install the earlier packages on every node, each as NAME=VERSION and with "
    "`--allow-downgrades`, and then restart Docker. Release any holds first, with `apt-mark unhold`."
)


def rehearse_own_rollback(
    installer: DockerInstaller, deployment: Deployment, upgrade: UpgradeResults, before: ClusterState, *, same_ids: bool
) -> UpgradeResults:
    """Run the operator's rollback, and compare the swarm with its state `before` the upgrade.

    Return its results in the form of an upgrade's. Raises ConditionNotMet if the swarm cannot be read, and LabBroken.
    """
    context = deployment.context
    notes = UpgradeNotes(checkpoints=upgrade.notes.checkpoints, commands=upgrade.notes.commands)
    results = UpgradeResults(upgrade.plan, upgrade.speed, notes=notes)
    membership = comparison.Membership.read(context.cluster)
    task_moves, watch = TaskMoves.start(context, notes.left_data), SwarmWatch(context)
    began = time.time()
    try:
        with watch.running():
            ProcedureStage(installer, deployment, membership, task_moves, watch, results, is_rollback=True).run()
    except UpgradeStopped as stopped:
        results.stop = stopped.stop
        if stopped.stop.cause is StopCause.NOT_UPGRADED:
            results.stop = replace(stopped.stop, advice=_VERSION_ADVICE)
        return results
    finally:
        notes.downtime = watch.measure_downtime(deployment.baseline)
    results.load = load.measure_load(deployment, results, began)
    if not results.steps[-1].findings:
        # The steps may restore the managers' state, which undoes the writes that were made since the backup.
        backup_began = context.journal.backups[-1].started_at
        results.changes += comparison.find_changes(
            deployment, before, installer.rejoined, same_ids=same_ids, writes_until=backup_began
        )
    return results
