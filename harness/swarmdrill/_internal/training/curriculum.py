"""Present the built-in challenges as a course: in their recommended order, with a trainee's progress."""

from collections.abc import Sequence

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.text import align_columns
from swarmdrill._internal.training.challenge import Challenge, list_challenges, load_challenge
from swarmdrill._internal.training.classroom.scores import TraineeAttempt

DIFFICULTIES = {"easy": message("easy"), "medium": message("medium"), "hard": message("hard")}
# An attempt's states, from the least to the most progress. The list shows the best one of each challenge.
_LABELS_BY_STATE = {
    "left": message("tried"),
    "shown": message("solution seen"),
    "working": message("in progress"),
    "solved": message("solved"),
}


def ordered_challenges() -> dict[str, Challenge]:
    challenges = {name: load_challenge(name) for name in list_challenges()}
    return dict(sorted(challenges.items(), key=lambda item: item[1].order))


def resolve_number(target: str) -> str:
    """Return the name of the built-in challenge whose number is `target`. Any other target is returned unchanged."""
    if not target.isdecimal():
        return target
    return next((name for name, each in ordered_challenges().items() if str(each.order) == target), target)


def render_list(attempts: Sequence[TraineeAttempt], language: str, *, with_names: bool) -> list[str]:
    """Return a line per challenge. Names are optional, because many of them give the fault away."""
    rows = []
    for name, challenge in ordered_challenges().items():
        states = {each.state for each in attempts if each.challenge == name}
        progress = next((label for state, label in reversed(_LABELS_BY_STATE.items()) if state in states), NO_MESSAGE)
        cells = (DIFFICULTIES[challenge.difficulty], message("{minutes:2} min", minutes=challenge.minutes), progress)
        row = [f"{challenge.order:2}", *(translated(cell, language) for cell in cells)]
        row.append(challenge.title.in_language(language))
        rows.append([name, *row] if with_names else row)
    return align_columns(rows)


def describe_progress(attempts: Sequence[TraineeAttempt]) -> Message:
    """Say how many of the built-in challenges are solved, and how to start the first unsolved one."""
    challenges = ordered_challenges()
    solved = {each.challenge for each in attempts if each.state == "solved"}
    unsolved = [each.order for name, each in challenges.items() if name not in solved]
    if not unsolved:
        return message("You have solved all {total} challenges.", total=len(challenges))
    return message(
        "You have solved {solved} of {total}. First unsolved: swarmdrill challenge start {number}",
        solved=len(challenges) - len(unsolved),
        total=len(challenges),
        number=unsolved[0],
    )
