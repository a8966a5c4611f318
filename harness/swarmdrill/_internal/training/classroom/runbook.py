"""Show the runbook to a trainee, who cannot open the host's files. A section is chosen by its name or number."""

import re
from dataclasses import dataclass

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.text import align_columns

_PAGES = {"en": "runbook.md", "ja": "runbook.ja.md"}  # both have the same sections, in the same order
_ANCHOR = re.compile(r'<a id="([^"]+)"></a>')
_LINK_TO_SECTION = re.compile(r"\[([^\]]+)\]\(#([\w-]+)\)")


@dataclass(frozen=True)
class Section:
    """A part of the runbook. `name` is the anchor by which links and hints cite it."""

    name: str
    title: str
    text: str


def render_contents(language: str) -> str:
    """Return the list of sections, and how to read one."""
    sections = read_sections(language)
    rows = [(f"{number:2}", section.name, section.title) for number, section in enumerate(sections, 1)]
    usage = message(
        "Read a section with `runbook NUMBER` or `runbook NAME`. Replace the placeholders in a block, such as NODE, "
        "and paste the whole block into a shell on a node."
    )
    return "\n".join([*align_columns(rows), "", translated(usage, language)])


def render_section(reference: str, language: str) -> str:
    """Return a section, given its number, its name in either language, or a link that ends in `#NAME`.

    Raises UsageProblem if there is none.
    """
    name = reference.rpartition("#")[2]
    for page_language in _PAGES:
        for index, candidate in enumerate(read_sections(page_language)):
            if name in (candidate.name, str(index + 1)):
                section = read_sections(language)[index]
                text = _LINK_TO_SECTION.sub(r"\1 [runbook \2]", section.text)
                return f"## {section.title}\n{text.rstrip()}"
    raise UsageProblem(message("the runbook has no section '{name}': `runbook` lists them", name=reference))


def read_sections(language: str) -> list[Section]:
    page = (locations.manual_directory() / _PAGES[language]).read_text(encoding="utf-8")
    sections = []
    for part in page.split("\n## ")[1:]:
        heading, _, text = part.partition("\n")
        anchor = _ANCHOR.match(heading)
        name = anchor[1] if anchor else heading.lower().replace(" ", "-")
        sections.append(Section(name, _ANCHOR.sub("", heading), text))
    return sections
