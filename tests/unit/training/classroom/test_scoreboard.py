"""A class's scoreboard of attempts at challenges: its cells, its CSV export, and the journal that it is read from.

A challenge is a broken swarm to repair. Each trainee has a seat, with a lab and a journal of events. The `class_roster`
fixture is a class whose first two seats are trainee01 and trainee02.
"""

import time
import unicodedata

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.text import display_width
from swarmdrill._internal.lab.machines.lab import default_lab
from swarmdrill._internal.training import challenge_setup, gameday
from swarmdrill._internal.training.challenge_state import ChallengeState
from swarmdrill._internal.training.classroom import scoreboard, scores
from swarmdrill._internal.training.classroom.roster import ClassRoster
from swarmdrill._internal.training.classroom.scores import ScoreEntry, TraineeAttempt


def _attempts(*events_per_attempt: str) -> list[TraineeAttempt]:
    """Return one trainee's attempts at the challenge "lost". Each argument has one attempt's space-separated events.

    Attempts are created every 1000 s, log "started" 20 s later, and then log one event per minute. The current time is
    5000 s, so a first attempt that is still in progress has run for 4980 s, or 83:00.
    """
    journal = []
    for number, events in enumerate(events_per_attempt):
        started_at = 1000 * number
        for minute, event in enumerate(["started", *events.split()]):
            journal.append(ScoreEntry("lost", attempt=started_at, what=event, at=started_at + 20 + 60 * minute))
    return scores.group_attempts("trainee01", journal, now=5000)


@pytest.mark.parametrize(
    ("events_per_attempt", "cell", "solved_count"),
    [
        pytest.param(["hint solved hint solved"], "solved 2:00 ?", 1, id="events after the first success are ignored"),
        pytest.param(["shown solved"], "shown 1:00", 0, id="a shown solution does not count"),
        pytest.param(["hint hint hint hint"], "working 83:00 ???", 0, id="at most three hints"),
        pytest.param(["explained solved"], "solved 2:00 ???", 1, id="the explanation counts as all hints"),
        pytest.param(["solved explained"], "solved 1:00", 1, id="the explanation is free after the repair"),
        pytest.param(["hint", "solved", "shown"], "solved 1:00", 1, id="best of three attempts"),
    ],
)
def test_cell_shows_state_time_and_hints(events_per_attempt: list[str], cell: str, solved_count: int) -> None:
    """A cell has the state, the minutes and seconds since the start, and one "?" per hint.

    "shown" means that the trainee gave up and had the solution shown, with `challenge solve`.
    """
    attempts = _attempts(*events_per_attempt)
    lines = scoreboard.render_table(["trainee01", "trainee02"], attempts, "en", width=100).splitlines()
    _header, first_seat, second_seat, total, *_ = lines
    assert first_seat == f"trainee01    {cell}"
    assert second_seat == "trainee02    -"
    assert total == f"solved by    {solved_count}/2"


def test_the_csv_has_every_attempt() -> None:
    """The columns are the trainee, challenge, start, state, seconds and hints. "left" means abandoned."""
    assert scoreboard.as_csv(_attempts("hint", "solved")).splitlines()[1:] == [
        "trainee01,lost,1970-01-01T00:00:20+00:00,left,,1",
        "trainee01,lost,1970-01-01T00:17:00+00:00,solved,60,0",
    ]


def test_japanese_board_wraps_many_challenges_to_the_width() -> None:
    attempts = [
        TraineeAttempt("trainee01", f"challenge-{each}", started=0, state="solved", seconds=61, hints=3)
        for each in range(15)
    ]
    board = scoreboard.render_table(["trainee01"], attempts, "ja", width=80)
    assert board.count("1:01 ???") == 15
    assert max(map(display_width, board.splitlines())) <= 80
    # Class "A" is ambiguous: terminals draw such characters one or two columns wide.
    assert "A" not in map(unicodedata.east_asian_width, board)


def test_attempts_are_read_from_the_journal_without_a_running_lab(class_roster: ClassRoster) -> None:
    # The default lab is the trainer's, whose attempts are not on the board.
    for lab in (class_roster.seats[1].lab, default_lab()):
        scores.record_score(lab, ChallengeState("/course/mine", at=1, held=()), "started")
    (journal,) = locations.classroom_directory().glob("*.jsonl")
    journal.write_text(journal.read_text() + '{"chall')  # an incomplete last line is ignored
    [attempt] = scoreboard.class_attempts(class_roster)
    assert attempt.seat == "trainee02"
    assert attempt.challenge == "mine"
    assert attempt.state == "left"  # not finished


def test_invalid_journal_is_named_in_the_error(class_roster: ClassRoster) -> None:
    scores.record_score(class_roster.seats[1].lab, ChallengeState("/course/mine", at=1, held=()), "started")
    (journal,) = locations.classroom_directory().glob("*.jsonl")
    journal.write_text("{}\n")
    with pytest.raises(UsageProblem, match=r"trainee02\.jsonl"):
        scoreboard.class_attempts(class_roster)


def test_board_shows_a_built_in_challenge_by_its_number() -> None:
    attempts = [TraineeAttempt("trainee01", name, 0, "working", 1, hints=0) for name in ("nested-backup", "mine")]
    header, *_ = scoreboard.render_table(["trainee01"], attempts, "en", width=100).splitlines()
    assert header.split() == ["#9", "mine"]


def test_game_day_is_timed_from_its_fault_which_does_not_change_the_board(
    class_roster: ClassRoster, monkeypatch: pytest.MonkeyPatch
) -> None:
    lab = class_roster.seats[0].lab
    lab.directory.mkdir(parents=True)
    state = ChallengeState("lost-key", at=time.time() - 180, held=(), hidden=True)
    board_before = scoreboard.render_board(class_roster, "en", width=100)
    monkeypatch.setattr(challenge_setup, "run_scripts", lambda *_: None)
    gameday._GameDayOver(None, lab, state, gameday.FaultPlan("lost-key", 179), minutes=20, on_tick=lambda _: None)()
    assert scoreboard.render_board(class_roster, "en", width=100) == board_before

    scores.record_score(lab, state, "solved", at=time.time() + 63)
    (attempt,) = scoreboard.class_attempts(class_roster)
    assert attempt.seconds == pytest.approx(63, abs=20)
    assert "solved 1:" in scoreboard.render_board(class_roster, "en", width=100)


def test_the_fault_of_a_game_day_is_not_revealed(class_roster: ClassRoster) -> None:
    """A game day is a challenge whose name is `hidden`, because the name would give its fault away."""
    scores.record_score(class_roster.seats[0].lab, ChallengeState("lost-key", at=1, held=(), hidden=True), "hint")
    assert [each.challenge for each in scoreboard.class_attempts(class_roster)] == ["gameday"]
