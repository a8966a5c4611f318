"""Finding a procedure's flaws, such as copying while Docker runs, from the files that it wrote and from logs of when
engines stopped and started. The worst finding decides the verdict.

An activity log has (time, event) pairs for each machine. The engine goes "down" or "up", and its state directory is
read while it runs ("hot") or while it is stopped ("cold").
"""

import gzip
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from swarmdrill._internal.backup.inspector import archives
from swarmdrill._internal.backup.raft.elections import StartPosition
from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason, Severity, derive_verdict, worst_verdict
from swarmdrill._internal.pipeline.backups import backup_checks
from swarmdrill._internal.pipeline.backups.transfer import BackupFile, MachineBackup
from swarmdrill._internal.pipeline.execution.steps import CommandExit, StepRun
from swarmdrill._internal.pipeline.request.drill_file import Step

MANAGERS = ("manager1", "manager2", "manager3")
# The period of the backup or restore under test.
BEGAN, ENDED = 100.0, 200.0
# A file of the previous backup: path, size in bytes, time of writing, and an identity that survives a rename.
EARLIER_FILE = BackupFile("/srv/a", 5000, 50, "the first")


def causes(reasons: object) -> list[Cause]:
    return [each.cause for each in reasons]  # type: ignore[attr-defined]


def backups_with_files(*files: BackupFile) -> Mapping[str, MachineBackup]:
    return {
        "manager1": MachineBackup("manager1", files, None, (EARLIER_FILE,)),
        "manager2": MachineBackup("manager2", (), None),
    }


@pytest.mark.parametrize(
    ("activity", "expected"),
    [
        ({}, []),
        ({name: [(110, "down"), (111, "cold"), (112, "up")] for name in MANAGERS}, [Cause.QUORUM_LOST]),
        ({"manager1": [(110, "down"), (120, "up")], "manager2": [(130, "down"), (140, "up")]}, []),
        ({"manager1": [(110, "down"), (120, "up")], "manager2": [(115, "down"), (140, "up")]}, [Cause.QUORUM_LOST]),
        ({"manager1": [(50, "down")], "manager2": [(115, "down"), (140, "up")]}, [Cause.QUORUM_LOST]),
        ({"manager2": [(150, "hot")]}, [Cause.HOT_COPY]),
        ({"manager2": [(50, "hot"), (250, "hot")]}, []),
    ],
)
def test_watcher_logs_reveal_hot_copies_and_quorum_loss(
    activity: backup_checks.EngineActivity, expected: Sequence[Cause]
) -> None:
    assert causes(backup_checks.check_engine_stops(activity, MANAGERS, BEGAN, ENDED)) == expected


@pytest.mark.parametrize(
    ("activity", "expected"),
    [
        ({}, []),
        ({name: [(110, "down"), (112, "up")] for name in MANAGERS}, []),
        ({name: [(90, "down"), (112, "up")] for name in MANAGERS}, []),
        ({name: [(110 + at, "down"), (115 + at, "up")] for at, name in enumerate(MANAGERS)}, []),
        # The managers restart one after another: without overlap, then overlapping only with the next one.
        ({name: [(110 + 9 * at, "down"), (115 + 9 * at, "up")] for at, name in enumerate(MANAGERS)}, MANAGERS[1:]),
        ({name: [(110 + at, "down"), (111.5 + at, "up")] for at, name in enumerate(MANAGERS)}, MANAGERS[2:]),
        (
            {"manager1": [(1, "up")], "manager2": [(110, "down"), (112, "up")], "manager3": [(1, "up")]},
            (MANAGERS[0], MANAGERS[2]),
        ),
        ({"manager2": [(110, "down"), (112, "up")]}, []),  # the other managers have no log
    ],
)
def test_starting_a_restored_manager_while_others_still_run_is_reported(
    activity: backup_checks.EngineActivity, expected: Sequence[str]
) -> None:
    """`expected` names the managers that were still running when the first restored one started."""
    findings = list(backup_checks.check_restart_order(activity, MANAGERS, BEGAN))
    assert [each.text.args["others"] for each in findings] == ([tuple(expected)] if expected else [])


@pytest.mark.parametrize(
    ("files", "state_expected", "expected"),
    [
        ([], True, [Cause.NOTHING_BACKED_UP]),
        ([BackupFile("/srv/a", 5000, 150, "another")], True, []),
        ([EARLIER_FILE], True, [Cause.STALE_BACKUP]),
        ([BackupFile("/srv/renamed", 5000, 150, EARLIER_FILE.identity)], True, [Cause.STALE_BACKUP]),
        ([EARLIER_FILE, BackupFile("/srv/after the clock went back", 5000, 20, "another")], True, []),
        ([EARLIER_FILE, BackupFile("/srv/b", 0, 150, "another")], True, [Cause.NOTHING_BACKED_UP]),
        ([BackupFile("/srv/a", 45, 150, "another")], True, [Cause.NOTHING_BACKED_UP]),
        ([BackupFile("/srv/a", 45, 150, "another")], False, []),
    ],
)
def test_only_new_files_count_as_a_backup(files: list[BackupFile], state_expected: bool, expected: list[Cause]) -> None:
    """With `state_expected`, the new files must be large enough to hold a manager's keys. 45 bytes are not."""
    findings = backup_checks.check_new_data_written(backups_with_files(*files), state_expected=state_expected)
    assert causes(findings) == expected


