"""Tests for class seats: access, resource limits and errors of `swarmdrill class`.

A seat is one trainee's login and lab. A login is the seat's name plus a secret. `class_roster` has two seats.
"""

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.programs import ProgramResult
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.training import classroom, desk
from swarmdrill._internal.lab.machines.containers import limits
from swarmdrill._internal.lab.machines.lab import default_lab, own_labs, running_lab
from swarmdrill._internal.training.classroom import roster
from swarmdrill._internal.training.classroom.roster import ClassRoster


def test_login_admits_only_its_own_seat(class_roster: ClassRoster) -> None:
    first, second = class_roster.seats
    assert roster.load_roster().seat_for_login(second.login) == second
    for login in ("", first.name, f"{first.name}-{second.secret}", first.login[:-1], "受講者"):
        assert class_roster.seat_for_login(login) is None


@pytest.mark.usefixtures("class_roster")
def test_only_the_owner_can_access_the_classroom_directory() -> None:
    assert locations.classroom_directory().stat().st_mode & 0o077 == 0


def test_adding_a_seat_keeps_existing_logins(class_roster: ClassRoster) -> None:
    assert class_roster.with_seats(3).seats[:2] == class_roster.seats


def test_lab_is_visible_only_to_its_own_seat(class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch) -> None:
    lab = class_roster.seats[0].lab
    lab.keep()
    lab.ssh_config.touch()
    for seat, is_owner in (("", False), ("trainee02", False), ("trainee01", True)):  # "" is the trainer
        monkeypatch.setenv(locations.TRAINEE_VARIABLE, seat)
        assert (lab in own_labs()) == is_owner
        assert (running_lab() == lab) == is_owner


@pytest.mark.usefixtures("class_roster")
def test_seat_name_with_a_path_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(locations.TRAINEE_VARIABLE, "../elsewhere")
    with pytest.raises(UsageProblem, match="invalid seat"):
        default_lab()


def test_only_trainees_have_limits(class_roster: ClassRoster) -> None:
    limits.MachineLimits(memory=300, cpus=0.5).save()
    assert limits.limits_for_lab(class_roster.seats[0].lab.directory) == limits.MachineLimits(memory=300, cpus=0.5)
    assert limits.limits_for_lab(default_lab().directory) is None


@pytest.mark.parametrize(
    ("line", "expected_error"),
    [
        ("up --labs=1", "from 2 to 80"),
        ("up --labs=81", "from 2 to 80"),
        ("up --memory=10", "at least 256"),
        ("up --cpus=nan", "--cpus"),
        ("start", "requires a challenge name"),
        ("start nothing", "no challenge 'nothing'"),
        ("serve --listen=", "an IP address"),
        ("serve --port=70000", "--port"),
    ],
)
def test_invalid_class_option_gives_a_one_line_error(
    class_roster: ClassRoster, capsys: pytest.CaptureFixture[str], line: str, expected_error: str
) -> None:
    assert main(["class", *line.split()]) == ExitStatus.BAD_REQUEST
    (error,) = capsys.readouterr().err.splitlines()
    assert expected_error in error
    assert roster.load_roster() == class_roster


def test_one_seat_that_is_not_ready_is_reported(
    class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    results = (
        ProgramResult(exit_status=3, stdout="", stderr="no disk", seconds=1),
        ProgramResult(exit_status=0, stdout="", stderr="", seconds=9),
    )
    monkeypatch.setattr(
        classroom.all_seats, "start_for_each_seat", lambda *_: zip(class_roster.seats, results, strict=True)
    )
    assert main(["class", "start", "missing-manager"]) == ExitStatus.LAB_BROKE
    assert capsys.readouterr().out.endswith("\ntrainee01 is NOT ready: no disk\ntrainee02 is ready (9 s)\n")


@pytest.mark.usefixtures("class_roster")
def test_trainee_prompt_accepts_commands_as_the_course_prints_them(capsys: pytest.CaptureFixture[str]) -> None:
    assert desk.TraineeShell("en").run_line("swarmdrill challenge start nothing --lang=ja") == ExitStatus.BAD_REQUEST
    assert "チャレンジ'nothing'はありません" in capsys.readouterr().out  # "there is no challenge 'nothing'"
