"""Take apart the SQL in which an engine describes its objects."""

from __future__ import annotations

import re

FORMATTING = "brackets, casts and aliases in SQL"  # as `Reading.omitted` names it
_STRING = r"'(?:[^']|'')*'"
_NAME = r"""(?:"[^"]*"|`[^`]*`|\w+)"""
_FORMATTING = re.compile(
    rf"""({_STRING})
    | --[^\n]* | /\*.*?\*/
    | ::{_NAME}(?:\.{_NAME})?(?:\ varying|\ precision|\ with(?:out)?\ time\ zone)?(?:\[\])*
    | \bAS\s+(?!SELECT\b){_NAME}
    | \b_(?:utf8\w*|latin1)(?=\\?')
    | [\s()"`;]""",
    re.VERBOSE | re.DOTALL | re.IGNORECASE,
)
_TOKEN = rf"""{_STRING}|"[^"]*"|`[^`]*`|--[^\n]*|/\*.*?\*/|[][(),;]"""
ESCAPED_STRING = r"'(?:[^'\\]|\\.|'')*'"  # MySQL's


def without_formatting(definition: str) -> str:
    """Remove what a dump and restore can change in SQL: spaces, comments, quotes, brackets, casts and aliases."""
    return _FORMATTING.sub(lambda found: found[1] or "", definition)


def split_table(statement: str, *, has_escapes: bool = False) -> tuple[list[str], str]:
    """Return the columns and constraints of a CREATE TABLE, and the text after them."""
    parts = []
    depth = start = 0
    tokens = f"{ESCAPED_STRING}|{_TOKEN}" if has_escapes else _TOKEN
    for token in re.finditer(tokens, statement, re.DOTALL):
        if token[0] in "([":
            start = start if depth else token.end()
            depth += 1
        elif depth == 1 and token[0] in ",)":
            parts.append(statement[start : token.start()].strip())
            start = token.end()
            if token[0] == ")":
                return list(filter(None, parts)), statement[start:]
        elif token[0] in ")]":
            depth -= 1
        elif token[0] == ";":
            break
    return [], statement


def first_name(text: str) -> str:
    """Return the identifier with which the text begins, without its quotes."""
    if quoted := re.match(r"""(["`'])((?:(?!\1).|\1\1)*)\1""", text, re.DOTALL):
        return quoted[2].replace(quoted[1] * 2, quoted[1])
    return re.split(r"[\s(]", text)[0].strip("[]")
