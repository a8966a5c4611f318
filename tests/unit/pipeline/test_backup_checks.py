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
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason, Severity, derive_verdict, worst_verdict
from swarmdrill._internal.pipeline import backup_checks
from swarmdrill._internal.pipeline.backup_transfer import BackupFile, MachineBackup
from swarmdrill._internal.request.drill_file import Step

MANAGERS = ("manager1", "manager2", "manager3")
# The period of the backup or restore under test.
BEGAN, ENDED = 100.0, 200.0
# A file of the previous backup. A file's identity survives a rename.
EARLIER_FILE = BackupFile("/srv/a", size_bytes=5000, written_at=50, identity="earlier")


def causes(reasons: object) -> list[Cause]:
    return [each.cause for each in reasons]  # type: ignore[attr-defined]


def backups_with_files(*files: BackupFile) -> Mapping[str, MachineBackup]:
    """Return the backups of two machines. Only manager1 has files, and it had `EARLIER_FILE` before the backup."""
    return {
        "manager1": MachineBackup("manager1", files=files, archive=None, preexisting_files=(EARLIER_FILE,)),
        "manager2": MachineBackup("manager2", files=(), archive=None),
    }


@pytest.mark.parametrize(
    ("activity", "expected"),
    [
        pytest.param({}, [], id="no activity"),
        pytest.param(
            {name: [(110, "down"), (111, "cold"), (112, "up")] for name in MANAGERS},
            [Cause.QUORUM_LOST],
            id="all stop at once",
        ),
        pytest.param(
            {"manager1": [(110, "down"), (120, "up")], "manager2": [(130, "down"), (140, "up")]},
            [],
            id="two stop in turn",
        ),
        pytest.param(
            {"manager1": [(110, "down"), (120, "up")], "manager2": [(115, "down"), (140, "up")]},
            [Cause.QUORUM_LOST],
            id="two stops overlap",
        ),
        pytest.param(
            {"manager1": [(50, "down")], "manager2": [(115, "down"), (140, "up")]},
            [Cause.QUORUM_LOST],
            id="one was already down",
        ),
        pytest.param({"manager2": [(150, "hot")]}, [Cause.HOT_COPY], id="hot copy"),
        pytest.param({"manager2": [(50, "hot"), (250, "hot")]}, [], id="hot reads outside the backup"),
    ],
)
def test_watcher_logs_reveal_hot_copies_and_quorum_loss(
    activity: backup_checks.EngineActivity, expected: Sequence[Cause]
) -> None:
    """The backup runs from second 100 to 200. The quorum is lost whenever two of the three managers are down."""
    assert causes(backup_checks.check_engine_stops(activity, MANAGERS, BEGAN, ENDED)) == expected


def staggered_restarts(*, interval: float, downtime: float) -> backup_checks.EngineActivity:
    """Return a log in which the managers stop `interval` seconds apart, each for `downtime` seconds."""
    stop_times = {name: 110 + number * interval for number, name in enumerate(MANAGERS)}
    return {name: [(stop, "down"), (stop + downtime, "up")] for name, stop in stop_times.items()}


@pytest.mark.parametrize(
    ("activity", "expected"),
    [
        pytest.param({}, [], id="no activity"),
        pytest.param({name: [(110, "down"), (112, "up")] for name in MANAGERS}, [], id="all restart together"),
        pytest.param({name: [(90, "down"), (112, "up")] for name in MANAGERS}, [], id="all stopped before the restore"),
        pytest.param(staggered_restarts(interval=1, downtime=5), [], id="all are down before the first starts"),
        pytest.param(
            staggered_restarts(interval=9, downtime=5), ["manager2", "manager3"], id="restarts do not overlap"
        ),
        # manager1 is up again at 111.5. By then manager2 has stopped (111), but manager3 has not (112).
        pytest.param(staggered_restarts(interval=1, downtime=1.5), ["manager3"], id="each overlaps only with the next"),
        pytest.param(
            {"manager1": [(1, "up")], "manager2": [(110, "down"), (112, "up")], "manager3": [(1, "up")]},
            ["manager1", "manager3"],
            id="only one restarts",
        ),
        pytest.param({"manager2": [(110, "down"), (112, "up")]}, [], id="the others have no log"),
    ],
)
def test_starting_a_restored_manager_while_others_still_run_is_reported(
    activity: backup_checks.EngineActivity, expected: Sequence[str]
) -> None:
    """`expected` names the managers that were still running when the first restored one started.

    They still have the newer state, which would win over the restored one. The restore begins at second 100.
    """
    findings = list(backup_checks.check_restart_order(activity, MANAGERS, BEGAN))
    still_running_per_finding = [each.text.args["others"] for each in findings]
    assert still_running_per_finding == ([tuple(expected)] if expected else [])


