"""Export of a demo as an asciicast with a chapter per step, and as matching WebVTT captions."""

import json
import re
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import LANGUAGES
from swarmdrill._internal.cli import main
from swarmdrill._internal.training.demo import asciicast, recordings
from swarmdrill._internal.training.demo.pages import Page, PageKind

PAGES = [
    Page(PageKind.STEP, "stop"),
    Page(PageKind.RESULT, lines=("$ docker",)),
    Page(PageKind.QUESTION, "is it <back>?", choices=("yes",)),
    Page(PageKind.ANSWER, "yes", prose=("3 of 3",)),
]


def test_cast_has_chapters_and_increasing_timestamps() -> None:
    header, *rows = map(json.loads, asciicast.render_asciicast("a run", PAGES).splitlines())
    assert header == {"version": 2, "width": asciicast.WIDTH, "height": asciicast.HEIGHT, "title": "a run"}
    # Type "m" is a chapter marker, and "o" is output.
    assert [text for _, kind, text in rows if kind == "m"] == ["stop"]
    times = [seconds for seconds, _, _ in rows]
    assert times == sorted(times)
    output = "".join(text for _, kind, text in rows if kind == "o")
    assert output.splitlines()[-5:] == [
        "?? is it <back>?",
        "   1) yes",
        "",
        "=> yes",
        "   3 of 3",
    ]
    # The question's page has three lines, including a blank one.
    *_, question_at, answer_at = (seconds for seconds, kind, _ in rows if kind == "o")
    assert answer_at - question_at == pytest.approx(
        asciicast.QUESTION_PAUSE_SECONDS + asciicast.PAGE_SECONDS + 3 * asciicast.LINE_SECONDS
    )


def test_captions_are_timed_and_escaped() -> None:
    captions = asciicast.render_captions(PAGES, recorded_pages=PAGES)
    assert captions.startswith("WEBVTT\n\n")
    assert "00:00:00.000 --> 00:00:02.200\nstop\n" in captions
    assert "is it &lt;back&gt;?" in captions
    assert "yes\n3 of 3" in captions


def test_caption_timestamp_has_hours_and_milliseconds() -> None:
    assert asciicast._timestamp(3725.5) == "01:02:05.500"


@pytest.mark.parametrize("language", LANGUAGES)
def test_record_option_writes_cast_and_captions_but_overwrites_no_foreign_file(
    tmp_path: Path, language: str, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "it.cast"
    argv = ["demo", "--replay", recordings.list_recordings()[0], f"--lang={language}", f"--record={file}"]
    for _ in range(2):  # the second run overwrites the files of the first
        assert main.main(argv) == ExitStatus.GOOD
        assert capsys.readouterr().out.splitlines() == [
            str(file.with_suffix(suffix)) for suffix in (".cast", ".en.vtt", ".ja.vtt")
        ]
    english, japanese = (file.with_suffix(f".{each}.vtt").read_text(encoding="utf-8") for each in LANGUAGES)
    assert "理由" in japanese  # "Why"
    assert "Why" in english
    # Both languages have the same timings.
    assert re.findall(".* --> .*", english) == re.findall(".* --> .*", japanese)
    # A file that swarmdrill did not write is kept.
    file.write_text("mine")
    assert main.main(argv) == ExitStatus.BAD_REQUEST
    assert file.read_text() == "mine"
