"""Damage a backup or a restore on purpose. The damage must be identified before Docker starts."""

from collections.abc import Callable

import pytest

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.manifest import CopyKind, UnfaithfulRestore
from swarmdrill._internal.base.messages import message, message_from_error
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.faults.directories import FlippedByte, swap_backups
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.procedures.steps import DocumentSteps
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.faulty_steps import ForgottenMachine, InterruptedCopy
from swarmdrill._internal.scenario_support.refusals import expect_refusal

Damage = Callable[[Cluster, Backup], DocumentProcedure]


def interrupted(cluster: Cluster, _: Backup) -> DocumentProcedure:
    """Make the second manager's restore stop half-way."""
    return DocumentProcedure(InterruptedCopy(DocumentSteps(), cluster.managers[1]))


def forgotten(cluster: Cluster, _: Backup) -> DocumentProcedure:
    """Make the restore skip the second manager, which keeps its directory."""
    return DocumentProcedure(ForgottenMachine(DocumentSteps(), cluster.managers[1]))


def corrupted(cluster: Cluster, backup: Backup) -> DocumentProcedure:
    """Flip one byte in the second manager's backup."""
    FlippedByte(backup.directory).inject(cluster, cluster.managers[1:2])
    return DocumentProcedure()


def swapped(cluster: Cluster, backup: Backup) -> DocumentProcedure:
    """Swap the backups of the second and third managers."""
    swap_backups(cluster.managers[1], cluster.managers[2], backup)
    return DocumentProcedure()


@scenario(
    id="damaged-restore-is-recognised",
    revision=1,
    title=message("A damaged restore is recognised"),
    severity="critical",
    restarts=1,
)
@pytest.mark.parametrize(
    ("damage", "kind", "victims"),
    [
        pytest.param(interrupted, CopyKind.INCOMPLETE, 1, id="stopped half-way"),
        pytest.param(forgotten, CopyKind.STALE, 1, id="old directory kept"),
        pytest.param(corrupted, CopyKind.CORRUPT, 1, id="corrupt file"),
        pytest.param(swapped, CopyKind.SWAPPED, 2, id="backups swapped"),
    ],
)
def test_damaged_restore_is_recognised(
    cluster: Cluster, procedure: Procedure, stack: Stack, damage: Damage, kind: CopyKind, victims: int
) -> None:
    """Damage a restored copy: the restore is rejected before Docker starts, naming the machine and the damage.

    The undamaged copies are reported as matching their backups.
    """
    if len(cluster.managers) < 3:
        pytest.skip("needs three managers: the damage is done to the second and the third")
    stack.bring_up(cluster)
    backup = procedure.backup(cluster)
    stack.take_away(cluster)
    with phase("inject the damage"):
        damaged = damage(cluster, backup)

    with expect_refusal(UnfaithfulRestore) as refusal:
        damaged.restore(cluster, backup)

    expected = {machine.name: CopyKind.FAITHFUL for machine in cluster.managers}
    expected |= {machine.name: kind for machine in cluster.managers[1 : 1 + victims]}
    found = {finding.machine: finding.kind for finding in refusal.error.findings}
    expect(
        (),
        message("each copy is classified correctly: {kind}", kind=kind),
        holds=found == expected,
        observed=message_from_error(refusal.error),
    )