@pytest.mark.parametrize(
    ("files", "state_expected", "expected"),
    [
        pytest.param([], True, [Cause.NOTHING_BACKED_UP], id="no file"),
        pytest.param([BackupFile("/srv/a", size_bytes=5000, written_at=150, identity="new")], True, [], id="new file"),
        pytest.param([EARLIER_FILE], True, [Cause.STALE_BACKUP], id="only the earlier file"),
        pytest.param(
            [BackupFile("/srv/renamed", size_bytes=5000, written_at=150, identity=EARLIER_FILE.identity)],
            True,
            [Cause.STALE_BACKUP],
            id="renamed earlier file",
        ),
        pytest.param(
            [
                EARLIER_FILE,
                BackupFile("/srv/after the clock went back", size_bytes=5000, written_at=20, identity="new"),
            ],
            True,
            [],
            id="new file with an older time",
        ),
        pytest.param(
            [EARLIER_FILE, BackupFile("/srv/b", size_bytes=0, written_at=150, identity="new")],
            True,
            [Cause.NOTHING_BACKED_UP],
            id="new file is empty",
        ),
        pytest.param(
            [BackupFile("/srv/a", size_bytes=45, written_at=150, identity="new")],
            True,
            [Cause.NOTHING_BACKED_UP],
            id="too small for the state",
        ),
        pytest.param(
            [BackupFile("/srv/a", size_bytes=45, written_at=150, identity="new")],
            False,
            [],
            id="small, but no state is expected",
        ),
    ],
)
def test_only_new_files_count_as_a_backup(files: list[BackupFile], state_expected: bool, expected: list[Cause]) -> None:
    """With `state_expected`, the new files must be large enough to hold a manager's keys. 45 bytes are not."""
    findings = backup_checks.check_new_data_written(backups_with_files(*files), state_expected=state_expected)
    assert causes(findings) == expected


def backup_step_run(exit_code: int | None, *, allow_failure: bool = False) -> StepRun:
    """Return the run of a two-line step that printed "one" and "two". Without an exit code, it timed out."""
    interruption = message("timed out after 5 s") if exit_code is None else NO_MESSAGE
    step = Step(run="./backup.sh\ntrue", name="./backup.sh ...", allow_failure=allow_failure)
    result = CommandExit(exit_code, interruption, output_tail="one\ntwo\n")
    return StepRun("backup", "manager1", step, result, BEGAN, ENDED)


def test_failed_and_timed_out_steps_are_reported() -> None:
    runs = [backup_step_run(exit_code) for exit_code in (0, 3, None)]
    failed, timed_out = backup_checks.check_steps(runs)
    assert failed.cause == Cause.STEP_FAILED
    assert failed.severity == Severity.LOSS
    assert str(failed.text) == "backup: `./backup.sh ...`: exit status 3: two"
    assert timed_out.cause == Cause.STEP_TIMED_OUT
    assert str(timed_out.text) == "backup: `./backup.sh ...`: timed out after 5 s"


def test_allowed_failure_is_only_a_warning() -> None:
    (reason,) = backup_checks.check_steps([backup_step_run(exit_code=3, allow_failure=True)])
    assert reason.severity == Severity.WARNING


def test_interrupted_step_fails_with_its_cause() -> None:
    interrupted = CommandExit(exit_code=1, interruption=message("the machine rebooted while it ran"), output_tail="")
    (reason,) = backup_checks.check_steps([replace(backup_step_run(exit_code=1), result=interrupted)])
    assert reason.cause == Cause.STEP_FAILED
    assert reason.text == "backup: `./backup.sh ...`: the machine rebooted while it ran"


def test_the_most_severe_cause_decides_the_verdict() -> None:
    def verdict_of(*failures: Cause) -> DrillVerdict:
        return derive_verdict(Reason(each, message("any text")) for each in failures)

    assert verdict_of() is DrillVerdict.RESTORES
    # HOT_COPY and QUORUM_LOST are only warnings, STALE_BACKUP is a loss, and NOT_SERVING is fatal.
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
    return StartPosition(time=200.0, raft_id="a", term=3, commit=commit, last_index=last, last_term=3)


@pytest.mark.parametrize(
    ("last_and_commit", "managers_ahead"),
    [
        pytest.param([(136, 136), (134, 134), (134, 134)], ["manager1"], id="the majority lacks committed entries"),
        pytest.param([(136, 136), (136, 134), (134, 134)], [], id="only a minority is behind"),
        pytest.param([(136, 134), (134, 134), (134, 134)], [], id="the extra entries are not committed"),
        pytest.param([(136, 136)], [], id="only one manager is restored"),
        pytest.param([], [], id="none started"),
    ],
)
def test_copies_from_different_raft_positions_are_reported(
    last_and_commit: list[tuple[int, int]], managers_ahead: Sequence[str]
) -> None:
    """Each pair is one manager's last log index and commit index, starting with manager1.

    The manager furthest ahead is reported if a majority lacks its committed entries, and so can elect another leader.
    """
    positions = {f"manager{number}": raft_position(*each) for number, each in enumerate(last_and_commit, 1)}
    findings = list(backup_checks.check_log_positions(positions))
    assert [(each.cause, each.machine) for each in findings] == [
        (Cause.DIFFERENT_MOMENTS, name) for name in managers_ahead
    ]


def test_an_archive_with_a_wrong_checksum_is_damaged(tmp_path: Path) -> None:
    packed = gzip.compress(bytes(10240))
    # A gzip file ends with four bytes of checksum and four of length.
    (tmp_path / "swarm.tgz").write_bytes(packed[:-8] + bytes(4) + packed[-4:])
    assert "CRC" in archives.find_archive_damage(tmp_path / "swarm.tgz")


@pytest.mark.parametrize(("name", "title"), [(None, "step"), ("copy\nthe state", "copy the state")])
def test_a_failed_step_is_reported_by_its_name_and_never_by_its_command(name, title):
    result = CommandExit(exit_code=1, interruption=NO_MESSAGE, output_tail="")
    run = StepRun("backup", "manager1", Step(run="./job.sh", name=name), result, started_at=0, ended_at=1)
    (reason,) = backup_checks.check_steps([run])
    assert reason.text == f"backup: `{title}`: exit status 1"
    assert reason.evidence == (f"$ # {title}",)
