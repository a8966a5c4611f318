"""`class start` sends notices to the trainees' shells: a warning before their labs are replaced, and then the
description of the new challenge.

A seat is one trainee's place in a class. Its latest notice is "starting", "ready" or "failed".
"""

from queue import SimpleQueue

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.programs import ProgramResult
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.training.desk import TraineeShell
from swarmdrill._internal.training.challenge_state import ChallengeState
from swarmdrill._internal.training.classroom import all_seats, notices, scoreboard
from swarmdrill._internal.training.classroom.notices import Notice
from swarmdrill._internal.training.classroom.roster import ClassRoster


def notice_kinds(class_roster: ClassRoster) -> list[str]:
    return [notices.read_notice(seat.name).kind for seat in class_roster.seats]


def test_all_trainees_are_warned_before_any_lab_is_replaced(
    class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = []

    def fail_for_second_seat(_roster: ClassRoster, seat: object, *argv: str) -> ProgramResult:
        calls.append(argv[-1])
        exit_status = 1 if seat == class_roster.seats[1] else 0
        return ProgramResult(exit_status, stdout="", stderr="", seconds=0)

    def record_sleep_and_board(seconds: float) -> None:
        calls.append((seconds, scoreboard.render_board(class_roster, "en", width=80)))

    monkeypatch.setattr(all_seats, "_run_for", fail_for_second_seat)
    monkeypatch.setattr("time.sleep", record_sleep_and_board)
    assert main(["class", "start", "3"]) == ExitStatus.LAB_BROKE
    # One wait of 15 s, during which the board announces the start, and only then one start for each seat.
    assert calls == [
        (15, "a challenge is starting for trainee01 and trainee02"),
        "challenge start 3",
        "challenge start 3",
    ]
    assert notice_kinds(class_roster) == ["ready", "failed"]


def test_warning_is_withdrawn_if_the_trainer_interrupts(
    class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(_: float) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("time.sleep", interrupt)
    assert main(["class", "start", "missing-manager"]) == ExitStatus.INTERRUPTED
    assert notice_kinds(class_roster) == ["failed", "failed"]


@pytest.mark.parametrize("argv", [["99"], ["1", "--notice=-1"]], ids=["unknown challenge", "negative notice period"])
def test_invalid_arguments_send_no_notice(class_roster: ClassRoster, argv: list[str]) -> None:
    assert main(["class", "start", *argv]) == ExitStatus.BAD_REQUEST
    assert notices.read_notice("trainee01") is None


def test_shell_gets_only_new_notices_for_its_own_trainee(
    class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(notices, "POLL_SECONDS", 0.001)
    notices.post_notice("trainee01", "failed")
    received = SimpleQueue[Notice]()
    with notices.watching_notices("trainee01", received.put):
        notices.post_notice("trainee02", "ready")
        notices.post_notice("trainee01", "starting", delay_seconds=5)
        assert received.get(timeout=10).kind == "starting"
    assert received.empty()


def test_ready_notice_describes_the_challenge_in_the_shells_language(
    class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv(locations.TRAINEE_VARIABLE, "trainee01")
    lab = class_roster.seats[0].lab
    state = ChallengeState("missing-manager", at=1, held=())
    lab.keep()
    state.save(lab)
    TraineeShell("ja").show_notice(Notice("ready", posted_at=0))
    description = state.challenge.brief.in_language("ja")
    assert description.replace("\n", "\r\n") in capsys.readouterr().out
