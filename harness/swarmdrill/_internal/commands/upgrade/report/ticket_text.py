"""Format the change ticket's text as Markdown, with production's host names."""

import re
from collections.abc import Mapping

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.text import collapse_whitespace, escape_unprintable
from swarmdrill._internal.reports import markdown

_CODE_OR_PROSE = re.compile(r"(?P<code>`[^`]+`)|[^` ](?:[^`]*[^` ])?|`")
# A whole word that is no part of a path, a domain or another name.
_LAB_NAME = re.compile(r"(?<![\w./-])(?:manager|worker)\d+(?![\w/-]|\.\w)", re.ASCII)


def as_markdown(text: str, hosts: Mapping[str, str] | None = None) -> str:
    """Return the text as one line. Quoted commands stay as they are; elsewhere, `hosts` replace the lab's names."""
    host_by_machine = hosts or {}

    def format_part(part: re.Match[str]) -> str:
        if part["code"]:
            return escape_unprintable(part["code"])
        return markdown.escape(_LAB_NAME.sub(lambda name: host_by_machine.get(name[0], name[0]), part[0]))

    return _CODE_OR_PROSE.sub(format_part, collapse_whitespace(redact(localized(text))))
