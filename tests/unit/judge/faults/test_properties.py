"""Judging a backup procedure under injected faults, such as a full destination. Each violation of the five required
properties is found, and similar but harmless behaviour passes.

By default, `trial()` is a backup that fails under a fault and changes nothing, followed by a good one. `recording` is a
whole drill around such trials. Each key of `CASES` says what the backup or restore does.

A restored volume is the "same" as in a backup, "earlier", otherwise changed ("other") or "absent". `doubts` are reasons
to distrust a trial: a lab failure, or a fault that had no effect.
"""

from dataclasses import replace

import pytest

from fakes.fault_trials import (
    EXIT_0,
    EXIT_1,
    GOOD_BACKUP,
    GOOD_RESTORE,
    HARMLESS_FAILURE,
    RUNNING,
    STOPPED,
    recording,
    swarm,
    trial,
    volumes,
)
from swarmdrill._internal.judge.faults.names import CheckStatus, Fault, Property
from swarmdrill._internal.judge.faults.observation import (
    BackupObservation,
    FaultRecording,
    FaultTrial,
    RestoreObservation,
    read_fault_recordings,
)
from swarmdrill._internal.judge.faults.properties import judge_faults
from swarmdrill._internal.judge.faults.runs import is_damage_unnoticed
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.judge.recording import Recording, read_recordings

# A backup that fails, but has written one file.
LEFT_FILES = BackupObservation(EXIT_1, 1, swarm=RUNNING)
FAILED_RESTORE = RestoreObservation(EXIT_1, RUNNING)


def restored(attempt, last_good, steps=EXIT_0):
    """Return a restore, given how each volume compares with the backup under test and with the last good one."""
    return RestoreObservation(steps, RUNNING, {"attempt": volumes(**attempt), "last-good": volumes(**last_good)})


OLD_DATA = restored({"db": "earlier"}, {"db": "same"})
NO_DATA = restored({"db": "absent"}, {"db": "absent"})


def damaged(live, after_disaster=None):
    """Return a trial that restores a damaged backup on the `live` swarm, and optionally again after a disaster."""
    return FaultTrial(Fault.BACKUP_DAMAGED, "truncated", live_restore=live, restore=after_disaster)


def refused(live="same", stopped=()):
    """Return a restore that exits 1. `live` says how the volume compares with its data before the restore."""
    return RestoreObservation(EXIT_1, RUNNING, {"live": volumes(db=live)}, stopped)


CASES = {
    "fails and changes nothing": (trial(), []),
    "succeeds in spite of the fault": (trial(backup=GOOD_BACKUP, restore=GOOD_RESTORE), []),
    "exits 0 without writing": (trial(backup=replace(HARMLESS_FAILURE, steps=EXIT_0)), ["false-success"]),
    "exits 0 with old data": (trial(backup=GOOD_BACKUP, restore=OLD_DATA), ["false-success"]),
    "exits 0 with no data": (trial(backup=GOOD_BACKUP, restore=NO_DATA), ["false-success", "last-backup-lost"]),
    "fails and the old data restores": (trial(backup=LEFT_FILES, restore=OLD_DATA), []),
    "fails after it completed one volume": (
        trial(backup=LEFT_FILES, restore=restored({"a": "same", "b": "earlier"}, {"a": "other", "b": "same"})),
        [],
    ),
    "fails and one volume is in neither backup": (
        trial(backup=LEFT_FILES, restore=restored({"a": "same", "b": "absent"}, {"a": "other", "b": "absent"})),
        ["last-backup-lost"],
    ),
    "fails and breaks the restore": (trial(backup=LEFT_FILES, restore=FAILED_RESTORE), ["last-backup-lost"]),
    "leaves Docker stopped": (trial(backup=replace(HARMLESS_FAILURE, swarm=STOPPED)), ["left-down-after-fault"]),
    "is killed and the next run starts Docker": (trial(Fault.KILLED, replace(HARMLESS_FAILURE, swarm=None)), []),
    "is killed and the next run does not": (
        trial(Fault.KILLED, replace(HARMLESS_FAILURE, swarm=None), replace(GOOD_BACKUP, swarm=STOPPED)),
        ["left-down-after-fault"],
    ),
    "next backup fails": (trial(next_backup=HARMLESS_FAILURE), ["next-backup-failed"]),
    "next backup silently skips": (trial(next_backup=replace(GOOD_BACKUP, new_files=0)), ["next-backup-failed"]),
    "next backup has nothing left to write": (trial(backup=LEFT_FILES, restore=GOOD_RESTORE, had_idle_backup=True), []),
    "next backup skips once, and leaves old data": (
        trial(backup=LEFT_FILES, restore=OLD_DATA, had_idle_backup=True),
        ["next-backup-failed"],
    ),
    "next backup stops Docker": (trial(next_backup=replace(GOOD_BACKUP, swarm=STOPPED)), ["next-backup-failed"]),
    "restore refuses at once": (damaged(refused()), []),
    "restore stops Docker, then gives up": (damaged(refused(stopped=("Docker stopped",))), ["unsafe-restore"]),
    "restore deletes data, then gives up": (damaged(refused(live="absent")), ["unsafe-restore"]),
    "restore falls back": (damaged(replace(OLD_DATA, stopped=("Docker stopped",)), OLD_DATA), []),
    "restore exits 0 and loses data": (damaged(NO_DATA), ["unsafe-restore"]),
    "restore exits 0 and does nothing": (damaged(GOOD_RESTORE, NO_DATA), ["unsafe-restore"]),
    "restore skips a live swarm, and fails on an empty one": (damaged(GOOD_RESTORE, FAILED_RESTORE), []),
}


