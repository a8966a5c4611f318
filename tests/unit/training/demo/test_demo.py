"""`swarmdrill demo`: replay of every bundled recording in both languages, navigation, and invalid requests."""

import dataclasses
import gzip
import io
import unicodedata
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from babel.messages.mofile import write_mo
from babel.messages.pofile import read_po

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.events import Event, ScenarioFinished, ScenarioStarted, Timed
from swarmdrill._internal.base.languages import (
    GETTEXT_DOMAIN,
    LANGUAGES,
    LOCALE_DIRECTORY,
    resolve_language,
    translated,
)
from swarmdrill._internal.base.messages import Message, message, placeholders
from swarmdrill._internal.cli import main
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.transcript import Transcript
from swarmdrill._internal.training.demo import player, recordings
from swarmdrill._internal.training.demo.pages import Page, PageKind
from swarmdrill._internal.training.demo.player import PageCursor
from swarmdrill._internal.training.demo.recordings import load_recording

JAPANESE_PO_FILE = LOCALE_DIRECTORY / "ja" / "LC_MESSAGES" / f"{GETTEXT_DOMAIN}.po"
RECORDING_NAMES = recordings.list_recordings()


@pytest.fixture(scope="module")
def japanese_catalogue() -> Any:
    """The Japanese translations. Each entry has an English `id` and a Japanese `string`; the header's id is empty."""
    with JAPANESE_PO_FILE.open("rb") as file:
        return read_po(file, locale="ja")


def messages_in(value: Any) -> Iterator[Message]:
    """Yield every Message in an event or an argument, outermost first. An event's `why` field is left out."""
    if isinstance(value, Message):
        yield value
        yield from messages_in(tuple(value.args.values()))
    elif isinstance(value, Timed):
        for span in value.spans:
            yield from messages_in(span.what)
        yield from messages_in(value.title)
    elif isinstance(value, Event):
        for field in dataclasses.fields(value):
            if field.name != "why":
                yield from messages_in(getattr(value, field.name))
    elif isinstance(value, dict):
        yield from messages_in(tuple(value.items()))
    elif isinstance(value, tuple):
        for part in value:
            yield from messages_in(part)


@pytest.mark.parametrize("name", RECORDING_NAMES)
def test_every_sentence_of_a_recorded_run_is_translated(japanese_catalogue: Any, name: str) -> None:
    recording = load_recording(name)
    keys = {each.key for each in messages_in((recording.title, *recording.events)) if each}
    # An event may cite claims (statements that scenarios test), whose texts are shown too.
    keys |= {all_claims()[claim_id].text for event in recording.events for claim_id in getattr(event, "claims", ())}
    assert sorted(keys - {str(each.id) for each in japanese_catalogue}) == []


def test_translations_have_the_placeholders_of_their_keys(japanese_catalogue: Any) -> None:
    wrong = [each.id for each in japanese_catalogue if each.id and placeholders(each.id) != placeholders(each.string)]
    assert wrong == []


def test_translations_have_no_ambiguous_width_characters(japanese_catalogue: Any) -> None:
    """Terminals disagree on whether characters of width class "A" take one column or two."""
    ambiguous = {
        character
        for each in japanese_catalogue
        if each.id
        for character in each.string
        if unicodedata.east_asian_width(character) == "A"
    }
    assert ambiguous == set()


def test_compiled_catalogue_matches_the_po_file(japanese_catalogue: Any, tmp_path: Path) -> None:
    with (tmp_path / "new.mo").open("wb") as file:
        write_mo(file, japanese_catalogue)
    assert (tmp_path / "new.mo").read_bytes() == JAPANESE_PO_FILE.with_suffix(".mo").read_bytes(), (
        "run: make translations"
    )


