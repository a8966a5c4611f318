"""The pages of a demo: commentary on steps, questions and answers, outcome frequencies, and the ending.

A claim is a statement about Docker that scenarios test. Claims have ids such as D6 and R2. A narration is the
commentary on one phase (a main step) of a scenario. A recording holds the events of a real run, from which
`build_pages` makes the pages. A page has commentary (`prose`) and console output (`lines`).
"""

import ast
from collections.abc import Iterable, Iterator
from dataclasses import replace

import pytest

from fakes import ROOT
from swarmdrill._internal.base.events import (
    Event,
    Outcome,
    ScenarioFinished,
    ScenarioStarted,
    StepFinished,
    StepStarted,
    StepStatus,
    VerdictGiven,
)
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.training.demo import narration, recordings
from swarmdrill._internal.training.demo.page_builder import build_pages
from swarmdrill._internal.training.demo.pages import Page, PageKind
from swarmdrill._internal.training.demo.player import PageCursor

RESTORE_ONE_EVENTS = recordings.load_recording("restore-only-one-manager-leader").events


def pages_of_kind(events: Iterable[Event], *kinds: PageKind) -> list[Page]:
    return [page for page in build_pages(events, all_claims(), "en") if page.kind in kinds]


def recording_with_changed_events(kind: type[Event], **fields: object) -> list[Event]:
    """Return `RESTORE_ONE_EVENTS`, with `fields` replaced in every event of type `kind`."""
    return [replace(each, **fields) if isinstance(each, kind) else each for each in RESTORE_ONE_EVENTS]


def without_story(events: Iterable[Event]) -> list[Event]:
    """Rename the scenario, so that no question of its story keeps the demo from asking about an election."""
    return [replace(each, name="mine") if isinstance(each, ScenarioStarted) else each for each in events]


def test_every_phase_of_every_scenario_has_a_narration() -> None:
    nodes = [node for file in (ROOT / "scenarios").rglob("*.py") for node in ast.walk(ast.parse(file.read_bytes()))]
    calls = [node for node in nodes if isinstance(node, ast.Call)]
    phase_titles = {call.args[0].value for call in calls if ast.unparse(call.func) in ("phase", "trace.phase")}
    assert len(phase_titles) > 50  # guards against a search that finds almost nothing
    assert sorted(key for key in phase_titles if narration.find_narration_by_key(key) is None) == []


@pytest.mark.parametrize("name", recordings.list_recordings())
def test_every_step_is_narrated(name: str) -> None:
    assert all(page.prose for page in pages_of_kind(recordings.load_recording(name).events, PageKind.STEP))


@pytest.mark.parametrize(
    # Only the winning state contains `winning_object`.
    ("name", "winning_object"),
    [
        ("restore-only-one-manager-leader", "config/newest"),
        ("restore-one-manager-and-another-was-stopped-before-it", "config/backed-up"),
    ],
)
def test_election_question_marks_the_winning_state_as_correct(name: str, winning_object: str) -> None:
    pages = pages_of_kind(without_story(recordings.load_recording(name).events), PageKind.QUESTION, PageKind.ANSWER)
    index = next(index for index, page in enumerate(pages) if page.heading.startswith("Which state"))
    question, answer = pages[index], pages[index + 1]
    assert len(question.choices) == 3
    for number, choice in enumerate(question.choices, 1):
        is_correct = number == answer.correct_choice
        assert (winning_object in choice) == is_correct


def test_a_claim_that_varies_is_not_presented_as_a_rule() -> None:
    """R2 held in this recording, but other runs refute it, so the ending adds a caveat to that claim alone."""
    (ending,) = pages_of_kind(without_story(RESTORE_ONE_EVENTS), PageKind.ENDING)
    claims_with_caveat = [line.partition(": ")[2] for line in ending.prose if "not true in general" in line]
    assert claims_with_caveat == [all_claims()["R2"].text]


