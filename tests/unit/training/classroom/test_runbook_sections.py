"""A class login shows the runbook, by the names that the challenges and the runbook itself cite."""

import re

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.training.desk import TraineeShell
from swarmdrill._internal.training.challenge import list_challenges, load_challenge
from swarmdrill._internal.training.classroom import runbook


@pytest.mark.parametrize(
    "reference", ["restore-all-managers", "Restore all managers", "restore-all", "/opt/docs/runbook.ja.md#restore-all"]
)
@pytest.mark.parametrize(("language", "title"), [("en", "Restore all managers"), ("ja", "全マネージャをリストアする")])
def test_section_is_shown_in_the_trainees_language(reference, language, title, capsys):
    assert TraineeShell(language).run_line(f"runbook {reference}") == ExitStatus.GOOD
    text = capsys.readouterr().out
    assert re.findall("(?m)^## (.*)", text) == [title]
    assert "swarm.unpacked" in text


@pytest.mark.parametrize("language", ["en", "ja"])
def test_every_listed_and_cited_section_can_be_opened(language):
    sections = runbook.read_sections(language)
    assert len(sections) == len(runbook.read_sections("en"))
    links = set()
    for line, section in zip(runbook.render_contents(language).splitlines(), sections, strict=False):
        number, name, *_ = line.split()
        text = runbook.render_section(number, language)
        assert text.startswith(f"## {section.title}\n")
        assert runbook.render_section(name, language) == text
        links.update(re.findall(r"\[runbook (\S+?)\]", text))
    assert links
    for name in list_challenges():
        links.add(load_challenge(name).explain.in_language(language).split()[-1])
    for link in links:
        assert runbook.render_section(link, language)


@pytest.mark.parametrize("reference", ["0", "99", "../README.md", "docs/recipes.md#files"])
def test_anything_else_is_refused(reference, capsys):
    assert TraineeShell("en").run_line(f"runbook {reference}") == ExitStatus.BAD_REQUEST
    assert "no section" in capsys.readouterr().out
