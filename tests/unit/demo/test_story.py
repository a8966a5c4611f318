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
            assert not any(page.prose[0].removeprefix("observed: ") in line for line in before)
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


@pytest.mark.parametrize(
    ("outcome", "answer"),
    [(Outcome.HELD, ("No.", 2)), (Outcome.REFUTED, ("Yes.", 1)), (Outcome.UNKNOWN, ("The result is unknown.", 0))],
)
def test_a_negated_question_has_the_opposite_answer(outcome: Outcome, answer: tuple[str, int]) -> None:
    pages = told(changed(VerdictGiven, outcome=outcome), PageKind.QUESTION, PageKind.ANSWER)
    answers = [pages[at + 1] for at, page in enumerate(pages) if "Will any manager" in page.heading]
    assert [(page.heading, page.solution) for page in answers] == [answer, answer]


def test_a_claim_that_varies_is_not_presented_as_a_rule() -> None:
    (ending,) = told(ONE, PageKind.ENDING)
    assert [line.split()[0] for line in ending.prose if "not true in general" in line] == ["R2"]


def test_a_step_that_broke_is_no_answer() -> None:
    answers = told(changed(StepFinished, status=StepStatus.BROKEN, error=quoted("no route")), PageKind.ANSWER)
    (answer,) = (page for page in answers if any(line.startswith("[broken]") for line in page.lines))
    assert (answer.heading, answer.marked(1)) == ("The result is unknown.", None)
    assert any(line.endswith(" s: no route") for line in answer.lines)


@pytest.mark.parametrize("outcome", [Outcome.HELD, Outcome.REFUTED, Outcome.UNKNOWN])
def test_a_surprise_is_not_explained_away(outcome: Outcome) -> None:
    (ending,) = told(changed(VerdictGiven, outcome=outcome), PageKind.ENDING)
    assert f"D6 {outcome}" in "".join(ending.prose)
    assert (narration.EXPLANATIONS["D6"] in "".join(ending.prose)) is (outcome is Outcome.HELD)


def test_no_claim_holds_in_a_lab_that_broke() -> None:
    (ending,) = told(changed(ScenarioFinished, status="broken"), PageKind.ENDING)
    assert "D6 unknown" in "".join(ending.prose)


def test_a_claim_is_not_told_by_its_precondition() -> None:
    pages = told(recorded.named("restore-some-managers-2-of-3-not-the-second-follower").events, *PageKind)
    text = [line for page in pages for line in (*page.prose, *page.lines)]
    assert [line.split(":")[0] for line in text if "R1" in line] == ["In this run, R1 refuted"]
    assert any(line.startswith("The log on manager3 was newer") for line in text)
    assert "manager1 $ docker config rm backed-up" in text


@pytest.mark.parametrize(
    ("key", "why"),
    [
        ("create objects with many settings", "This creates the objects"),
        ("reboot {stuck:,}", "A restart reloads"),
        ("create a new swarm and deploy the Compose file", "Without a backup, an operator"),
        ("extra step: remove the volume", "Volume data"),
    ],
)
def test_a_word_does_not_bring_the_reason_of_another_step(key: str, why: str) -> None:
    assert narration.by_key(key).why.startswith(why)


def test_no_two_endings_are_told_alike() -> None:
    runs = [*(changed(ScenarioFinished, status=each) for each in ("passed", "failed", "broken", "skipped")), ONE[:-9]]
    assert len({page.heading for run in runs for page in told(run, PageKind.ENDING)}) == len(runs)


def test_a_share_is_told_where_it_varies() -> None:
    name = next(each for each in recorded.names() if each.startswith("restore-some"))
    answers = told(recorded.named(name).events, PageKind.ANSWER)
    assert "This varies: it was true in" in "".join(line for page in answers for line in page.prose)


def test_a_step_is_announced_before_anything_of_it_is_asked_for() -> None:
    """By that a live drill waits."""
    taken: list[Event] = []
    Reel(pages_of((taken.append(each) or each for each in ONE), {}, "en")).seek(3)
    assert isinstance(taken[-1], StepStarted)