def backup_step_run(status: int | None, *, allowed: bool = False) -> StepRun:
    return StepRun(
        "backup",
        "manager1",
        Step(run="./backup.sh\ntrue", allow_failure=allowed),
        CommandExit(status, message("timed out after 5 s") if status is None else NO_MESSAGE, "one\ntwo\n"),
        BEGAN,
        ENDED,
    )


def test_failed_steps_are_reported() -> None:
    failed, timed_out = backup_checks.check_steps([backup_step_run(0), backup_step_run(3), backup_step_run(None)])
    assert (failed.cause, str(failed.text)) == (Cause.STEP_FAILED, "backup: `./backup.sh ...`: exit status 3: two")
    assert (timed_out.cause, str(timed_out.text)) == (
        Cause.STEP_TIMED_OUT,
        "backup: `./backup.sh ...`: timed out after 5 s",
    )
    (allowed,) = backup_checks.check_steps([backup_step_run(3, allowed=True)])
    assert (failed.severity, allowed.severity) == (Severity.LOSS, Severity.WARNING)


def test_interrupted_step_fails_with_its_cause() -> None:
    (reason,) = backup_checks.check_steps(
        [replace(backup_step_run(1), result=CommandExit(1, message("the machine rebooted while it ran"), ""))]
    )
    assert (reason.cause, reason.text) == (
        Cause.STEP_FAILED,
        "backup: `./backup.sh ...`: the machine rebooted while it ran",
    )


def test_the_most_severe_cause_decides_the_verdict() -> None:
    def verdict_of(*failures: Cause) -> DrillVerdict:
        return derive_verdict(Reason(each, message("so")) for each in failures)

    assert verdict_of() is DrillVerdict.RESTORES
    assert verdict_of(Cause.HOT_COPY, Cause.QUORUM_LOST) is DrillVerdict.RESTORES
    assert verdict_of(Cause.HOT_COPY, Cause.STALE_BACKUP) is DrillVerdict.WITH_LOSSES
    assert verdict_of(Cause.STALE_BACKUP, Cause.NOT_SERVING) is DrillVerdict.DOES_NOT


@pytest.mark.parametrize(
    ("verdicts", "expected"),
    [
        ([], DrillVerdict.UNKNOWN),
        ([DrillVerdict.RESTORES], DrillVerdict.RESTORES),
        ([DrillVerdict.RESTORES, DrillVerdict.UNKNOWN], DrillVerdict.UNKNOWN),
        ([DrillVerdict.WITH_LOSSES, DrillVerdict.UNKNOWN], DrillVerdict.WITH_LOSSES),
        ([DrillVerdict.DOES_NOT, DrillVerdict.RESTORES], DrillVerdict.DOES_NOT),
    ],
)
def test_overall_verdict_is_the_worst_of_all_disasters(verdicts: list[DrillVerdict], expected: DrillVerdict) -> None:
    assert worst_verdict(verdicts) is expected


def raft_position(last: int, commit: int) -> StartPosition:
    """Return the Raft position of a manager with this last log index and commit index."""
    return StartPosition(200.0, "a", 3, commit, last, 3)


@pytest.mark.parametrize(
    ("last_and_commit", "ahead"),
    [
        pytest.param([(136, 136), (134, 134), (134, 134)], ["manager1"], id="the majority lacks committed entries"),
        pytest.param([(136, 136), (136, 134), (134, 134)], [], id="only a minority is behind"),
        pytest.param([(136, 134), (134, 134), (134, 134)], [], id="the extra entries are not committed"),
        pytest.param([(136, 136)], [], id="only one manager is restored"),
        pytest.param([], [], id="none started"),
    ],
)
def test_copies_from_different_raft_positions_are_reported(
    last_and_commit: list[tuple[int, int]], ahead: Sequence[str]
) -> None:
    positions = {f"manager{number}": raft_position(*each) for number, each in enumerate(last_and_commit, 1)}
    findings = list(backup_checks.check_log_positions(positions))
    assert [(each.cause, each.machine) for each in findings] == [(Cause.DIFFERENT_MOMENTS, name) for name in ahead]


def test_an_archive_with_a_wrong_checksum_is_damaged(tmp_path: Path) -> None:
    packed = gzip.compress(bytes(10240))
    # A gzip file ends with four bytes of checksum and four of length.
    (tmp_path / "swarm.tgz").write_bytes(packed[:-8] + bytes(4) + packed[-4:])
    assert "CRC" in archives.find_archive_damage(tmp_path / "swarm.tgz")


@pytest.mark.parametrize(("name", "title"), [(None, "./job.sh"), ("copy\nthe state", "copy the state")])
def test_a_failed_step_is_reported_by_its_name_with_its_command_as_evidence(name, title):
    run = StepRun("backup", "manager1", Step(run="./job.sh", name=name), CommandExit(1, NO_MESSAGE, ""), 0, 1)
    (reason,) = backup_checks.check_steps([run])
    assert (reason.text, reason.evidence) == (f"backup: `{title}`: exit status 1", ("$ ./job.sh",))
