"""What a story says of a run: reasons, questions before their answers, shares, and how it ended."""

import ast
from collections.abc import Iterable
from dataclasses import replace

import pytest

from pretended import ROOT
from swarmdrill.base.events import Event, Outcome, ScenarioFinished, StepFinished, StepStarted, StepStatus, VerdictGiven
from swarmdrill.base.messages import quoted
from swarmdrill.demo import narration, recorded
from swarmdrill.demo.pages import Page, PageKind
from swarmdrill.demo.player import Reel
from swarmdrill.demo.story import pages_of
from swarmdrill.results.claims import all_claims

ONE = recorded.named("restore-only-one-manager-leader").events


def told(events: Iterable[Event], *kinds: PageKind) -> list[Page]:
    return [page for page in pages_of(events, all_claims(), "en") if page.kind in kinds]


def changed(kind: type[Event], **fields: object) -> list[Event]:
    return [replace(each, **fields) if isinstance(each, kind) else each for each in ONE]


def test_every_phase_of_every_scenario_has_a_reason() -> None:
    nodes = [node for file in (ROOT / "scenarios").rglob("*.py") for node in ast.walk(ast.parse(file.read_bytes()))]
    keys = {
        n.args[0].value for n in nodes if isinstance(n, ast.Call) and ast.unparse(n.func) in ("phase", "trace.phase")
    }
    assert len(keys) > 50
    assert sorted(key for key in keys if narration.by_key(key) is None) == []


@pytest.mark.parametrize("name", recorded.names())
def test_each_step_has_its_reason_and_no_answer_is_told_before_its_question(name: str) -> None:
    before: list[str] = []
    for page in told(recorded.named(name).events, *PageKind):
        assert page.prose or page.kind is not PageKind.STEP
        if page.kind is PageKind.ANSWER and page.prose:
            assert not any(page.prose[0].removeprefix("seen: ") in line for line in before)
            before = []
        else:
            before += page.lines


@pytest.mark.parametrize(
    ("name", "wins"),
    [
        ("restore-only-one-manager-leader", "config/newest"),
        ("restore-one-manager-and-another-was-stopped-before-it", "config/backed-up"),
    ],
)
def test_the_room_is_asked_which_state_wins(name: str, wins: str) -> None:
    pages = told(recorded.named(name).events, PageKind.QUESTION, PageKind.ANSWER)
    at = next(at for at, page in enumerate(pages) if page.heading.startswith("Which state"))
    assert [wins in each for each in pages[at].choices] == [pages[at + 1].solution == number for number in (1, 2, 3)]


def test_a_step_that_broke_is_no_answer() -> None:
    answers = told(changed(StepFinished, status=StepStatus.BROKEN, error=quoted("no route")), PageKind.ANSWER)
    (answer,) = (page for page in answers if any(line.startswith("[broken]") for line in page.lines))
    assert (answer.heading, answer.marked(1)) == ("nobody can tell", None)
    assert any(line.endswith(" s: no route") for line in answer.lines)


@pytest.mark.parametrize(("outcome", "solution"), [(Outcome.HELD, 1), (Outcome.REFUTED, 2), (Outcome.UNKNOWN, 0)])
def test_a_surprise_is_not_explained_away(outcome: Outcome, solution: int) -> None:
    answers = told(changed(VerdictGiven, outcome=outcome), PageKind.ANSWER)
    (answer,) = (page for page in answers if "This tests D6" in "".join(page.prose))
    assert answer.solution == solution
    assert (narration.EXPLANATIONS["D6"] in "".join(answer.prose)) is (outcome is Outcome.HELD)


def test_no_two_endings_are_told_alike() -> None:
    runs = [*(changed(ScenarioFinished, status=each) for each in ("passed", "failed", "broken", "skipped")), ONE[:-9]]
    assert len({page.heading for run in runs for page in told(run, PageKind.ENDING)}) == len(runs)


def test_a_share_is_told_where_it_varies() -> None:
    name = next(each for each in recorded.names() if each.startswith("restore-some"))
    answers = told(recorded.named(name).events, PageKind.ANSWER)
    assert "This varies: it came about in" in "".join(line for page in answers for line in page.prose)


def test_a_step_is_announced_before_anything_of_it_is_asked_for() -> None:
    """By that a live drill waits."""
    taken: list[Event] = []
    Reel(pages_of((taken.append(each) or each for each in ONE), {}, "en")).seek(3)
    assert isinstance(taken[-1], StepStarted)
