"""The document's procedure, with one more look before a state directory is deleted: is the backup what was taken?"""

from swarmdrill.backup.backup import BACKUP_DIR
from swarmdrill.backup.inspector.stored import Status, changed_since, status_of
from swarmdrill.base import trace
from swarmdrill.base.messages import in_turn, said
from swarmdrill.procedures.document import DocumentProcedure
from swarmdrill.procedures.looks import looked_into
from swarmdrill.procedures.steps import DocumentSteps, Steps, StepsAround
from swarmdrill.swarm.machine import Machine


class InspectedSteps(StepsAround):
    """The same steps; before step 13 deletes a state, its backup is compared with what was taken in step 8.

    A backup that has changed since is told, and restored all the same: some scenarios want just that.
    """

    def __init__(self, inner: Steps) -> None:
        super().__init__(inner)
        self._taken: dict[str, Status] = {}

    def copy_away(self, machine: Machine) -> None:
        self.inner.copy_away(machine)
        with trace.step("record the fingerprint of {machine}'s backup", machine=machine):
            self._taken[machine.name] = status_of(looked_into(machine, BACKUP_DIR))

    def delete(self, machine: Machine) -> None:
        if taken := self._taken.get(machine.name):
            with trace.step("compare {machine}'s backup with its fingerprint", machine=machine):
                changes = tuple(changed_since([taken], [looked_into(machine, BACKUP_DIR)]))
            trace.observe(
                said("integrity of {machine}'s backup", machine=machine),
                in_turn(changes, none=said("unchanged")),
            )
        self.inner.delete(machine)


class InspectedProcedure(DocumentProcedure):
    """The document's, which compares each backup before it deletes a state: `--procedure=inspected`."""

    def __init__(self) -> None:
        super().__init__(InspectedSteps(DocumentSteps()))
