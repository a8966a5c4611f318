"""The result of `challenge check` when a game day (a timed repair exercise) ends during or before the check.

The check reports how the game day ended, even if the lab is already gone.
"""

import os
import time
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.training import challenge
from swarmdrill._internal.lab.machines.lab import Lab, default_lab
from swarmdrill._internal.training.challenge_state import ChallengeState
from swarmdrill._internal.training.check_result import RepairStatus
from swarmdrill._internal.training.classroom import scores
from swarmdrill._internal.training.judging import ChallengeVerdict

GAME_DAY_STATE = ChallengeState("missing-manager", at=1, held=(), hidden=True)  # `hidden` marks a game day's fault


@pytest.fixture
def lab(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Lab:
    """The default lab, without machines, in a private state directory."""
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path / locations.STATE_DIRECTORY_NAME))
    monkeypatch.setattr(challenge, "_connect_to_lab", lambda *_: nullcontext(SimpleNamespace(machines=())))
    default_lab().directory.mkdir(parents=True)
    return default_lab()


@pytest.mark.parametrize(
    # How the day ends during the check (None: it goes on), and whether the check then finds the lab gone.
    ("ending", "is_unreachable", "status", "text"),
    [
        ("repaired", True, ExitStatus.GOOD, "the swarm was repaired"),
        ("repaired", False, ExitStatus.GOOD, "the swarm was repaired"),
        ("stopped", True, ExitStatus.BAD_REQUEST, "the game day is over"),
        ("stopped", False, ExitStatus.BAD_REQUEST, "the game day is over"),
        (None, True, ExitStatus.LAB_BROKE, "the lab broke"),
        (None, False, ExitStatus.FAILED, "not solved yet"),
    ],
    ids=["repaired, lab gone", "repaired", "stopped, lab gone", "stopped", "goes on, lab gone", "goes on"],
)
def test_check_reports_the_game_days_result_if_it_ends_during_the_check(
    lab: Lab,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    *,
    ending: scores.GameDayEnd | None,
    is_unreachable: bool,
    status: ExitStatus,
    text: str,
) -> None:
    def judge(*_: object) -> ChallengeVerdict:
        if ending:
            scores.record_score(lab, GAME_DAY_STATE, ending)
        if is_unreachable:
            raise LabBroken(message("gone"))
        return ChallengeVerdict(GAME_DAY_STATE, RepairStatus.WRONG, findings=(), healing_seconds=0)

    GAME_DAY_STATE.save(lab)
    monkeypatch.setattr(challenge, "judge_challenge", judge)
    assert main(["challenge", "check"]) == status
    assert text in "".join(capsys.readouterr())


def test_check_reports_a_successful_game_day_until_a_new_lab_starts(lab: Lab) -> None:
    scores.record_score(lab, GAME_DAY_STATE, "repaired")
    assert main(["challenge", "check"]) == ExitStatus.GOOD
    assert main(["challenge", "hint"]) == ExitStatus.BAD_REQUEST
    # A newer plan file means that another lab has been started since.
    lab.plan_file.touch()
    later = time.time() + 1
    os.utime(lab.plan_file, (later, later))
    assert main(["challenge", "check"]) == ExitStatus.BAD_REQUEST


def test_check_stops_reporting_a_successful_game_day_after_a_time_limit(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    scores.record_score(lab, GAME_DAY_STATE, "repaired")
    monkeypatch.setattr(challenge, "GAME_DAY_AFTERMATH_SECONDS", -1)
    assert main(["challenge", "check"]) == ExitStatus.BAD_REQUEST


def test_explanation_during_a_game_day_counts_as_all_hints(lab: Lab) -> None:
    GAME_DAY_STATE.save(lab)
    assert main(["challenge", "explain"]) == ExitStatus.GOOD
    assert [attempt.hints for attempt in scores.read_attempts(lab)] == [3]