def test_answer_is_unknown_after_a_broken_step() -> None:
    events = recording_with_changed_events(StepFinished, status=StepStatus.BROKEN, error=quoted("no route"))
    pages = pages_of_kind(without_story(events), *PageKind)
    (answer,) = (page for page in pages if page.kind is PageKind.ANSWER)
    assert answer.heading == "The result is unknown."
    assert answer.feedback_for(1) is None, "the viewer's choice is neither right nor wrong"
    assert any(
        line.startswith("[broken]") and line.endswith(" s: no route") for line in pages[pages.index(answer) - 1].lines
    )


@pytest.mark.parametrize(
    ("outcome", "wording"),
    [(Outcome.HELD, "was true"), (Outcome.REFUTED, "was false"), (Outcome.UNKNOWN, "not decide")],
)
def test_explanation_is_shown_only_for_the_expected_outcome(outcome: Outcome, wording: str) -> None:
    """D6 is expected to hold, and its explanation says why it does."""
    events = without_story(recording_with_changed_events(VerdictGiven, outcome=outcome))
    (ending,) = pages_of_kind(events, PageKind.ENDING)
    (summary,) = (line for line in ending.prose if all_claims()["D6"].text in line)
    assert wording in summary
    assert (narration.EXPLANATIONS["D6"] in "".join(ending.prose)) is (outcome is Outcome.HELD)


def test_claims_are_unknown_after_a_lab_failure() -> None:
    (ending,) = pages_of_kind(recording_with_changed_events(ScenarioFinished, status="broken"), PageKind.ENDING)
    assert f"This run could not decide this statement: {all_claims()['D6'].text}" in ending.prose


def test_claim_is_summarised_once_from_all_its_verdicts() -> None:
    """The recording has several verdicts on R1, but only one line of all the pages mentions that claim."""
    events = recordings.load_recording("restore-some-managers-2-of-3-not-the-first-follower").events
    pages = pages_of_kind(without_story(events), *PageKind)
    text = [line for page in pages for line in (*page.prose, *page.lines)]
    summaries = [line.split(":")[0] for line in text if all_claims()["R1"].text in line]
    assert summaries == ["This statement was false in this run"]
    assert any(line.startswith("The log on manager1 was newer") for line in text)
    assert "manager1 $ docker config rm backed-up" in text


@pytest.mark.parametrize(
    ("key", "purpose_start"),
    [
        ("create objects with many settings", "This creates the objects"),
        ("reboot {stuck:,}", "A restart reloads"),
        ("create a new swarm and deploy the Compose file", "Without a backup, an operator"),
        ("extra step: remove the volume", "Volume data"),
    ],
)
def test_narration_is_not_chosen_by_an_incidental_word(key: str, purpose_start: str) -> None:
    """Narrations are matched by words in a phase's title template, `key`. Some keys have a word, such as
    "new" or "remove", that also occurs in the pattern of another narration.
    """
    assert narration.find_narration_by_key(key).purpose.startswith(purpose_start)


def test_each_final_status_has_its_own_ending() -> None:
    statuses = ("passed", "failed", "broken", "skipped")
    finished_runs = [recording_with_changed_events(ScenarioFinished, status=status) for status in statuses]
    interrupted_run = RESTORE_ONE_EVENTS[:-9]  # ends before the scenario has finished
    runs = [*finished_runs, interrupted_run]
    headings = {page.heading for run in runs for page in pages_of_kind(run, PageKind.ENDING)}
    assert len(headings) == len(runs)


def test_step_page_is_shown_before_later_events_are_consumed() -> None:
    """This is what makes a live drill wait for the viewer."""
    consumed: list[Event] = []

    def tracked_events() -> Iterator[Event]:
        for event in RESTORE_ONE_EVENTS:
            consumed.append(event)
            yield event

    PageCursor(build_pages(tracked_events(), claims={}, language="en")).seek(step=3)
    assert isinstance(consumed[-1], StepStarted)
