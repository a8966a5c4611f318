"""Extend the cold backup procedure (`cold_backup.STEPS`) to verify each backup before a state directory is deleted."""

from swarmdrill._internal.backup.backup import BACKUP_DIR
from swarmdrill._internal.backup.inspector.json_format import Status, describe_changes_since, status_of
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.copy_checks import inspect_copy
from swarmdrill._internal.procedures.steps import DocumentSteps, Steps, StepsAround


class InspectedSteps(StepsAround):
    """Fingerprint each backup in step 8, and compare it with that fingerprint before step 13 deletes the state.

    A fingerprint is the backup inspector's summary of a backup (`status_of`). A changed backup is reported but still
    restored, because some scenarios change it on purpose.
    """

    def __init__(self, inner: Steps) -> None:
        super().__init__(inner)
        self._fingerprints: dict[str, Status] = {}

    def copy_away(self, machine: Machine) -> None:
        self.inner.copy_away(machine)
        with trace.step("record the fingerprint of {machine}'s backup", machine=machine):
            self._fingerprints[machine.name] = status_of(inspect_copy(machine, BACKUP_DIR))

    def delete(self, machine: Machine) -> None:
        if fingerprint := self._fingerprints.get(machine.name):
            with trace.step("compare {machine}'s backup with its fingerprint", machine=machine):
                changes = tuple(describe_changes_since([fingerprint], [inspect_copy(machine, BACKUP_DIR)]))
            title = message("integrity of {machine}'s backup", machine=machine)
            trace.observe(title, join_messages(changes, if_empty=message("unchanged")))
        self.inner.delete(machine)


class InspectedProcedure(DocumentProcedure):
    """The cold backup procedure with `InspectedSteps`, selected by `--procedure=inspected`."""

    def __init__(self) -> None:
        super().__init__(InspectedSteps(DocumentSteps()))