def test_bundled_recordings_are_numerous_and_include_a_panic() -> None:
    """A panic is a crash of dockerd, which at least one recording must show."""
    assert len(RECORDING_NAMES) >= 8
    assert any("panic" in str(event.message) for name in RECORDING_NAMES for event in load_recording(name).events)


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("name", RECORDING_NAMES)
def test_every_recording_replays_to_the_end(name: str, language: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main.main(["demo", "--replay", name, "--auto=0", f"--lang={language}"]) == ExitStatus.GOOD
    text = capsys.readouterr().out
    assert translated(load_recording(name).title, language) in text
    assert "/tmp/" not in text
    if language == "ja":
        # Class "A" characters have an ambiguous width, which would misalign the output.
        assert [each for each in text if unicodedata.east_asian_width(each) == "A"] == []


@pytest.mark.parametrize("option", ["--replay=list", "--replay"])
def test_replay_list_starts_each_line_with_the_name(option: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main.main(["demo", option]) == ExitStatus.GOOD
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()] == RECORDING_NAMES


def test_without_a_name_every_scenario_is_listed(capsys: pytest.CaptureFixture[str]) -> None:
    assert main.main(["demo"]) == ExitStatus.GOOD
    (line,) = (each for each in capsys.readouterr().out.splitlines() if each.startswith("restore-one "))
    assert line.endswith(" s  Restore only one manager")


@pytest.mark.parametrize(
    ("argv", "problem"),
    [
        (["--replay=nothing"], "recording nothing not found"),
        (["nothing"], "there is no scenario nothing"),
        (["full-flow", "--auto=1e300"], "expected 0 to 3600 seconds"),
        (["--from=99", f"--replay={RECORDING_NAMES[0]}"], "that run has"),
        (["full-flow", "--serve=70000"], "expected a port from"),
        (["nothing", "--replay=full-flow-back-up-delete-restore"], "specify one of its scenarios: full-flow"),
        (["--replay=list", "--lang=fr"], "--lang fr: choose en, ja"),
    ],
)
def test_invalid_request_is_explained(capsys: pytest.CaptureFixture[str], argv: list[str], problem: str) -> None:
    assert main.main(["demo", *argv]) == ExitStatus.BAD_REQUEST
    assert problem in capsys.readouterr().err


def test_invalid_recording_file_is_named_in_the_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for content in (b"", b"no gzip"):
        file = tmp_path / f"it{recordings.RECORDING_SUFFIX}"
        file.write_bytes(content)
        assert main.main(["demo", "--replay", str(file)]) == ExitStatus.BAD_REQUEST
        assert f"{file} is not a valid recording" in capsys.readouterr().err


def test_a_newer_format_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / f"it{recordings.RECORDING_SUFFIX}"
    file.write_bytes(gzip.compress(b'{"format": 99}'))
    assert main.main(["demo", "--replay", str(file)]) == ExitStatus.BAD_REQUEST
    assert "requires a newer version of swarmdrill" in capsys.readouterr().err


# A demo of three steps, whose pages show "a", "b" and "c". The last one has a question whose second choice is correct.
PAGES = [
    Page(PageKind.RESULT, lines=("a",), step=1),
    Page(PageKind.RESULT, lines=("b",), step=2),
    Page(PageKind.RESULT, lines=("c",), step=3),
    Page(PageKind.QUESTION, choices=("x", "y"), step=3),
    Page(PageKind.ANSWER, lines=("z",), correct_choice=2, step=3),
]


@pytest.mark.parametrize(
    ("typed_lines", "expected"),
    [
        (["", "", "", "", ""], "a b c 1) x 2) y z"),
        (["", "b", "", "q", ""], "a b a b"),
        (["s3", "s1"], "a c a"),
        (["s99"], "a z"),
        (["s3", "", "2"], "a c 1) x 2) y z You chose 2, which is correct."),
        (["s3", "", "7", "1"], "a c 1) x 2) y z You chose 1; in this run it was 2."),
    ],
    ids=["forward", "back and quit", "seek", "seek past the end", "right answer", "invalid, then wrong answer"],
)
def test_viewer_can_go_back_seek_and_answer(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], typed_lines: list[str], expected: str
) -> None:
    """An empty line shows the next page, "b" goes back, "s3" seeks step 3, a number answers, and "q" quits."""
    monkeypatch.setattr("sys.stdin", io.StringIO("\n".join(typed_lines) + "\n"))
    player.play(PageCursor(iter(PAGES)), seconds_per_page=None)
    assert capsys.readouterr().out.replace(player.KEY_HELP, "").split() == expected.split()


@pytest.mark.parametrize(
    ("variable", "language"), [("ja_JP.UTF-8", "ja"), ("de_DE.UTF-8", "en"), ("C", "en"), ("", "en")]
)
def test_default_language_follows_the_locale(monkeypatch: pytest.MonkeyPatch, variable: str, language: str) -> None:
    monkeypatch.setenv("LANG", variable)
    assert resolve_language(None) == language


@pytest.mark.parametrize(
    # The recording has one run of the same scenario for each final status in `endings`.
    ("endings", "problem"),
    [(["failed", "passed"], "more than once"), (["novel"], "requires a newer"), ([], "no scenario")],
    ids=["repeated", "unknown status", "missing"],
)
def test_recording_with_a_repeated_unsupported_or_missing_scenario_is_refused(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], endings: list[str], problem: str
) -> None:
    with closing(Transcript(tmp_path)) as transcript:
        for status in endings:
            transcript(ScenarioStarted(at=0, step=0, name="one", trial=None, title=message("One")))
            transcript(ScenarioFinished(at=1, step=0, name="one", trial=None, title=message("One"), status=status))
    assert main.main(["demo", f"--replay={tmp_path}"]) == ExitStatus.BAD_REQUEST
    assert problem in capsys.readouterr().err
