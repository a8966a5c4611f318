"""The manual agrees with the code."""

import re
import runpy

import pytest

from fakes import ROOT
from swarmdrill._internal.cli.main import SUBCOMMANDS

DOCS = ROOT / "docs"


@pytest.fixture(scope="module")
def references():
    """Return the globals of the script that generates the reference pages."""
    return runpy.run_path(str(DOCS / "site" / "references.py"))


@pytest.mark.parametrize("page", ["reasons.md", "drill-yaml.md", "catalogue.md"])
def test_references_are_current(references, page):
    committed = (DOCS / page).read_text(encoding="utf-8")
    assert committed == references["render"](page), "run: python -m docs.site.references"


def test_the_command_reference_has_every_command_and_option(references):
    """Only names are compared, because argparse's layout depends on the Python version."""
    command_or_option = re.compile(r"^(?:## |  --)[a-z-]+", re.MULTILINE)
    committed = command_or_option.findall((DOCS / "cli.md").read_text(encoding="utf-8"))
    assert committed == command_or_option.findall(references["render"]("cli.md")), "run: python -m docs.site.references"
    # Check that the pattern finds options and commands at all. A subcommand without help is hidden.
    assert "  --offline" in committed
    assert {f"## {name}" for name, subcommand in SUBCOMMANDS.items() if subcommand.help} <= set(committed)


def code_blocks(markdown):
    return markdown.split("```")[1::2]


@pytest.mark.parametrize("page", ["quickstart", "runbook"])
def test_translations_have_the_same_commands(page):
    english, japanese = ((DOCS / f"{page}{end}").read_text(encoding="utf-8") for end in (".md", ".ja.md"))
    assert code_blocks(english)
    assert code_blocks(english) == code_blocks(japanese)
