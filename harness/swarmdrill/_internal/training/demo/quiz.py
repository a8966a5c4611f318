"""Ask a demo's questions as the run reaches their steps. Answer them from verdicts: the results of its checks."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import count

from swarmdrill._internal.base.events import Outcome, VerdictGiven
from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.wording import current_wording
from swarmdrill._internal.training.demo.frequencies import frequency_of
from swarmdrill._internal.training.demo.pages import Page, PageKind
from swarmdrill._internal.training.demo.story import Question

UNKNOWN_RESULT = message("The result is unknown.")


class Quiz:
    """The questions of one run of a scenario. Several can await their answers at the same time."""

    def __init__(self, scenario: str, questions: Sequence[Question], language: str) -> None:
        self._scenario = scenario
        self._questions = questions
        self._language = language
        self._translate = partial(translated, language=language)
        self._numbers = count(1)
        self._step_titles: list[str] = []
        self._unanswered: dict[int, Question] = {}  # by question number

    def next_number(self) -> int:
        return next(self._numbers)

    def ask_before(self, step_title: Message) -> Iterator[Page]:
        """Yield the questions that precede this step. Call it once for every step."""
        self._step_titles.append(translated(step_title, "en").strip())
        for question in self._questions:
            if question.is_due(self._step_titles):
                number = self.next_number()
                self._unanswered[number] = question
                choices = tuple(each.in_language(self._language) for each in question.choices)
                yield Page(PageKind.QUESTION, self._question_text(question), choices=choices, question_number=number)

    def answer_from(self, verdict: VerdictGiven, *, with_evidence: bool = True) -> Page | None:
        """Return the answer to the open question that this verdict decides; None if there is no such question."""
        key = current_wording(verdict.expected.key)  # old recordings may word an expectation differently
        decided_numbers = (number for number, each in self._unanswered.items() if current_wording(each.verdict) == key)
        number = next(decided_numbers, None)
        if number is None:
            return None
        question = self._unanswered.pop(number)
        evidence = message("observed: {observed}", observed=verdict.observed)
        paragraphs = [self._translate(evidence)] if with_evidence else []
        correct_choice = question.correct_choice_for(verdict.outcome)
        if correct_choice:
            heading = f"{correct_choice}) {question.choices[correct_choice - 1].in_language(self._language)}"
            paragraphs = [question.why.in_language(self._language), *paragraphs, *self._describe_frequency(verdict)]
        elif verdict.outcome is Outcome.REFUTED:
            heading = self._translate(message("The run did not go as this question expects."))
        else:
            heading = self._translate(UNKNOWN_RESULT)
        paragraphs.insert(0, self._reminder(question))
        return Page(PageKind.ANSWER, heading, tuple(paragraphs), correct_choice=correct_choice, question_number=number)

    def close(self) -> Iterator[Page]:
        """Yield an answer for each question that the run ended without deciding."""
        for number, question in self._unanswered.items():
            heading = self._translate(UNKNOWN_RESULT)
            yield Page(PageKind.ANSWER, heading, (self._reminder(question),), question_number=number)
        self._unanswered = {}

    def _question_text(self, question: Question) -> str:
        return question.ask.in_language(self._language)

    def _reminder(self, question: Question) -> str:
        return self._translate(message("The question was: {question}", question=self._question_text(question)))

    def _describe_frequency(self, verdict: VerdictGiven) -> Iterator[str]:
        if frequency := frequency_of(self._scenario, verdict.expected):
            held_runs, runs = frequency
            same = held_runs if verdict.outcome is Outcome.HELD else runs - held_runs
            yield self._translate(
                message("This varies: it was the answer in {same} of {runs} stored runs.", same=same, runs=runs)
            )
