"""Render a recorded run as an HTML lesson: an introduction, a glossary, the steps with their questions, and a quiz.

The quiz covers the claims (statements about Docker) that the run tested. The page is self-contained. Its only script
drives the timeline slider; everything else works without JavaScript.
"""

from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path

from markupsafe import Markup

from swarmdrill._internal.base.events import Event, Outcome, VerdictGiven
from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, from_stored_text, message
from swarmdrill._internal.reports import templates
from swarmdrill._internal.reports.results.claims import Claim
from swarmdrill._internal.reports.timeline import lanes, logs
from swarmdrill._internal.reports.timeline.captions import caption_scenes
from swarmdrill._internal.reports.timeline.scenes import ScenarioTimeline
from swarmdrill._internal.training.demo.glossary import GLOSSARY
from swarmdrill._internal.training.demo.narration import EXPLANATIONS
from swarmdrill._internal.training.demo.pages import Page
from swarmdrill._internal.training.demo.recordings import RecordedRun

SLIDER_SCRIPT = Path(__file__).with_name("page") / "scrubber.js"
# The total size of the pictures, chosen to keep a lesson below 2 MB.
MAX_PICTURE_BYTES = 1_300_000
_ANSWERS: Mapping[Outcome, Message] = {
    Outcome.HELD: message("True."),
    Outcome.REFUTED: message("False."),
    Outcome.VARIED: message("Sometimes: it differs from run to run."),
    Outcome.UNKNOWN: message("This has not been tested yet."),
}


@dataclass(frozen=True)
class QuizQuestion:
    statement: str
    answer: str
    explanation: str


@dataclass(frozen=True)
class LessonScene:
    """One position of the timeline slider: its offset in pixels, and the managers' logs at that time as SVG."""

    caption: Message
    left: float
    picture: Markup
    is_restore: bool


def render_lesson(run: RecordedRun, pages: Sequence[Page], claims: Mapping[str, Claim], language: str) -> str:
    """Render the lesson in the language of `pages`. The output is deterministic."""
    timeline = ScenarioTimeline(run.events)
    script = SLIDER_SCRIPT.read_text(encoding="utf-8")
    environment = templates.create_environment("swarmdrill._internal.training.demo", "page", language)
    return environment.get_template("lesson.html").render(
        run=run,
        pages=pages,
        timeline=Markup(lanes.as_svg(timeline, run.title, language)) if timeline.samples else "",
        scenes=list(_build_scenes(timeline, language)),
        script=Markup(script),
        script_digest=b64encode(sha256(script.encode()).digest()).decode(),
        quiz=list(_build_quiz(run.events, claims, language)),
        glossary=GLOSSARY,
    )


def _build_scenes(timeline: ScenarioTimeline, language: str) -> Iterator[LessonScene]:
    """Yield the slider's positions. Once `MAX_PICTURE_BYTES` are used up, the remaining ones have no picture."""
    bytes_left = MAX_PICTURE_BYTES
    for scene, description in caption_scenes(timeline):
        caption = message("{seconds:.0f} s, {what}", seconds=scene.at - timeline.start_event.at, what=description)
        picture = logs.render_scene_svg(timeline, scene, caption, language) if bytes_left > 0 else ""
        bytes_left -= len(picture.encode())
        left = lanes.time_to_x(scene.at, timeline)
        yield LessonScene(caption, left, Markup(picture), is_restore=scene.kind == "restore")


def _build_quiz(events: Iterable[Event], claims: Mapping[str, Claim], language: str) -> Iterator[QuizQuestion]:
    """Yield a question for each claim that the run tested, skipping known issues."""
    claim_ids = dict.fromkeys(id_ for event in events if isinstance(event, VerdictGiven) for id_ in event.claims)
    for claim in (claims[id_] for id_ in claim_ids if id_ in claims):
        if claim.kind == "claim":
            answer = translated(_ANSWERS[claim.expected], language)
            explanation = translated(EXPLANATIONS.get(claim.id, from_stored_text(claim.because)), language)
            yield QuizQuestion(translated(from_stored_text(claim.text), language), answer, explanation)
