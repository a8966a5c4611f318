"""`InspectedSteps` records a backup's fingerprint (the inspector's summary) after the copy, and compares the backup
with it before the manager's state directory is deleted.
"""

import pytest

from fakes import cluster as fake
from fakes.logs.backup_builder import SERVICE, encode_object
from fakes.logs.remote_backup import sample_backup, shell_with_backup
from swarmdrill._internal.backup.backup import BACKUP_DIR
from swarmdrill._internal.base.events import Event, Observation
from swarmdrill._internal.base.trace import TRACE
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.procedures.inspected import InspectedSteps
from swarmdrill._internal.procedures.steps import StepsAround


class NoOpSteps(StepsAround):
    """Steps that do nothing."""

    def __init__(self) -> None:
        super().__init__(self)

    def copy_away(self, machine: object) -> None: ...
    def delete(self, machine: object) -> None: ...


@pytest.mark.parametrize(
    ("is_changed", "expected_start"),
    [(False, "unchanged"), (True, "the backup of node n1 has changed: its last entry changed from 5 to 6, ")],
    ids=["unchanged", "changed"],
)
def test_backup_is_compared_with_its_fingerprint_before_deletion(is_changed: bool, expected_start: str) -> None:
    builder = sample_backup()
    current_shell = shell_with_backup(builder, BACKUP_DIR)

    def run_in_current_shell(command: str) -> CommandResult:
        return current_shell(command)

    machine = fake.machine("manager1", run=run_in_current_shell)
    steps = InspectedSteps(NoOpSteps())
    steps.copy_away(machine)
    if is_changed:  # append one Raft entry to the backup
        builder.change(SERVICE, encode_object("s2", "db", 6))
        current_shell = shell_with_backup(builder, BACKUP_DIR)

    events: list[Event] = []
    unsubscribe = TRACE.subscribe(events.append)
    steps.delete(machine)
    unsubscribe()
    (report,) = (str(event.text) for event in events if isinstance(event, Observation))
    assert report.startswith(expected_start)
