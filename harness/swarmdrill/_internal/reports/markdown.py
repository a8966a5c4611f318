"""Escape arbitrary text for GitHub-flavoured Markdown, so that it renders as written."""

import re

from swarmdrill._internal.base.text import collapse_whitespace, escape_unprintable

# An underscore inside a word starts no emphasis. A heading, quote or list needs the start of the line.
_SPECIAL = re.compile(r"[\\`*\[\]|~$]|(?<![^\W_])_|_(?![^\W_])|^[#>+=-]")


def escape(text: str) -> str:
    """Return the text as one line for a paragraph, list item or table cell."""
    with_backslashes = _SPECIAL.sub(r"\\\g<0>", escape_unprintable(collapse_whitespace(text)))
    return with_backslashes.replace("&", "&amp;").replace("<", "&lt;")


def code(text: str) -> str:
    """Return the text as a code span, whatever backticks it contains."""
    longest_backtick_run = max(map(len, re.findall("`+", text)), default=0)
    fence = "`" * (longest_backtick_run + 1)
    fields = " ".join(text.splitlines()).split("\t")  # a tab is kept, so that a copied command is the same
    return f"{fence} {'\t'.join(map(escape_unprintable, fields))} {fence}"
