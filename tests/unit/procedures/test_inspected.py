"""Before a state directory is deleted, its backup is looked into once more."""

import pytest

from pretended import cluster as pretended
from pretended.logs.copied_backup import a_backup, on_machine
from pretended.logs.written_backup import SERVICE, an_object
from swarmdrill.backup.backup import BACKUP_DIR
from swarmdrill.base.events import Event, Observation
from swarmdrill.base.trace import TRACE
from swarmdrill.machines.ssh import Completed
from swarmdrill.procedures.inspected import InspectedSteps
from swarmdrill.procedures.steps import StepsAround


class Done(StepsAround):
    """Steps that do nothing."""

    def __init__(self) -> None:
        super().__init__(self)

    def copy_away(self, machine: object) -> None: ...
    def delete(self, machine: object) -> None: ...


@pytest.mark.parametrize(
    ("added", "told"),
    [(0, "unchanged"), (1, "the backup of node n1 has changed: its last entry changed from 5 to 6, ")],
)
def test_before_a_state_is_deleted_its_backup_is_compared_with_what_was_taken(added: int, told: str) -> None:
    def run(command: str) -> Completed:
        return on_it[-1](command)

    written, steps = a_backup(), InspectedSteps(Done())
    on_it = [on_machine(written, BACKUP_DIR)]
    machine = pretended.machine("manager1", run=run)
    steps.copy_away(machine)
    for _ in range(added):
        written.change(SERVICE, an_object("s2", "db", 6))
        on_it.append(on_machine(written, BACKUP_DIR))
    observed: list[Event] = []
    leave = TRACE.subscribe(observed.append)
    steps.delete(machine)
    leave()
    assert [str(event.text)[: len(told)] for event in observed if isinstance(event, Observation)] == [told]
