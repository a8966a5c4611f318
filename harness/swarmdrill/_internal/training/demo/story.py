"""Load a demo's story: its introduction, questions and lesson. Each file in `stories/` has its scenario's name.

A question is asked before a step, or as soon after it as the previous question has its answer.
It is answered by a later verdict: the result of one of the scenario's checks.
"""

import re
from functools import cache
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from swarmdrill._internal.base.documents.validation import validate_yaml
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.names import scenario_id_of
from swarmdrill._internal.training.challenge import BilingualText

STORIES_DIR = Path(__file__).with_name("stories")
_CONFIG = ConfigDict(strict=True, extra="forbid", frozen=True, use_attribute_docstrings=True)


class QuizChoice(BilingualText):
    """One of the answers that a question offers."""

    correct_if: Literal["held", "refuted"] | None = Field(default=None, alias="if")
    """The outcome of the question's verdict that makes this the right answer."""


class Question(BaseModel):
    """A prediction that the audience makes before the run shows the result."""

    model_config = _CONFIG

    before: str
    """A regular expression for the English title of the step before which the question is asked."""
    occurrence: int = Field(default=1, gt=0)
    """The number of the intended step among those that match, from 1."""
    case: str = ""
    """The only case of the scenario that asks this question; empty for all cases."""
    hides_logs: bool = False
    """Whether the managers' logs show the answer, and so stay hidden from that step until the answer."""
    ask: BilingualText
    choices: list[QuizChoice] = Field(min_length=2)
    verdict: str | None
    """The message key of the scenario's expectation that decides the answer.

    With null, the step itself decides: the outcome is `held` if all its commands exit 0.
    """
    why: BilingualText
    """The explanation of the right answer."""

    def is_due(self, step_titles: list[str]) -> bool:
        """Return whether to ask before the last of these steps, which are all the steps so far."""
        matches = [bool(re.search(self.before, title)) for title in step_titles]
        return matches[-1] and sum(matches) == self.occurrence

    def correct_choice_for(self, outcome: Outcome) -> int:
        """Return the number of the right choice, from 1; 0 if the outcome confirms none of them."""
        return next((number for number, each in enumerate(self.choices, 1) if each.correct_if == outcome), 0)


class Story(BaseModel):
    """The contents of a story file."""

    model_config = _CONFIG

    story: BilingualText
    """The situation and the plan, without the result."""
    scripts: dict[str, str] = {}
    """The text of the script files that the run calls, by name. Other commands appear in their steps."""
    step_titles: dict[str, BilingualText] = {}
    """Plainer titles for some steps, by their English title."""
    shows_raft: bool = True
    """Whether the story needs the elections, and the table of the managers' logs."""
    questions: list[Question] = Field(min_length=1)
    ends: Literal["passed", "failed"] = "passed"
    """The expected result of the run. The drill of a flawed procedure is meant to fail."""
    lesson: BilingualText
    """The conclusion that ends the demo."""


@cache
def load_story(scenario: str) -> Story | None:
    """Return the story and questions for a name such as `restore-one[leader]`. Raises UsageProblem for a bad file."""
    scenario_id = scenario_id_of(scenario)
    file = next((each for each in STORIES_DIR.glob("*.yaml") if each.stem == scenario_id), None)
    if file is None:
        return None
    story = validate_yaml(read_yaml(file), Story, (Question, QuizChoice))
    questions = [each for each in story.questions if not each.case or scenario == f"{scenario_id}[{each.case}]"]
    return story.model_copy(update={"questions": questions})
