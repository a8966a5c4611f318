"""Text for people: lists, columns, single lines."""

import re
import unicodedata
from collections.abc import Iterable, Sequence
from itertools import accumulate

# A line may end after any Japanese letter, but none begins with a closing mark or a small kana (JIS X 4051).
_UNBROKEN = r" ?[(「]*(?:[!-~]+|.)[、。」):ーァィゥェォッャュョっゃゅょ]*"


def aligned(rows: Iterable[Sequence[str]]) -> list[str]:
    """Pad all columns but the last, two blanks between them."""
    rows = list(rows)
    widths = [max(columns(row[column]) for row in rows) for column in range(len(rows[0]) - 1)]
    return [
        "  ".join([*(padded(cell, width) for cell, width in zip(row, widths, strict=False)), row[-1]]).rstrip()
        for row in rows
    ]


def columns(text: str) -> int:
    """How many columns of a terminal it takes: Japanese letters are two wide."""
    return sum(2 if unicodedata.east_asian_width(letter) in "WF" else 1 for letter in text)


def padded(text: str, width: int) -> str:
    """The text with as many blanks behind it as fill so many columns."""
    return text + " " * (width - columns(text))


def cut(text: str, width: int) -> str:
    """As much of its beginning as fits into so many columns."""
    return text[: sum(end <= width for end in accumulate(map(columns, text)))]


def wrapped(text: str, width: int) -> list[str]:
    """The text in lines of so many columns at most; a longer word stays whole."""
    lines = [""]
    for piece in re.findall(_UNBROKEN, oneline(text)):
        if lines[-1] and columns(lines[-1] + piece) > width:
            lines.append(piece.lstrip())
        else:
            lines[-1] += piece
    return lines


def oneline(text: str) -> str:
    """`text` without line breaks."""
    return " ".join(text.split())


def between(page: str, begin: str, end: str, content: str) -> str:
    """The page with `content`, and nothing else, between its two marks."""
    before, _, rest = page.partition(begin)
    _, _, after = rest.partition(end)
    return f"{before}{begin}\n\n{content}\n\n{end}{after}"


def listed(names: Iterable[str]) -> str:
    """`manager1, manager2 and manager3`."""
    *most, last = names
    return f"{', '.join(most)} and {last}" if most else last
