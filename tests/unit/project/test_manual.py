"""The manual agrees with the code."""

import re
import runpy
from pathlib import Path

import pytest

from fakes import ROOT
from manual import pages, rendering
from manual.examples import Example, load_examples
from swarmdrill._internal.cli.main import SUBCOMMANDS

DOCS = ROOT / "docs"


@pytest.fixture(scope="module")
def references():
    """Return the globals of the script that generates the reference pages."""
    return runpy.run_path(str(DOCS / "site" / "references.py"))


def test_the_references_are_current(references):
    for page in references["PAGES"]:
        committed = (DOCS / page).read_text(encoding="utf-8")
        assert committed == references["render"](page), "run: python -m docs.site.references"


def test_the_command_reference_has_every_command(references):
    names = re.findall(r"^(?:## |  --)[a-z-]+", references["render"]("cli.md"), re.MULTILINE)
    # Check that the pattern finds options and commands at all. A subcommand without help is hidden.
    assert "  --offline" in names
    assert {f"## {name}" for name, subcommand in SUBCOMMANDS.items() if subcommand.help} <= set(names)


def test_a_shared_option_is_described_once_and_named_by_its_commands(references):
    sections = dict(each.split("\n", 1) for each in references["commands"]())
    assert [title for title, text in sections.items() if "\n  --node-disk" in text] == ["## Shared options"]
    assert "--node-disk" in sections["## certify"]
    assert "--node-disk" not in sections["## inspect"]


def test_a_shortened_usage_keeps_arguments_and_exclusive_options(references):
    sections = dict(each.split("\n", 1) for each in references["commands"]())
    assert "usage: swarmdrill inspect [options] [--status | --history] BACKUP [BACKUP ...]\n" in sections["## inspect"]
    assert "usage: swarmdrill up [options]\n" in sections["## up"]
    assert "`--node-disk`" in sections["## up"]


def test_the_procedures_ci_step_is_that_of_the_example_workflow():
    (step,) = re.findall(r"run: .*", (DOCS / "documented-procedure.md").read_text(encoding="utf-8"))
    assert f"{step}\n" in (ROOT / "examples/ci/github/containers.yml").read_text(encoding="utf-8")


def code_blocks(markdown):
    return markdown.split("```")[1::2]


def test_the_japanese_runbook_has_the_same_commands():
    english, japanese = ((DOCS / f"runbook{end}").read_text(encoding="utf-8") for end in (".md", ".ja.md"))
    assert code_blocks(english)
    assert code_blocks(english) == code_blocks(japanese)


def test_the_japanese_quick_start_has_the_readmes_commands():
    command = re.compile(r"^\$ (.*?) *(?:#|$)", re.MULTILINE)
    japanese = set(command.findall((DOCS / "quickstart.ja.md").read_text(encoding="utf-8")))
    assert japanese
    assert japanese <= set(command.findall((ROOT / "README.md").read_text(encoding="utf-8")))


@pytest.mark.parametrize("page", ["README.md", "docs/index.md"])
def test_the_contents_agree_with_the_navigation(page):
    _home, *navigation = re.findall(r"- (.+): (\S+\.md)", (ROOT / "mkdocs.yml").read_text(encoding="utf-8"))
    _, _, rest = (ROOT / page).read_text(encoding="utf-8").partition("| Section | Pages |")
    table, _, _ = rest.partition("\n\n")
    assert re.findall(r"\[(.+?)\]\((?:docs/)?(.+?)\)", table) == navigation


def test_shown_files_and_output_are_current():
    assert [page.name for page in pages.find_outdated_pages(load_examples())] == [], "run: python -m manual"


def test_every_example_is_shown():
    blocks = (each for page in pages.list_pages() for each in pages.BLOCK.finditer(page.read_text(encoding="utf-8")))
    assert {each["name"] for each in blocks if each["kind"] == "output"} == set(load_examples())


def test_output_that_was_never_recorded_is_removed_from_a_marked_block():
    examples = {"new": Example(name="new", command="swarmdrill certify", needs="lab")}
    block = "```console\n$ swarmdrill certify\nrestores\n```\n"
    updated = pages.update_page(f"<!-- output: new -->\n{block}{block}", examples)
    assert updated == f"<!-- output: new -->\n```console\n$ swarmdrill certify\n```\n{block}"


def test_excerpt_marks_what_it_leaves_out_and_needs_its_lines():
    assert rendering.excerpt(["a", "b", "c"], start="", stop="") == ["a", "b", "c"]
    assert rendering.excerpt(["a", "b", "c"], start="b", stop="c") == ["...", "b", "..."]
    with pytest.raises(ValueError, match="no line"):
        rendering.excerpt(["a"], start="reworded", stop="")


def test_recorded_certificate_is_shown_as_the_terminal_summary(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    Path("reports").mkdir()
    Path("reports/transcript-gw0.txt").write_text("of another run")
    monkeypatch.setattr("manual.examples.RECORDED", ROOT / "tests/unit/stored/released")
    block = rendering.render(Example(name="certificate", command="swarmdrill certify", needs="lab"))
    assert block.startswith("$ swarmdrill certify\n...\n")
    assert block.endswith("  More  reports/certificate.html\n")