@pytest.mark.parametrize(("observed", "expected"), CASES.values(), ids=CASES)
def test_trial_has_exactly_these_violations(observed, expected):
    judgement = judge_faults(recording(observed))
    assert [each.cause.value for each in judgement.trials[0].violations] == expected
    assert judgement.verdict is not DrillVerdict.UNKNOWN
    assert (judgement.verdict is DrillVerdict.RESTORES) == (not expected)


UNKNOWN = {
    "no effect": FaultTrial(Fault.KILLED, doubts=("no signal was delivered",)),
    "the backup fit on the full disk": trial(backup=GOOD_BACKUP, restore=GOOD_RESTORE, blocks_every_write=True),
    "the lab failed during the backup": trial(backup=replace(HARMLESS_FAILURE, swarm=STOPPED), doubts=("no disk",)),
    "the lab failed during the restore": trial(backup=LEFT_FILES, restore=replace(NO_DATA, doubts=("no disk",))),
    "changed files were never restored": trial(backup=LEFT_FILES),
    "a node could not be read": trial(
        backup=replace(
            HARMLESS_FAILURE,
            swarm=replace(RUNNING, observation=replace(swarm(is_running=None).observation, leader="manager1")),
        )
    ),
}


@pytest.mark.parametrize("observed", UNKNOWN.values(), ids=UNKNOWN)
def test_missing_evidence_is_neither_a_pass_nor_a_failure(observed):
    assert judge_faults(recording(observed)).verdict is DrillVerdict.UNKNOWN


def test_fault_that_does_not_apply_leaves_the_verdict_alone():
    assert judge_faults(recording(FaultTrial(Fault.NODE_DOWN, skipped="one node"))).verdict is DrillVerdict.RESTORES


def test_violation_survives_a_later_lab_failure():
    observed = recording(trial(next_backup=HARMLESS_FAILURE), final_restore=None, doubts=("the lab broke",))
    assert judge_faults(observed).verdict is DrillVerdict.WITH_LOSSES


def test_nothing_passes_without_a_restore():
    assert judge_faults(recording(trial(), final_restore=None)).verdict is DrillVerdict.UNKNOWN


def test_restore_that_fails_without_a_fault_is_not_blamed_on_one():
    judgement = judge_faults(recording(trial(), final_restore=NO_DATA, first_restore=NO_DATA))
    assert [each.cause.value for each in judgement.failures] == ["data-empty"]
    assert judgement.trials[0].results[Property.LAST_BACKUP_SAFE].status is CheckStatus.NOT_CHECKED
    assert not judgement.trials[0].violations


def test_backup_that_restores_only_before_the_faults_violates_the_next_backup_property():
    judgement = judge_faults(recording(trial(), trial(), final_restore=OLD_DATA, first_restore=GOOD_RESTORE))
    assert [[each.cause.value for each in one.violations] for one in judgement.trials] == [[], ["next-backup-failed"]]


@pytest.mark.parametrize(("doubts", "verdict"), [((), "restores-with-losses"), (("no disk",), "unknown")])
def test_first_backup_that_fails_is_the_procedures_failure_unless_the_lab_broke(doubts, verdict):
    assert judge_faults(FaultRecording((), first_backups=(HARMLESS_FAILURE,), doubts=doubts)).verdict == verdict


def test_data_that_the_disaster_spared_is_named():
    spared = replace(GOOD_RESTORE, contents={"attempt": volumes(survived=["db"], db="same", uploads="same")})
    assert judge_faults(recording(trial(), final_restore=spared)).not_exercised == ("volume db",)


def test_fault_recording_is_read_from_a_file_that_also_has_disaster_recordings():
    observed = recording(trial(backup=LEFT_FILES, restore=OLD_DATA))
    content = f"[{Recording((RUNNING,)).dump()},{observed.dump()}]".encode()
    assert read_fault_recordings(content) == [observed]
    assert [len(each.checkpoints) for each in read_recordings(content)] == [1, 0]


@pytest.mark.parametrize(
    ("after_disaster", "expected"),
    [
        pytest.param(GOOD_RESTORE, True, id="newest backup came back whole"),
        pytest.param(OLD_DATA, False, id="fell back on an older backup"),
        pytest.param(FAILED_RESTORE, False, id="failed"),
        pytest.param(None, False, id="refused before any disaster"),
    ],
)
def test_damage_is_unnoticed_only_if_the_newest_backup_restores(after_disaster, expected):
    assert is_damage_unnoticed(damaged(GOOD_RESTORE, after_disaster)) is expected
