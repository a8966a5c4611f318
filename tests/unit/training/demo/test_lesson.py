"""A lesson is a recorded demo as an HTML page. It works offline in both languages, and hides answers until opened."""

import re
from html.parser import HTMLParser
from itertools import pairwise
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import LANGUAGES, translated
from swarmdrill._internal.cli import main
from swarmdrill._internal.training.demo import lesson, recordings
from swarmdrill._internal.training.demo.page_builder import build_pages
from swarmdrill._internal.training.demo.pages import PageKind

RECORDING_NAMES = recordings.list_recordings()


class ParsedPage(HTMLParser):
    """A page's tags, its heading levels in order, and the text that is visible without opening a <details>."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.open_tags: list[str] = []
        self.tags: set[str] = set()
        self.heading_levels: list[int] = []
        self.visible_text: list[str] = []
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: object) -> None:
        self.tags.add(tag)
        self.open_tags.append(tag)
        if re.fullmatch("h[1-6]", tag):
            self.heading_levels.append(int(tag[1]))

    def handle_endtag(self, tag: str) -> None:
        # Also close any unclosed tags inside it, such as <br>.
        while self.open_tags and self.open_tags.pop() != tag:
            pass

    def handle_data(self, data: str) -> None:
        # In a closed <details>, only the <summary> is visible.
        if self.open_tags.count("details") == self.open_tags.count("summary"):
            self.visible_text.append(data)


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("name", RECORDING_NAMES)
def test_every_recording_renders_as_a_self_contained_lesson(tmp_path: Path, name: str, language: str) -> None:
    file = tmp_path / "new" / "lesson.html"
    argv = ["demo", "--replay", name, f"--lang={language}", "--lesson", str(file)]
    assert main.main(argv) == ExitStatus.GOOD
    html = file.read_text(encoding="utf-8")
    parsed = ParsedPage(html)
    assert f'<html lang="{language}">' in html
    # The page loads nothing from elsewhere.
    assert not parsed.tags & {"iframe", "link", "img"}
    assert " src=" not in html
    assert "://" not in html.replace('xmlns="http://www.w3.org/2000/svg"', "")
    assert len(html.encode()) < 2_000_000
    # No heading level is skipped.
    assert all(later <= earlier + 1 for earlier, later in pairwise(parsed.heading_levels))
    # The first question is visible, and everything that could answer it is hidden.
    visible = "".join(parsed.visible_text)
    assert translated(lesson.message("Predict each result, then check it"), language) in visible
    assert translated(lesson.message("observed: {observed}", observed=""), language).strip() not in visible
    demo_pages = list(build_pages(recordings.load_recording(name).events, claims={}, language=language))
    introduction, ending = demo_pages[0], demo_pages[-1]
    first_question = next(each for each in demo_pages if each.kind is PageKind.QUESTION)
    assert introduction.prose[0].replace("`", "") in visible
    assert first_question.heading.replace("`", "") in visible
    assert "`" not in re.sub(r"(?s)<(pre|script|style)>.*?</\1>", "", html)
    # A "gate" is the <details> that hides the rest of the lesson after a question.
    _, _, after_first_gate = html.partition('<details class="gate">')
    assert f'id="step-{ending.step}"' in after_first_gate
    assert ending.heading not in visible
    assert html.count("<details") == html.count("</details>")
    # A second run overwrites the page with identical content.
    assert main.main(argv) == ExitStatus.GOOD
    assert file.read_text(encoding="utf-8") == html


@pytest.mark.parametrize(
    ("name", "problem"),
    [("mine.html", "was not written by swarmdrill"), ("lesson", "must end with .html")],
    ids=["foreign file", "wrong extension"],
)
def test_lesson_refuses_a_foreign_file_or_a_wrong_extension(
    name: str, problem: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "mine.html").write_text("<title>mine</title>")
    argv = ["demo", "--replay", RECORDING_NAMES[0], "--lang=en", "--lesson", str(tmp_path / name)]
    assert main.main(argv) == ExitStatus.BAD_REQUEST
    assert problem in capsys.readouterr().err
    assert (tmp_path / "mine.html").read_text() == "<title>mine</title>"


def test_lesson_requires_a_recording(capsys: pytest.CaptureFixture[str]) -> None:
    assert main.main(["demo", "--lesson=it.html", "--lang=en"]) == ExitStatus.BAD_REQUEST
    assert "requires --replay=RUN" in capsys.readouterr().err


def test_quiz_answers_and_glossary_are_translated() -> None:
    texts = [*lesson._ANSWERS.values(), *lesson.GLOSSARY, *lesson.GLOSSARY.values()]
    assert [text for text in texts if translated(text, "ja") == text] == []
