"""The fault `backup-damaged` truncates more of a backup's files until the restore notices.

A generation is a backup that the restored state is compared with: "attempt" is the damaged one, and "last-good" the one
before it. A trial has `doubts` if its fault did not take effect.
"""

from typing import NamedTuple
from unittest.mock import MagicMock

import pytest

from fakes.fault_trials import EXIT_0, GOOD_RESTORE, RUNNING, volumes
from swarmdrill._internal.commands.certify import fault_drill
from swarmdrill._internal.commands.certify.faults.destinations import StoredFile
from swarmdrill._internal.judge.faults.observation import RestoreObservation
from swarmdrill._internal.request.drill_file import Disaster

# Two files of the backup. The larger one is truncated first.
LARGE_FILE = StoredFile("client", path="a", size=9000, digest="a", modified=1, access="0:0:600")
SMALL_FILE = StoredFile("client", path="b", size=8000, digest="b", modified=1, access="0:0:600")


def test_more_files_are_truncated_while_the_damage_goes_unnoticed(monkeypatch):
    """A restored state that matches the damaged backup shows that the restore did not need the truncated files."""
    result = run_fault(monkeypatch, matching_generations={"attempt", "last-good"})
    assert result.truncated_by_round == [[LARGE_FILE], [LARGE_FILE, SMALL_FILE]]
    assert not result.has_taken_effect


def test_truncation_stops_once_the_restore_falls_back_on_the_older_backup(monkeypatch):
    """A restored state that matches only the older backup shows that the restore noticed the damage."""
    result = run_fault(monkeypatch, matching_generations={"last-good"})
    assert result.truncated_by_round == [[LARGE_FILE]]
    assert result.has_taken_effect


class FaultResult(NamedTuple):
    truncated_by_round: list[list[StoredFile]]
    has_taken_effect: bool


def run_fault(monkeypatch: pytest.MonkeyPatch, matching_generations: set[str]) -> FaultResult:
    """Run the fault on mocks. Every restore succeeds, and gives a state that matches `matching_generations`."""

    def restore_after_disaster(_files, _generations, accepted_generations):
        """Stop at the first generation that matches, as the real comparison does."""
        first_match = next(each for each in accepted_generations if each in matching_generations)
        comparisons = {first_match: volumes(db="same")}  # the volume `db` is the same as in that generation
        return RestoreObservation(EXIT_0, RUNNING, comparisons)

    good_backup = MagicMock(new_files=[LARGE_FILE, SMALL_FILE])
    good_backup.files.listing = frozenset(good_backup.new_files)
    deployment = MagicMock()
    # The fault applies only to a procedure made of steps, on machines that were not replaced (no `predecessors`).
    deployment.context.spec.procedure = deployment.context.roles.predecessors = None
    # `Destinations` manages the backup's stored files.
    destinations = MagicMock(unknown_files_reason="")
    destinations.truncate.return_value = [4500]  # the size after truncation, which is only reported
    restores = MagicMock(restore_after_disaster=restore_after_disaster)
    restores.restore_in_place.return_value = GOOD_RESTORE  # a round goes on to the disaster only if this passes
    monkeypatch.setattr(fault_drill, "Destinations", lambda *_: destinations)
    monkeypatch.setattr(fault_drill, "Operator", MagicMock())
    monkeypatch.setattr(fault_drill, "BackupRunner", lambda *_: MagicMock(good_backups=[good_backup]))
    monkeypatch.setattr(fault_drill, "RestoreRunner", lambda *_: restores)

    drill = fault_drill._FaultDrill(deployment, Disaster.STACK_REMOVED)
    drill._test_damaged_backup(good_backup)

    return FaultResult(
        truncated_by_round=[call.args[0] for call in destinations.truncate.call_args_list],
        has_taken_effect=not drill.recording.trials[-1].doubts,
    )
